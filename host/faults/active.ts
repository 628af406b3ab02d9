/**
 * The faults that are active in this process. The main thread receives them and broadcasts them to
 * the other threads. They expire unless they are renewed, so none outlives the experiment that
 * injected it.
 */
import { BroadcastChannel, receiveMessageOnPort } from 'node:worker_threads';
import {
  type ActiveFaults,
  type FaultHits,
  type KillFault,
  MAIN_THREAD,
  type Processes,
  type ProcessHandle,
} from '../../contracts/index.ts';
import { realClock } from '../clock.ts';

/**
 * A kill that the target thread carries out itself. System actors are killed through their
 * supervision tree instead.
 */
type ThreadKill = Extract<KillFault, { readonly thread: string }>;

type FaultMessage =
  | { readonly kind: 'stand'; readonly faults: ActiveFaults; readonly forMs: number }
  | { readonly kind: 'blow'; readonly blow: ThreadKill; readonly chance: number }
  /** A thread's fault counts since its last report. */
  | { readonly kind: 'hits'; readonly hits: FaultHits };

const CHANNEL = 'skein faults';
/** This delay lets a response in flight leave before the main thread blocks. */
const ANSWERED_MS = 50;
const POLL_MS = 20;
const HITS_MS = 500;
const MIB = 1_048_576;

/** The fault state of a healthy node. */
export const NO_FAULTS: ActiveFaults = {
  links: [],
  services: [],
  clock: { skewMs: 0, rate: 1 },
  disk: { isFull: false, stallMs: 0 },
  filledMiB: 0,
  isStateCut: false,
  hung: [],
};

let active = NO_FAULTS;
let ending: NodeJS.Timeout | undefined;
let channel: BroadcastChannel | undefined;
let thread: string = MAIN_THREAD;
/** This thread's counts that have not been reported yet. */
let hits: Record<string, number> = {};
/** The counts of all threads. Only the main thread keeps them. */
const allHits: Record<string, number> = {};
let isReportScheduled = false;
const listeners = new Set<() => void>();
/** This thread is blocked by a fault, or is about to be. */
let isBlocked = false;
const ballast: Buffer<ArrayBuffer>[] = [];
/** This thread's sandbox hosts, oldest first. */
const sandboxes = new Set<ProcessHandle>();

/** Returns the faults that are active in this process. */
export const activeFaults = (): ActiveFaults => active;

/** Lists the parts of the node that have active faults, in human-readable words. */
export function describeActiveFaults(): readonly string[] {
  if (active === NO_FAULTS) return [];
  const { links, services, clock, disk, filledMiB, isStateCut, hung, application = [] } = active;
  return [
    ...(links.length > 0 ? ['links to other nodes'] : []),
    ...(services.length > 0 ? ['services that skills call'] : []),
    ...new Set(
      application.map(
        ({ fault }) => `the application's ${fault.endsWith('-replica') ? 'replicas' : 'calls'}`,
      ),
    ),
    ...(clock.skewMs !== 0 || clock.rate !== 1 ? ['its clock'] : []),
    ...(disk.isFull || disk.stallMs > 0 ? ['its disk'] : []),
    ...(filledMiB > 0 ? ['its memory'] : []),
    ...(isStateCut ? ['the shared state'] : []),
    ...(hung.length > 0 ? ['its threads'] : []),
  ];
}

/**
 * Subscribes to changes of the active faults.
 * @returns a function that unsubscribes
 */
export function onFaults(changed: () => void): () => void {
  listeners.add(changed);
  return () => void listeners.delete(changed);
}

/** Counts an effect of a fault, such as `packets lost`. */
export function faultHit(what: string, count = 1): void {
  hits[what] = (hits[what] ?? 0) + count;
  if (isReportScheduled) return;
  isReportScheduled = true;
  setTimeout(reportHits, HITS_MS).unref();
}

/** Wraps `processes` so that a fault can kill the sandbox hosts that it starts. */
export const breakableProcesses = (processes: Processes): Processes => ({
  start: (spec) => {
    const host = processes.start(spec);
    sandboxes.add(host);
    host.onExit(() => sandboxes.delete(host));
    return host;
  },
});

