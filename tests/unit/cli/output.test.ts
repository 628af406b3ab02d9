import { expect, it } from 'vitest';
import { datedTime } from '../../../cli/shared/output.ts';

it('a time shows its year unless it is the current one', () => {
  const now = Date.UTC(2026, 11, 28);
  expect(datedTime(Date.UTC(2026, 0, 2), now)).toBe('01-02 00:00:00');
  expect(datedTime(Date.UTC(2028, 1, 29), now)).toBe('2028-02-29 00:00:00');
});
