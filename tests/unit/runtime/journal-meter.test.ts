import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { JournalMeter } from '../../../runtime/usage/journal-meter.ts';
import { memoryJournal, memoryKeyValue } from '../../../store/index.ts';
import { runOn } from '../../support/virtual-run.ts';

it('follows a busy journal between its batches, and counts each run once, also after a restart', async () => {
  const time = simulatedTime();
  const journal = memoryJournal(time);
  let reads = 0;
  const follow = (...args) => ++reads && journal.follow(...args);
  const values = memoryKeyValue(time.clock);
  const open = () => new JournalMeter({ node: 'n', journal: { follow }, values, ...time });
  let runs = 0;
  const start = async (count) => {
    for (let at = 0; at < count; at++)
      await journal.append(`run/${runs++}`, [{ type: 'run.started', body: { tenant: 'ada' } }]);
  };
  const readsDuring = async (ms) => {
    reads = 0;
    await time.advance(ms);
    return reads;
  };

  const meter = open();
  await start(600);
  const first = await runOn(time, meter.batch());
  await start(7);
  expect(await readsDuring(1_500)).toBeGreaterThan(0);
  expect(await readsDuring(60_000)).toBe(0);
  await first.confirm();
  expect(first.entries).toHaveLength(600);
  expect((await runOn(time, meter.batch())).entries).toHaveLength(7);
  expect((await runOn(time, open().batch())).entries).toHaveLength(7);
});
