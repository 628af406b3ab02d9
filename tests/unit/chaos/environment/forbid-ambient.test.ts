import { afterEach, expect, it } from 'vitest';
import { AmbientCall, forbidAmbient } from '../../../../chaos/environment/index.ts';

let allow = (): void => undefined;
afterEach(() => allow());

it('blocks and reports every use of real time, randomness and timers', () => {
  const calls: readonly (() => unknown)[] = [
    () => Date.now(),
    () => Math.random(),
    () => performance.now(),
    () => setTimeout(() => undefined, 1),
    () => setInterval(() => undefined, 1),
    () => setImmediate(() => undefined),
  ];
  const reported: AmbientCall[] = [];
  allow = forbidAmbient((call) => reported.push(call));
  const thrown = calls.map((call) => {
    try {
      return call();
    } catch (error) {
      return error;
    }
  });
  allow();
  expect(thrown.every((error) => error instanceof AmbientCall)).toBe(true);
  expect(reported).toHaveLength(calls.length);
  expect(reported[0]?.stack).toContain('forbid-ambient.test.ts');
  expect(Date.now()).toBeGreaterThan(0);
});
