/**
 * Enforces tenants' daily quotas for language models across a cluster. The maximum cost is reserved
 * before a call and settled after it.
 */

import {
  actualCostOf,
  FREE,
  type ModelCost,
  maxCompletionCost,
  maxEmbeddingCost,
} from '../../actors/index.ts';
import {
  type Clock,
  failure,
  type Json,
  KeyedMutex,
  type KeyValue,
  type Quota,
  type Result,
  sleep,
  success,
  type TenantId,
  type Timers,
} from '../../contracts/index.ts';
import type { Tenant, TenantLimits } from '../../runtime/index.ts';
import type { Completion, TokenPrice } from '../../sandbox/index.ts';
import { type NodeModels, pairsOf } from './models/rerank.ts';

export interface QuotaParts {
  readonly values: KeyValue;
  readonly clock: Clock;
  readonly timers: Pick<Timers, 'after'>;
  readonly tenants: Pick<TenantLimits, 'of'>;
}

const SPACE = 'skein/spent';
const RETENTION_MS = 2 * 86_400_000;
/** Other nodes update the same key, so writes can conflict. */
const TRIES_MAX = 100;
const RETRY_MS = 100;
const NOTHING: ModelCost = { tokens: 0, cost: 0 };

/**
 * Wraps `models` with a quota check. Calls additionally fail with QUOTA_EXCEEDED, or as `tenants`
 * and `values` do.
 */
export function withTenantQuotas(models: NodeModels, parts: QuotaParts): NodeModels {
  const quotas = new DailyQuotas(parts);
  const within = async (
    asked: Pick<Completion, 'tenant' | 'model' | 'timeoutMs'>,
    signal: AbortSignal | undefined,
    maxCostAt: (price: TokenPrice) => ModelCost,
    ask: () => Promise<Result<Json>>,
  ): Promise<Result<Json>> => {
    const { tenant, model } = asked;
    const terms = parts.tenants.of(tenant);
    if (!terms.ok) return terms;
    const { tokensPerDay, costPerDay } = terms.value;
    if (tokensPerDay === undefined && costPerDay === undefined) return ask();
    const price = (await models.price(model)) ?? FREE;
    const maxCost = maxCostAt(price);
    const reserved = await quotas.take(asked, maxCost, terms.value, signal);
    if (!reserved.ok) return reserved;
    const answer = await ask();
    const used = actualCostOf(answer, { price, most: maxCost });
    await quotas.change(reserved.value, tenant, ({ spent, held }) =>
      success({ spent: sum(spent, used), held: subtract(held, maxCost) }),
    );
    return answer;
  };
  return {
    price: (model) => models.price(model),
    complete: (asked, signal, onText) =>
      within(
        asked,
        signal,
        (price) => maxCompletionCost(asked, price),
        () => models.complete(asked, signal, onText),
      ),
    embed: (asked, signal) =>
      within(
        asked,
        signal,
        (price) => maxEmbeddingCost(asked, price),
        () => models.embed(asked, signal),
      ),
    rerank: (asked, signal) =>
      within(
        asked,
        signal,
        (price) => maxEmbeddingCost({ ...asked, texts: pairsOf(asked) }, price),
        () => models.rerank(asked, signal),
      ),
  };
}

/** Returns a day's spending by tenant, excluding calls in progress. Fails as `values` does. */
export async function spentOn(
  day: string,
  values: Pick<KeyValue, 'list'>,
): Promise<Result<Readonly<Record<string, ModelCost>>>> {
  const found = await values.list(SPACE, { prefix: `${day}/`, limit: 1_000 });
  if (!found.ok) return found;
  const rows = found.value.map(({ key, value }) => {
    const { spent } = value as unknown as DailyUsage;
    return [key.slice(day.length + 1), spent] as const;
  });
  return success(Object.fromEntries(rows));
}

interface DailyUsage {
  readonly spent: ModelCost;
  /** Reserved for calls in progress. The unused part is released. */
  readonly held: ModelCost;
}
const EMPTY: DailyUsage = { spent: NOTHING, held: NOTHING };
const sum = (one: ModelCost, other: ModelCost): ModelCost => ({
  tokens: one.tokens + other.tokens,
  cost: one.cost + other.cost,
});
const subtract = (one: ModelCost, other: ModelCost): ModelCost => ({
  tokens: one.tokens - other.tokens,
  cost: one.cost - other.cost,
});

class DailyQuotas {
  readonly #parts: QuotaParts;
  readonly #locks = new KeyedMutex();

  constructor(parts: QuotaParts) {
    this.#parts = parts;
  }

  /**
   * Reserves `wanted`, waiting if other calls may still release enough. Returns the day that was
   * charged. Fails with QUOTA_EXCEEDED, or as `values` does.
   */
  async take(
    { tenant, timeoutMs }: Pick<Completion, 'tenant' | 'timeoutMs'>,
    wanted: ModelCost,
    { tokensPerDay = Infinity, costPerDay = Infinity }: Tenant,
    signal: AbortSignal | undefined,
  ): Promise<Result<string>> {
    const { clock, timers } = this.#parts;
    const untilMs = clock.monotonicMs() + timeoutMs;
    const exceeded = ({ tokens, cost }: ModelCost) => {
      if (tokens > tokensPerDay)
        return { quota: 'tokens per day' satisfies Quota, limit: tokensPerDay };
      return cost > costPerDay
        ? { quota: 'per day in model cost' satisfies Quota, limit: costPerDay }
        : undefined;
    };
    for (;;) {
      const day = new Date(clock.wallMs()).toISOString().slice(0, 10);
      let mayFreeUp = false;
      const reserved = await this.change(day, tenant, ({ spent, held }) => {
        const after = sum(spent, wanted);
        const missing = exceeded(sum(after, held));
        mayFreeUp = missing !== undefined && exceeded(after) === undefined;
        return missing
          ? failure('QUOTA_EXCEEDED', { tenant, ...missing })
          : success({ spent, held: sum(held, wanted) });
      });
      if (reserved.ok) return success(day);
      if (!mayFreeUp || signal?.aborted || clock.monotonicMs() > untilMs) return reserved;
      await sleep(timers, RETRY_MS);
    }
  }

  /** Updates a tenant's usage by compare-and-set, because other nodes write it too. */
  change(
    day: string,
    tenant: TenantId,
    next: (usage: DailyUsage) => Result<DailyUsage>,
  ): Promise<Result<unknown>> {
    const { values } = this.#parts;
    const key = `${day}/${tenant}`;
    return this.#locks.take(key, async () => {
      for (let tries = 0; ; tries++) {
        const found = await values.get(SPACE, key);
        if (!found.ok) return found;
        const { value, revision = 0 } = found.value ?? {};
        const changed = next((value as unknown as DailyUsage | undefined) ?? EMPTY);
        if (!changed.ok) return changed;
        const options = { expectedRevision: revision, expiresInMs: RETENTION_MS };
        const put = await values.put(SPACE, key, changed.value as unknown as Json, options);
        if (put.ok || put.error.code !== 'JOURNAL_CONFLICT' || tries === TRIES_MAX) return put;
      }
    });
  }
}
