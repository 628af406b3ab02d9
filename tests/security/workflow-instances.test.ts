/** The instances of a workflow share a host process, but nothing that their code can observe. */
import { expect, test } from 'vitest';
import { runRequest, sandboxHarness } from '../support/sandbox.ts';
import { FULL } from '../support/tiers.ts';

const world = sandboxHarness(undefined, 'compact');

/** A runtime that evaluates each input, and reports the value as a command. */
const SOURCE = `var workflow = (host) => ({
  deliver: (code) => host.command(String(eval(code))),
  status: () => '{}',
});
export {
  workflow
};
`;

const activation = (instance, from, ...codes) => {
  const inputs = codes.map((code) => [1_000, code]);
  return { instance, from, inputs, seed: [1, 2, 3, 4], recorded: 0, isReplay: false };
};

async function leaseHost(resources = {}) {
  const base = runRequest(SOURCE, { resources: { cpuMs: 5_000, ...resources } });
  const host = await world.lease(undefined, base.resources);
  const once = async (activations, released = []) => {
    const input = { activations, released };
    return (await host.run({ ...base, entry: { kind: 'workflow' }, input })).result;
  };
  /** Sends deferred inputs again, as the node does. */
  return async function run(activations, released) {
    const result = await once(activations, released);
    const at = result.value?.findIndex((report) => report?.deferred !== undefined) ?? -1;
    if (at < 0 || !host.isAlive()) return result;
    const [{ from, inputs }, { deferred, commands }] = [activations[at], result.value[at]];
    const left = { from: from + inputs.length - deferred, inputs: inputs.slice(-deferred) };
    const rest = await run([{ ...activations[at], ...left }, ...activations.slice(at + 1)]);
    rest.value?.[0].commands?.unshift(...commands);
    return rest.ok ? { ok: true, value: [...result.value.slice(0, at), ...rest.value] } : rest;
  };
}
/** Leaves out the positions of the callers, which the sandbox appends. */
const commandsOf = ({ value }) =>
  value.map((report) => report?.commands.map((line) => line.replace(/\t[\d:) ]*$/, '')) ?? null);

test('an instance keeps its own variables and prototypes, and is gone once released', async () => {
  const run = await leaseHost();
  const poison = 'globalThis.mark = Object.prototype.mark = Symbol.for("mark").description';
  const look = '[typeof mark, Math.random(), Date.now()]';
  const [, [first], [second]] = commandsOf(
    await run([activation('a', 0, poison), activation('b', 0, look), activation('c', 0, look)]),
  );
  expect(first).toMatch(/^undefined,0\.\d+,1000$/);
  expect(second).toBe(first);
  const later = [activation('a', 1, 'mark'), activation('b', 1, '1'), activation('c', 7, '1')];
  expect(commandsOf(await run(later, ['b']))).toEqual([['mark'], null, null]);
});

test('an instance reaches no object of the host process', async () => {
  const run = await leaseHost();
  const reached = [
    'typeof process + typeof require + typeof $0 + typeof WebAssembly + typeof WeakRef',
    'host.command.constructor("return typeof process")()',
    'try { host.command({ length: 1 }) } catch (error) { error instanceof TypeError }',
  ];
  expect(commandsOf(await run([activation('a', 0, ...reached)]))).toEqual([
    ['undefined'.repeat(5), 'undefined', 'true'],
  ]);
});

test.each([
  ['for (;;);', 'SKILL_CPU_EXCEEDED', { cpuMs: 200 }],
  ['(async () => { for (;;) await 0; })()', 'SKILL_CPU_EXCEEDED', { cpuMs: 200 }],
  ['for (const kept = []; ; ) kept.push(new Array(131072).fill(0.5));', 'SKILL_HEAP_EXCEEDED', {}],
  ['for (let i = 0; i < 99; i++) host.command("x".repeat(99999))', 'SKILL_OUTPUT_TOO_LARGE', {}],
])('%s fails with %s', async (code, expected, resources) => {
  const run = await leaseHost(resources);
  expect(await run([activation('a', 0, code)])).toMatchObject({ error: { code: expected } });
});

test(
  'each input of a backlog has the CPU limit to itself, and is delivered once and in order',
  FULL,
  async () => {
    const run = await leaseHost({ cpuMs: 200 });
    const count =
      '((sum) => { for (let n = 0; n < 3e6; n++) sum += Math.sqrt(n); return sum && ++seen; })(0)';
    const backlog = activation('a', 0, 'globalThis.seen = 0', ...Array(100).fill(count));
    expect(commandsOf(await run([backlog, activation('b', 0, 'typeof seen')]))).toEqual([
      Array.from({ length: 101 }, (_, at) => String(at)),
      ['undefined'],
    ]);
  },
);

test.each([
  ['for (;;);', 'cpu', { cpuMs: 200 }],
  ['for (const kept = []; ; ) kept.push(new Array(131072).fill(0.5));', 'heap', {}],
  ['try { new Uint8Array(2 ** 30) } catch {}', 'heap', {}],
])('a batch names the activation that ran %s', async (code, limit, resources) => {
  const run = await leaseHost(resources);
  const batch = [activation('a', 0, '1'), activation('b', 0, code), activation('c', 0, '3')];
  expect((await run(batch)).value).toMatchObject([{ status: '{}' }, limit, { deferred: 1 }]);
  expect(await run(batch)).toMatchObject({ error: { code: 'SANDBOX_UNAVAILABLE' } });
});
