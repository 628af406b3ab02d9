/**
 * Decides which hosts stay in memory. An idle host counts with its measured size. A host with a call
 * counts with all that the call may allocate, so code within its limits cannot exceed the budget.
 */
import type { ThreadName } from '../../contracts/index.ts';
import { isInLongCall } from './cpu-permits.ts';
import { hasHost, hasSibling, type Situation, type Slot, type Workload } from './model.ts';

const MIB = 1024 * 1024;
/** What a busy host needs beside the memory of its call: the process, compiled code and garbage. */
const HOST_OVERHEAD_MIB = 64;
/** A host that was used within this time is likely to be needed again. */
const IN_USE_MS = 2_000;
/** An active host is not evicted sooner than this, or starts would take the CPU from the calls. */
const RESIDENCY_MS = 2_000;
/** The same for a host that is rebuilding its state, which an eviction would discard unused. */
const REBUILD_RESIDENCY_MS = 30_000;
/** This is about the cost of a start, and covers the gap between a call and the next that depends on it. */
const PAUSE_MS = 250;
/** After this wait, a request that only stuck hosts are in the way of may exceed the limits a little. */
const OVERDUE_MS = 1_000;
/** A call that has computed for less than this is expected to return its memory soon. */
const BRIEF_MS = 500;
const IDLE_MS = 600_000;
const SURPLUS_IDLE_MS = 30_000;

/** A request for the memory of a call, and possibly for a new host. */
export interface Request {
  readonly bytes: number;
  readonly sinceMs: number;
  /** The threads on which a new host could start. */
  readonly threads?: readonly ThreadName[];
  /** The existing host that needs the memory. */
  readonly slot?: Slot;
  /** The request only adds parallelism, so it displaces no host that is in use. */
  readonly isOptional?: boolean;
  /** The workload has a host that it can wait for, so it may not exceed the limits. */
  readonly isReplacement?: boolean;
}

export type Verdict =
  | { readonly kind: 'fits' }
  | { readonly kind: 'evict'; readonly slot: Slot }
  /** The request fits once some short calls have ended, so no other call may start. */
  | { readonly kind: 'hold' }
  /** The request will fit soon, so later ones must not take its memory. */
  | { readonly kind: 'wait' }
  /** The request waits for long calls, so later ones go ahead. */
  | { readonly kind: 'skip' };

/** Returns the memory that the budget reserves for a host whose call has this limit. */
export const reservedBytesFor = (memoryMiB: number): number =>
  (HOST_OVERHEAD_MIB + memoryMiB) * MIB;

/** Returns the slot's part of the memory budget. */
export function chargedBytes(slot: Slot): number {
  if (!hasHost(slot)) return 0;
  return isActive(slot) ? Math.max(slot.bytes, reservedBytesIn(slot, slot.workload)) : slot.bytes;
}

/** Returns the memory that a host is promised for a call. A shared host also holds what its other compartments have. */
export function reservedBytesIn({ sharing, bytes }: Slot, { reservedBytes }: Workload): number {
  const hasOthers = sharing !== undefined && sharing.residents.size > 1;
  return reservedBytes + (hasOthers ? Math.max(0, bytes - HOST_OVERHEAD_MIB * MIB) : 0);
}

/** Whether a host has been idle for so long that it stops without any pressure. */
export const hasExpired = (slot: Slot, nowMs: number): boolean =>
  isIdle(slot) && nowMs - slot.usedAtMs >= (hasSibling(slot) ? SURPLUS_IDLE_MS : IDLE_MS);

/** Returns the thread with the fewest hosts, and their number. */
export function leastLoaded(
  { slots }: Situation,
  threads: readonly ThreadName[],
): readonly [ThreadName, number] {
  const hosts = new Map(threads.map((thread) => [thread, 0]));
  for (const slot of slots) {
    const count = hosts.get(slot.thread);
    if (count !== undefined && hasHost(slot)) hosts.set(slot.thread, count + 1);
  }
  return hosts.entries().reduce((least, each) => (each[1] < least[1] ? each : least));
}

/** Whether another host of a workload would fit the memory budget without an eviction. */
export const hasRoomFor = ({ slots, capacity }: Situation, { reservedBytes }: Workload): boolean =>
  sumOf(slots) + reservedBytes <= capacity.memoryBytes;

/** Decides whether a request fits, and otherwise what has to happen first. */
export function judge(situation: Situation, request: Request): Verdict {
  const { capacity, nowMs, slots } = situation;
  const { threads } = request;
  const excessBytes = sumOf(slots) + request.bytes - capacity.memoryBytes;
  if (excessBytes <= 0 && !threads) return { kind: 'fits' };
  if (threads && !fitsBesideNewHosts(situation, request)) return { kind: 'wait' };
  const others = [...slots].filter((slot) => hasHost(slot) && slot !== request.slot);
  const excessOnThread = threads
    ? leastLoaded(situation, threads)[1] + 1 - capacity.slotsPerThread
    : 0;
  const excessHosts = threads ? Math.max(excessOnThread, others.length + 1 - capacity.hosts) : 0;
  // A call whose limit is larger than the whole budget runs alone.
  if ((excessBytes <= 0 && excessHosts <= 0) || others.length === 0) return { kind: 'fits' };

  const rivals = others.filter(({ thread }) => excessOnThread <= 0 || threads?.includes(thread));
  if (request.isOptional) {
    const unused = rivals.filter((slot) => isUnused(slot, nowMs));
    return evictOneOf(unused, nowMs) ?? { kind: 'skip' };
  }
  if (excessHosts <= 0 && excessBytes <= returningBytes(situation, request))
    return { kind: 'hold' };
  const { overflowBytes } = capacity;
  const stuck = rivals.filter((slot) => isStuck(slot, nowMs));
  const freeableBytes = sumOf(others) - sumOf(stuck);
  const isBlocked =
    stuck.length === rivals.length || (stuck.length > 0 && excessBytes > freeableBytes);
  const mayOverflow = isBlocked && !request.isReplacement && nowMs - request.sinceMs >= OVERDUE_MS;
  // Stuck calls may be waiting for this very request.
  if (mayOverflow && excessHosts <= 1 && excessBytes <= overflowBytes) return { kind: 'fits' };

  const isDraining = rivals.some(
    ({ host, sinceMs }) => host === 'draining' && nowMs - sinceMs < PAUSE_MS,
  );
  // If no call can start, waiting for the minimum residency to pass would only leave the node idle.
  const isStalled = request.slot !== undefined && !others.some(isActive);
  const needsStuck = isBlocked && !(mayOverflow && excessBytes - freeableBytes <= overflowBytes);
  const victims = (needsStuck ? stuck : rivals).filter((slot) => {
    if (slot.host !== 'ready' || slot.isPinned) return false;
    return isDraining ? isUnused(slot, nowMs) : isStalled || !isProtected(slot, nowMs);
  });
  return evictOneOf(victims, nowMs) ?? { kind: isBlocked ? 'skip' : 'wait' };
}

