/**
 * The scheduler's decision, as a pure function. Host starts and CPU time are shared separately, and
 * each goes to the tenant that has recently used the least of it.
 */
import { LIMITS, type ThreadName } from '../../contracts/index.ts';
import { BATCH_CALLS } from '../../sandbox/index.ts';
import { CpuPermits } from './cpu-permits.ts';
import {
  type Decision,
  firstCallOf,
  hasHost,
  isBackground,
  isServing,
  type Queue,
  type Situation,
  type Slot,
  type Workload,
} from './model.ts';
import {
  chargedBytes,
  judge,
  leastLoaded,
  mayHoldHost,
  reservedBytesIn,
  type Verdict,
} from './residency.ts';
import { threadsToScaleOn } from './scale-out.ts';
import { crowdedHost, hostToBorrow } from './shared-hosts.ts';

/** Tenants with fewer recent starts than this are equal, and are served in order of arrival. */
const NEGLIGIBLE_STARTS = 2;

type Run = Extract<Decision, { kind: 'run' }>;

interface HostRequest {
  readonly workload: Workload;
  readonly threads: readonly ThreadName[];
  readonly sinceMs: number;
  /** The slot that has lost its host, if there is one. */
  readonly slot?: Slot | undefined;
  readonly isOptional?: boolean;
}

/** Returns the next thing to do, or undefined if everything that is queued has to wait. */
export function decide(situation: Situation): Decision | undefined {
  const permits = new CpuPermits(situation);
  for (const queue of situation.queues) {
    const slot = crowdedHost(queue, threadsFor(queue, situation), situation, permits);
    if (slot) return { kind: 'keep-apart', slot };
  }
  const start = nextStart(situation, permits);
  return typeof start === 'object' ? start : nextRun(situation, permits, start === 'hold');
}

function nextStart(situation: Situation, permits: CpuPermits): Decision | 'hold' | undefined {
  const { slots, capacity, nowMs } = situation;
  const startsMax = Math.max(2, capacity.cores);
  const starting: Workload[] = [];
  for (const { host, workload } of slots) if (host === 'starting') starting.push(workload);
  if (starting.length >= startsMax) return undefined;
  // Schedules of many tenants can need hosts for minutes, so they get at most half of the starts that others want.
  const backgroundYields = 2 * starting.filter(isBackground).length >= startsMax;
  const needed = neededHosts(situation);
  const requests = (needed.length > 0 ? needed : optionalHosts(situation, permits))
    .map((request) => {
      const starts = Math.max(NEGLIGIBLE_STARTS, request.workload.tenant.starts.at(nowMs));
      return { request, starts, rank: Number(backgroundYields && isBackground(request.workload)) };
    })
    .sort(
      (a, b) => a.rank - b.rank || a.starts - b.starts || a.request.sinceMs - b.request.sinceMs,
    );
  /** Requests of the same size for the same threads get the same verdict, and there may be thousands. */
  const skipped = new Set<string>();
  for (const { request } of requests) {
    const { workload, threads, sinceMs, slot, isOptional } = request;
    const bytes = workload.reservedBytes;
    const isReplacement = workload.slots.values().some(({ host }) => host === 'draining');
    const kind = `${bytes} ${threads} ${isReplacement}`;
    if (skipped.has(kind)) continue;
    const verdict = judge(situation, { bytes, threads, sinceMs, isOptional, isReplacement });
    if (verdict.kind === 'fits')
      return { kind: 'start', workload, slot, thread: leastLoaded(situation, threads)[0] };
    if (verdict.kind === 'hold') return 'hold';
    if (verdict.kind !== 'skip') return evictionIn(verdict);
    skipped.add(kind);
  }
  return undefined;
}

/** Lists the hosts without which some call cannot run at all. */
function neededHosts(situation: Situation): readonly HostRequest[] {
  const requests: HostRequest[] = [];
  for (const slot of situation.slots) {
    const { host, workload, thread, sinceMs } = slot;
    if (host === 'wanted') requests.push({ workload, threads: [thread], sinceMs, slot });
  }
  for (const queue of situation.queues) {
    const { workload } = queue;
    const threads = threadsFor(queue, situation);
    const own = [...workload.slots].filter(({ thread }) => threads.includes(thread));
    if (own.some(isServing) || hostToBorrow(workload, threads, situation.nowMs)) continue;
    const slot = own.find((each) => !hasHost(each) && !isFull(each));
    const { sinceMs } = firstCallOf(queue);
    requests.push({ workload, threads: slot ? [slot.thread] : threads, sinceMs, slot });
  }
  return requests;
}

