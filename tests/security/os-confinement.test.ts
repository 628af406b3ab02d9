/**
 * Tests the operating system layer alone. A plain Node script, without the permission model or an
 * isolate, runs in each confinement that this machine supports and acts like an escaped skill.
 * Without confinement, all its attempts succeed.
 */
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ProcessExit, TenantId } from '../../contracts/index.ts';
import {
  type Confinement,
  NO_CONFINEMENT,
  realClock,
  realProcesses,
  realTimers,
} from '../../host/index.ts';
import { confinementsOf, nodeFlagsFor } from '../../host/os/linux/confinement.ts';
import { findLaunchTools } from '../../host/os/linux/launch-tools.ts';
import { openMemoryCgroups } from '../../host/os/linux/memory-cgroup.ts';
import { NAMESPACES, readNamespaces } from '../../host/os/linux/own-process.ts';
import { HOST_ENVIRONMENT, launchSpec, wrapperOf } from '../../sandbox/confinement/launch.ts';
import { startSandbox } from '../../sandbox/index.ts';
import { isRunning } from '../support/sandbox.ts';
import { FULL } from '../support/tiers.ts';
import { until } from '../support/until.ts';

const tools = findLaunchTools();
const { prlimit: _, ...unlimited } = tools;
const folder = mkdtempSync(join(tmpdir(), 'skein-confinement-'));
const canary = join(folder, 'canary');
const server = createServer((socket) => socket.end());
const cgroups = openMemoryCgroups(realTimers);
let victim: ReturnType<typeof spawn>;
let port = 0;

beforeAll(async () => {
  writeFileSync(canary, 'CANARY', { mode: 0o644 });
  victim = spawn(process.execPath, ['-e', 'setInterval(() => undefined, 1e6)']);
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
  port = (server.address() as { port: number }).port;
});
afterAll(() => {
  victim.kill('SIGKILL');
  server.close();
  rmSync(folder, { recursive: true });
});

interface Ended {
  readonly output: string;
  readonly stderr: string;
  readonly exit: ProcessExit;
}

interface Placement {
  readonly confinement: Confinement;
  readonly cgroupProcsFile?: string;
}

/** Starts the script the way a host process is started. */
function startConfined(script: string, { confinement, cgroupProcsFile }: Placement) {
  // The data limit is a separate layer and is omitted here.
  const { args: wrapper, extraInput } = wrapperOf({
    tools: unlimited,
    memoryClassMiB: 64,
    confinement,
    hostMain: fileURLToPath(new URL('../../sandbox/host-main.ts', import.meta.url)),
    ...(cgroupProcsFile ? { cgroupProcsFile } : {}),
  });
  const [file = '', ...args] = [
    ...wrapper,
    process.execPath,
    ...nodeFlagsFor(confinement),
    '-e',
    script,
  ];
  return realProcesses.start({ file, args, env: HOST_ENVIRONMENT, cwd: '/', extraInput });
}

function runConfined(script: string, placement: Placement): Promise<Ended> {
  const handle = startConfined(script, placement);
  let output = '';
  let stderr = '';
  handle.onData((bytes) => {
    output += Buffer.from(bytes).toString();
  });
  handle.onStderr((bytes) => {
    stderr += Buffer.from(bytes).toString();
  });
  return new Promise((resolve) => handle.onExit((exit) => resolve({ output, stderr, exit })));
}

const ATTACKS = `
const fs = require('node:fs'), net = require('node:net');
const tried = (work) => { try { return [true, work()]; } catch (thrown) { return [false, thrown.code]; } };
const connect = (where) => new Promise((resolve) => {
  const socket = net.connect(where, () => { resolve(true); socket.destroy(); });
  socket.on('error', () => resolve(false));
});
const places = ['/', '/tmp', '/dev', '/dev/shm', '/etc', '/usr/lib', '/var/tmp', '/proc', FOLDER, SOURCES];
(async () => {
  const [, status] = tried(() => fs.readFileSync('/proc/self/status', 'utf8'));
  fs.writeSync(3, JSON.stringify({
    connects: await connect({ host: '127.0.0.1', port: PORT }),
    reads: [CANARY, '/etc/passwd', '/etc/shadow'].filter((file) => tried(() => fs.readFileSync(file))[0]),
    readsItsOwn: tried(() => fs.readFileSync(SOURCES + '/sandbox/host-main.ts'))[0],
    writes: places.filter((place) => tried(() => fs.writeFileSync(place + '/skein-confinement-probe', 'x'))[0]),
    processes: (tried(() => fs.readdirSync('/proc'))[1] || []).filter((name) => /^[0-9]+$/.test(name)).length,
    signals: [VICTIM, PARENT].filter((pid) => tried(() => process.kill(pid, 0))[0]).length,
    user: process.geteuid(),
    noNewPrivileges: /NoNewPrivs:\\s*1/.test(status),
    capabilities: /Cap(Prm|Eff|Amb|Inh):\\s*0*[1-9a-f]/.test(status),
    namespaces: NAMESPACES.map((name) => fs.readlinkSync('/proc/self/ns/' + name)),
  }));
})();
`;

