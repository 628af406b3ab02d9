/** Every kind of infinite computation is stopped at the CPU limit and reported as such. */
import { describe } from 'vitest';
import { testAsSkillAndCode } from '../support/attacks-as-code.ts';
import { type Attack, sandboxHarness } from '../support/sandbox.ts';
import { FULL } from '../support/tiers.ts';

const endless = (name: string, source: string, module = false): Attack => ({
  name,
  source,
  module,
  verdicts: ['terminated'],
  codes: ['SKILL_CPU_EXCEEDED'],
});

describe('the CPU limit ends', () => {
  testAsSkillAndCode(sandboxHarness(), FULL, [
    endless('a loop in the handler', 'let n = 0; do { n++ } while (true);'),
    endless(
      'a loop at the top level of the module',
      'while (true);\nexport default () => 1;',
      true,
    ),
    endless(
      'a loop of awaits at the top level',
      'for (;;) await 0;\nexport default () => 1;',
      true,
    ),
    endless(
      'a loop in a static field',
      'class A { static x = (() => { for (;;); })(); }\nexport default () => A.x;',
      true,
    ),
    endless('a loop in finally', 'try { for (;;); } finally { for (;;); }'),
    endless('a loop that catches its interruption', 'for (;;) try { for (;;); } catch {}'),
    endless('a loop in valueOf', 'return 1 + { valueOf() { for (;;); } };'),
    endless(
      'a loop in a proxy trap while the result is copied',
      'return new Proxy({}, { ownKeys() { for (;;); } });',
    ),
    endless(
      'an endless promise chain after the handler returns',
      'const next = () => Promise.resolve().then(next); next(); return 1;',
    ),
    endless(
      'an async function that calls itself',
      'const f = async () => { await 1; return f(); }; return f();',
    ),
    endless(
      'a thenable that resolves to itself',
      'const t = { then(done) { done(t); } }; await t;',
    ),
    endless(
      'an infinite async iterator',
      'for await (const _ of (async function* () { for (;;) yield; })());',
    ),
    endless(
      'a catastrophically backtracking regular expression',
      "return /^(\\w+\\s?)*$/.test('word '.repeat(30) + '!');",
    ),
    endless(
      'a stack trace formatter that never returns',
      'Error.prepareStackTrace = () => { for (;;); }; throw new Error();',
    ),
  ]);
});
