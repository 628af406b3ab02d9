/**
 * Turns of a resident actor that run in one batch give the results that they would give alone, and
 * anything but a plain computation leaves the batch without an effect.
 */
import { expect, onTestFinished, test } from 'vitest';
import { runTurn } from '../../actors/durable/execute-turn.ts';
import { laneOf } from '../../actors/durable/resident-turns.ts';
import { codeIdOf } from '../../actors/durable/turn-input.ts';
import type { StoredActorState } from '../../actors/durable/turn-request.ts';
import type { Invocation } from '../../actors/index.ts';
import {
  type Json,
  type SkeinError,
  skeinError,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { RunPolicy } from '../../sandbox/index.ts';
import { runRequest, sandboxHarness } from '../support/sandbox.ts';

const world = sandboxHarness();
const TENANT = 'mallory' as TenantId;
const SOURCE = `var actor = {
  initial: () => ({ n: 0 }),
  receive: { go: async (state, code, ctx) => (await eval(code)) ?? null },
};
export {
  actor
};
`;
const actor = {
  resident: true,
  state: { type: 'object', properties: { n: { type: 'integer' } } },
  messages: { go: { input: { type: 'string' } } },
};
const ADD = '++state.n';
const freshState = (): StoredActorState => ({ data: null, version: null });

/** Connects `runTurn` to a real sandbox, and runs turns until the next ones are batched. */
async function warmed(cpuMs = 10_000) {
  const seen = {
    calls: [] as number[],
    lines: [] as string[],
    errors: [] as SkeinError[],
    policy: undefined as RunPolicy | undefined,
    halt: undefined as SkeinError | undefined,
  };
  const effects = { log: ({ message }: { message: string }) => void seen.lines.push(message) };
  const base = runRequest(SOURCE, { manifest: { actor, resources: { cpuMs } }, effects });
  const queue = world.sandbox().queue(TENANT);
  onTestFinished(() => queue.close());
  const ask = async (_pool: unknown, _type: string, { entry, input, ...call }: Invocation) => {
    seen.calls.push(Array.isArray(input) ? input.length : 0);
    const { seed, resources } = call;
    const policy = seen.policy ?? base.policy;
    const request = { ...base, entry, input, seed, resources, policy } as typeof base;
    const report = await queue.run(request);
    // A busy machine must not decide which turns are batched.
    return { kind: 'answered', value: { ...report, usage: { ...report.usage, cpuMs: 0 } } };
  };
  const deps = {
    system: { ...realPorts, ask } as never,
    pool: undefined as never,
    halted: () => seen.halt,
    find: () => success(base.skill),
    terms: () => ({ grants: { log: true as const }, ceilings: [] }),
  };
  let tasks = 0;
  const messageOf = (payload: Json) => ({ kind: 'message', type: 'go', payload }) as const;
  type Message = ReturnType<typeof messageOf>;
  /** Runs a turn and stores its state. Returns its reply or error code. */
  const turn = async (state: StoredActorState, cause: Message, rest: readonly Message[] = []) => {
    const queued = (max: number) =>
      rest.slice(0, max).map((each) => ({ message: each, cause: each }));
    const named = { skill: 'a', tenant: TENANT, key: 'k', address: 'a/k', task: `t${tasks++}` };
    const ended = await runTurn(
      { ...named, cause, trace: undefined, message: cause, queued },
      state,
      deps,
    );
    if (!ended.ok) seen.errors.push(ended.error);
    if (!ended.ok) return ended.error.code;
    const { state: data, version, fields, code, erase, reply } = ended.value;
    if (fields) state.$fields = { code: codeIdOf(code), known: fields };
    if (erase) delete state.$fields;
    Object.assign(state, erase ? freshState() : { data, version });
    return reply;
  };
  const apart = (codes: readonly Json[]) =>
    Promise.all(codes.map((code) => turn(freshState(), messageOf(code))));
  const inOrder = async (codes: readonly Json[]) => {
    const [state, messages, replies] = [freshState(), codes.map(messageOf), [] as Json[]];
    for (const [at, message] of messages.entries())
      replies.push(await turn(state, message, messages.slice(at + 1)));
    return replies;
  };
  const warm = async (): Promise<void> => {
    while (!laneOf(base.skill, TENANT, deps).mayBatch(messageOf(ADD))) await apart([ADD]);
    seen.calls.length = 0;
  };
  await warm();
  return { seen, turn, messageOf, apart, inOrder, warm };
}

test('the turns of many actors, and the queued turns of one, each take a single call', async () => {
  const { seen, apart, inOrder } = await warmed();
  expect(await apart([ADD, ADD, 'state.n - 1'])).toEqual([1, 1, -1]);
  const late = '(async () => { await 0; await 0; await 0; await 0; await 0; state.n += 10; })(); 0';
  expect(await inOrder([ADD, ADD, late, ADD])).toEqual([1, 2, 0, 13]);
  expect(new Set(await inOrder(Array(5).fill('Math.random()'))).size).toBe(5);
  expect(await inOrder([ADD, 'ctx.erase()', ADD, ADD])).toEqual([1, null, 1, 2]);
  expect(seen.calls).toEqual([3, 4, 5, 4, 2]);
});

test.each([
  ['state.n = 50; throw new Error("no")', 'SKILL_THREW'],
  ['state.n = 50; Promise.reject(new Error("late")); 1', 'SKILL_THREW'],
  ['state.n = 50; new Promise(() => {})', 'SKILL_NEVER_SETTLED'],
  ['state.n = "text"', 'SKILL_OUTPUT_INVALID'],
  ['state.n = 50; ctx.remind("no name", { afterMs: 1 })', 'SKILL_OUTPUT_INVALID'],
  [7, 'INPUT_INVALID'],
  ['state.n = 50; for (;;);', 'SKILL_CPU_EXCEEDED'],
])('a turn that fails changes nothing and fails no other: %s', async (code, error) => {
  const { seen, apart, inOrder, warm } = await warmed(200);
  expect(await inOrder([ADD, ADD, code, ADD])).toEqual([1, 2, error, 3]);
  expect(seen.calls[0]).toBe(4);
  await warm();
  expect(await apart([ADD, code, ADD])).toEqual([1, error, 1]);
  expect(seen.calls[0]).toBe(3);
});

test('turns that throw cost the others no call and no context', async () => {
  const { seen, turn, messageOf, apart, inOrder } = await warmed();
  const [THROW, THREW] = ['state.n = 50; throw new Error("no")', 'SKILL_THREW'];
  await apart(['globalThis.mark = 1']);
  expect(await inOrder([THROW, THROW, ADD, THROW, THROW, ADD])).toEqual([
    THREW,
    THREW,
    1,
    THREW,
    THREW,
    2,
  ]);
  expect(await apart([THROW, ADD, THROW])).toEqual([THREW, 1, THREW]);
  expect(await turn(freshState(), messageOf(THROW))).toBe(THREW);
  expect(await inOrder([ADD, 'globalThis.mark'])).toEqual([1, 1]);
  expect(seen.calls).toEqual([0, 6, 3, 0, 2]);
});

test.each([
  'throw Object.assign(new TypeError("no", { cause: new Error("why") }), { status: 503 })',
  'throw "text"',
  'throw new Error("\\ud83d")',
])('a turn has the same error in a batch as alone: %s', async (code) => {
  const { seen, apart } = await warmed();
  await apart([code]);
  await apart([code, ADD]);
  expect(seen.calls).toEqual([0, 2]);
  expect(seen.errors[1]).toEqual(seen.errors[0]);
});

test('a turn that logs or calls is executed alone, and so are the next of its type', async () => {
  const { seen, inOrder, warm } = await warmed();
  expect(await inOrder([ADD, `ctx.log.info('once'); ${ADD}`, ADD, ADD])).toEqual([1, 2, 3, 4]);
  expect([seen.calls, seen.lines]).toEqual([[4, 0, 0, 0], ['once']]);
  await warm();
  const waits = `globalThis[Symbol.for('skein.platform')].wait(1).then(() => ${ADD})`;
  expect(await inOrder([ADD, waits, ADD])).toEqual([1, 2, 3]);
});

test('an output that was computed ahead is dropped unless its turn is next and has that input', async () => {
  const { turn, messageOf } = await warmed();
  const [first, second] = [messageOf(ADD), messageOf('[state.n, globalThis.mark ?? 0]')];
  const changed = freshState();
  await turn(changed, first, [second]);
  changed.data = { n: 40 };
  expect(await turn(changed, second)).toEqual([40, 0]);
  const overtaken = freshState();
  await turn(overtaken, first, [second]);
  await turn(overtaken, messageOf('globalThis.mark = 1'));
  expect(await turn(overtaken, second)).toEqual([1, 1]);
});

test('outputs that fit one by one but not together all arrive', async () => {
  const { apart } = await warmed();
  const replies = await apart(Array(3).fill('"x".repeat(600_000)'));
  expect(replies.map((reply) => String(reply).length)).toEqual([600_000, 600_000, 600_000]);
});

test('the policy denies each turn of a batch', async () => {
  const { seen, apart } = await warmed();
  seen.policy = { decide: () => Promise.reject(new Error('no')) };
  expect(await apart([ADD, ADD])).toEqual(['POLICY_DENIED', 'POLICY_DENIED']);
  expect(seen.calls).toEqual([2, 0, 0]);
});

test('the kill switch refuses a turn that was computed before its order', async () => {
  const { seen, turn, messageOf } = await warmed();
  const [state, second] = [freshState(), messageOf(ADD)];
  await turn(state, messageOf(ADD), [second]);
  seen.halt = skeinError('OVERLOADED', { reason: 'the error of the order' });
  expect(await turn(state, second)).toBe('OVERLOADED');
  expect([state.data, seen.calls]).toEqual([{ n: 1 }, [2]]);
});