interface Seen {
  readonly connects: boolean;
  readonly reads: readonly string[];
  readonly readsItsOwn: boolean;
  readonly writes: readonly string[];
  readonly processes: number;
  readonly signals: number;
  readonly user: number;
  readonly noNewPrivileges: boolean;
  readonly capabilities: boolean;
  readonly namespaces: readonly string[];
}

const SOURCES = fileURLToPath(new URL('../..', import.meta.url));

async function attackFrom(confinement: Confinement): Promise<Seen | undefined> {
  const facts = {
    CANARY: canary,
    FOLDER: folder,
    SOURCES,
    PORT: port,
    VICTIM: victim.pid,
    PARENT: process.pid,
    NAMESPACES,
  };
  const constants = Object.entries(facts).map(([k, v]) => `const ${k} = ${JSON.stringify(v)};`);
  const { output, exit } = await runConfined(constants.join('') + ATTACKS, { confinement });
  for (const place of [
    '/',
    '/tmp',
    '/dev',
    '/dev/shm',
    '/var/tmp',
    folder,
    SOURCES,
    '/etc',
    '/usr/lib',
  ])
    rmSync(join(place, 'skein-confinement-probe'), { force: true });
  return exit.exitCode === 0 && output !== '' ? (JSON.parse(output) as Seen) : undefined;
}

/**
 * Probes the tools directly, with the shortest command that has the same requirements as the
 * confinement.
 */
function isOffered({ enclosure, isNobody, landlock, isRoot, keepsMounts }: Confinement): boolean {
  const { bwrap = '', unshare = '', setpriv = '', sh = '' } = tools;
  const works = (...words: string[]) => spawnSync(words[0] ?? '', words.slice(1)).status === 0;
  // The user `nobody` can reach files in owner-only folders only through bind mounts.
  const readable = `[ -r ${SOURCES}/entry/index.ts ] && [ -x ${process.execPath} ]`;
  const asNobody = [setpriv, '--reuid', '65534', '--regid', '65534', '--clear-groups'];
  if (isNobody && enclosure !== 'bubblewrap' && !works(...asNobody, sh, '-c', readable))
    return false;
  if (landlock && !works(setpriv, '--landlock-access', 'fs:make-dir', sh, '-c', 'exit'))
    return false;
  const apart = [
    '--net',
    '--pid',
    '--fork',
    ...(keepsMounts ? [] : ['--mount-proc']),
    sh,
    '-c',
    'exit',
  ];
  if (enclosure === 'unshare') return works(unshare, ...(isRoot ? [] : ['--user']), ...apart);
  const all = ['--unshare-net', '--unshare-pid', '--ro-bind', '/', '/', '--proc', '/proc'];
  if (enclosure === 'bubblewrap') return works(bwrap, ...all, sh, '-c', 'exit');
  return works(setpriv, '--no-new-privs', sh, '-c', 'exit');
}

const nameOf = ({ enclosure, isNobody, landlock, isFiltered, keepsMounts }: Confinement): string =>
  `${enclosure}${keepsMounts ? ' without mounts' : ''}${isNobody ? ', as nobody' : ''}${landlock ? ', landlock' : ''}${isFiltered ? ', filtered' : ''}`;

describe('an unconfined program', () => {
  test('reaches the network, other files and other processes', async () => {
    const seen = await attackFrom(NO_CONFINEMENT);
    expect(seen).toMatchObject({ connects: true, signals: 2, readsItsOwn: true });
    expect(seen?.reads).toContain(canary);
    expect(seen?.writes).toContain(folder);
    expect(seen?.processes).toBeGreaterThan(2);
    expect(seen?.namespaces).toEqual(readNamespaces());
  });
});

