/**
 * Tests the system call filter alone. A plain Node script makes calls through the C library, as native code
 * in a host could. Their arguments are invalid or have no effect, so the control without the filter is harmless too.
 */
import { constants } from 'node:os';
import { beforeAll, describe, expect, test } from 'vitest';
import { type ProcessExit, type ProcessSpec, valueIn } from '../../contracts/index.ts';
import { type Confinement, operatingSystem, realPorts, realProcesses } from '../../host/index.ts';
import { HOST_CALLS } from '../../host/os/linux/allowed-calls.ts';
import { confinementsOf } from '../../host/os/linux/confinement.ts';
import { compileFilter } from '../../host/os/linux/seccomp.ts';
import { HOST_ENVIRONMENT, wrapperOf } from '../../sandbox/confinement/launch.ts';
import { signalled } from '../../sandbox/hosts/exit-status.ts';
import { HostStarter } from '../../sandbox/hosts/host-starter.ts';
import { startSandbox } from '../../sandbox/index.ts';
import { encodeFrame } from '../../sandbox/protocol/frame-codec.ts';

const { ENOSYS } = constants.errno;
const tools = operatingSystem.launcher.findTools();

/** A call's number on x86-64, and its arguments. */
type Call = readonly [number, ...number[]];

const CLONE_NEWUSER = 0x1000_0000;
const CLONE_NEWNET = 0x4000_0000;
const THREAD = 0x0001_0f00;
/** The kernel rejects this flag without CLONE_VM, so no process is created. */
const CLONE_SIGHAND = 0x800;

const FAMILIES: Readonly<Record<string, Readonly<Record<string, Call>>>> = {
  sockets: {
    socket: [41, -1],
    socketpair: [53, -1],
    connect: [42, -1],
    bind: [49, -1],
    accept4: [288, -1],
    sendmsg: [46, -1],
    setsockopt: [54, -1],
  },
  'other processes': {
    ptrace: [101, 2, -1],
    process_vm_readv: [310, 0, 0, 0, 0, 0, -1],
    pidfd_open: [434, -1],
    pidfd_getfd: [438, -1],
  },
  mounts: {
    mount: [165],
    umount2: [166, 0, -1],
    pivot_root: [155],
    chroot: [161],
    fsopen: [430],
    open_tree: [428, -1, 0, -1],
  },
  namespaces: {
    unshare: [272, 0],
    setns: [308, -1],
    'clone of a thread with a namespace': [56, THREAD | CLONE_NEWUSER],
  },
  'new processes': {
    clone: [56, CLONE_SIGHAND],
    'clone with a namespace': [56, CLONE_SIGHAND | CLONE_NEWNET],
    clone3: [435],
    execveat: [322, -1],
  },
  BPF: { bpf: [321, -1], seccomp: [317, -1] },
  io_uring: { io_uring_setup: [425], io_uring_enter: [426, -1], io_uring_register: [427, -1] },
  keyrings: { add_key: [248], request_key: [249], keyctl: [250, -1] },
  'performance counters': { perf_event_open: [298, 0, 0, 0, 0, -1] },
  userfaultfd: { userfaultfd: [323, -1] },
  'kernel modules': { init_module: [175], finit_module: [313, -1], delete_module: [176] },
  'System V IPC': { shmctl: [31, -1], msgctl: [71, -1], semctl: [66, -1] },
  'page tricks': {
    splice: [275, -1, 0, -1, 0, 1],
    vmsplice: [278, -1],
    memfd_create: [319],
    mbind: [237, 0, 0, -1],
  },
  'file changes': {
    mkdir: [83],
    unlink: [87],
    rename: [82],
    chmod: [90],
    setxattr: [188],
    open_by_handle_at: [304, -1],
  },
  'unlisted operations of allowed calls': {
    'ioctl TIOCSTI': [16, -1, 0x5412],
    'prctl PR_GET_DUMPABLE': [157, 3],
    'futex FUTEX_UNLOCK_PI': [202, 0, 7],
  },
};

const PRELUDE = `
const ffi = require('node:ffi');
const { lib, functions: c } = ffi.dlopen(null, {
  syscall: { arguments: Array(7).fill('i64'), return: 'i64' },
  __errno_location: { arguments: [], return: 'pointer' },
  pthread_once: { arguments: ['i64', 'i64'], return: 'i32' },
});
const errno = c.__errno_location();
const call = (...given) => c.syscall(...Array.from({ length: 7 }, (_, at) => BigInt(given[at] ?? 0)));
const errorOf = (given) => (call(...given) === -1n ? ffi.getInt32(errno) : 0);
const report = (value) => require('node:fs').writeSync(3, JSON.stringify(value));
`;

interface Ended {
  readonly output: string;
  readonly exit: ProcessExit;
}

function run(script: string, confinement: Confinement): Promise<Ended> {
  const { args: wrapper, extraInput } = wrapperOf({ tools, memoryClassMiB: 64, confinement });
  const [file = '', ...args] = [
    ...wrapper,
    process.execPath,
    '--experimental-ffi',
    '-e',
    PRELUDE + script,
  ];
  const handle = realProcesses.start({ file, args, env: HOST_ENVIRONMENT, extraInput });
  let output = '';
  handle.onData((bytes) => {
    output += Buffer.from(bytes).toString();
  });
  handle.onStderr(() => undefined);
  return new Promise((resolve) =>
    handle.onExit((exit) => resolve({ output, exit: signalled(exit) })),
  );
}

/** The control decides whether this machine can run the tests, so a broken filter fails them. */
async function usableConfinements(): Promise<readonly Confinement[]> {
  const all = confinementsOf(tools, process.geteuid?.() === 0).filter(
    ({ isFiltered }) => isFiltered,
  );
  const controls = await Promise.all(all.map((each) => run('', { ...each, isFiltered: false })));
  return all.filter((_, at) => controls[at]?.exit.exitCode === 0);
}

