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
  type Result,
  sleep,
  success,
  type TenantId,
  type Timers,
} from '../../contracts/index.ts';
import type { Tenant, TenantLimits } from '../../runtime/index.ts';
import type { Completion, Models, TokenPrice } from '../../sandbox/index.ts';

export interface PurseParts {
  readonly values: KeyValue;
  readonly clock: Clock;
  readonly timers: Pick<Timers, 'after'>;
  readonly tenants: Pick<TenantLimits, 'of'>;
}

const SPACE = 'skein/spent';
const KEPT_MS = 2 * 86_400_000;
/** Other nodes update the same key, so writes can conflict. */
const TRIES_MAX = 100;
const AGAIN_MS = 100;
const NOTHING: ModelCost = { tokens: 0, cost: 0 };

/**
 * Wraps `models` with a quota check. Calls additionally fail with QUOTA_EXCEEDED, or as `tenants`
 * and `values` do.
 */
export function modelsWithin(models: Models, parts: PurseParts): Models {
  const purses = new Purses(parts);
  const within = async (
    asked: Pick<Completion, 'tenant' | 'model' | 'timeoutMs'>,
    signal: AbortSignal | undefined,
    mostAt: (price: TokenPrice) => ModelCost,
    ask: () => Promise<Result<Json>>,
  ): Promise<Result<Json>> => {
    const { tenant, model } = asked;
    const terms = parts.tenants.of(tenant);
    if (!terms.ok) return terms;
    const { tokensPerDay, costPerDay } = terms.value;
    if (tokensPerDay === undefined && costPerDay === undefined) return ask();
    const price = (await models.price(model)) ?? FREE;
    const most = mostAt(price);
    const taken = await purses.take(asked, most, terms.value, signal);
    if (!taken.ok) return taken;
    const answer = await ask();
    const used = actualCostOf(answer, { price, most });
    await purses.change(taken.value, tenant, ({ spent, held }) =>
      success({ spent: sum(spent, used), held: less(held, most) }),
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
    const { spent } = value as unknown as Purse;
    return [key.slice(day.length + 1), spent] as const;
  });
  return success(Object.fromEntries(rows));
}

interface Purse {
  readonly spent: ModelCost;
  /** Reserved for calls in progress. The unused part is released. */
  readonly held: ModelCost;
}
const EMPTY: Purse = { spent: NOTHING, held: NOTHING };
const sum = (one: ModelCost, other: ModelCost): ModelCost => ({
  tokens: one.tokens + other.tokens,
  cost: one.cost + other.cost,
});
const less = (one: ModelCost, other: ModelCost): ModelCost => ({
  tokens: one.tokens - other.tokens,
  cost: one.cost - other.cost,
});

class Purses {
  readonly #parts: PurseParts;
  readonly #turns = new KeyedMutex();

  constructor(parts: PurseParts) {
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
    const short = ({ tokens, cost }: ModelCost) => {
      if (tokens > tokensPerDay) return { quota: 'tokens per day', limit: tokensPerDay };
      return cost > costPerDay ? { quota: 'per day in model cost', limit: costPerDay } : undefined;
    };
    for (;;) {
      const day = new Date(clock.wallMs()).toISOString().slice(0, 10);
      let mayCome = false;
      const taken = await this.change(day, tenant, ({ spent, held }) => {
        const after = sum(spent, wanted);
        const missing = short(sum(after, held));
        mayCome = missing !== undefined && short(after) === undefined;
        return missing
          ? failure('QUOTA_EXCEEDED', { tenant, ...missing })
          : success({ spent, held: sum(held, wanted) });
      });
      if (taken.ok) return success(day);
      if (!mayCome || signal?.aborted || clock.monotonicMs() > untilMs) return taken;
      await sleep(timers, AGAIN_MS);
    }
  }

  /** Updates a tenant's usage by compare-and-set, because other nodes write it too. */
  change(
    day: string,
    tenant: TenantId,
    next: (purse: Purse) => Result<Purse>,
  ): Promise<Result<unknown>> {
    const { values } = this.#parts;
    const key = `${day}/${tenant}`;
    return this.#turns.take(key, async () => {
      for (let tries = 0; ; tries++) {
        const found = await values.get(SPACE, key);
        if (!found.ok) return found;
        const { value, revision = 0 } = found.value ?? {};
        const changed = next((value as unknown as Purse | undefined) ?? EMPTY);
        if (!changed.ok) return changed;
        const options = { expectedRevision: revision, expiresInMs: KEPT_MS };
        const put = await values.put(SPACE, key, changed.value as unknown as Json, options);
        if (put.ok || put.error.code !== 'JOURNAL_CONFLICT' || tries === TRIES_MAX) return put;
      }
    });
  }
}
