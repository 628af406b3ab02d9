/** Connects to a test's nats-server and opens shared state buckets on it. */
import type { SharedState } from '../../contracts/index.ts';
import { realTimers } from '../../host/index.ts';
import { type JetStreamStateOptions, openJetStreamState } from '../../store/index.ts';
import { dialNats, type Nats } from '../../transport/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';
import { recordingLog } from './systems.ts';

export const dialTest = async (url: string): Promise<Nats> =>
  valueIn(await dialNats({ url, name: 'test', log: recordingLog().log }));

export const openTestState = async (
  nats: Nats,
  name: string,
  options: Partial<JetStreamStateOptions> = {},
): Promise<SharedState> =>
  valueIn(
    await openJetStreamState({
      nats,
      cluster: 'test',
      name,
      timers: realTimers,
      log: recordingLog().log,
      ...options,
    }),
  );
