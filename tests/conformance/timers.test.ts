import { expect, it } from 'vitest';
import {
  portsOf,
  SimulatedLife,
  seededRandom,
  simulatedTime,
} from '../../chaos/environment/index.ts';
import { realClock, realTimers } from '../../host/index.ts';
import { realTimeDriver, simulatedTimeDriver } from './time-driver.ts';
import { timersSuite } from './timers-suite.ts';

const blocker = new Int32Array(new SharedArrayBuffer(4));

timersSuite({
  name: 'real',
  open: () => ({
    clock: realClock,
    timers: realTimers,
    driver: realTimeDriver,
    stall: async (ms) => void Atomics.wait(blocker, 0, 0, ms),
  }),
});

timersSuite({
  name: 'simulated',
  open: () => {
    const time = simulatedTime();
    const driver = simulatedTimeDriver(time);
    return { ...time, driver, stall: driver.pass };
  },
});

timersSuite({
  name: 'simulated, for one incarnation',
  open: () => {
    const time = simulatedTime();
    const life = new SimulatedLife();
    return {
      ...portsOf(life, time, seededRandom('timers')),
      driver: simulatedTimeDriver(time),
      stall: async (ms) => {
        life.hang();
        await time.advance(ms);
        life.wake();
      },
    };
  },
});

it('virtual time advances for a delay smaller than its floating-point resolution', async () => {
  const { advance, clock, timers } = simulatedTime();
  await advance(60_000);
  let firedAtMs = 0;
  timers.after(1e-13, () => {
    firedAtMs = clock.monotonicMs();
  });
  await advance(1);
  expect(firedAtMs).toBeGreaterThan(60_000);
});
