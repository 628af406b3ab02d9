/**
 * Entry point of a sandbox host process. It passes strings between its pipe (file descriptor 3) and
 * its isolates. It is disposable: it stores nothing, and the node validates everything it
 * sends.
 *
 * It starts with the permissions that start-up needs: addons and file reads to load its code, and
 * the network scope, without which Node refuses to wrap the inherited pipe in a socket. It drops
 * all three irreversibly before it reads a frame, so no guest code runs with them. It then sends
 * `ready`, with a list of every defence that it found missing. It exits when the pipe closes.
 */
// These imports bypass the folder's index, which would load worker threads and child processes into
// the host.
import { realClock } from '../host/clock.ts';
import { ownProcess } from '../host/os/own-process.ts';
import { realTimers } from '../host/timers.ts';
import { ADDON_VERSION } from './addon.ts';
import { COMPACT_HEAP } from './confinement/heap-settings.ts';
import { Collector } from './isolate/collector.ts';
import { Compartments } from './isolate/compartments.ts';
import { encodeFrame, encodeFrameParts, FrameReader } from './protocol/frame-codec.ts';
import type { NodeFrame } from './protocol/frames.ts';
import { framePartsOf, parseSplitJson } from './protocol/long-texts.ts';
import { openNodePipe } from './protocol/node-pipe.ts';
import { checkAuthorSchema } from './run/author-schema.ts';

const MIB = 1024 * 1024;
/**
 * Fits the largest input and source after escaping. The node is trusted, so this only catches a
 * corrupt stream.
 */
const NODE_FRAME_BYTES_MAX = 128 * MIB;
const DEFAULT_MEMORY_MIB = 64;
const START_PERMISSIONS = ['addon', 'fs.read', 'fs', 'net'];
const PERMISSIONS = [
  ...START_PERMISSIONS,
  'fs.write',
  'child',
  'worker',
  'wasi',
  'inspector',
  'ffi',
];

interface Permission {
  readonly has: (scope: string) => boolean;
  /** Available since Node 26.3. */
  readonly drop?: (scope: string) => void;
}

/** PID 1 of a namespace is immune to its own SIGKILL, so `abort` is the fallback. */
const die = (): void => {
  process.kill(process.pid, 'SIGKILL');
  process.abort();
};

/** Drops all permissions and returns the defences that are not active. */
function dropPermissions(): string[] {
  const missing = process.execArgv.includes('--no-node-snapshot') ? [] : ['--no-node-snapshot'];
  const { permission } = process as unknown as { readonly permission?: Permission };
  if (!permission) return [...missing, '--permission'];
  if (!permission.drop) return [...missing, 'process.permission.drop (Node 26.3 or newer)'];
  for (const scope of START_PERMISSIONS) permission.drop(scope);
  const held = PERMISSIONS.filter((scope) => permission.has(scope));
  return [...missing, ...held.map((scope) => `a ban on ${scope}`)];
}

/**
 * Log frames are buffered briefly, because the run's result usually follows at once and waking the
 * node costs more than the write.
 */
const held: Uint8Array[] = [];
const BUFFER_MS = 1;
const flush = (): void => {
  if (held.length > 0) write(Buffer.concat(held.splice(0)));
};
const send = (json: string, texts: readonly string[] = []): void => {
  const frame = encodeFrameParts(framePartsOf({ json, texts }));
  collector.count(frame.length);
  if (held.length === 0) return write(frame);
  held.push(frame);
  flush();
};
const sendSoon = (json: string): void => {
  if (held.push(encodeFrame(json)) === 1) realTimers.after(BUFFER_MS, flush);
};

const processCpuMs = (): number => {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
};
const memory = ownProcess.openMemory();
const [dataLimitBytes = Infinity, compartmentsMax = 1] = process.argv.slice(2).map(Number);
const compartments = new Compartments(
  {
    clock: realClock,
    timers: realTimers,
    processCpuMs,
    memory,
    dataLimitBytes,
    send,
    sendSoon,
    die,
  },
  compartmentsMax,
);
const isCompact = COMPACT_HEAP.flags.every((flag) => process.execArgv.includes(flag));
// A warm host prepares for the first call of a skill. Workflows need neither a realm nor the validator.
if (!isCompact) {
  compartments.current.realms.fill(DEFAULT_MEMORY_MIB);
  checkAuthorSchema({}, null);
}
const collector = new Collector({
  timers: realTimers,
  isCompact,
  residentBytes: memory.residentBytes,
  compartments,
});
const os = ownProcess.readFacts();
const reader = new FrameReader({
  maxBytes: () => NODE_FRAME_BYTES_MAX,
  onFrame: (body) => {
    collector.count(body.length);
    receive(parseSplitJson(body.toString()) as NodeFrame);
  },
});
const write = openNodePipe((chunk) => void (reader.push(chunk) || die()), die);
const missing = dropPermissions();
send(
  JSON.stringify({ kind: 'ready', isolatedVm: ADDON_VERSION, node: process.version, missing, os }),
);

/** The module of each compartment. */
const sources = new Map<number, string>();
/** Settles when the latest run has released its realm. */
let previousRun: Promise<void> = Promise.resolve();
function receive(frame: NodeFrame): void {
  if (frame.kind === 'module') sources.set(frame.compartment ?? 0, frame.source);
  else if (frame.kind === 'run') {
    const ids = frame.compartments ?? [0];
    const begun = { ...frame, source: sources.get(ids[0] ?? 0) ?? '' };
    for (const id of sources.keys()) if (!ids.includes(id)) sources.delete(id);
    compartments.current.suspend();
    const execute = async (): Promise<void> => (await compartments.select(ids)).execute(begun);
    previousRun = previousRun.then(() => collector.around(execute));
  } else compartments.current.deliver(frame);
}