const [filtered] = await usableConfinements();

describe.runIf(filtered)('under the system call filter', () => {
  const both = (script: string): Promise<[Ended, Ended]> => {
    const confinement = filtered as Confinement;
    return Promise.all([
      run(script, confinement),
      run(script, { ...confinement, isFiltered: false }),
    ]);
  };
  let refused: Record<string, number>;
  let control: Record<string, number>;

  beforeAll(async () => {
    const calls = JSON.stringify(Object.values(FAMILIES).flatMap(Object.entries));
    const ends = await both(
      `report(Object.fromEntries(${calls}.map(([name, given]) => [name, errorOf(given)])));`,
    );
    [refused, control] = ends.map(({ output }) => JSON.parse(output));
  });

  test.for(Object.entries(FAMILIES))('the calls for %s fail with ENOSYS', ([, calls], { skip }) => {
    const names = Object.keys(calls);
    for (const name of names) expect(refused[name], name).toBe(ENOSYS);
    skip(
      names.every((name) => control[name] === ENOSYS),
      'this kernel lacks the calls, so the control shows no difference',
    );
  });

  test('fork fails, and without the filter creates a process', async () => {
    const [inside, outside] = await both(
      'const pid = call(57); if (pid === 0n) call(231); report(pid > 0n);',
    );
    expect([inside.output, outside.output]).toEqual(['false', 'true']);
  });

  test('a thread starts', async () => {
    const script = `new (require('node:worker_threads').Worker)('', { eval: true }).on('exit', report);`;
    expect(await run(script, filtered as Confinement)).toMatchObject({ output: '0' });
  });

  test('a call of the x32 ABI kills the process', async () => {
    const [inside, outside] = await both('call(0x40000000 | 39);');
    expect([inside.exit.signal, outside.exit.exitCode]).toEqual(['SIGSYS', 0]);
  });

  test('a call of the i386 ABI kills the process, although its number is that of an allowed call', async ({
    skip,
  }) => {
    // The code is `mov eax, 20; int 0x80; ret`, which is getpid there and writev on x86-64.
    const [inside, outside] = await both(`
      const page = call(9, 0, 4096, 7, 0x22, -1);
      ffi.exportBuffer(Buffer.from('b814000000cd80c3', 'hex'), page, 8);
      c.pthread_once(page + 64n, page);`);
    skip(outside.exit.signal === 'SIGSEGV', 'this kernel has no i386 ABI');
    expect([inside.exit.signal, outside.exit.exitCode]).toEqual(['SIGSYS', 0]);
  });
});

describe.runIf(filtered)('a sandbox', () => {
  /** Starts a sandbox whose hosts get another filter than the one that the launcher has made. */
  async function levelWith(change: (spec: ProcessSpec) => Partial<ProcessSpec>) {
    const processes = {
      start: (spec: ProcessSpec) =>
        realProcesses.start({ ...spec, ...(spec.extraInput && change(spec)) }),
    };
    const started = await startSandbox({ ports: realPorts, processes, warmHosts: 0 });
    if (!started.ok) throw new Error(started.error.message);
    await started.value.close();
    const { level } = started.value;
    return {
      ...level,
      how: level.missing.find(({ layer }) => layer === 'system call filter')?.how,
    };
  }

  test('reports the filter that its host has found', async () => {
    expect(await levelWith(() => ({}))).toMatchObject({ systemCallFilter: true, how: undefined });
  });

  test('reports no filter if its host has one that allows everything, like that of a container', async () => {
    const allowAll = Buffer.from('060000000000ff7f', 'hex').toString('base64');
    const level = await levelWith(() => ({ extraInput: allowAll }));
    expect(level).toMatchObject({
      systemCallFilter: false,
      how: expect.stringContaining('not in force'),
    });
  });

  test('starts without a filter that breaks its host, keeps the other layers, and names the failure', async () => {
    const { execve: _, ...broken } = HOST_CALLS;
    const level = await levelWith(() => ({ extraInput: compileFilter(broken).toString('base64') }));
    expect(level).toMatchObject({
      enclosure: 'bubblewrap',
      ownFiles: true,
      unprivileged: true,
      systemCallFilter: false,
    });
    expect(level.how).toMatch(/starts only without the filter.*Function not implemented/);
  });

  test.for([
    [
      'a refused call',
      "require('node:os').getPriority()",
      /ENOSYS.*probably refused a call.*SKEIN_HIDDEN_PROGRAMS=seccomp/,
    ],
    ['a call of another ABI', 'call(0x40000000 | 39)', /^\(the system call filter killed/],
    ['something else', "throw new Error('unrelated')", /^Error: unrelated$/],
  ] as const)('diagnoses a ready host that dies of %s', async ([, fault, note]) => {
    const ready = { kind: 'ready', isolatedVm: '7.0.3', node: process.version, missing: [] };
    const frame = Buffer.from(encodeFrame(JSON.stringify(ready))).toString('hex');
    const script = `${PRELUDE} require('node:fs').writeSync(3, Buffer.from('${frame}', 'hex')); ${fault}`;
    const start = ({ args, ...spec }: ProcessSpec) => {
      const wrapper = args.slice(0, args.lastIndexOf(process.execPath) + 1);
      return realProcesses.start({
        ...spec,
        args: [...wrapper, '--experimental-ffi', '--no-warnings', '-e', script],
      });
    };
    const starter = new HostStarter({ ports: realPorts, processes: { start } });
    const { host } = valueIn(await starter.startFirst(64));
    expect(await host.gone).toMatchObject({
      kind: 'native-abort',
      note: expect.stringMatching(note),
    });
  });
});
