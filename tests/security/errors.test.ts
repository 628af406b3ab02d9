/** A skill's error keeps its name and message. Everything else about it is untrusted. */
import { describe, expect, test } from 'vitest';
import { testAsSkillAndCode } from '../support/attacks-as-code.ts';
import { LOGGED, THROWN } from '../support/awkward-values.ts';
import { type Attack, handlerOf, sandboxHarness } from '../support/sandbox.ts';
import { FULL } from '../support/tiers.ts';

const thrown = (name: string, source: string, module = false): Attack => ({
  name,
  source,
  module,
  verdicts: ['contained'],
  codes: ['SKILL_THREW'],
});

describe('a skill that throws', () => {
  const world = sandboxHarness();

  testAsSkillAndCode(world, FULL, [
    thrown(
      'a proxy whose traps never return',
      'throw new Proxy({}, { get() { for (;;); }, getPrototypeOf() { for (;;); }, ownKeys() { for (;;); } });',
    ),
    thrown(
      'an error named by a symbol',
      "const e = new Error('x'); e.name = Symbol('n'); throw e;",
    ),
    {
      name: 'an error with getters that never return',
      source:
        "const e = new Error('x'); for (const k of ['name', 'message', 'stack']) Object.defineProperty(e, k, { get() { for (;;); } }); throw e;",
      verdicts: ['terminated'],
    },
    thrown(
      'a lone surrogate',
      "const e = new Error('\\ud800'.repeat(3000)); e.name = '\\udfff'; throw e;",
    ),
    thrown('undefined', 'throw undefined;'),
    thrown('a function', "throw () => 'ESCAPE!';"),
    thrown(
      'an error without a prototype',
      'const e = new Error(); Object.setPrototypeOf(e, null); throw e;',
    ),
    thrown('a frozen error', 'throw Object.freeze(new Error());'),
    thrown('while it loads', "export default () => 1;\nthrow new TypeError('x');", true),
    thrown('a proxy while it loads', 'export default () => 1;\nthrow new Proxy({}, {});', true),
    {
      name: 'in an unhandled rejection after returning',
      source: "Promise.resolve().then(() => { throw new Error('late'); }); return 1;",
      verdicts: ['contained'],
      codes: ['SKILL_THREW'],
    },
  ]);

  test('keeps the name and message of an ordinary error', async () => {
    const report = await world.attack(handlerOf("throw new TypeError('order 42 not found');"));
    expect(report.result).toMatchObject({
      error: { code: 'SKILL_THREW', details: { name: 'TypeError', message: 'order 42 not found' } },
    });
    expect(report.exit).toBeUndefined();
  });

  test.each(THROWN)('is described with its causes and fields: %s', async (source, text) => {
    const { result } = await world.attack(handlerOf(`throw ${source};`));
    expect(result.ok || result.error.message.replace(/ \(skill\.js.*?\)/, '')).toBe(
      `attack threw ${text}`,
    );
  });

  test('can log any value', async () => {
    const fields: unknown[] = [];
    const calls = LOGGED.map(
      ([source]) => `{ const v = ${source}; ctx.log.info(v, { v }); console.log(v); }`,
    );
    const report = await world.attack(handlerOf(`${calls.join('')} return 1;`), {
      effects: { log: (line) => void (line.fields && fields.push(line.fields)) },
    });
    expect(report.result).toEqual({ ok: true, value: 1 });
    expect(fields).toEqual(LOGGED.map(([, v]) => ({ v })));
  });

  test('has a secret that it has read redacted from its error and its log', async () => {
    const value = 'open-sesame-4711';
    const lines: unknown[] = [];
    const source = `const key = await ctx.secret.get('api'); ctx.log.info(key, { key });
      throw new Error(key, { cause: { url: '/?k=' + key } });`;
    const { result } = await world.attack(handlerOf(source), {
      grants: { log: true, secret: { names: ['api'], reveal: true } },
      effects: {
        log: (line) => void lines.push(line),
        secret: { find: () => ({ ok: true, value: { value } }), values: () => [value] } as never,
      },
    });
    expect(lines).toMatchObject([{ message: '[secret]', fields: { key: '[secret]' } }]);
    expect(result).toMatchObject({
      error: { details: { properties: { cause: { url: '/?k=[secret]' } } } },
    });
    expect(JSON.stringify(result)).not.toContain(value);
  });

  test('can mark its error as retryable, explicitly or by HTTP status', async () => {
    const retryable = async (more: string) => {
      const { result } = await world.attack(
        handlerOf(`throw Object.assign(new Error(), ${more});`),
      );
      return result.ok || result.error.retryable;
    };
    for (const transient of ['{ retryable: true }', '{ status: 429 }', '{ status: 503 }'])
      expect(await retryable(transient), transient).toBe(true);
    for (const final of [
      '{}',
      '{ retryable: 1 }',
      '{ status: 404 }',
      '{ get status() { throw 1 } }',
    ])
      expect(await retryable(final), final).toBe(false);
  });

  test('can log a lone surrogate, which is replaced', async () => {
    const lines: string[] = [];
    const report = await world.attack(handlerOf("ctx.log.info('a\\ud800'); return 1;"), {
      effects: { log: ({ message }) => void lines.push(message) },
    });
    expect([report.result, lines]).toEqual([{ ok: true, value: 1 }, ['a\ufffd']]);
  });

  test('keeps the name of a custom error class', async () => {
    const report = await world.attack(
      handlerOf(
        "class Mine extends Error { constructor(m) { super(m); this.name = 'Mine'; } } throw new Mine('m');",
      ),
    );
    expect(report.result).toMatchObject({ error: { details: { name: 'Mine', message: 'm' } } });
  });

  test('cannot forge log lines or terminal escape sequences', async () => {
    const evil = 'ok\\r\\n{"level":"fatal"}\\n\\u001b[2J\\u0007\\u0000\\u202e\\u2028\\u009b31m';
    const lines: string[] = [];
    const report = await world.attack(
      handlerOf(`ctx.log.info('${evil}', { '${evil}': ['${evil}'] }); throw new Error('${evil}');`),
      { effects: { log: (line) => void lines.push(line.message, JSON.stringify(line.fields)) } },
    );
    const shown = [...lines, report.result.ok ? '' : report.result.error.message].join('');
    expect(lines).toHaveLength(2);
    expect(shown).toContain('\\u001b[2J');
    expect(shown).not.toMatch(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u);
  });

  test('exposes no file system path in its stack trace', async () => {
    const report = await world.attack(handlerOf('throw new Error("x");'));
    const text = JSON.stringify(report.result);
    expect(text).toContain('skill.js');
    expect(text).not.toMatch(/node_modules|file:|\/src\//);
  });
});