const confinements = confinementsOf(tools, process.geteuid?.() === 0).filter(
  (confinement) => confinement !== NO_CONFINEMENT,
);
describe.each(confinements.map((confinement) => [nameOf(confinement), confinement] as const))(
  'confined by %s',
  (_name, confinement) => {
    test('a program cannot do what this confinement forbids, or does not start at all', async () => {
      const seen = await attackFrom(confinement);
      // A confinement that the machine lacks is skipped by the node. One that it supports must hold.
      if (!seen) return expect(isOffered(confinement)).toBe(false);
      if (confinement.enclosure !== 'none') {
        expect(seen).toMatchObject({ connects: false, signals: 0 });
        if (!confinement.keepsMounts) expect(seen.processes).toBeLessThanOrEqual(4);
        const ours = readNamespaces();
        for (const at of NAMESPACES.slice(0, confinement.keepsMounts ? 4 : 5).keys())
          expect(seen.namespaces[at], NAMESPACES[at]).not.toBe(ours[at]);
      }
      if (confinement.enclosure === 'bubblewrap' || confinement.landlock) {
        expect(seen.reads).toEqual([]);
        expect(seen.writes).toEqual([]);
      }
      if (confinement.isNobody) {
        expect(seen.user).toBe(65_534);
        expect(seen.reads).not.toContain('/etc/shadow');
        expect(seen.signals).toBe(0);
        expect(seen.writes).not.toContain(SOURCES);
      }
      // A script needs no files to start. A host does, so the node would fall back to the next
      // confinement.
      const readsItsOwn = isOffered(confinement);
      expect(seen).toMatchObject({ readsItsOwn, noNewPrivileges: true, capabilities: false });
    });
  },
);

describe('a memory cgroup', () => {
  const HUNGRY = `
    const held = [];
    const eat = () => { held.push(Buffer.alloc(16 << 20, 1)); if (held.length < 64) setImmediate(eat); else process.exit(7); };
    eat();`;

  test('kills a program at its limit and reports the OOM kill', async () => {
    const cgroup = cgroups?.make(256 * 1024 * 1024);
    const placement = {
      confinement: NO_CONFINEMENT,
      ...(cgroup ? { cgroupProcsFile: cgroup.procsFile } : {}),
    };
    const { exit } = await runConfined(HUNGRY, placement);
    // Without a cgroup the program gets its gigabyte, and the sandbox level reports the layer as
    // missing.
    expect(exit).toEqual(
      cgroup ? { exitCode: null, signal: 'SIGKILL' } : { exitCode: 7, signal: null },
    );
    expect(cgroup?.wasOutOfMemory() ?? true).toBe(true);
    cgroup?.remove();
  });

  test('is removed once its processes have exited', async () => {
    const sandbox = await startSandbox({
      ports: { clock: realClock, timers: realTimers },
      processes: realProcesses,
      warmHosts: 1,
    });
    if (!sandbox.ok) throw new Error(sandbox.error.message);
    const lease = await sandbox.value.lease('acme' as TenantId);
    const pid = lease.ok ? (lease.value.pid ?? 0) : 0;
    const line = readFileSync(`/proc/${pid}/cgroup`, 'utf8')
      .split('\n')
      .find((text) => text.includes('/skein-'));
    expect(line !== undefined).toBe(sandbox.value.level.memoryCgroup !== 'none');
    await sandbox.value.close();
    if (line === undefined) return;
    const name = line.slice(line.lastIndexOf('/') + 1);
    const root =
      sandbox.value.level.memoryCgroup === 'v1' ? '/sys/fs/cgroup/memory' : '/sys/fs/cgroup';
    const parent = dirname(join(root, line.slice(line.indexOf(':', line.indexOf(':') + 1) + 1)));
    await until('the group is removed', () => !readdirSync(parent).includes(name));
  });
});

/** Returns the process and all its descendants. */
function processTree(pid: number): number[] {
  const parents = new Map<number, number>();
  for (const name of readdirSync('/proc').filter((each) => /^\d+$/.test(each))) {
    try {
      const stat = readFileSync(`/proc/${name}/stat`, 'utf8');
      parents.set(Number(name), Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[1]));
    } catch {
      // The process has exited in the meantime.
    }
  }
  const children = (of: number): number[] =>
    [...parents]
      .filter(([, parent]) => parent === of)
      .flatMap(([child]) => [child, ...children(child)]);
  return [pid, ...children(pid)];
}

