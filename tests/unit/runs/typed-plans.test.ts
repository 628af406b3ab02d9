/** The plans that the TypeScript builder produces. `tests/types` shows what does not compile. */

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { checkPlan } from '../../../runs/plan/plan-file.ts';
import { ROOT } from '../../support/sources.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { order, wrong } from '../../types/typed-plans.ts';

it('produces the same plan as the equivalent YAML', () => {
  expect(order).toEqual({
    plan: 'order',
    input: { items: ['tea', 'milk'] },
    budget: { attempts: 9 },
    steps: [
      { id: 'tea', skill: './price', input: { item: '${input.items[0]}' }, retry: { attempts: 3 } },
      {
        id: 'all',
        skill: './price',
        input: { item: '${item}' },
        forEach: { items: '${input.items}', inFlight: 2 },
      },
      {
        id: 'buy',
        skill: './order',
        needs: ['all'],
        when: 'steps.tea.price < 10',
        input: {
          shop: '${steps.tea.shops[0].name}',
          amount: '${steps.tea.price}',
          note: 'for ${steps.tea.price}',
        },
      },
    ],
    output: { id: '${steps.buy.id}', prices: '${steps.all}' },
  });
  expect(checkPlan(order)).toMatchObject({ ok: true });
});

it(
  'compiles the valid plans and actors in tests/types, and rejects each invalid line',
  NIGHTLY,
  () => {
    const tsc = join(ROOT, 'node_modules/.bin/tsc');
    const { status, stdout } = spawnSync(tsc, ['-p', 'tests/types'], {
      cwd: ROOT,
      encoding: 'utf8',
    });
    expect({ status, stdout }).toEqual({ status: 0, stdout: '' });
    expect(wrong.steps).toHaveLength(3);
  },
);
