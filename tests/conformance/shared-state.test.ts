import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import {
  SimulatedLife,
  seededRandom,
  simulatedState,
  simulatedTime,
} from '../../chaos/environment/index.ts';
import { realRandom, realTimers } from '../../host/index.ts';
import { memoryState, openSqliteState, SealedValues } from '../../store/index.ts';
import type { Nats } from '../../transport/index.ts';
import { dialTest, openTestState } from '../support/jetstream.ts';
import { startTestNats, type TestNats } from '../support/nats.ts';
import { runOn } from '../support/virtual-run.ts';
import { withNats } from '../support/with-nats.ts';
import { valueIn } from './journal-suite.ts';
import { sharedStateSuite } from './shared-state-suite.ts';

let files = 0;
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'skein-state-'));
afterAll(() => fs.rmSync(folder, { recursive: true, force: true }));

sharedStateSuite({
  name: 'memory',
  open: async () => {
    const state = memoryState();
    return { state, other: state, run: (promise) => promise, close: state.close };
  },
});

sharedStateSuite({
  name: 'sqlite',
  open: async () => {
    const file = path.join(folder, `${++files}.db`);
    const state = valueIn(await openSqliteState({ file, timers: realTimers }));
    return { state, other: state, run: (promise) => promise, close: state.close };
  },
});

sharedStateSuite({
  name: 'simulated',
  open: async () => {
    const time = simulatedTime();
    const simulated = simulatedState(time, seededRandom('shared-state'));
    const state = simulated.join('one', new SimulatedLife());
    const other = simulated.join('two', new SimulatedLife());
    return { state, other, run: (promise) => runOn(time, promise), close: state.close };
  },
});

/** Values are encrypted, as they are in a cluster. */
const secret = realRandom.bytes(32);
const sealed = () => new SealedValues({ secret, random: realRandom, onForeign: () => undefined });

withNats.describe('over a real server', () => {
  let server: TestNats;
  let connections: readonly [Nats, Nats];
  let buckets = 0;
  beforeAll(async () => {
    server = await startTestNats();
    connections = [await dialTest(server.url), await dialTest(server.url)];
  });
  afterAll(async () => {
    for (const nats of connections) await nats.close();
    await server.close();
  });

  sharedStateSuite({
    name: 'jetstream',
    open: async () => {
      const name = `suite-${++buckets}`;
      const state = await openTestState(connections[0], name, { values: sealed() });
      const other = await openTestState(connections[1], name, { values: sealed() });
      const close = async (): Promise<void> => {
        await state.close();
        await other.close();
      };
      return { state, other, run: (promise) => promise, close };
    },
  });
});
