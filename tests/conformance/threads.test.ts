import {
  SimulatedLife,
  seededRandom,
  simulatedThreads,
  simulatedTime,
} from '../../chaos/environment/index.ts';
import { realThreads } from '../../host/index.ts';
import main from './thread-main.ts';
import { threadsSuite } from './threads-suite.ts';
import { realTimeDriver, simulatedTimeDriver } from './time-driver.ts';

const MAIN_URL = new URL('./thread-main.ts', import.meta.url).href;

threadsSuite({
  name: 'real',
  open: () => ({
    threads: realThreads({ main: MAIN_URL, heapMiB: 64, maxThreads: 3 }),
    driver: realTimeDriver,
  }),
});

threadsSuite({
  name: 'simulated',
  open: () => {
    const time = simulatedTime();
    const threads = simulatedThreads({
      time,
      random: seededRandom('threads'),
      life: new SimulatedLife(),
      hopMsMax: 0.5,
      streams: undefined as never,
      main: async (start) => main(start),
    });
    return { threads, driver: simulatedTimeDriver(time) };
  },
});
