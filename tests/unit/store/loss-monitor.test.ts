import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { failure } from '../../../contracts/index.ts';
import { LossMonitor } from '../../../store/index.ts';
import { recordingLog } from '../../support/systems.ts';
import { runOn } from '../../support/virtual-run.ts';

it('saves its marks before it has closed and never afterwards, even if NATS answers late', async () => {
  const time = simulatedTime();
  const answer = Promise.withResolvers();
  const saves = [];
  const monitor = new LossMonitor({
    ...time,
    cluster: 'slow',
    log: recordingLog().log,
    dial: () => answer.promise,
    file: {
      read: async () => ({ generation: 1, streams: {} }),
      write: async (marks, isStopped) => void saves.push({ ...marks, isStopped }),
    },
  });
  await time.advance(1);
  await runOn(time, monitor.close());
  expect(saves).toEqual([{ generation: 1, streams: {}, isStopped: true }]);
  answer.resolve(failure('NATS_FAILED', { reason: 'no route' }));
  await time.advance(60_000);
  await monitor.close();
  expect(saves).toHaveLength(1);
});
