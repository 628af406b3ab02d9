/**
 * The memory limit covers the heap, external buffers, strings and the engine's own allocations for
 * the skill.
 */
import { describe, expect, test } from 'vitest';
import { testAsSkillAndCode } from '../support/attacks-as-code.ts';
import { type Attack, handlerOf, sandboxHarness } from '../support/sandbox.ts';
import { FULL, NIGHTLY } from '../support/tiers.ts';

/** Allows enough time for memory to be the first limit hit. */
const generous = { resources: { cpuMs: 20_000, wallMs: 30_000 } };
const exhausts = (name: string, source: string): Attack => ({
  name,
  source,
  verdicts: ['terminated'],
  codes: ['SKILL_HEAP_EXCEEDED'],
  options: generous,
});

describe('the memory limit ends', () => {
  const world = sandboxHarness();

  testAsSkillAndCode(world, FULL, [
    exhausts('retained arrays', 'const a = []; for (;;) a.push(Array(1e5).fill(a.length));'),
    exhausts('retained buffers', 'const a = []; for (;;) a.push(new Uint8Array(1 << 20).fill(1));'),
    exhausts(
      'resizable buffers',
      'const a = []; for (;;) { const b = new ArrayBuffer(0, { maxByteLength: 1 << 25 }); b.resize(1 << 23); new Uint8Array(b).fill(1); a.push(b); }',
    ),
    exhausts(
      'retained long strings',
      "const a = []; for (let i = 0; ; i++) { const s = String(i).padEnd(1 << 26, 'z'); s.charCodeAt(3); a.push(s); }",
    ),
    exhausts(
      'an exponentially growing string',
      "let s = 'a'.repeat(1e5); for (;;) s = s.replaceAll('a', 'a'.repeat(1000));",
    ),
    {
      name: 'Intl formatters, whose memory the engine does not count',
      source:
        "const a = []; for (;;) a.push(new Intl.DateTimeFormat('en', { dateStyle: 'full' }), new Intl.Collator('de'));",
      verdicts: ['terminated'],
      codes: ['SKILL_HEAP_EXCEEDED', 'SKILL_CPU_EXCEEDED'],
      options: { resources: { cpuMs: 5_000, wallMs: 20_000 } },
    },
    {
      name: 'shared memory, which is unavailable',
      source:
        "return typeof SharedArrayBuffer + typeof Atomics + typeof WebAssembly === 'undefined'.repeat(3) ? 'absent' : 'ESCAPE!';",
      verdicts: ['denied'],
    },
  ]);

  describe('after seconds of garbage collection', NIGHTLY, () => {
    testAsSkillAndCode(world, NIGHTLY, [
      {
        ...exhausts(
          'a growing map',
          "const m = new Map(); for (let i = 0; ; i++) m.set('k' + i, [i]);",
        ),
        // V8 collects garbage continuously near the limit. With the default heap, that uses most of
        // the CPU limit, and the watchdog of a busy machine ends the run first.
        options: { resources: { ...generous.resources, memoryMiB: 16 } },
      },
      exhausts(
        'a chain of closures',
        'let f = () => 0; for (;;) { const g = f, p = Array(64).fill(1); f = () => g() + p.length; }',
      ),
      exhausts('a growing array', 'const a = []; for (;;) a.push({ n: a.length });'),
      exhausts(
        'accumulating pending promises',
        'const a = []; for (;;) { const p = new Promise(() => {}); p.then(() => 0); a.push(p); }',
      ),
      exhausts('accumulating unhandled rejections', 'for (let i = 0; ; i++) Promise.reject(i);'),
    ]);
  });

  test('marks a run that caught a failed buffer allocation', async () => {
    for (const source of [
      'const a = []; try { for (;;) a.push(new Float64Array(1 << 17)); } catch {} return a.length > 0;',
      'try { Uint8Array.from({ length: 2 ** 28 }); } catch {} return true;',
      'class Mine extends ArrayBuffer {} try { new Mine(2 ** 40); } catch {} return true;',
      'const b = new ArrayBuffer(8); try { b.transfer(2 ** 40); } catch {} return true;',
    ]) {
      const report = await world.attack(handlerOf(source));
      expect(report.result, source).toEqual({ ok: true, value: true });
      expect(report.limitTouched, source).toBe(true);
    }
  });

  test('does not affect ordinary use of buffers', async () => {
    const report = await world.attack(
      handlerOf(`class Vector extends Uint8Array {}
        const v = new Vector(4);
        return [v.map((x) => x + 1) instanceof Vector, Uint8Array.of(1, 2).slice(1).length, Uint8Array.name,
          new Float64Array([1, 2]).toReversed()[0], new ArrayBuffer(4).slice(2).byteLength,
          Object.prototype.toString.call(new Int16Array(1)), new Uint8Array(1).constructor === Uint8Array];`),
    );
    const value = [true, 1, 'Uint8Array', 2, 2, '[object Int16Array]', true];
    expect(report.result).toEqual({ ok: true, value });
    expect(report.limitTouched).toBe(false);
  });
});
