/**
 * Entry point of a sandbox host process. It passes strings between its pipe (file descriptor 3) and
 * one isolate at a time. It is disposable: it stores nothing, and the node validates everything it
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
import { runCallBatch } from './isolate/call-batch.ts';
import { GuestRun, type GuestRunOptions, type RunEnd } from './isolate/guest-run.ts';
import type { Skill } from './isolate/module-as-script.ts';
import type { Realm } from './isolate/realm.ts';
import { RealmPool } from './isolate/realm-pool.ts';
import { wellFormed } from './isolate/well-formed.ts';
import { WorkflowInstances } from './isolate/workflow-instances.ts';
import { encodeFrame, encodeFrameParts, FrameReader } from './protocol/frame-codec.ts';
import type { Ending, NodeFrame, RunFrame } from './protocol/frames.ts';
import { framePartsOf, parseSplitJson } from './protocol/long-texts.ts';
import { openNodePipe } from './protocol/node-pipe.ts';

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

/**
 * WebAssembly reports a failed allocation by return value and keeps running. A run that came this
 * close to the data limit may have hit it.
 */
const NEAR_BYTES = 64 * MIB;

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

const memory = ownProcess.openMemory();
const dataLimitBytes = Number(process.argv[2] ?? Number.POSITIVE_INFINITY);
const realms = new RealmPool({ timers: realTimers, memory, dataLimitBytes });
realms.fill(DEFAULT_MEMORY_MIB);
const processCpuMs = (): number => {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
};
const meters = {
  clock: realClock,
  timers: realTimers,
  residentBytes: () => memory.residentBytes(),
  processCpuMs,
};
const workflows = new WorkflowInstances({ realms, ...meters });
let current: { readonly run: number; readonly guest: GuestRun } | undefined;
const os = ownProcess.readFacts();
const reader = new FrameReader({
  maxBytes: () => NODE_FRAME_BYTES_MAX,
  onFrame: (body) => receive(parseSplitJson(body.toString()) as NodeFrame),
});
const write = openNodePipe((chunk) => void (reader.push(chunk) || die()), die);
const missing = dropPermissions();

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
  if (held.length === 0) return write(frame);
  held.push(frame);
  flush();
};
const sendSoon = (json: string): void => {
  if (held.push(encodeFrame(json)) === 1) realTimers.after(BUFFER_MS, flush);
};
send(
  JSON.stringify({ kind: 'ready', isolatedVm: ADDON_VERSION, node: process.version, missing, os }),
);

let source = '';
/**
 * Resident memory at the first run. V8 retains some memory across isolates, so the process is
 * retired once it has grown too far past this.
 */
let freshBytes: number | undefined;
const GROWTH_BYTES_MAX = 64 * MIB;
/** Settles when the latest run has released its realm. */
let previousRun: Promise<void> = Promise.resolve();
function receive(frame: NodeFrame): void {
  if (frame.kind === 'module') source = frame.source;
  else if (frame.kind === 'run') {
    current?.guest.suspend();
    const begun = { ...frame, source };
    previousRun = previousRun.then(() => execute(begun));
  }
  // A late answer for an earlier run is dropped, because its sequence number means nothing to this
  // one.
  else if (frame.run === current?.run) current.guest.deliver(frame);
}

/** Runs a frame in the resident realm if there is one for it, and otherwise in a fresh realm. */
async function execute(frame: RunFrame & Skill): Promise<void> {
  const { run, resources } = frame;
  if (frame.entry === 'workflow') {
    const end = await workflows.run(frame);
    if (run > 0) send(doneJson(run, end, end.isBroken), end.texts);
    else if (end.limitTouched) die();
    return;
  }
  workflows.discard();
  const log = (lineJson: string): void => sendSoon(`${headOf('log', run)},${lineJson.slice(1)}`);
  const resident = realms.takeResident(frame);
  if (frame.calls) {
    const realm = resident ?? (await realms.take(resources.memoryMiB, frame));
    const isBroken = hasGrownTooFar();
    const options = { ...meters, isResident: resident !== undefined };
    const end = await runCallBatch({ ...frame, calls: frame.calls }, realm, options);
    return finish(frame, realm, { ...end, isBroken, isNearDataLimit: false });
  }
  // The node then sends the turns one by one, and the first of them leaves a resident realm.
  if (frame.batch && !resident) return send(doneJson(run, NO_TURNS, false));
  if (resident && frame.entry === 'actor') return runResidentTurn(resident, frame, log);
  const realm = resident ?? (await realms.take(resources.memoryMiB, frame));
  const end = await runIn(realm, frame, { isResident: resident !== undefined, onLog: log });
  if (run === rejectedRun && end.ending?.kind === 'value' && frame.log) log(STRAY_REJECTION);
  finish(frame, realm, end);
}

/** The latest run that restarted because of an unhandled rejection. */
let rejectedRun: number | undefined;

/** Log lines are held back until the first host call, so that a turn that restarts before it writes only its new ones. */
async function runResidentTurn(
  realm: Realm,
  frame: RunFrame & Skill,
  log: (lineJson: string) => void,
): Promise<void> {
  const { run } = frame;
  let lines: string[] | undefined = [];
  const writeLines = (): void => {
    for (const line of lines ?? []) log(line);
    lines = undefined;
  };
  const onLog = (lineJson: string): void => void (lines ? lines.push(lineJson) : log(lineJson));
  const end = await runIn(realm, frame, { isResident: true, onLog, beforeCall: writeLines });
  const { restart, cpuMs } = end;
  if (restart) {
    if (end.hasUnhandled) rejectedRun = run;
    send(JSON.stringify({ kind: 'restart', run, cpuMs, ...restart }, wellFormed));
  } else writeLines();
  finish(frame, realm, end);
}

