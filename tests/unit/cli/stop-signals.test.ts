import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { onStopSignal } from '../../../cli/shared/stop-signals.ts';

it('a signal delivered by both the terminal and the parent process counts once', async () => {
  const time = simulatedTime();
  const heard: string[] = [];
  const forget = onStopSignal(
    (signal, isAgain) => heard.push(`${signal} ${isAgain}`),
    undefined,
    time,
  );
  process.emit('SIGTERM', 'SIGTERM');
  await time.advance(200);
  process.emit('SIGTERM', 'SIGTERM');
  expect(heard).toEqual(['SIGTERM false']);
  await time.advance(300);
  process.emit('SIGINT', 'SIGINT');
  expect(heard).toEqual(['SIGTERM false', 'SIGINT true']);
  forget();
  expect(process.listeners('SIGTERM')).toEqual([]);
});
