import { expect, it } from 'vitest';
import { waitOf } from '../../../runs/engine/plans/plan-waits.ts';

it.for([
  ['2026-01-05', Date.UTC(2026, 0, 5)],
  ['2026-01-05T09:00', new Date(2026, 0, 5, 9).getTime()],
  ['2026-01-05T09:00:00+0100', Date.UTC(2026, 0, 5, 8)],
  ['Mon, 05 Jan 2026 09:00:00 GMT', Date.UTC(2026, 0, 5, 9)],
])('a sleep until %s ends when it did in earlier releases', ([until, untilMs]) => {
  expect(waitOf({ manifest: { name: 'sleep', input: {} } }, { until }, 0)).toMatchObject({
    value: { untilMs },
  });
});
