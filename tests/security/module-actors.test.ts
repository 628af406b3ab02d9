/**
 * A hostile actor can corrupt only its own turn. Nothing in memory outlives a turn unless the actor
 * is resident, and the turn's result is validated.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { defineVirtualActor, VirtualActors } from '../../cluster/index.ts';
import { type Json, LIMITS, type Result, success } from '../../contracts/index.ts';
import { startNode } from '../../entry/start.ts';
import { defineActor } from '../../kernel/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import { NodeActors } from '../../runtime/services/durable-actors.ts';
import { memoryPackageStore, packageOf, SkillRegistry } from '../../skills/index.ts';
import { memoryState } from '../../store/index.ts';
import { codeIn, valueIn } from '../conformance/journal-suite.ts';
import { manifestOf } from '../support/packages.ts';
import { testSystem } from '../support/systems.ts';

let node: SkeinNode;
let made = 0;
beforeAll(async () => {
  node = valueIn(
    await startNode({
      dataDir: 'memory',
      threads: 1,
      warmHosts: 0,
      actorGrants: { log: true, fs: 'write' },
    }),
  );
});
afterAll(async () => node.close());

/**
 * Registers an actor with one message, `go`. `receive` is the source of its handlers, `before`
 * precedes the actor and `rest` adds fields. A resident actor gets the message `warm` before each
 * `go`, so that `go` runs in a context that has been used.
 */
async function register(
  resident: boolean,
  receive: string,
  before = '',
  rest = '',
  cpuMs = 300,
): Promise<() => Promise<Result<Json>>> {
  const name = `hostile${++made}`;
  const manifest = {
    name,
    version: '1.0.0',
    description: 'Hostile.',
    input: false,
    output: false,
    actor: { messages: { go: { input: true }, warm: { input: true } }, resident },
    capabilities: { fs: 'write' as const },
    resources: { cpuMs, wallMs: 20_000 },
  };
  const object = `{ receive: { warm: () => null, ...${receive} }, ${rest} }`;
  // This alternates between a handwritten module and esbuild's output format.
  const source =
    made % 2 === 0
      ? `${before}\nexport const actor = ${object};`
      : `${before}\nvar actor = ${object};\nexport {\n  actor\n};\n`;
  valueIn(await node.register(packageOf(manifest, source)));
  return async () => {
    if (resident) await node.actors.ask({ skill: name, key: 'other', type: 'warm' });
    return node.actors.ask({ skill: name, key: 'k', type: 'go' });
  };
}

it('an actor that is not resident keeps nothing in memory between turns', async () => {
  const go = await register(
    false,
    '{ go: () => (globalThis.seen = (globalThis.seen ?? 0) + ++count) }',
    'let count = 0;',
  );
  expect(valueIn(await go())).toBe(1);
  expect(valueIn(await go())).toBe(1);
});

