/**
 * Entry point of a sandbox host process. It carries strings between its pipe (file descriptor 3) and one isolate at a time,
 * and is meant to be killed: it keeps nothing, and the node believes nothing it says without a check.
 *
 * It starts with the permissions that start-up needs: addons and file reads to load its code, and the network scope, without which Node
 * refuses to wrap the inherited pipe in a socket. It drops all three irreversibly before it reads a frame, so no guest code runs with them.
 * It then sends `ready`, with a list of every defence that it found missing. It exits when the pipe closes.
 */
import { Socket } from 'node:net';
// Not through the room's index: that would load worker threads and child processes into the host.
import { realClock } from '../host/clock.ts';
import { realTimers } from '../host/timers.ts';
import { ADDON_VERSION } from './addon.ts';
import { encodeFrame, FrameReader } from './frame-codec.ts';
import { GuestRun, type RunEnd } from './guest-run.ts';
import type { Skill } from './guest-script.ts';
import type { Ending, NodeFrame, RunFrame } from './host-frames.ts';
import { readOsFacts } from './os-facts.ts';
import { openProcessMemory } from './process-memory.ts';
import { RealmStock } from './realm-stock.ts';

const MIB = 1024 * 1024;
/** Input and source at their largest, escaped. The node is trusted: this only catches a broken stream. */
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

/** WebAssembly is told by a number that it gets no more memory, and may go on: who holds all but this much may have been told. */
const NEAR_BYTES = 64 * MIB;

interface Permission {
  readonly has: (scope: string) => boolean;
  /** Node has it since 24.20 and 26.3. */
  readonly drop?: (scope: string) => void;
}

/** The first process of a namespace is spared its own SIGKILL; a trap of the processor ends it. */
const die = (): void => {
  process.kill(process.pid, 'SIGKILL');
  process.abort();
};

/** Gives up every permission. @returns the defences that are not in force */
function disarm(): string[] {
  const missing = process.execArgv.includes('--no-node-snapshot') ? [] : ['--no-node-snapshot'];
  const { permission } = process as unknown as { readonly permission?: Permission };
  if (!permission) return [...missing, '--permission'];
  if (!permission.drop) return [...missing, 'process.permission.drop (Node 24.20, 26.3 or newer)'];
  for (const scope of START_PERMISSIONS) permission.drop(scope);
  const held = PERMISSIONS.filter((scope) => permission.has(scope));
  return [...missing, ...held.map((scope) => `a ban on ${scope}`)];
}

const memory = openProcessMemory();
const dataLimitBytes = Number(process.argv[2] ?? Number.POSITIVE_INFINITY);
const realms = new RealmStock({ timers: realTimers, memory, dataLimitBytes });
realms.fill(DEFAULT_MEMORY_MIB);
let current: { readonly run: number; readonly guest: GuestRun } | undefined;
const os = process.platform === 'linux' ? readOsFacts() : undefined;
const pipe = new Socket({ fd: 3, readable: true, writable: true });
const missing = disarm();

for (const end of ['error', 'end', 'close']) pipe.on(end, die);
/** Log lines: most are followed by the end of their run at once, and to wake the node costs more than to write them. */
const held: Uint8Array[] = [];
const HELD_MS = 1;
const flush = (): void => {
  if (held.length > 0) pipe.write(Buffer.concat(held.splice(0)));
};
const send = (json: string): void => {
  held.push(encodeFrame(json));
  flush();
};
const sendSoon = (json: string): void => {
  if (held.push(encodeFrame(json)) === 1) realTimers.after(HELD_MS, flush);
};
const reader = new FrameReader({
  maxBytes: () => NODE_FRAME_BYTES_MAX,
  onFrame: (body) => receive(JSON.parse(Buffer.from(body).toString())),
});
pipe.on('data', (chunk: Buffer) => {
  if (!reader.push(chunk)) die();
});
send(
  JSON.stringify({ kind: 'ready', isolatedVm: ADDON_VERSION, node: process.version, missing, os }),
);

let source = '';
/** What the process held at its first run, and how much more is too much. V8 keeps some things for all isolates: when they have become too many, the next call has another process. */
let freshBytes: number | undefined;
const SPENT_BYTES = 64 * MIB;
/** Settles when the realm of the latest run is free. */
let over: Promise<void> = Promise.resolve();
function receive(frame: NodeFrame): void {
  if (frame.kind === 'module') source = frame.source;
  else if (frame.kind === 'run') {
    current?.guest.setAside();
    const begun = { ...frame, source };
    over = over.then(() => execute(begun));
  }
  // The answer of an earlier run may arrive late; its numbers mean nothing to this one.
  else if (frame.run === current?.run) current.guest.deliver(frame);
}

async function execute(frame: RunFrame & Skill): Promise<void> {
  const { run, resources } = frame;
  const realm = await realms.take(resources.memoryMiB, frame);
  const atStartBytes = memory.residentBytes();
  freshBytes ??= atStartBytes;
  let mostDataBytes = 0;
  const head = (kind: string): string => `{"kind":"${kind}","run":${run}`;
  const guest = new GuestRun(frame, realm, {
    clock: realClock,
    timers: realTimers,
    residentBytes: () => {
      if (frame.webAssembly) mostDataBytes = Math.max(mostDataBytes, memory.dataBytes());
      return memory.residentBytes();
    },
    processCpuMs: () => {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1_000;
    },
    onCall: ({ name, argsJson, seq }) =>
      send(`${head('call')},"seq":${seq},"name":${JSON.stringify(name)},"args":${argsJson}}`),
    onLog: (lineJson) => sendSoon(`${head('log')},${lineJson.slice(1)}`),
    onWaits: (answered) => send(`${head('waits')},"answered":${answered}}`),
  });
  current = { run, guest };
  const end = await guest.end;
  current = undefined;
  const { ending } = end;
  const mostBytes = Math.max(mostDataBytes, memory.dataBytes());
  const isNear = end.hasAssembly === true && mostBytes > dataLimitBytes - NEAR_BYTES;
  const limitTouched = end.limitTouched || isNear;
  const isBroken = atStartBytes > freshBytes + leftBytesMax() + SPENT_BYTES;
  if (ending) send(doneJson(run, { ...end, ending, limitTouched }, isBroken));
  if (ending?.kind === 'limit') return;
  if (mayGoOn(end, resources.memoryMiB)) return realms.goOn(realm);
  // Large modules alone leave more than that, and take longest to compile.
  if (hasEndedWell(end)) realms.remember(realm);
  realm.isolate.dispose();
  realms.fill(resources.memoryMiB);
}

/** An isolate that holds more is given up: that costs less than to collect what its runs have left. To load a large module again costs more. */
const leftBytesMax = (): number => 12 * MIB + 8 * source.length;

/** Its run has given a value or waits, and has touched no limit. */
const hasEndedWell = ({ ending, limitTouched }: RunEnd): boolean =>
  (ending === undefined || ending.kind === 'value') && !limitTouched;

/** Whether an isolate is as good as new: its run has ended well, and has left room. */
const mayGoOn = (end: RunEnd, memoryMiB: number): boolean =>
  hasEndedWell(end) &&
  !end.hasAssembly &&
  end.heapBytes < Math.min(leftBytesMax(), (memoryMiB * MIB) / 2);

/** Text that was cut may end in half of a character, which the node takes for a lie. */
const wellFormed = (_key: string, value: unknown): unknown =>
  typeof value === 'string' ? value.toWellFormed() : value;

/** The output is spliced in as the guest wrote it: it was measured and checked, and stays the same bytes. */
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
