/**
 * What the engine decided and charged for each attempt, and the same worked out again from a replay.
 * Receipts cover the whole of an exported recording, so these facts are not part of one.
 */
import {
  actualCostOf,
  FREE,
  type ModelCost,
  mergePrices,
  type Prices,
} from '../../actors/index.ts';
import type {
  AttemptUsage,
  Json,
  RecordedEvent,
  Result,
  Retry,
  SkillPackage,
  StructuredOutcome,
} from '../../contracts/index.ts';
import type { TapedEffect } from '../../sandbox/index.ts';
import { retryDelayMs } from '../engine/calls/retry-policy.ts';
import type { RunEvent } from './events.ts';
import { applyEvent, newRecord, type RunRecord } from './run-record.ts';

/** The decisions about one attempt. */
export interface AttemptDecisions {
  readonly step: string;
  readonly call: number;
  readonly attempt: number;
  /** Absent if a failure rule or a cancellation may have decided, neither of which a replay has. */
  readonly retry?: {
    /** Null if the call was not retried. */
    readonly delayMs: number | null;
    readonly policy: Retry | undefined;
    /** The earlier attempts that did not count against the policy. */
    readonly lost: number;
    readonly excused: number;
  };
  /** Absent if the attempt resumed from a checkpoint, because what it had spent by then is unknown. */
  readonly charged?: ModelCost & { readonly prices?: Prices };
}

/** A recorded decision, and the one that a replay leads to. */
export interface DecisionComparison {
  /** `replayed` is the range of the delay, which has jitter. Null means no retry. */
  readonly retry?: {
    readonly isSame: boolean;
    readonly recorded: number | null;
    readonly replayed: readonly [number, number] | null;
  };
  /**
   * The tokens that were charged and their cost, and the same from the responses and the recorded prices.
   * `isSame` and those tokens are null if a response reports none. That cost is absent without the prices.
   */
  readonly cost?: {
    readonly isSame: boolean | null;
    readonly recorded: { readonly tokens: number; readonly cost: number };
    readonly replayed: { readonly tokens: number | null; readonly cost?: number };
  };
}

/** Reads the decisions from a run's events. A run that was migrated from an earlier format has none. */
export function decisionsIn(
  events: readonly RecordedEvent[],
  policies: ReadonlyMap<string, Retry | undefined>,
  outcome: StructuredOutcome | null,
): readonly AttemptDecisions[] {
  let all: AttemptDecisions[] = [];
  let record: RunRecord | undefined;
  /** What each call has spent before it was held for approval, or null if that is unknown. */
  const earlier = new Map<string, AttemptDecisions['charged'] | null>();
  for (const { type, body, atMs } of events) {
    const event = { type, ...(body as object) } as RunEvent;
    if (event.type === 'run.started') {
      record = newRecord(event, atMs);
      all = [];
      continue;
    }
    if (!record || record.started.imported) continue;
    if (event.type === 'attempt.recovered') earlier.set(`${event.step}/${event.call}`, null);
    const isEnd = event.type === 'attempt.failed' || event.type === 'attempt.succeeded';
    if (isEnd || event.type === 'step.waiting') {
      const { step, call } = event;
      const usage: AttemptUsage = event.usage;
      const key = `${step}/${call}`;
      const before: AttemptDecisions['charged'] | null = earlier.has(key)
        ? earlier.get(key)
        : { tokens: 0, cost: 0 };
      const charged = before && {
        tokens: before.tokens + usage.tokens,
        cost: before.cost + (usage.cost ?? 0),
        ...((before.prices || usage.prices) && {
          prices: mergePrices(before.prices, usage.prices),
        }),
      };
      earlier.set(key, charged ?? null);
      if (isEnd) {
        earlier.delete(key);
        const retry = policies.has(step)
          ? retryIn(event, record, policies.get(step), outcome)
          : undefined;
        all.push({ step, call, attempt: event.attempt, retry, charged: charged ?? undefined });
      }
    }
    applyEvent(record, event, atMs);
  }
  return all;
}

function retryIn(
  event: RunEvent,
  { steps, workflow }: RunRecord,
  policy: Retry | undefined,
  outcome: StructuredOutcome | null,
): AttemptDecisions['retry'] {
  if (event.type !== 'attempt.failed' || event.rule !== undefined) return undefined;
  // The clock decides a retry for a stated time, and a replay does not have it.
  if (event.isExcused || (policy && 'for' in policy)) return undefined;
  const { step, call, retryInMs: delayMs } = event;
  // A workflow that is cancelled or ends early withdraws its open calls, and no event says so.
  const isAwaited = outcome?.ok ? !outcome.continuedAs : outcome?.step === step;
  if (workflow && delayMs === null && (workflow.cancellation || !isAwaited)) return undefined;
  const { lost = 0, excused = 0 } = steps.get(step)?.called.get(call) ?? {};
  return { delayMs, policy, lost, excused };
}

/** Makes the decisions again, for a replay of `skill` that has followed `effects` to the recorded result. */
export function compareDecisions(
  { attempt, retry, charged }: AttemptDecisions,
  replay: {
    readonly skill: SkillPackage;
    readonly result: Result<Json>;
    readonly effects: readonly TapedEffect[];
  },
): DecisionComparison {
  const { skill, result, effects } = replay;
  const cost = charged && compareCost(charged, effects);
  if (!retry || result.ok) return cost ? { cost } : {};
  const call = { step: { retry: retry.policy }, skill, attempt };
  const [least, most] = [0, 1].map((jitter) =>
    retryDelayMs(call, result.error, retry, { random: { next: () => jitter } }),
  );
  const now = typeof least === 'number' ? ([least, most ?? least] as const) : null;
  const then = retry.delayMs;
  const isSame = now && then !== null ? now[0] <= then && then <= now[1] : now === then;
  return { retry: { isSame, recorded: then, replayed: now }, ...(cost && { cost }) };
}

/** Returns undefined for an attempt that has used no model. */
function compareCost(
  { prices, ...recorded }: NonNullable<AttemptDecisions['charged']>,
  effects: readonly TapedEffect[],
): DecisionComparison['cost'] {
  const { tokens, cost } = chargeFor(effects, new Map(Object.entries(prices ?? {})));
  if ((tokens || 0) + recorded.tokens === 0) return undefined;
  if (Number.isNaN(tokens)) return { isSame: null, recorded, replayed: { tokens: null } };
  const hasPrices = prices !== undefined && !Object.values(prices).includes(null);
  // Concurrent calls were added up in another order.
  const isSameCost = !hasPrices || Math.abs(cost - recorded.cost) <= 1e-9 * recorded.cost;
  const replayed = { tokens, ...(hasPrices && { cost }) };
  return { isSame: tokens === recorded.tokens && isSameCost, recorded, replayed };
}

/** The tokens are NaN if a request has no response, in which case it was charged the most that it could cost. */
function chargeFor(
  effects: readonly TapedEffect[],
  prices: ReadonlyMap<string, Prices[string]>,
): ModelCost {
  const most = { tokens: Number.NaN, cost: 0 };
  const total = { tokens: 0, cost: 0 };
  for (const { name, args, answer } of effects) {
    if (!name.startsWith('llm.')) continue;
    const price = prices.get(Object(args[0]).model) ?? FREE;
    const { tokens, cost } = answer ? actualCostOf(answer, { price, most }) : most;
    total.tokens += tokens;
    total.cost += cost;
  }
  return total;
}
