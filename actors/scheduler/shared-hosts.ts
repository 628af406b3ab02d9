/**
 * Lets the workflows and actors of one version of a deployment take turns in one host. They have one author and one
 * tenant, and most of them are idle most of the time. The host belongs to one workload while that has calls in it, and
 * keeps a compartment for each of the others. A workload that delays them keeps the host for itself.
 */
import { formatDeployment, LIMITS, type ThreadName } from '../../contracts/index.ts';
import { memoryClassOf, type SandboxSettings, SHARED_HOST, tierOf } from '../../sandbox/index.ts';
import type { Invocation } from '../execution.ts';
import type { CpuPermits } from './cpu-permits.ts';
import {
  firstCallOf,
  isServing,
  type Queue,
  type QueuedCall,
  type Sharing,
  type Situation,
  type Slot,
  type Workload,
} from './model.ts';
import { RecentUsage } from './recent-usage.ts';
import { hasRoomFor } from './residency.ts';

/** A call waits this long for a shared host if another host could execute it meanwhile. That is about one start. */
const PATIENCE_MS = 100;
/** The same if another host would only compete for the CPU. */
const LONG_PATIENCE_MS = 500;
/** The same if the call ahead loads its module, or computes while another host would displace one. Both end by themselves. */
const LONGEST_PATIENCE_MS = 5_000;
/** Short waits count too, once they have recently added up to this. */
const DELAYS = { msMax: 500, halfLifeMs: 1_000 };
const APART_MS = 600_000;
/** A turn that reaches its CPU limit in a shared host is executed again, and both executions must fit its time limit. */
const TURN_CPU_MS_MAX = LIMITS.virtualTurnMs / 6;

/** Returns the name of the workloads with which a call may share a host, or undefined if it needs its own. */
export function sharingKeyOf(call: Invocation, settings: SandboxSettings = {}): string | undefined {
  const { skill, packages: [{ deployment } = skill] = [], entry, isCompact, resources } = call;
  const { workflows = [], grants } = deployment ?? {};
  const kinds = grants?.actor?.kinds ?? [];
  // The workflows of a deployment already share their lanes.
  if (!deployment || kinds.length + Math.min(1, workflows.length) < 2) return undefined;
  const isFit =
    settings.level !== 'strict' &&
    (entry?.kind === 'actor' ? resources.cpuMs <= TURN_CPU_MS_MAX : isCompact === true) &&
    tierOf(skill.manifest, settings) === 'jit' &&
    skill.manifest.webAssembly !== true &&
    memoryClassOf(resources) <= SHARED_HOST.memoryClassMiB;
  return isFit ? `${formatDeployment(deployment)} of tenant ${call.tenant}` : undefined;
}

/** Returns a shared host of another workload that can execute this one's calls, now or once it is free. */
export function hostToBorrow(
  workload: Workload,
  threads: readonly ThreadName[],
  nowMs: number,
): Slot | undefined {
  if (!mayShare(workload, nowMs) || workload.slots.size > 0) return undefined;
  let withRoom: Slot | undefined;
  for (const slot of workload.sharedSlots ?? []) {
    if (!slot.sharing || !isServing(slot) || !threads.includes(slot.thread)) continue;
    const { residents } = slot.sharing;
    if (residents.has(workload.key)) return slot;
    // A program has a second lane in order to use a second core.
    const hasTwin = residents.values().some(({ program }) => program === workload.program);
    if (!hasTwin && residents.size < SHARED_HOST.compartments) withRoom ??= slot;
  }
  return withRoom;
}