describe.each([
  ['a hostile actor', false],
  ['a hostile resident actor', true],
])('%s', (_, resident) => {
  const hostile = (receive: string, before?: string, rest?: string) =>
    register(resident, receive, before, rest);

  it.each([
    ['a proxy', 'new Proxy({}, { ownKeys() { for (;;); } })'],
    ['a getter', '({ get x() { return 1; } })'],
    ['a cycle', '(() => { const a = {}; a.a = a; return a; })()'],
    ['a function', '() => 1'],
    ['an oversized value', "({ text: 'x'.repeat(2 ** 21) })"],
  ])('cannot make %s its state', async (_, text) => {
    const go = await hostile('{ go: () => 1 }', '', `initial: () => (${text})`);
    const code = codeIn(await go());
    expect(['SKILL_OUTPUT_INVALID', 'SKILL_OUTPUT_TOO_LARGE', 'SKILL_CPU_EXCEEDED']).toContain(
      code,
    );
    expect(codeIn(await go())).toBe(code);
  });

  it('cannot store a state over the size limit, and keeps its previous state', async () => {
    const go = await hostile(
      "{ go: (state) => { const had = state.n; state.n = 1; state.text = 'x'.repeat(80_000); return had ?? null; } }",
    );
    expect(codeIn(await go())).toBe('VIRTUAL_STATE_INVALID');
    expect(codeIn(await go())).toBe('VIRTUAL_STATE_INVALID');
  });

  it.each([
    ['a flood of reminders', 'for (let i = 0; i < 1e5; i++) ctx.remind("r", { afterMs: 1 });'],
    ['a reminder with an unknown field', 'ctx.remind("r", { afterMs: 1, admin: true });'],
    ['a reminder with a zero period', 'ctx.remind("r", { everyMs: 0 });'],
    ['a reminder with a NaN delay', 'ctx.remind("r", { afterMs: NaN });'],
  ])('cannot set %s', async (_, text) => {
    // The output check must refuse the turn, so the CPU limit must not end it first.
    const go = await register(resident, `{ go: (state, _, ctx) => { ${text} } }`, '', '', 10_000);
    const code = codeIn(await go());
    expect([
      'SKILL_OUTPUT_INVALID',
      'SKILL_OUTPUT_TOO_LARGE',
      'OVERLOADED',
      'ARGUMENT_INVALID',
    ]).toContain(code);
  });

  it('that corrupts the builtins of its turn fails only that turn', async () => {
    const go = await hostile(
      '{ go: () => 1 }',
      `Object.freeze = () => { throw new Error('mine'); };
       Object.hasOwn = () => true;
       Array.prototype.push = function () { this[0] = { name: '__proto__', cancel: true }; };`,
    );
    expect(codeIn(await go())).toBe('SKILL_THREW');
  });

  it('that tampers with the shape of its turn’s result is refused', async () => {
    const go = await hostile(
      '{ go: () => 1 }',
      'Object.prototype.owner = "me"; Object.freeze = (object) => object;',
      'initial: () => JSON.parse(\'{"__proto__": {"polluted": 1}}\')',
    );
    const answer = await go();
    expect(answer.ok ? answer.value : codeIn(answer)).toBe('SKILL_OUTPUT_INVALID');
    expect(({} as { polluted?: number }).polluted).toBeUndefined();
  });

  it('leaves no files for its next turn or for another package’s actor', async () => {
    const text = `{ go: async (state, _, ctx) => {
      try { return await ctx.fs.read('left'); }
      catch (error) { try { await ctx.fs.write('left', 'mine'); } catch {} return error.code; }
    } }`;
    const [one, other] = [await hostile(text), await hostile(text)];
    for (const go of [one, one, other]) expect(valueIn(await go())).toBe('FILE_NOT_FOUND');
  });

  it('cannot reach an actor of another key or type', async () => {
    const go = await hostile('{ go: (state, _, ctx) => Object.keys(ctx).sort() }');
    const names = valueIn(await go()) as string[];
    expect(names).not.toContain('tell');
    expect(names).toEqual(
      expect.arrayContaining(['cancelReminder', 'erase', 'key', 'log', 'passivate', 'remind']),
    );
  });
});

it('packages beyond the actor type limit neither prevent a node from starting nor take a registered type’s name', async () => {
  const { system, lines } = testSystem();
  const registry = valueIn(await SkillRegistry.open(memoryPackageStore()));
  const virtual = valueIn(
    VirtualActors.open({
      system,
      ports: system,
      log: system.log,
      openState: async () => success(memoryState()),
      candidates: () => [{ node: system.node, labels: {}, weight: 1 }],
    }),
  );
  const taken = defineVirtualActor({ kind: 'a0', initial: () => ({}), receive: {} });
  valueIn(await virtual.register(taken));
  for (let at = 0; at < LIMITS.virtualKinds + 5; at++) {
    const manifest = {
      ...manifestOf(`a${at}`, '1.0.0'),
      actor: { messages: { go: { input: true } } },
    };
    valueIn(registry.hold(packageOf(manifest, 'export const actor = {};')));
  }
  const terms = () => ({ grants: {}, ceilings: [] });
  const pool = system.spawn(
    defineActor({ kind: 'none', initial: () => null, receive: {} }),
    undefined,
  );
  const actors = new NodeActors({ system, registry, virtual, pool, terms, log: system.log });
  expect(await actors.host()).toEqual({ ok: true, value: undefined });
  expect(codeIn(await actors.host('a0'))).toBe('NAME_TAKEN');
  const refused = lines.filter(({ level }) => level === 'error');
  expect(refused.length).toBeGreaterThanOrEqual(6);
  expect([...virtual.live().keys()]).toHaveLength(LIMITS.virtualKinds);
  await virtual.handOverAll();
});
