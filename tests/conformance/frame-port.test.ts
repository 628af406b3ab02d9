import { MessageChannel } from 'node:worker_threads';
import {
  SimulatedLife,
  seededRandom,
  simulatedThreads,
  simulatedTime,
} from '../../chaos/environment/index.ts';
import { framePort } from '../../host/frame-port.ts';
import { ringEnds, ringPort } from '../../host/ring-port.ts';
import { memoryPorts } from '../support/memory-port.ts';
import { framePortSuite } from './frame-port-suite.ts';
import { realTimeDriver, simulatedTimeDriver } from './time-driver.ts';

framePortSuite({
  name: 'ring',
  open: () => {
    const { port1, port2 } = new MessageChannel();
    const [here, there] = ringEnds(port1, port2);
    return { ends: [ringPort(here), ringPort(there)], driver: realTimeDriver };
  },
});

framePortSuite({
  name: 'message port',
  open: () => {
    const { port1, port2 } = new MessageChannel();
    return { ends: [framePort(port1).port, framePort(port2).port], driver: realTimeDriver };
  },
});

framePortSuite({
  name: 'simulated channel',
  open: () => {
    const time = simulatedTime();
    const threads = simulatedThreads({
      time,
      random: seededRandom('frame port'),
      life: new SimulatedLife(),
      hopMsMax: 2,
      streams: undefined as never,
      main: async () => undefined,
    });
    const [here, there] = threads.channel();
    return { ends: [threads.open(here), threads.open(there)], driver: simulatedTimeDriver(time) };
  },
});

framePortSuite({
  name: 'memory',
  open: () => ({ ends: memoryPorts(), driver: realTimeDriver }),
});
