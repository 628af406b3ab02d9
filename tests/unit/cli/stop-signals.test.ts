import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { onStopSignal } from '../../../cli/shared/stop-signals.ts';

it('a signal delivered by both the terminal and the parent process counts once', async () => {
  const time = simulatedTime();
  const received: string[] = [];
  const removeHandler = onStopSignal(
    (signal, isAgain) => received.push(`${signal} ${isAgain}`),
    undefined,
    time,
  );
  process.emit('SIGTERM', 'SIGTERM');
  await time.advance(200);
  process.emit('SIGTERM', 'SIGTERM');
  expect(received).toEqual(['SIGTERM false']);
  await time.advance(300);
  process.emit('SIGINT', 'SIGINT');
  expect(received).toEqual(['SIGTERM false', 'SIGINT true']);
  removeHandler();
  expect(process.listeners('SIGTERM')).toEqual([]);
});
