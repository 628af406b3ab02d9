/**
 * While a fault cuts a node off from the shared state, its watchers receive nothing. Afterwards
 * they get the current entries.
 */
import { expect, it } from 'vitest';
import {
  SimulatedLife,
  seededRandom,
  simulatedState,
  simulatedTime,
} from '../../../chaos/environment/index.ts';
import type { StateChange } from '../../../contracts/index.ts';
import { breakableState } from '../../../host/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { runOn } from '../../support/virtual-run.ts';

it('resynchronizes watchers after a cut, however many changes they missed', async () => {
  const time = simulatedTime(0);
  const shared = simulatedState(time, seededRandom(1));
  const other = shared.join('other', new SimulatedLife());
  const own = shared.join('own', new SimulatedLife());
  let isCut = false;
  let changed = (): void => undefined;
  const broken = breakableState(own, {
    isCut: () => isCut,
    onChange: (listener) => {
      changed = listener;
      return () => undefined;
    },
    hit: () => undefined,
    timers: time.timers,
  });
  const cut = (isNow: boolean): void => {
    isCut = isNow;
    changed();
  };
  const changes: StateChange[] = [];
  const seen = (): readonly string[] =>
    changes
      .splice(0)
      .map((each) => (each.kind === 'entry' ? `${each.key}=${each.value}` : each.kind));
  const run = <T>(promise: Promise<T>) => runOn(time, promise);
  valueIn(await run(other.put('a', 1)));
  const end = valueIn(broken.watch('', (change) => changes.push(change)));
  await time.advance(10);
  expect(seen()).toEqual(['begin', 'a=1', 'caught-up']);

  cut(true);
  for (let value = 2; value < 100; value++) valueIn(await run(other.put('a', value)));
  valueIn(await run(other.put('b', 1)));
  expect(codeIn(await run(broken.get('a')))).toBe('STATE_UNAVAILABLE');
  expect(seen()).toEqual([]);

  cut(false);
  await time.advance(10);
  expect(seen()).toEqual(['begin', 'a=99', 'b=1', 'caught-up']);
  end();
  valueIn(await run(other.put('a', 100)));
  await time.advance(10);
  expect(seen()).toEqual([]);
});
