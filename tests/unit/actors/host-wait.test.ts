/** How long an actor's turn waits for a sandbox and for a limited host. */
import { expect, it } from 'vitest';
import { runTurn } from '../../../actors/durable/execute-turn.ts';
import { hostWaitError, skeinError, success } from '../../../contracts/index.ts';

const host = 'api.test';
const manifest = {
  name: 'pet',
  version: '1.0.0',
  actor: {},
  capabilities: { http: { hosts: [host] } },
};
const error = hostWaitError({ host, call: 'call', request: 'digest', reason: 'rateLimit' });

it.each([
  [900, 600],
  [9_000, 6_000],
  [16_000, 11_000],
])('with %i ms left for its caller, a turn is refused after %i ms', async (startByMs, limitMs) => {
  const asked: Record<string, unknown> = {};
  const ask = async (_actor: unknown, type: string, payload: unknown) => {
    asked[type] = payload;
    const value = type === 'invoke' ? { result: { ok: false, error } } : { waitsFor: 'rateLimit' };
    return { kind: 'answered', value };
  };
  const deps = {
    system: { clock: { monotonicMs: () => 0, wallMs: () => 0 }, ask },
    find: () => success({ manifest, contentHash: 'hash' }),
    terms: () => ({ grants: 'to-policy', ceilings: [] }),
    services: { limitedHosts: [host] },
  };
  const turn = { skill: 'pet', tenant: 'default', cause: { kind: 'reminder' }, startByMs };
  const ended = await runTurn(turn as never, { data: null, version: null }, deps as never);
  expect(ended).toMatchObject({ error: { code: 'OVERLOADED' } });
  expect(asked).toMatchObject({
    invoke: { startByMs: limitMs },
    admitRequest: { patienceMs: limitMs },
  });
});

it.each([
  ['only computes', {}, 'OVERLOADED'],
  ['may have sent a request', { capabilities: manifest.capabilities }, 'ASK_TIMEOUT'],
  ['may have taken that long itself', { resources: { cpuMs: 30_000 } }, 'ASK_TIMEOUT'],
])(
  'if the pool does not answer in time, a turn that %s ends accordingly',
  async (_, more, code) => {
    const asked = {};
    const ask = async (actor, _type, { startByMs }, { timeoutMs }) => {
      Object.assign(asked, { startByMs, timeoutMs });
      return { kind: 'unknown', error: skeinError('ASK_TIMEOUT', { actor, timeoutMs }) };
    };
    const deps = {
      system: { clock: { monotonicMs: () => 0, wallMs: () => 0 }, ask },
      find: () =>
        success({ manifest: { ...manifest, capabilities: {}, ...more }, contentHash: 'h' }),
      terms: () => ({ grants: 'to-policy', ceilings: [] }),
    };
    const turn = { skill: 'pet', tenant: 'default', cause: { kind: 'reminder' } };
    const ended = await runTurn(turn as never, { data: null, version: null }, deps as never);
    expect(ended).toMatchObject({ error: { code } });
    // The pool refuses a turn that is still queued, while the refusal can arrive in time.
    expect(asked.timeoutMs - asked.startByMs).toBe(5_000);
  },
);