/** Subscribes this thread to the fault broadcasts. */
export function listenForFaults(name: string = MAIN_THREAD): void {
  if (channel) return;
  thread = name;
  channel = new BroadcastChannel(CHANNEL);
  channel.onmessage = (event: unknown) => receive((event as { readonly data: FaultMessage }).data);
  channel.unref();
}

/** Replaces the active faults of the whole process for `forMs`. Call it on the main thread. */
export function setActiveFaults(faults: ActiveFaults, forMs: number): void {
  broadcast({ kind: 'stand', faults, forMs });
}

/**
 * Kills a thread or a sandbox host. `chance`, from 0 to 1, selects among several hosts. Call it on
 * the main thread.
 */
export function injectKill(blow: ThreadKill, chance: number): void {
  if (blow.kind === 'kill-thread') faultHit('threads killed');
  broadcast({ kind: 'blow', blow, chance });
}

/**
 * Returns the counts since the process started, which lag by up to half a second. Call it on the
 * main thread.
 */
export const faultHits = (): FaultHits => ({ ...allHits });

function broadcast(message: FaultMessage): void {
  listenForFaults();
  channel?.postMessage(message);
  receive(message);
}

function receive(message: FaultMessage): void {
  switch (message.kind) {
    case 'hits':
      return count(message.hits);
    case 'blow':
      return applyKill(message.blow, message.chance);
    case 'stand':
      activate(message.faults, message.forMs);
      if (hungFor() === 0 || isBlocked) return;
      isBlocked = true;
      setTimeout(blockThread, ANSWERED_MS).unref();
  }
}

function activate(faults: ActiveFaults, forMs: number): void {
  const { skewMs, rate } = faults.clock;
  if (rate !== active.clock.rate) realClock.setRate(rate);
  // Correct the accumulated drift, as NTP would.
  if (rate === 1) realClock.correct();
  if (skewMs !== 0 || active.clock.skewMs !== 0) realClock.jump(skewMs);
  const hasChanged = skewMs !== active.clock.skewMs || rate !== active.clock.rate;
  if (hasChanged && thread === MAIN_THREAD) faultHit('changes of the clock');
  if (thread === MAIN_THREAD && faults.filledMiB !== active.filledMiB) {
    faultHit('changes of free memory');
    // The old ballast is freed now instead of at the next garbage collection. The new ballast is
    // filled, or the system would not commit its pages.
    for (const { buffer } of ballast.splice(0)) buffer.transfer(0);
    for (let at = 0; at < faults.filledMiB; at++) ballast.push(Buffer.alloc(MIB, 1));
  }
  active = faults;
  clearTimeout(ending);
  if (faults !== NO_FAULTS) ending = setTimeout(() => activate(NO_FAULTS, 0), forMs).unref();
  for (const changed of listeners) changed();
}

const hungFor = (): number => active.hung.find((each) => each.thread === thread)?.forMs ?? 0;

/**
 * Blocks this thread until the fault expires or is lifted. The main thread can only wait for the
 * expiry.
 */
function blockThread(): void {
  const endMs = performance.now() + hungFor();
  const cell = new Int32Array(new SharedArrayBuffer(4));
  faultHit('standstills of threads');
  while (hungFor() > 0 && performance.now() < endMs) {
    Atomics.wait(cell, 0, 0, POLL_MS);
    for (let next = pulled(); next; next = pulled())
      if (next.kind === 'stand') activate(next.faults, next.forMs);
  }
  isBlocked = false;
}

const pulled = (): FaultMessage | undefined =>
  channel && (receiveMessageOnPort(channel as never)?.message as FaultMessage | undefined);

function applyKill({ kind, thread: wanted }: ThreadKill, chance: number): void {
  if (wanted !== thread) return;
  if (kind === 'kill-thread' && thread !== MAIN_THREAD) process.exit(1);
  if (kind === 'kill-thread') return;
  const host = [...sandboxes][Math.floor(chance * sandboxes.size)];
  if (!host) return;
  faultHit('sandbox hosts killed');
  host.kill();
}

function reportHits(): void {
  isReportScheduled = false;
  if (thread === MAIN_THREAD) count(hits);
  else channel?.postMessage({ kind: 'hits', hits });
  hits = {};
}

function count(more: FaultHits): void {
  if (thread !== MAIN_THREAD) return;
  for (const [what, times] of Object.entries(more)) allHits[what] = (allHits[what] ?? 0) + times;
}
