/** Repeats the steps of a restore that an election or a restart of NATS has interrupted. */
import { delay, errors } from '@nats-io/transport-node';
import { reasonOf } from '../../contracts/index.ts';
import { isElection, isNoStorage, isUnplaceable, ReplicasRefused } from '../jetstream/streams.ts';
import type { StreamReader } from './stream-reader.ts';

const ATTEMPTS = 10;
const RETRY_MS = 1_000;

interface Waiting {
  readonly reader: StreamReader;
  readonly onProgress: (text: string) => void;
}

/** The client reports a stream without a subscriber as an error whose cause is a failed request. */
const isInterruption = (thrown: unknown): boolean =>
  isElection(thrown) ||
  (thrown instanceof errors.RequestError &&
    !(thrown.cause instanceof errors.PermissionViolationError)) ||
  (thrown instanceof Error && isInterruption(thrown.cause));

/** Returns whether NATS refuses replicas for lack of servers. */
export const isServerDown = (thrown: unknown): boolean =>
  (thrown instanceof ReplicasRefused || isUnplaceable(thrown)) && !isNoStorage(thrown);

/** `mayPass` names further errors to retry. @throws the last error of `step` */
export async function withRetries<T>(
  { reader, onProgress }: Waiting,
  step: () => Promise<T>,
  mayPass: (thrown: unknown) => boolean = () => false,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await step();
    } catch (thrown) {
      if (attempt === ATTEMPTS || !(isInterruption(thrown) || mayPass(thrown))) throw thrown;
      onProgress(`waiting for NATS: ${reasonOf(thrown)}`);
    }
    await delay(attempt * RETRY_MS);
    await reader.ask((jsm) => jsm.getAccountInfo());
  }
}