const STRAY_REJECTION = JSON.stringify({
  level: 'warn',
  message: 'a promise of an earlier turn was rejected and not handled; the module was reloaded',
});

const NO_TURNS = {
  ending: { kind: 'value', value: [] },
  cpuMs: 0,
  heapBytes: 0,
  limitTouched: false,
} as const;

const headOf = (kind: string, run: number): string => `{"kind":"${kind}","run":${run}`;

interface HostRunEnd extends RunEnd {
  /** The process had grown too far when the run started, and must not be reused. */
  readonly isBroken: boolean;
  /** The run came close to the data limit with WebAssembly memory. */
  readonly isNearDataLimit: boolean;
}

interface RunHooks extends Pick<GuestRunOptions, 'isResident' | 'onLog'> {
  readonly beforeCall?: () => void;
}

async function runIn(
  realm: Realm,
  frame: RunFrame & Skill,
  { isResident, onLog, beforeCall }: RunHooks,
): Promise<HostRunEnd> {
  const { run } = frame;
  const isBroken = hasGrownTooFar();
  let peakDataBytes = 0;
  const guest = new GuestRun(frame, realm, {
    ...meters,
    isResident,
    residentBytes: () => {
      if (frame.webAssembly) peakDataBytes = Math.max(peakDataBytes, memory.dataBytes());
      return memory.residentBytes();
    },
    onCall: ({ name, argsJson, seq }) => {
      beforeCall?.();
      send(
        `${headOf('call', run)},"seq":${seq},"name":${JSON.stringify(name)},"args":${argsJson}}`,
      );
    },
    onAbort: (seq) => send(`${headOf('abort', run)},"seq":${seq}}`),
    onLog,
    onItem: (json) => send(`${headOf('item', run)},"value":${json}}`),
    onWaits: (answered) => send(`${headOf('waits', run)},"answered":${answered}}`),
  });
  current = { run, guest };
  const end = await guest.end;
  current = undefined;
  const isNearDataLimit =
    end.hasAssembly === true &&
    Math.max(peakDataBytes, memory.dataBytes()) > dataLimitBytes - NEAR_BYTES;
  return { ...end, isBroken, isNearDataLimit };
}

/** Reports the end of a run, unless it was suspended or restarts, and prepares for the next one. */
function finish({ run, resident }: RunFrame, realm: Realm, end: HostRunEnd): void {
  const { ending } = end;
  const limitTouched = end.limitTouched || end.isNearDataLimit;
  if (ending) send(doneJson(run, { ...end, ending, limitTouched }, end.isBroken));
  if (ending?.kind === 'limit') return;
  if (resident !== undefined && mayStayResident(end, realm)) realms.keep(realm, resident);
  else release(realm, end);
}

/** Discards a realm, and with it the isolate unless that is reusable. */
function release(realm: Realm, end: RunEnd): void {
  if (isReusable(end, realm.memoryMiB)) return realms.reuse(realm);
  // Large modules always exceed the reuse threshold and are the slowest to compile, so their code
  // cache is kept.
  if (endedCleanly(end)) realms.saveCodeCache(realm);
  realm.isolate.dispose();
  realms.fill(realm.memoryMiB);
}

function hasGrownTooFar(): boolean {
  const nowBytes = memory.residentBytes();
  freshBytes ??= nowBytes;
  return nowBytes > freshBytes + retainedBytesMax() + GROWTH_BYTES_MAX;
}

/**
 * Only the used part of the heap counts. Its total size passes the threshold with the first collection
 * of short-lived objects, which every busy realm reaches.
 */
function mayStayResident(end: RunEnd, { isolate, memoryMiB }: Realm): boolean {
  const hasReturned = end.ending?.kind === 'value' || end.hasTurnThrown === true;
  if (!hasReturned || end.mayKeepRealm !== true || isolate.isDisposed) return false;
  const heap = isolate.getHeapStatisticsSync();
  const heapBytes = heap.used_heap_size + heap.externally_allocated_size;
  return isReusable({ ...end, heapBytes }, memoryMiB) && !hasGrownTooFar();
}

/**
 * An isolate that retains more than this is discarded, which is cheaper than collecting its
 * garbage. The threshold grows with the cost of reloading the module.
 */
const retainedBytesMax = (): number => 12 * MIB + 8 * source.length;

/** Whether the run returned a value, was suspended or is a turn that threw, and hit no limit. */
const endedCleanly = (end: RunEnd): boolean =>
  (end.ending === undefined || end.ending.kind === 'value' || end.hasTurnThrown === true) &&
  !(end.limitTouched || end.hasUnhandled || end.isInterrupted);

/** Whether the isolate can be reused: its run ended cleanly and left enough free heap. */
const isReusable = (end: RunEnd, memoryMiB: number): boolean =>
  endedCleanly(end) &&
  !end.hasAssembly &&
  end.heapBytes < Math.min(retainedBytesMax(), (memoryMiB * MIB) / 2);

/**
 * Splices in the output exactly as the guest wrote it, so the validated bytes are the ones sent.
 */
function doneJson(
  run: number,
  end: RunEnd & { readonly ending: Ending },
  isBroken: boolean,
): string {
  const { ending, outputJson, cpuMs, heapBytes, limitTouched } = end;
  const head = JSON.stringify({ kind: 'done', run, cpuMs, heapBytes, limitTouched, isBroken });
  const body =
    outputJson === undefined
      ? JSON.stringify(ending, wellFormed)
      : `{"kind":"value","value":${outputJson}}`;
  return `${head.slice(0, -1)},"ending":${body}}`;
}
