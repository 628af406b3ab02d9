/**
 * Runs a batch of skill calls inside the host process. All entries are queued on the isolate's thread
 * at once, which saves four thread switches for each call. Each call still has its own realm, unless the
 * skill reuses its context, and ends only when the guest is idle.
 *
 * The batch runs under one set of limits, and no host call is passed on. Its results end before the first
 * call that does anything but compute a valid output and log. `run/hosted-batch.ts` handles the rest.
 */
import type ivm from 'isolated-vm';
import type { Json } from '../../contracts/index.ts';
import type { BatchedCall, Ending, RunFrame } from '../protocol/frames.ts';
import { judgeInput, judgeOutput } from '../run/validate-io.ts';
import { listWithinLimits } from './batch-output.ts';
import { guestConfig } from './guest-messages.ts';
import type { RunEnd } from './guest-run.ts';
import type { Skill } from './module-as-script.ts';
import { link, loadSkill, type Realm } from './realm.ts';
import { cpuMeter, type HostMeters, watchLimits } from './run-limits.ts';

type Call = RunFrame & Skill;

/** What the guest posted between two settlements. */
interface Posted {
  readonly logs: string[];
  hasCalled: boolean;
  /** Set if the call returned a value without touching a limit. */
  json?: string;
}

interface Loaded {
  readonly realm: Realm;
  readonly load: ivm.Reference;
  /** The CPU time of loading, which includes the top level if the skill runs as a module. */
  readonly loadMs: number;
}

export interface CallBatchOptions extends HostMeters {
  /** Whether an earlier run has used the realm. */
  readonly isResident: boolean;
}

/** Executes a batch. After a `limit` ending, guest code may still be running. */
export async function runCallBatch(
  frame: Call & { readonly calls: readonly BatchedCall[] },
  realm: Realm,
  options: CallBatchOptions,
): Promise<RunEnd> {
  const inputs = frame.input as readonly Json[];
  const all = frame.calls.map((call, at) => ({ ...frame, ...call, input: inputs[at] ?? null }));
  const usedMs = cpuMeter(realm, options);
  const limit = Promise.withResolvers<'cpu' | 'wall' | 'heap'>();
  realm.onFatalError = () => limit.resolve('heap');
  const cpuMs = (): number => usedMs() - frame.loadMs;
  const watch = watchLimits({ ...options, resources: frame.resources, cpuMs }, limit.resolve);
  const executed = execute(all, realm, options).catch((): 'heap' => 'heap');
  const end = await Promise.race([executed, limit.promise]).finally(watch.stop);
  if (typeof end === 'string' || realm.isolate.isDisposed) {
    const ending: Ending = { kind: 'limit', limit: typeof end === 'string' ? end : 'heap' };
    return { ending, cpuMs: usedMs(), heapBytes: 0, limitTouched: true };
  }
  // A result is two levels above its value.
  const { json, count } = listWithinLimits(end.results, frame.resources, 2);
  const heap = realm.isolate.getHeapStatisticsSync();
  return {
    ending: { kind: 'value', value: null },
    outputJson: json,
    cpuMs: Math.max(0, end.loadMs - frame.loadMs) + end.cpuMs,
    heapBytes: heap.total_heap_size + heap.externally_allocated_size,
    limitTouched: false,
    isInterrupted: count < all.length,
    mayKeepRealm: true,
  };
}

/** Rejects if the isolate has run out of memory. */
async function execute(all: readonly Call[], realm: Realm, options: CallBatchOptions) {
  const invalidAt = all.findIndex((call) => judgeInput(call) !== undefined);
  const valid = invalidAt < 0 ? all : all.slice(0, invalidAt);
  const [first] = valid;
  const sharesRealm = first?.resident !== undefined;
  const posts = recordPosts(realm);
  const fresh = options.isResident ? [] : sharesRealm ? valid.slice(0, 1) : valid;
  // Creating a realm waits for the isolate, so all are created before any call is queued.
  const loaded = await loadAll(fresh, realm, options);
  // The top level of a module has already run, so what it posted belongs to no known call.
  const isLoaded = loaded.length === fresh.length && posts.isEmpty();
  const calls = isLoaded ? valid : [];
  const usedMs = cpuMeter(realm, options);
  const entries = await Promise.allSettled(
    calls.flatMap((call, at) => enter(call, loaded[at] ?? { realm })),
  );
  const cpuMs = usedMs();
  for (const each of loaded) {
    each.load.release();
    if (each.realm !== realm) each.realm.release();
  }
  const loadMs = loaded.reduce((sum, each) => sum + each.loadMs, 0);
  return { cpuMs, loadMs, results: resultsOf(calls, entries, posts.settled) };
}

/** Loads the skill into the given realm for the first call, and into a new one for each other. */
async function loadAll(
  calls: readonly Call[],
  first: Realm,
  meters: HostMeters,
): Promise<readonly Loaded[]> {
  const all: Loaded[] = [];
  for (const call of calls) {
    const { linked, post } = first;
    const realm = all.length === 0 ? first : Object.assign(first.sibling(), { post });
    if (linked && realm !== first) link(linked, realm);
    const usedMs = cpuMeter(realm, meters);
    const loaded = await loadSkill(call, realm);
    if ('kind' in loaded) break;
    all.push({ realm, load: loaded.load, loadMs: usedMs() });
  }
  return all;
}

/** Queues the start of a call, and the entry that settles it once the guest is idle. */
function enter(
  call: Call,
  { realm: { guest }, load }: Pick<Loaded, 'realm'> & Partial<Loaded>,
): readonly Promise<unknown>[] {
  const input = JSON.stringify(call.input);
  const started = load
    ? guest.start.apply(undefined, [load.derefInto(), input])
    : guest.startAgain.apply(undefined, [JSON.stringify(guestConfig(call)), input]);
  return [started, guest.status.apply(undefined, [])];
}

/** Posts arrive in order, so each settlement closes the record of one call. */
function recordPosts(realm: Realm) {
  const settled: Posted[] = [];
  let open: Posted = { logs: [], hasCalled: false };
  realm.post = (kind, first = '', second = '') => {
    if (kind === 'log') open.logs.push(first);
    else if (kind === 'call' || kind === 'item') open.hasCalled = true;
    else if (kind === 'value' || kind === 'failed') {
      if (kind === 'value' && second !== '1') open.json = first;
      settled.push(open);
      open = { logs: [], hasCalled: false };
    }
  };
  return { settled, isEmpty: (): boolean => open.logs.length === 0 && !open.hasCalled };
}

/** Returns the JSON of each result, up to the first call that did not end cleanly. */
function resultsOf(
  calls: readonly Call[],
  entries: readonly PromiseSettledResult<unknown>[],
  posted: readonly Posted[],
): readonly string[] {
  const hasSettled = (entry: PromiseSettledResult<unknown> | undefined): boolean =>
    entry?.status === 'fulfilled' && entry.value === 'settled';
  // Otherwise a call could get the output of the next.
  if (entries.filter(hasSettled).length !== posted.length) return [];
  const results: string[] = [];
  for (const [at, call] of calls.entries()) {
    // An entry rejects if it leaves a rejection unhandled.
    if (entries[2 * at]?.status !== 'fulfilled' || !hasSettled(entries[2 * at + 1])) break;
    const { logs = [], hasCalled, json } = posted[at] ?? {};
    if (hasCalled || json === undefined || judgeOutput(call, json).kind !== 'value') break;
    results.push(`{"value":${json},"logs":[${logs.join(',')}]}`);
  }
  return results;
}
