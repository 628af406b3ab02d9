/** The instances of a workflow share a host process, but nothing that their code can observe. */
import { expect, test } from 'vitest';
import { runRequest, sandboxHarness } from '../support/sandbox.ts';

const world = sandboxHarness();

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
  return async (activations, released = []) => {
    const input = { activations, released };
    return (await host.run({ ...base, entry: { kind: 'workflow' }, input })).result;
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