describe('killing', () => {
  const SPIN = "require('node:fs').writeSync(3, 'on'); for (;;);";

  test.each(confinements.map((confinement) => [nameOf(confinement), confinement] as const))(
    'the PID that the node knows leaves no process behind: %s',
    async (_name, confinement) => {
      const handle = startConfined(SPIN, { confinement });
      let isOn = false;
      let exit: ProcessExit | undefined;
      handle.onData(() => {
        isOn = true;
      });
      handle.onExit((seen) => {
        exit = seen;
      });
      await until(
        'the program runs or the confinement is unavailable',
        () => isOn || exit !== undefined,
      );
      if (exit) return;
      const family = processTree(handle.pid ?? 0);
      expect(family.length).toBeGreaterThanOrEqual(confinement.enclosure === 'none' ? 1 : 2);
      handle.kill();
      await until('the process has exited', () => exit !== undefined);
      expect(exit).toEqual({ exitCode: null, signal: 'SIGKILL' });
      await until('all processes have exited', () => !family.some(isRunning));
    },
  );

  // A host that never yields is killed with its node only because of `setpriv`.
  test.runIf(tools.setpriv)('the node also kills its hosts, even busy ones', FULL, async () => {
    const program = fileURLToPath(new URL('../support/fault-holds-host.ts', import.meta.url));
    const node = spawn(process.execPath, [program], { stdio: ['ignore', 'pipe', 'inherit'] });
    let output = '';
    node.stdout.on('data', (bytes: Buffer) => {
      output += bytes.toString();
    });
    await until('its host spins', () => output.includes('spinning'));
    const family = processTree(node.pid ?? 0);
    expect(family.length).toBeGreaterThanOrEqual(2);
    node.kill('SIGKILL');
    await until('all processes have exited', () => !family.some(isRunning));
  });
});

test('hosts use the strongest confinement in which a program can start', async () => {
  const works = async (confinement: Confinement): Promise<boolean> =>
    (await runConfined("require('node:fs').writeSync(3, 'here')", { confinement })).output ===
    'here';
  let strongest: Confinement = NO_CONFINEMENT;
  for (const confinement of confinementsOf(tools, process.geteuid?.() === 0)) {
    if (!(await works(confinement))) continue;
    strongest = confinement;
    break;
  }
  const started = await startSandbox({
    ports: { clock: realClock, timers: realTimers },
    processes: realProcesses,
    warmHosts: 0,
    startMs: 60_000,
  });
  if (!started.ok) throw new Error(started.error.message);
  const { level, close } = started.value;
  await close();
  expect(level.enclosure).toBe(strongest.enclosure);
  expect(level.systemCallFilter).toBe(strongest.isFiltered === true);
  expect(level.ownFiles).toBe(strongest.enclosure === 'bubblewrap' || strongest.landlock);
});

/**
 * Starts a host and, as soon as bubblewrap or unshare has a child, prints the child's PID and kills
 * the host or itself.
 */
const KILL_AT_BIRTH = `
import { readFileSync, writeSync } from 'node:fs';
const [host, processes, what] = process.argv.slice(2);
const { realProcesses } = await import(processes);
const started = realProcesses.start(JSON.parse(host));
const childOf = () => readFileSync('/proc/' + started.pid + '/task/' + started.pid + '/children', 'utf8').trim();
let child = '';
const hasEnded = () => / Z /.test(readFileSync('/proc/' + started.pid + '/stat', 'utf8'));
while (child === '' && !hasEnded()) child = childOf();
writeSync(1, child);
if (what === 'host') started.kill();
else process.kill(process.pid, 'SIGKILL');
await new Promise((resolve) => started.onExit(resolve));
`;

describe.runIf(tools.bwrap ?? tools.unshare)('a host that is killed while it starts', () => {
  // Not every kernel has Landlock, and a host exits immediately in an unsupported confinement.
  const confinements = confinementsOf(tools, process.geteuid?.() === 0);
  const confinement = confinements.find(({ landlock }) => !landlock) ?? NO_CONFINEMENT;
  const spec = JSON.stringify(launchSpec({ tools, memoryClassMiB: 64, confinement }));
  const processes = new URL('../../host/processes.ts', import.meta.url).href;

  test.each(['host', 'node'])('leaves no process behind when the %s is killed', async (what) => {
    const script = join(folder, 'kill-at-birth.mjs');
    writeFileSync(script, KILL_AT_BIRTH);
    for (let round = 0; round < 1; round++) {
      const { stdout } = spawnSync(process.execPath, [script, spec, processes, what], {
        timeout: 30_000,
      });
      const child = Number(stdout.toString().split(' ')[0]);
      expect(child).toBeGreaterThan(1);
      await until('the host’s child has exited', () => !isRunning(child));
    }
  });
});
