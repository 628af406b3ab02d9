/**
 * A log store in one JetStream stream, with one subject per log. Records are read one at a time
 * from the stream leader, which needs no consumer and therefore no administrative permission.
 */
import {
  DiscardPolicy,
  type JetStreamManager,
  type MsgRequest,
  RetentionPolicy,
  StorageType,
  type StoredMsg,
} from '@nats-io/jetstream';
import {
  defaultStreamBytes,
  failure,
  LIMITS,
  type LogRecord,
  type LogStore,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import { logStreamOf, type Nats, payloadBytesOf } from '../../transport/index.ts';
import { newStreamLimits } from '../budget/new-stream-limits.ts';
import { protectLaggingReplicas } from '../jetstream/lagging-replicas.ts';
import { deleteMessages, isPurgeSafe } from '../jetstream/purge.ts';
import { SequencedStream, sequenceOf } from '../jetstream/renumbering.ts';
import { managerOf } from '../jetstream/replication-report.ts';
import { ensureStream } from '../jetstream/streams.ts';
import { isWriteRefused, streamReasonOf } from '../jetstream/write-errors.ts';
import type { SealedValues } from '../state/sealed-values.ts';

/** Names a log stream and the connection to it. */
export interface JetStreamLogOptions {
  /** The connection may be shared, and the store never closes it. */
  readonly nats: Nats;
  readonly cluster: string;
  readonly name: string;
  readonly replicas?: number | undefined;
  /** The size limit of a new stream that the cluster's budget does not cover. */
  readonly defaultBytes?: number;
  /** Encrypts the records. */
  readonly values?: SealedValues | undefined;
}

/** Room for the headers and the encryption envelope of a record. */
const OVERHEAD_BYTES = 4_096;

/** Opens the stream `SKEIN_<cluster>_<name>`, creating it if necessary. Fails with NATS_FAILED. */
export async function openJetStreamLog(options: JetStreamLogOptions): Promise<Result<LogStore>> {
  const { stream } = logStreamOf(options.cluster, options.name);
  try {
    const jsm = await managerOf(options.nats);
    await ensureLogStream(jsm, options);
    return success(logStoreOver(jsm, options));
  } catch (thrown) {
    return failure('NATS_FAILED', { reason: `stream ${stream}: ${reasonOf(thrown)}` });
  }
}

async function ensureLogStream(jsm: JetStreamManager, options: JetStreamLogOptions): Promise<void> {
  const { cluster, name, replicas, defaultBytes = defaultStreamBytes(name) } = options;
  const { stream, subjectPrefix } = logStreamOf(cluster, name);
  const config = {
    name: stream,
    subjects: [`${subjectPrefix}>`],
    retention: RetentionPolicy.Limits,
    storage: StorageType.File,
    max_msg_size: LIMITS.logRecordBytes + OVERHEAD_BYTES,
    // A full stream must reject new records instead of dropping old ones.
    discard: DiscardPolicy.New,
    allow_rollup_hdrs: false,
    // A follower may answer a direct read with stale data.
    allow_direct: false,
  };
  await ensureStream(jsm, config, replicas, () =>
    newStreamLimits(jsm, cluster, stream, defaultBytes),
  );
}

function logStoreOver(jsm: JetStreamManager, options: JetStreamLogOptions): LogStore {
  const { nats, values } = options;
  const { stream, subjectPrefix } = logStreamOf(options.cluster, options.name);
  const records = new SequencedStream(jsm, stream, () => values?.isRotated === true);

  const call = async <T>(
    operation: string,
    log: string,
    run: (subject: string) => Promise<Result<T>>,
  ): Promise<Result<T>> => {
    const unavailable = (reason: string, mayHaveHappened: boolean): Result<never> =>
      failure('STATE_UNAVAILABLE', { operation, key: log, reason, mayHaveHappened });
    if (!nats.isConnected()) return unavailable(`no connection to ${nats.url}`, false);
    try {
      return await run(subjectPrefix + log);
    } catch (thrown) {
      return unavailable(streamReasonOf(thrown), operation === 'append' && !isWriteRefused(thrown));
    }
  };
  const recordOf = (stored: StoredMsg | null): Result<LogRecord | undefined> => {
    if (stored === null) return success(undefined);
    const bytes = values ? values.openBytes(stored.subject, stored.data) : stored.data;
    return success({ sequence: sequenceOf(stored), bytes });
  };
  const sequencesBefore = async (subject: string, before: number): Promise<readonly number[]> => {
    const sequences: number[] = [];
    for (;;) {
      const query = { seq: (sequences.at(-1) ?? 0) + 1, next_by_subj: subject };
      const stored = await jsm.streams.getMessage(stream, query as MsgRequest);
      if (stored === null || stored.seq >= before) return sequences;
      sequences.push(stored.seq);
    }
  };

  return {
    recordBytes: () => Math.min(LIMITS.logRecordBytes, payloadBytesOf(nats) - OVERHEAD_BYTES),
    append: (log, bytes, expected) =>
      call('append', log, async (subject) => {
        const body = values ? values.seal(subject, bytes) : bytes;
        const written = await records.write({ subject, body, expected });
        return written.isStored
          ? success(written.sequence)
          : failure('JOURNAL_CONFLICT', { stream: log, expected, current: written.current });
      }),
    last: (log) => call('read', log, async (subject) => recordOf(await records.last(subject))),
    next: (log, after) =>
      call('read', log, async (subject) => recordOf(await records.next(subject, after))),
    trim: (log, sequence) =>
      call('trim', log, async (filter) => {
        for (let purged = 1; ;) {
          const before = await records.positionOf(filter, sequence);
          // The server reads a sequence of 0 or 1 as "all records".
          if (before <= purged) return success(undefined);
          await protectLaggingReplicas(nats.connection, jsm, { stream, subject: filter });
          if (await isPurgeSafe(nats.connection))
            await jsm.streams.purge(stream, { filter, seq: before });
          else await deleteMessages(jsm, stream, await sequencesBefore(filter, before));
          // A key rotation may have copied some of the records meanwhile.
          if (!values?.isRotated) return success(undefined);
          purged = before;
        }
      }),
    remove: (log, sequence) =>
      call('remove', log, async (subject) => {
        await records.remove(subject, sequence);
        return success(undefined);
      }),
    list: (prefix) =>
      call('list', prefix, async (start) => {
        const { state } = await jsm.streams.info(stream, { subjects_filter: `${start}>` });
        const subjects = Object.keys(state.subjects ?? {});
        return success(subjects.map((subject) => subject.slice(subjectPrefix.length)));
      }),
    usage: () =>
      call('usage', stream, async () => {
        const { created, state, config } = await jsm.streams.info(stream);
        return success({ identity: created, bytes: state.bytes, maxBytes: config.max_bytes });
      }),
  };
}
