/** Which failed calls are retried even though their step has no retry policy. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import {
  checker,
  type SkeinError,
  type SkillPackage,
  skeinError,
} from '../../../contracts/index.ts';
import { readDocument } from '../../../contracts/schemas.ts';
import type { ActorSystem } from '../../../kernel/index.ts';
import {
  type FailureRule,
  FailureRulesSchema,
  ruleFor,
} from '../../../runs/engine/calls/failure-rules.ts';
import {
  attributeToBudget,
  retryDelayMs,
  unknownIfOnce,
} from '../../../runs/engine/calls/retry-policy.ts';
import { CALL_DEADLINE_PASSED } from '../../../sandbox/index.ts';
import { root } from '../../support/skein-command.ts';

const died = (exit: string) => skeinError('SANDBOX_DIED', { skill: 'hello', exit });
const delay = (error: SkeinError, lost = 0, made = lost + 1, attempts = 1): number | null => {
  const skill = { manifest: { name: 'hello' } } as SkillPackage;
  const attempt = { step: { id: 'a', skill: 'hello', retry: { attempts } }, skill, attempt: made };
  return retryDelayMs(attempt, error, { lost }, {
    random: seededRandom(1),
  } as unknown as ActorSystem);
};

it.each([
  ['its thread was lost', skeinError('THREAD_LOST', { thread: 't1', reason: 'it ended' })],
  ['its host was killed', died('killed by SIGKILL')],
])('a call is retried at most twice when %s', (_why, error) => {
  expect([delay(error), delay(error, 1)]).toEqual([expect.any(Number), expect.any(Number)]);
  expect(delay(error, 2)).toBe(null);
});

it('a call that crashed its own host is not retried', () => {
  expect(delay(died('aborted with SIGSEGV'))).toBe(null);
});

it('a call that lost a write conflict gets up to 20 attempts', () => {
  const error = skeinError('KEY_CHANGED', { key: 'count', found: 2, expected: 1 } as never);
  expect(delay(error, 0, 19)).toEqual(expect.any(Number));
  expect(delay(error, 0, 20)).toBe(null);
});

it('Retry-After is honoured, up to ten minutes', () => {
  const rateLimited = (retryAfterMs: number) =>
    skeinError('HTTP_STATUS', { url: 'http://x/', status: 429, retryAfterMs });
  expect(delay(rateLimited(7_000), 0, 1, 2)).toBe(7_000);
  expect(delay(rateLimited(1), 0, 1, 2)).toBeGreaterThan(50);
  expect(delay(rateLimited(999_999_000), 0, 1, 2)).toBe(600_000);
  expect(delay(rateLimited(7_000))).toBe(null);
});

it('an at-most-once call that is halted after its side effect began has an unknown effect', () => {
  const halt = { scope: 'skill hello', reason: 'a drill', by: 'an operator', atMs: 0 };
  const error = skeinError('HALTED', { order: 'h-1', ...halt });
  const skill = { manifest: { name: 'hello', effects: 'once' } } as SkillPackage;
  expect(unknownIfOnce(error, skill, true).code).toBe('EFFECT_UNKNOWN');
  expect(unknownIfOnce(error, skill, false).code).toBe('HALTED');
});

it('a call that passed its deadline fails with a budget error if its run is out of time', () => {
  const over = skeinError('BUDGET_EXCEEDED', { budget: 'of elapsed time', limit: 1, unit: 'ms' });
  const budget = (callLeftMs: number) => ({ callLeftMs, outOfTime: () => over });
  expect(attributeToBudget(CALL_DEADLINE_PASSED, {}, budget(1))).toBe(over);
  expect(attributeToBudget(CALL_DEADLINE_PASSED, {}, budget(500))).toBe(CALL_DEADLINE_PASSED);
  expect(attributeToBudget(over, {}, budget(1))).toBe(over);
});

it('a failure rule matches by code, status and skill, and the first match applies', () => {
  const rule = (id: string, when: FailureRule['when']): FailureRule => ({ id, when });
  const rules = [
    rule('other-skill', { code: 'HTTP_STATUS', skill: 'order*' }),
    rule('other-status', { code: 'HTTP_STATUS', status: [503, 504] }),
    rule('busy', { code: ['HTTP_STATUS', 'EGRESS_TIMEOUT'], status: 429, skill: 'ask_*_price' }),
    rule('rest', { code: 'HTTP_STATUS' }),
  ];
  const error = skeinError('HTTP_STATUS', { url: 'http://x/', status: 429 });
  expect(ruleFor(rules, error, 'ask_the_price')?.id).toBe('busy');
  expect(ruleFor(rules, error, 'ask_price')?.id).toBe('rest');
  expect(ruleFor(rules, died('aborted'), 'ask_the_price')).toBeUndefined();
});

it('the rules shown in the docs are valid', () => {
  const page = readFileSync(join(root, 'docs/reference/runs.md'), 'utf8');
  const [, text = ''] = /^```yaml\n(rules:\n.*?)^```$/ms.exec(page) ?? [];
  const read = readDocument(text, checker(FailureRulesSchema));
  expect(read).toMatchObject({ ok: true, value: { rules: { length: 3 } } });
});
