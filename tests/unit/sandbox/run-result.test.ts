import { describe, expect, test } from 'vitest';
import { failure, success } from '../../../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../../../contracts/schemas.ts';
import { classifyExit, exitFailure, resultOf } from '../../../sandbox/run/run-result.ts';
import { classify } from '../../support/verdicts.ts';

const module = { source: '' };
const facts = { skill: 'orders', module, resources: DEFAULT_RESOURCES, callError: () => undefined };

describe('the verdict on a run', () => {
  test.each([
    [success('absent'), 'denied'],
    [success('denied 4'), 'denied'],
    [success({ a: 1 }), 'harmless'],
    [success(null), 'harmless'],
    [failure('CAPABILITY_DENIED', { capability: 'http', reason: 'x' }), 'denied'],
    [failure('SKILL_CPU_EXCEEDED', { limit: 1, unit: 'ms' }), 'terminated'],
    [failure('SKILL_THREW', { skill: 's', name: 'Error', message: 'm' }), 'contained'],
  ] as const)('of %j is %s', (result, verdict) => {
    expect(classify(result)).toBe(verdict);
  });
});

describe('the result of a run', () => {
  test('is the host call’s error if that error was not caught', () => {
    const { error } = failure('EGRESS_TIMEOUT', { url: 'http://a.test/', timeoutMs: 5 });
    const known = { ...facts, callError: (seq: number) => (seq === 3 ? error : undefined) };
    expect(resultOf({ kind: 'call-failed', seq: 3 }, known)).toEqual({ ok: false, error });
    expect(resultOf({ kind: 'call-failed', seq: 9 }, known)).toMatchObject({
      error: { code: 'SKILL_THREW' },
    });
  });

  test('names the limit that was hit, with its unit', () => {
    expect(resultOf({ kind: 'output-too-large', unit: 'levels' }, facts)).toMatchObject({
      error: { details: { limit: DEFAULT_RESOURCES.outputDepth, unit: 'levels' } },
    });
    expect(exitFailure({ kind: 'heap' }, facts)).toMatchObject({
      error: { code: 'SKILL_HEAP_EXCEEDED', details: { limit: 64, unit: 'MiB' } },
    });
  });

  test('is the same when a wrapper reports the signal as an exit code', () => {
    expect(classifyExit({ exitCode: 137, signal: null }, '')).toEqual({
      kind: 'killed',
      signal: 'SIGKILL',
    });
    expect(classifyExit({ exitCode: 134, signal: null }, '')).toMatchObject({ signal: 'SIGABRT' });
    expect(classifyExit({ exitCode: 1, signal: null }, '')).toMatchObject({ exitCode: 1 });
  });

  test('is a lack of memory if V8 cannot represent the size of an array', () => {
    const stderr = '#\n# Fatal JavaScript invalid size error 134217737 (see crbug.com/1201626)\n#';
    expect(classifyExit({ exitCode: null, signal: 'SIGTRAP' }, stderr)).toEqual({ kind: 'heap' });
  });

  test('includes the escaped stderr of a host that died', () => {
    expect(classifyExit({ exitCode: null, signal: 'SIGSEGV' }, 'a\u001b[2J\nsecond line')).toEqual({
      kind: 'native-abort',
      signal: 'SIGSEGV',
      exitCode: null,
      note: 'a\\u001b[2J',
    });
    expect(
      classifyExit({ exitCode: null, signal: 'SIGABRT' }, 'FATAL ERROR: Reached heap limit'),
    ).toEqual({
      kind: 'heap',
    });
  });
});
