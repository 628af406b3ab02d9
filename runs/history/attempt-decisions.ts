/**
 * What the engine decided and charged for each attempt, and the same worked out again from a replay.
 * Receipts cover the whole of an exported recording, so these facts are not part of one.
 */
import { actualCostOf, FREE } from '../../actors/index.ts';
import type {
  Json,
  RecordedEvent,
  Result,
  Retry,
  SkillPackage,
  StructuredOutcome,
} from '../../contracts/index.ts';
import type { TapedEffect } from '../../sandbox/index.ts';
import { retryDelayMs } from '../engine/retry-policy.ts';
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
  readonly charged?: { readonly tokens: number; readonly cost: number };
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
   * The tokens that were charged and their price, and the tokens that the responses report. `isSame`
   * and those tokens are null if a response reports none.
   */
  readonly cost?: {
    readonly isSame: boolean | null;
    readonly recorded: { readonly tokens: number; readonly cost: number };
    readonly replayed: { readonly tokens: number | null };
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
  const earlier = new Map<string, { tokens: number; cost: number } | null>();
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
      const { step, call, usage } = event;
      const key = `${step}/${call}`;
      const before = earlier.has(key) ? earlier.get(key) : { tokens: 0, cost: 0 };
      const charged = before && {
        tokens: before.tokens + usage.tokens,
        cost: before.cost + (usage.cost ?? 0),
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
  const counted = tokensIn(effects);
  const tokens = Number.isNaN(counted) ? null : counted;
  const isMetered = charged && (tokens ?? 0) + charged.tokens > 0;
  const cost = isMetered && {
    isSame: tokens === null ? null : tokens === charged.tokens,
    recorded: charged,
    replayed: { tokens },
  };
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

/** Returns NaN if a request has no response, in which case it was charged the most that it could cost. */
function tokensIn(effects: readonly TapedEffect[]): number {
  const terms = { price: FREE, most: { tokens: Number.NaN, cost: 0 } };
  return effects
    .filter(({ name }) => name.startsWith('llm.'))
    .map(({ answer }) => (answer ? actualCostOf(answer, terms) : terms.most))
    .reduce((sum, { tokens }) => sum + tokens, 0);
}