function optionalHosts(situation: Situation, permits: CpuPermits): readonly HostRequest[] {
  const requests: HostRequest[] = [];
  for (const queue of situation.queues) {
    const threads = threadsToScaleOn(queue, threadsFor(queue, situation), situation, permits);
    if (threads.length === 0) continue;
    const { sinceMs } = firstCallOf(queue);
    requests.push({ workload: queue.workload, threads, sinceMs, isOptional: true });
  }
  return requests;
}

/** The workloads of one tenant take turns. While a start `isHolding`, only new hosts get a call. */
function nextRun(
  situation: Situation,
  permits: CpuPermits,
  isHolding: boolean,
): Decision | undefined {
  const candidates: { run: Run; usage: number; turnMs: number; sinceMs: number }[] = [];
  for (const queue of situation.queues) {
    const run = runOf(queue, situation, permits);
    if (!run || (isHolding && run.slot.assigned > 0)) continue;
    const { tenant, servedAtMs } = queue.workload;
    const { sinceMs } = firstCallOf(queue);
    const turnMs = Math.max(servedAtMs, sinceMs);
    candidates.push({ run, usage: permits.usageOf(tenant), turnMs, sinceMs });
  }
  candidates.sort((a, b) => a.usage - b.usage || a.turnMs - b.turnMs || a.sinceMs - b.sinceMs);
  for (const { run, sinceMs } of candidates) {
    const { slot } = run;
    const bytes = missingBytes(run);
    if (bytes <= 0) return run;
    const verdict = judge(situation, { bytes, sinceMs, slot });
    if (verdict.kind === 'fits') return run;
    if (verdict.kind === 'skip') continue;
    return evictionIn(verdict) ?? candidates.find((each) => missingBytes(each.run) <= 0)?.run;
  }
  return undefined;
}

/** Finds the slot with the fewest calls that can take the first call of a queue. */
function runOf(queue: Queue, situation: Situation, permits: CpuPermits): Run | undefined {
  const { workload } = queue;
  const threads = threadsFor(queue, situation);
  const borrowed = hostToBorrow(workload, threads, situation.nowMs);
  const slots = borrowed?.calls.size === 0 ? new Set([borrowed]) : workload.slots;
  if (slots.size === 0) return undefined;
  const hasPermit = permits.isFreeFor(workload);
  // Batches keep a slot busy, so they would starve the calls of any queue that needs its permit.
  const mayOffer = firstCallOf(queue).isBatchable && workload.queues.size === 1;
  let best: Run | undefined;
  for (const slot of slots) {
    if (slot.host !== 'ready' || !threads.includes(slot.thread) || isFull(slot)) continue;
    const isOffered = mayOffer && takesBatches(slot);
    const joinsBatch = isOffered && (hasPermit || slot.assigned % BATCH_CALLS !== 0);
    const canTake = slot.computesSinceMs === undefined ? hasPermit : joinsBatch;
    if (canTake && slot.calls.size < (best?.slot.calls.size ?? Infinity))
      best = {
        kind: 'run',
        queue,
        slot,
        isOffered,
        mayHold: mayHoldHost(situation, slot, workload),
      };
  }
  return best;
}

/** A slot holds one batch that is executing and one that is forming. */
const takesBatches = ({ batching, calls }: Slot): boolean =>
  batching.allowBatches && calls.size < 2 * BATCH_CALLS;

const missingBytes = ({ slot, queue }: Run): number =>
  reservedBytesIn(slot, queue.workload) - chargedBytes(slot);

const isFull = ({ calls }: Slot): boolean => calls.size >= LIMITS.callsOfOneHost;

const evictionIn = (verdict: Verdict): Decision | undefined =>
  verdict.kind === 'evict' ? verdict : undefined;

/**
 * Returns the threads that the queue's calls do not avoid, or all threads if they avoid every one, as
 * verification does on a single-threaded node.
 */
function threadsFor({ avoidThreads }: Queue, { threads }: Situation): readonly ThreadName[] {
  if (avoidThreads.length === 0) return threads;
  const others = threads.filter((thread) => !avoidThreads.includes(thread));
  return others.length > 0 ? others : threads;
}
