/** Connects to a test's nats-server and opens buckets and logs on it. */
import type { LogStore, SharedState } from '../../contracts/index.ts';
import { realTimers } from '../../host/index.ts';
import {
  type JetStreamStateOptions,
  openJetStreamLog,
  openJetStreamState,
} from '../../store/index.ts';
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

export const openTestLog = async (nats: Nats, name: string, cluster = 'test'): Promise<LogStore> =>
  valueIn(await openJetStreamLog({ nats, cluster, name, defaultBytes: 2 ** 26 }));
