import { afterAll, beforeAll } from 'vitest';
import {
  SimulatedLife,
  seededRandom,
  simulatedBus,
  simulatedTime,
} from '../../chaos/environment/index.ts';
import { connectNats, type NatsBus } from '../../transport/index.ts';
import { startTestNats, type TestNats } from '../support/nats.ts';
import { recordingLog } from '../support/systems.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';
import { valueIn } from './journal-suite.ts';
import { packetBusSuite } from './packet-bus-suite.ts';
import { realTimeDriver, simulatedTimeDriver } from './time-driver.ts';

withNats.describe('over a real server', () => {
  let nats: TestNats;
  beforeAll(async () => {
    nats = await startTestNats();
  });
  afterAll(() => nats.close());

  packetBusSuite({
    name: 'nats-server',
    open: async () => {
      const buses: NatsBus[] = [];
      return {
        driver: realTimeDriver,
        join: async () => {
          const { log } = recordingLog();
          const bus = valueIn(await connectNats({ url: nats.url, name: 'conformance', log }));
          buses.push(bus);
          return bus;
        },
        // The server's supervisor restarts it after at least 100 ms.
        startOutage: async () => {
          const pid = nats.pid() as number;
          process.kill(pid, 'SIGKILL');
          await until('all clients are disconnected', () =>
            buses.every((bus) => !bus.isConnected()),
          );
        },
        endOutage: async () =>
          void (await until('all are connected', () => buses.every((bus) => bus.isConnected()))),
        close: async () => {
          for (const bus of buses) await bus.close();
        },
      };
    },
  });
});

packetBusSuite({
  name: 'simulated',
  open: async () => {
    const time = simulatedTime();
    const bus = simulatedBus(time, seededRandom('packet bus'));
    let members = 0;
    return {
      driver: simulatedTimeDriver(time),
      join: async () => bus.join(`member ${++members}`, new SimulatedLife()),
      startOutage: async () => bus.setDown(true),
      endOutage: async () => bus.setDown(false),
      close: async () => undefined,
    };
  },
});

packetBusSuite({
  name: 'simulated, within one process',
  open: async () => {
    const time = simulatedTime();
    const bus = simulatedBus(time, seededRandom('packet bus'));
    return {
      driver: simulatedTimeDriver(time),
      join: async () => bus.join('n-one', new SimulatedLife()),
      startOutage: async () => bus.setDown(true),
      endOutage: async () => bus.setDown(false),
      close: async () => undefined,
    };
  },
});