/**
 * Returns the memory that is reserved for more brief calls and starts than keep the cores busy. Waiting
 * for that is cheaper than an eviction. Starts alone never hold back a call.
 */
function returningBytes({ slots, capacity, nowMs }: Situation, request: Request): number {
  const isBrief = ({ computesSinceMs = -Infinity }: Slot): boolean =>
    nowMs - computesSinceMs < BRIEF_MS;
  const brief = [...slots].filter(isBrief);
  if (brief.length === 0) return 0;
  return [...[...slots].filter((slot) => isActive(slot) && slot.calls.size === 0), ...brief]
    .slice(request.slot ? capacity.cores - 1 : capacity.cores)
    .reduce((sum, slot) => sum + chargedBytes(slot) - slot.bytes, 0);
}

/**
 * Whether a resident turn in this slot may keep its host while it waits. Such hosts cannot be evicted,
 * so they get half of the capacity. The actors that they wait for can then always run.
 */
export function mayHoldHost(
  { slots, capacity, threads }: Situation,
  slot: Slot,
  workload: Workload,
): boolean {
  if (workload.skill.manifest.actor?.resident !== true) return false;
  if (slot.mayHold && slot.calls.size > 0) return true;
  const holders = [...slots].filter(({ mayHold, calls }) => mayHold && calls.size > 0);
  const hostsMax = Math.min(capacity.hosts, capacity.slotsPerThread * threads.length);
  const bytes = sumOf(holders) + workload.reservedBytes;
  return holders.length < hostsMax / 2 && bytes <= capacity.memoryBytes / 2;
}

/**
 * The hosts within their minimum residency must all be able to grow to their limits. Otherwise they
 * would evict each other between a replay and the call that it prepares, and none would advance.
 */
function fitsBesideNewHosts({ slots, capacity, nowMs }: Situation, { bytes }: Request): boolean {
  let promisedBytes = 0;
  for (const slot of slots) {
    const isNew = slot.host === 'starting' || (slot.host === 'ready' && isProtected(slot, nowMs));
    if (isNew && !isStuck(slot, nowMs)) promisedBytes += slot.workload.reservedBytes;
  }
  return promisedBytes === 0 || promisedBytes + bytes <= capacity.memoryBytes;
}

/** Chooses the host whose loss disturbs least, and among equals that of the least used workload. */
function evictOneOf(slots: readonly Slot[], nowMs: number): Verdict | undefined {
  const [first] = slots
    .map((slot) => ({ slot, harm: harmOf(slot, nowMs), uses: slot.workload.uses.at(nowMs) }))
    .sort((a, b) => a.harm - b.harm || a.uses - b.uses);
  return first && { kind: 'evict', slot: first.slot };
}

function harmOf(slot: Slot, nowMs: number): number {
  if (hasSibling(slot)) return slot.calls.size === 0 ? 0 : 2;
  if (isUnused(slot, nowMs)) return 1;
  if (isIdle(slot)) return 3;
  return slot.computesSinceMs === undefined && slot.workload.queues.size === 0 ? 4 : 5;
}

function isProtected(slot: Slot, nowMs: number): boolean {
  if (hasSibling(slot)) return false;
  const isWorking =
    slot.computesSinceMs !== undefined ||
    slot.workload.queues.size > 0 ||
    nowMs - slot.usedAtMs < PAUSE_MS;
  const residencyMs = slot.isRebuilding ? REBUILD_RESIDENCY_MS : RESIDENCY_MS;
  return isWorking && nowMs - slot.sinceMs < residencyMs;
}

/** A new host keeps the memory for which it was started until its first call. */
const isActive = ({ host, calls, assigned, workload }: Slot): boolean =>
  host === 'starting' || calls.size > 0 || (assigned === 0 && workload.queues.size > 0);
const isStuck = (slot: Slot, nowMs: number): boolean => slot.isPinned || isInLongCall(slot, nowMs);
const isIdle = (slot: Slot): boolean => !isActive(slot) && slot.workload.queues.size === 0;
const isUnused = (slot: Slot, nowMs: number): boolean =>
  isIdle(slot) && nowMs - slot.usedAtMs >= IN_USE_MS;

function sumOf(slots: Iterable<Slot>): number {
  let bytes = 0;
  for (const slot of slots) bytes += chargedBytes(slot);
  return bytes;
}
