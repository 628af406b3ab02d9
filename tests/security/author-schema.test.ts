/**
 * An author's schemas are untrusted too. They are evaluated in the host process, under the
 * watchdog.
 */
import { describe, expect, test } from 'vitest';
import { handlerOf, sandboxHarness } from '../support/sandbox.ts';

const ECHO = handlerOf('return input;');

describe('a schema', () => {
  const world = sandboxHarness();

  test('with a catastrophically backtracking pattern fails at the CPU limit', async () => {
    const report = await world.attack(ECHO, {
      manifest: { input: { type: 'string', pattern: '^(a+)+$' } },
      input: `${'a'.repeat(60)}!`,
      resources: { wallMs: 300 },
    });
    expect(report.result).toMatchObject({ error: { code: 'SKILL_CPU_EXCEEDED' } });
    expect(report.exit).toEqual({ kind: 'cpu' });
  });

  test('with an infinite self-reference is refused', async () => {
    const report = await world.attack(ECHO, { manifest: { input: { $ref: '#' } } });
    expect(report.result).toMatchObject({ error: { code: 'SKILL_REFUSED' } });
  });

  test('with an invalid pattern is refused', async () => {
    const report = await world.attack(ECHO, {
      manifest: { output: { type: 'string', pattern: '(' } },
      input: 'x',
    });
    expect(report.result).toMatchObject({ error: { code: 'SKILL_REFUSED' } });
  });

  test('that names __proto__ does not pollute prototypes', async () => {
    const input = JSON.parse(
      '{"type":"object","properties":{"__proto__":{"type":"string"}},"required":["constructor"]}',
    );
    await world.attack(ECHO, { manifest: { input } });
    expect(({} as Record<string, unknown>).type).toBeUndefined();
  });

  test('rejects an input with the location of the mismatch', async () => {
    const report = await world.attack(ECHO, {
      manifest: {
        input: { type: 'object', properties: { at: { type: 'array', items: { type: 'number' } } } },
      },
      input: { at: [1, 'two'] },
    });
    expect(report.result).toMatchObject({
      error: { code: 'INPUT_INVALID', details: { pointer: '/at/1', found: '"two"' } },
    });
  });

  test('is not evaluated for an oversized input', async () => {
    const report = await world.attack(ECHO, {
      input: 'x'.repeat(2_000),
      resources: { inputBytes: 1_000 },
    });
    expect(report.result).toMatchObject({
      error: { code: 'SKILL_INPUT_TOO_LARGE', details: { used: 2_002 } },
    });
  });
});
