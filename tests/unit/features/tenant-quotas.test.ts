/** Tests that concurrent model calls on several nodes never exceed a tenant's daily quota. */
import { expect, it } from 'vitest';
import { failure, success, type TenantId } from '../../../contracts/index.ts';
import { withTenantQuotas } from '../../../features/ai/tenant-quotas.ts';
import { memoryKeyValue } from '../../../store/index.ts';

const price = { input: 0, output: 1e6 };
const tenant = 'acme' as TenantId;
const timers = { after: (_ms: number, go: () => void) => void setImmediate(go) } as never;
const asked = {
  model: 'm',
  messages: [{ role: 'user', content: 'hi' }],
  maxTokens: 10,
  timeoutMs: 1_000,
  tenant,
  skill: 's',
};

it.each([
  // Each call reserves 20 tokens (10 for output, 2 for the prompt and 8 of overhead) and uses 5.
  ['tokens', { tokensPerDay: 1_000 }],
  ['money', { costPerDay: 500 }],
])('never spends more %s than the daily quota', async (_what, terms) => {
  let nowMs = Date.UTC(2030, 0, 1);
  const clock = { wallMs: () => nowMs, monotonicMs: () => nowMs };
  const values = memoryKeyValue(clock);
  const tenants = { of: () => success(terms) };
  let spent = 0;
  let inFlight = 0;
  let mostAtOnce = 0;
  const models = {
    price: async () => price,
    complete: async () => {
      mostAtOnce = Math.max(mostAtOnce, ++inFlight);
      await new Promise((answered) => setImmediate(answered));
      inFlight--;
      spent += 5;
      return success({ usage: { inputTokens: 0, outputTokens: 5 } });
    },
    embed: async () => success(null),
  };
  const nodes = [1, 2, 3].map(() => withTenantQuotas(models, { values, clock, timers, tenants }));
  // Some calls wait until others release their unused reservation. In the end too little is left
  // for another call.
  const all = Array.from({ length: 220 }, (_, at) => nodes[at % 3]?.complete(asked));
  const refused = (await Promise.all(all)).filter((each) => !each?.ok);
  expect(refused.length).toBeGreaterThan(0);
  const most = 'tokensPerDay' in terms ? 1_000 : 500;
  expect(mostAtOnce).toBeLessThanOrEqual(50);
  expect(spent).toBeLessThanOrEqual(most);
  expect(spent).toBeGreaterThan(most - 20);
  expect(await nodes[1]?.complete(asked)).toMatchObject({ error: { code: 'QUOTA_EXCEEDED' } });
  nowMs += 86_400_000;
  expect(await nodes[1]?.complete(asked)).toMatchObject({ ok: true });
});

it('charges the maximum cost for a failed call that may have reached the provider', async () => {
  const clock = { wallMs: () => 0, monotonicMs: () => 0 };
  const parts = { values: memoryKeyValue(clock), clock, timers };
  const tenants = { of: () => success({ tokensPerDay: 45 }) };
  const answers = [{ mayCost: true } as const, {}, { mayCost: true } as const];
  const failing = async () =>
    failure('SERVICE_FAILED', { service: 'm', reason: 'gone', ...answers.shift() });
  const models = { price: async () => price, complete: failing, embed: failing };
  const bounded = withTenantQuotas(models, { ...parts, tenants });
  // Each call reserves 20 tokens. The second never reached the provider and is not charged.
  for (let at = 0; at < 3; at++)
    expect(await bounded.complete(asked)).toMatchObject({ error: { code: 'SERVICE_FAILED' } });
  expect(await bounded.complete(asked)).toMatchObject({ error: { code: 'QUOTA_EXCEEDED' } });
});
