/**
 * `npm run drill -- image`: Builds the container image and runs the Compose file and the chart in it.
 * It needs root, runc, debootstrap, iproute2, curl, nats-server, helm and docker-compose, and
 * downloads packages from Debian and npm. No container engine or Kubernetes is involved.
 * `--folder DIR` keeps the root file systems, and `--skip-build` reuses the image there.
 * Exits with 1 at the first check that fails.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { NodeStatus } from '../../runtime/index.ts';
import {
  DEPLOY,
  isInstalled,
  openToGroup,
  podOf,
  portOf,
  renderChart,
  renderCompose,
} from '../support/deployments.ts';
import { root } from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { type Image, ImageBuilder } from './image/build.ts';
import { Container, type ContainerSpec } from './image/runtime.ts';
import {
  initContainers,
  type Placement,
  podContainer,
  profileWithoutNamespaces,
  serviceContainer,
} from './image/workloads.ts';
import { type Host, Network } from './network/bridge.ts';

const PROGRAMS = ['runc', 'debootstrap', 'ip', 'curl', 'nats-server', 'helm', 'docker-compose'];
const START_MS = 180_000;
const POLL_MS = 1_000;
const NATS_PORT = 4222;
/** An engine mounts the cgroup file system read-only. */
const WITHOUT_CGROUP = ['memory cgroup'];
/** Landlock still hides the files. */
const WITHOUT_NAMESPACES = [
  'network namespace',
  'process namespace',
  ...WITHOUT_CGROUP,
  'system call filter',
];

/** One node of a deployment. */
interface Member {
  readonly host: Host;
  readonly spec: ContainerSpec;
  /** Runs before each start. */
  readonly prepare?: () => Promise<void>;
  /** Runs the deployment's own health checks. */
  readonly isHealthy: (container: Container) => boolean;
}

const { values } = parseArgs({
  options: { folder: { type: 'string' }, 'skip-build': { type: 'boolean' } },
});
if (process.getuid?.() !== 0) throw new Error('This drill must run as root.');
for (const program of PROGRAMS)
  if (!(await isInstalled(program))) throw new Error(`This drill needs ${program}.`);

const folder = resolve(values.folder ?? mkdtempSync(join(tmpdir(), 'skein-image-')));
const volumes = join(folder, 'volumes');
rmSync(volumes, { recursive: true, force: true });
mkdirSync(volumes, { recursive: true });
// The root of a pod's user namespace is an unprivileged user here.
chmodSync(folder, 0o755);

const network = new Network();
const containers: Container[] = [];
const servers: ChildProcess[] = [];
const joinSecret = `${randomBytes(32).toString('hex')}\n`;
process.once('exit', () => {
  for (const container of containers) container.remove();
  for (const server of servers) server.kill('SIGKILL');
  network.remove();
  rmSync(values.folder ? volumes : folder, { recursive: true, force: true, maxRetries: 5 });
});
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

async function buildImage(): Promise<Image> {
  const file = join(folder, 'image.json');
  if (values['skip-build']) return JSON.parse(readFileSync(file, 'utf8'));
  const builder = new ImageBuilder(root, folder);
  const built = await builder.build(join(DEPLOY, 'Containerfile'), (step) =>
    console.log(step.slice(0, 100)),
  );
  writeFileSync(file, JSON.stringify(built));
  return built;
}

function place(name: string): Placement {
  const host = network.add(name);
  const own = join(volumes, name);
  mkdirSync(own);
  const hostsFile = join(own, 'hosts');
  writeFileSync(hostsFile, network.hostsFile());
  return { image, host, folder: own, hostsFile, joinSecret };
}

/**
 * This machine's nats-server stands in for the image, with the arguments of the Compose file. Each
 * cluster gets an empty one, because it reserves much of the server's storage.
 */
async function startNats(host: Host): Promise<ChildProcess> {
  const { nats } = renderCompose();
  const store = mkdtempSync(join(volumes, 'jetstream-'));
  const [data, config] = nats?.volumes ?? [];
  const paths = new Map([
    [data?.target, store],
    [config?.target, config?.source],
  ]);
  const args = (nats?.command ?? []).map((arg) => paths.get(arg) ?? arg);
  const server = spawn('ip', ['netns', 'exec', host.namespace, 'nats-server', ...args], {
    stdio: 'ignore',
  });
  servers.push(server);
  const check = new URL(nats?.healthcheck?.test.at(-1) ?? '');
  await until('NATS is healthy', () => network.request(host, Number(check.port), check.pathname));
  return server;
}

function composeMembers(): readonly Member[] {
  const services = Object.entries(renderCompose()).filter(([name]) => name !== 'nats');
  const isHealthy = (container: Container): boolean => {
    try {
      container.exec(image.healthcheck);
      return true;
    } catch {
      return false;
    }
  };
  return services.map(([name, service]) => {
    const placement = place(name);
    return { host: placement.host, spec: serviceContainer(service, placement), isHealthy };
  });
}

