/**
 * `npm run drill -- guest`: Runs a workflow under the systemd unit and under Docker Compose, in a virtual machine.
 * The guest is Debian 13 in QEMU's software emulation, without a network. The drill needs root, runc, debootstrap and
 * qemu-system-x86, and downloads packages from Debian and npm. The image is built as in the drill `image`, and imported.
 * It needs an otherwise idle machine. The arguments `systemd`, `compose` and `defaults` choose among the deployments.
 * `--folder DIR` keeps the root file systems and the console's log, and `--skip-build` reuses them.
 * Exits with 1 at the first check that fails.
 */
import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { parse } from 'yaml';
import type { NodeStatus } from '../../runtime/index.ts';
import { DEPLOY, isInstalled, outputOf } from '../support/deployments.ts';
import { root } from '../support/skein-command.ts';
import { Machine } from './guest/machine.ts';
import { type Image, ImageBuilder } from './image/build.ts';

const PROGRAMS = ['runc', 'debootstrap', 'mkfs.ext4', 'qemu-system-x86_64'];
const { services } = parse(readFileSync(join(DEPLOY, 'compose.yaml'), 'utf8'), { merge: true });
const IMAGE = services['node-1'].image;

/** One way to run a node. Each member is a shell command in the guest. */
interface Deployment {
  readonly title: string;
  readonly start: string;
  /** The prefix that executes a command as the node's user, with its data directory. */
  readonly exec: string;
  readonly stop: string;
  readonly restart: string;
  /** Prints the exit code of the stopped node. */
  readonly exitCode: string;
  readonly log: string;
  /** The layers that the sandbox cannot have. */
  readonly missing: readonly string[];
}

const SYSTEMD: Deployment = {
  title: 'the systemd unit',
  start: `systemd-run --unit nats nats-server --config /srv/deploy/nats.conf --store_dir /var/lib/nats --addr 127.0.0.1
    ln -s /opt/skein/bin/skein.js /usr/local/bin/skein
    useradd --system --home-dir /var/lib/skein skein
    skein join-secret generate | install -D -m 600 /dev/stdin /etc/skein/join-secret
    printf '%s\\n' SKEIN_NATS_URL=nats://127.0.0.1:4222 SKEIN_THREADS=1 | install -m 600 /dev/stdin /etc/skein/node.env
    cp /srv/deploy/systemd/skein-node.service /etc/systemd/system/
    systemctl enable --now skein-node`,
  exec: 'runuser -u skein -- env SKEIN_DATA_DIR=/var/lib/skein/data',
  stop: 'systemctl stop skein-node',
  restart: 'systemctl start skein-node',
  exitCode: 'systemctl show --value --property ExecMainStatus skein-node',
  log: 'journalctl --sync && journalctl --unit skein-node --output cat',
  missing: [],
};

const compose = 'docker compose --project-directory /srv/deploy';
const COMPOSE: Deployment = {
  title: 'the Compose file',
  start: `mkdir -m 700 /srv/deploy/secrets
    docker run --rm ${IMAGE} join-secret generate > /srv/deploy/secrets/join-secret
    chmod 444 /srv/deploy/secrets/join-secret
    ${compose} up --detach node-1`,
  exec: `${compose} exec -T node-1`,
  stop: `${compose} stop node-1`,
  restart: `${compose} up --detach node-1`,
  exitCode: "docker inspect --format '{{.State.ExitCode}}' skein-node-1-1",
  log: `${compose} logs`,
  missing: ['memory cgroup'],
};

const DEFAULTS: Deployment = {
  title: "the image with Docker's defaults",
  start: `docker run --detach --name plain ${IMAGE} up`,
  exec: 'docker exec --interactive plain',
  stop: 'docker stop --time 45 plain',
  restart: 'docker start plain',
  exitCode: "docker inspect --format '{{.State.ExitCode}}' plain",
  log: 'docker logs plain 2>&1',
  missing: ['network namespace', 'process namespace', 'memory cgroup', 'system call filter'],
};

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { folder: { type: 'string' }, 'skip-build': { type: 'boolean' } },
});
const NAMES = ['systemd', 'compose', 'defaults'];
const chosen = positionals.length > 0 ? positionals : NAMES;
if (chosen.some((name) => !NAMES.includes(name))) throw new Error(`Choose among ${NAMES}.`);
if (process.getuid?.() !== 0) throw new Error('This drill must run as root.');
for (const program of PROGRAMS)
  if (!(await isInstalled(program))) throw new Error(`This drill needs ${program}.`);

const folder = resolve(values.folder ?? mkdtempSync(join(tmpdir(), 'skein-guest-')));
const report = (text: string): void =>
  console.log(`${String(Math.round(process.uptime())).padStart(4)} s  ${text}`);

