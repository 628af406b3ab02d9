import {
  portsOf,
  SimulatedLife,
  seededRandom,
  simulatedTime,
} from '../../chaos/environment/index.ts';
import { DriftingClock, realClock } from '../../host/index.ts';
import { clockSuite } from './clock-suite.ts';
import { realTimeDriver, simulatedTimeDriver } from './time-driver.ts';

clockSuite({ name: 'real', open: () => ({ clock: realClock, driver: realTimeDriver }) });

clockSuite({
  name: 'simulated',
  open: () => {
    const time = simulatedTime();
    return { clock: time.clock, driver: simulatedTimeDriver(time) };
  },
});

clockSuite({
  name: 'simulated, for one incarnation',
  open: () => {
    const time = simulatedTime();
    const drifting = new DriftingClock(time.clock);
    drifting.jump(-90_000);
    drifting.setRate(0.99);
    const { clock } = portsOf(new SimulatedLife(), time, seededRandom('clock'), drifting);
    return { clock, driver: simulatedTimeDriver(time) };
  },
});