/** Returns the shared host for which the first call of a queue has waited too long, if there is one. */
export function crowdedHost(
  queue: Queue,
  threads: readonly ThreadName[],
  situation: Situation,
  { total }: CpuPermits,
): Slot | undefined {
  const { workload } = queue;
  const { nowMs, capacity } = situation;
  if (!workload.sharedSlots) return undefined;
  const slot =
    workload.slots.values().find(({ sharing }) => sharing) ??
    hostToBorrow(workload, threads, nowMs);
  if (!slot?.sharing || slot.calls.size === 0) return undefined;
  const isComputing = slot.computesSinceMs !== undefined;
  // A workload's own calls take turns with those that wait.
  if (slot.workload === workload && !isComputing) return undefined;
  const call = firstCallOf(queue);
  // A call that has just finished looks like one that waits, until its answer arrives.
  const blockedMs = isComputing ? 0 : nowMs - Math.max(call.sinceMs, slot.sharing.waitsSinceMs);
  const delayMs = isComputing ? delayOf(call, slot, nowMs) : 0;
  if (blockedMs >= PATIENCE_MS || delayMs >= LONGEST_PATIENCE_MS) return slot;
  const hasIdleCore = total.short + total.long < capacity.cores;
  const isCrowded =
    delayMs >= (hasIdleCore ? PATIENCE_MS : LONG_PATIENCE_MS) ||
    (hasIdleCore && slot.sharing.delaysMs.at(nowMs) >= DELAYS.msMax);
  // On a busy machine every call is slow. More hosts would only add starts and evictions to its load.
  return isCrowded && !isLoading(slot) && hasRoomFor(situation, workload) ? slot : undefined;
}

/** Makes a new slot a shared one, if its workload may share. */
export function offerHost(slot: Slot, nowMs: number): void {
  const { workload } = slot;
  if (!mayShare(workload, nowMs)) return;
  const delaysMs = new RecentUsage(DELAYS.halfLifeMs);
  slot.sharing = {
    residents: new Map(),
    compartments: 0,
    busySinceMs: Infinity,
    waitsSinceMs: nowMs,
    delaysMs,
  };
  workload.sharedSlots?.add(slot);
  addResident(slot.sharing, workload);
}

/** Records that a shared host gets a call of this workload, which then owns the host. */
export function enterHost(slot: Slot, workload: Workload, call: QueuedCall, nowMs: number): void {
  const { sharing } = slot;
  if (!sharing) return;
  if (!isLoading(slot)) sharing.delaysMs.add(delayOf(call, slot, nowMs), nowMs);
  if (slot.calls.size === 0) sharing.busySinceMs = nowMs;
  if (slot.workload === workload) return;
  slot.workload.slots.delete(slot);
  workload.slots.add(slot);
  slot.workload = workload;
  if (!sharing.residents.has(workload.key)) addResident(sharing, workload);
}

/** Leaves a shared host to its current workload, which then gets hosts of its own for some time. */
export function stopSharing(slot: Slot, nowMs: number): void {
  const { workload, sharing } = slot;
  if (!sharing) return;
  slot.compartment = sharing.residents.get(workload.key)?.compartment;
  slot.sharing = undefined;
  workload.sharedSlots?.delete(slot);
  workload.apartUntilMs = nowMs + APART_MS;
}

/** Returns `RunRequest.compartments` for the slot's next call. */
export function compartmentsOf({ sharing, workload, compartment }: Slot): number[] | undefined {
  if (!sharing) return compartment === undefined ? undefined : [compartment];
  const ids: number[] = [];
  for (const [key, each] of sharing.residents)
    ids[key === workload.key ? 'unshift' : 'push'](each.compartment);
  return ids;
}

/** Whether no call of the slot's workload has ended in this shared host yet. */
export const isLoading = ({ sharing, workload }: Slot): boolean =>
  sharing?.residents.get(workload.key)?.isLoaded === false;

const mayShare = ({ sharedSlots, apartUntilMs }: Workload, nowMs: number): boolean =>
  sharedSlots !== undefined && nowMs >= apartUntilMs;

function addResident(sharing: Sharing, { key, program, sharedSlots = new Set() }: Workload): void {
  for (const slot of sharedSlots)
    if (slot.workload.key !== key) slot.sharing?.residents.delete(key);
  sharing.residents.set(key, { program, compartment: sharing.compartments++, isLoaded: false });
}

/** Returns how long a call has waited for the calls that the host has, or had last. */
function delayOf(call: QueuedCall, { sharing, calls, usedAtMs }: Slot, nowMs: number): number {
  const sinceMs = Math.max(call.sinceMs, sharing?.busySinceMs ?? Infinity);
  return Math.max(0, (calls.size > 0 ? nowMs : usedAtMs) - sinceMs);
}