async function build(): Promise<{ image: Image; guest: Image }> {
  const file = join(folder, 'images.json');
  if (values['skip-build']) return JSON.parse(readFileSync(file, 'utf8'));
  const builder = new ImageBuilder(root, folder);
  const onStep = (step: string): void => report(step.slice(0, 90));
  const image = await builder.build(join(DEPLOY, 'Containerfile'), onStep);
  const guest = await builder.build(join(import.meta.dirname, 'guest/Containerfile'), onStep);
  outputOf('tar', ['-C', image.rootfs, '-cf', join(guest.rootfs, 'srv/image.tar'), '.']);
  writeFileSync(file, JSON.stringify({ image, guest }));
  return { image, guest };
}

/**
 * Debian's nats-server and BusyBox stand in for the image of NATS. The health check is left out, because in the emulation it takes
 * longer than its interval. The drill runs its command once instead.
 */
function importScript({ env, cwd, uid, gid, entrypoint, cmd }: Image): string {
  const changes = [
    ...Object.entries({ ...env, SKEIN_THREADS: 1 }).map(([name, value]) => `ENV ${name}=${value}`),
    `USER ${uid}:${gid}`,
    `WORKDIR ${cwd}`,
    `VOLUME ${cwd}`,
    `ENTRYPOINT ${JSON.stringify(entrypoint)}`,
    `CMD ${JSON.stringify(cmd)}`,
  ];
  return `systemctl start docker
    docker import ${changes.map((change) => `--change '${change}'`).join(' ')} /srv/image.tar ${IMAGE}
    cp /usr/bin/busybox /usr/bin/wget
    tar -ch /usr/sbin/nats-server /usr/bin/wget $(ldd /usr/sbin/nats-server | grep -o '/[^ ]*') |
      docker import --change 'ENTRYPOINT ["/usr/sbin/nats-server"]' - ${services.nats.image}`;
}

/** Repeats a command that the emulated node was too slow to accept. */
async function patiently(machine: Machine, command: string, tries = 5): Promise<string> {
  return machine.run(command).catch((thrown) => {
    if (tries === 1 || !/"code":"NODE_UNRESPONSIVE"/.test(thrown.message)) throw thrown;
    report('the node did not respond in time');
    return patiently(machine, command, tries - 1);
  });
}

/** Starts a run, restarts the node while the run waits, and then lets it finish. */
async function exercise(
  machine: Machine,
  deployment: Deployment,
  probe?: readonly string[],
): Promise<void> {
  const { title, exec } = deployment;
  const skein = async (args: string) =>
    JSON.parse(await patiently(machine, `${exec} skein ${args} --json`));
  const ready = (): Promise<NodeStatus> => skein('status --wait 10m');
  const stop = async (): Promise<void> => {
    await machine.run(deployment.stop);
    assert.equal(await machine.run(deployment.exitCode), '0');
  };
  try {
    report(`starting ${title}`);
    await machine.run(deployment.start);
    const { node } = await ready();
    report('starting a run');
    await machine.run(`${exec} dd of=/var/lib/skein/relay.ts < /srv/relay.ts`);
    const { runId } = await skein('run /var/lib/skein/relay.ts --detach');
    report('restarting the node');
    await stop();
    await machine.run(deployment.restart);
    assert.equal((await ready()).node, node);
    await skein(`runs signal ${runId} text '"done"'`);
    assert.match(
      await patiently(machine, `${exec} skein runs follow ${runId} --json`),
      /"value":"DONE"/,
    );
    const { sandboxes } = await ready();
    const missing = sandboxes[0]?.level?.missing.map(({ layer }) => layer);
    assert.deepEqual(missing, deployment.missing, JSON.stringify(sandboxes[0]?.level));
    if (probe) assert.equal(await machine.run(`${exec} ${probe.join(' ')}`), 'ok');
    await stop();
    report(`ok: ${title}; the sandbox lacks: ${missing.join(', ') || 'nothing'}`);
  } catch (thrown) {
    console.error(await machine.run(deployment.log));
    throw thrown;
  }
}

let machine: Machine | undefined;
process.once('exit', () => {
  machine?.stop();
  if (!values.folder) rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

const { image, guest } = await build();
cpSync(DEPLOY, join(guest.rootfs, 'srv/deploy'), {
  recursive: true,
  filter: (path) => path !== join(DEPLOY, 'secrets'),
});
cpSync(join(import.meta.dirname, 'guest/relay.ts'), join(guest.rootfs, 'srv/relay.ts'));
report('booting the guest');
machine = new Machine(guest.rootfs, folder);
await machine.booted();
report(await machine.run('uname -r; systemctl --version | sed -n 1p; docker --version'));
if (chosen.includes('systemd')) {
  await exercise(machine, SYSTEMD);
  await machine.run('systemctl stop nats');
}
if (chosen.some((name) => name !== 'systemd')) {
  report('importing the image');
  await machine.run(importScript(image));
}
if (chosen.includes('compose')) {
  await exercise(machine, COMPOSE, image.healthcheck);
  await machine.run(`${compose} down`);
}
if (chosen.includes('defaults')) await exercise(machine, DEFAULTS);
process.exit(0);