function chartMembers(cluster: string, replicas: number, more: object = {}): readonly Member[] {
  const pod = podOf(
    renderChart({
      cluster,
      image: { repository: 'skein' },
      nats: { urls: [`nats://${natsHost.name}:${NATS_PORT}`] },
      joinSecret: { secretName: 'skein-join' },
      ...more,
    }),
  );
  const [container] = pod.containers;
  return Array.from({ length: replicas }, (_, ordinal) => {
    const placement = place(`${cluster}-${ordinal}`);
    const { host } = placement;
    const isHealthy = (): boolean =>
      [container.livenessProbe, container.readinessProbe].every(({ httpGet }) =>
        network.request(host, portOf(container, httpGet?.port), httpGet?.path ?? ''),
      );
    const spec = podContainer(pod, placement);
    const prepare = async (): Promise<void> => {
      openToGroup(join(placement.folder, 'data'));
      for (const each of initContainers(pod, spec)) {
        const init = new Container(each, volumes);
        containers.push(init);
        assert.equal(await init.exitCode, 0, init.output);
      }
    };
    return { host, spec, prepare, isHealthy };
  });
}

async function start({ host, spec, prepare, isHealthy }: Member): Promise<Container> {
  await prepare?.();
  const container = new Container(spec, volumes);
  containers.push(container);
  const check = async (): Promise<boolean> => {
    await delay(POLL_MS);
    assert(!container.hasExited, `${host.name} exited:\n${container.output}`);
    return isHealthy(container);
  };
  await until(`${host.name} is healthy`, check, START_MS);
  return container;
}

const statusOf = (container: Container): NodeStatus =>
  JSON.parse(container.exec(['skein', 'status', '--wait', '2m', '--json']));

async function expectMembers(container: Container, count: number): Promise<void> {
  const alive = () =>
    statusOf(container).cluster?.members.filter(({ status }) => status === 'alive');
  await until(`${count} members are alive`, () => alive()?.length === count, START_MS);
}

async function expectSkillRuns({ host, spec }: Member, container: Container): Promise<void> {
  const name = `drill-${randomBytes(4).toString('hex')}`;
  const key = container.exec(['skein', 'keys', 'create', name]).trim();
  const body = JSON.stringify({ skill: 'hello', input: { name: 'Ada' } });
  const curl = ['--header', `authorization: Bearer ${key}`, '--data', body];
  const port = Number(spec.env.SKEIN_HTTP_PORT);
  const answer = await until(
    `${host.name} accepts a run`,
    () => network.request(host, port, '/v1/runs?waitMs=60000', curl),
    START_MS,
  );
  assert.equal(JSON.parse(answer).state, 'succeeded', answer);
}

async function stop(container: Container): Promise<void> {
  assert.equal(await container.terminate(), 0, container.output);
  assert.match(container.output, /Draining/);
}

/** Starts all members at once, runs a skill on each, restarts one, and stops them. */
async function exercise(
  title: string,
  members: readonly Member[],
  missing: readonly string[],
): Promise<void> {
  const server = await startNats(natsHost);
  const running = await Promise.all(
    members.map(async (member) => ({ member, container: await start(member) })),
  );
  for (const { member, container } of running) {
    assert.notEqual(container.exec(['id', '-u']).trim(), '0');
    await expectMembers(container, members.length);
    await expectSkillRuns(member, container);
    assert.deepEqual(
      statusOf(container).sandboxes[0]?.level?.missing.map(({ layer }) => layer),
      missing,
    );
  }
  const [first] = running;
  if (first && members.length > 1) {
    const { node } = statusOf(first.container);
    await stop(first.container);
    first.container = await start(first.member);
    assert.equal(statusOf(first.container).node, node);
    await expectMembers(first.container, members.length);
    await expectSkillRuns(first.member, first.container);
  }
  await Promise.all(running.map(({ container }) => stop(container)));
  server.kill();
  await once(server, 'exit');
  console.log(`ok: ${title}; the sandbox lacks: ${missing.join(', ')}`);
}

const changed = (members: readonly Member[], change: Partial<ContainerSpec>): readonly Member[] =>
  members.map((member) => ({ ...member, spec: { ...member.spec, ...change } }));

const image = await buildImage();
const natsHost = network.add('nats');
await exercise('the Compose file', composeMembers(), WITHOUT_CGROUP);
await exercise('the chart', chartMembers('chart', 3), WITHOUT_CGROUP);
await exercise(
  'the chart with sandbox.namespaces=false',
  chartMembers('restricted', 1, { sandbox: { namespaces: false } }),
  WITHOUT_NAMESPACES,
);
// These two show that the deployments relax nothing that the sandbox could do without.
await exercise(
  'a masked /proc',
  changed(chartMembers('masked', 1), { masksProc: true }),
  WITHOUT_NAMESPACES,
);
await exercise(
  'a seccomp profile without namespaces',
  changed(chartMembers('filtered', 1), { seccomp: profileWithoutNamespaces() }),
  WITHOUT_NAMESPACES,
);
process.exit(0);
