/** Opens the node's journal and key-value store: on disk in the data directory, or in memory. */
import { join } from 'node:path';
import {
  failure,
  type Journal,
  type KeyValue,
  type Ports,
  type Result,
  reasonOf,
  success,
} from '../contracts/index.ts';
import type { BlobStore } from '../store/index.ts';
import {
  isInUse,
  memoryJournal,
  memoryKeyValue,
  openSqliteJournal,
  openSqliteKeyValue,
  type SqliteKeyValue,
  watchJournal,
} from '../store/index.ts';
import { makeDataDir } from './create-directory.ts';
import { diskProblem } from './disk-problem.ts';
import { withAdoptedSpaces } from './formats/format-1/folder-values.ts';
import { prepareDataDir } from './formats/migrate.ts';
import { upcasting } from './formats/upcast.ts';

/** The durable stores of a node. */
export interface Stores {
  /** `store` is the blob store that large values of the journal move to. */
  readonly journal: Journal & { readonly store?: BlobStore | undefined };
  /** The local key-value store, which is not shared with a cluster. */
  readonly keyValue: KeyValue & Partial<Pick<SqliteKeyValue, 'hasAny' | 'moveTo'>>;
  /** Returns why the journal is currently not writable, if it is not. */
  readonly journalProblem: () => string | undefined;
  /** Describes, for the operator, the damaged files that were quarantined at startup. */
  readonly recovered: readonly string[];
}

/** Migrates the directory first when its format is older, and reports that to `onProgress`. */
export async function openStores(
  dataDir: string | 'memory',
  ports: Ports,
  recover: boolean,
  onProgress?: (line: string) => void,
): Promise<Result<Stores>> {
  const { clock, timers } = ports;
  if (dataDir === 'memory') {
    return success({
      journal: memoryJournal({ clock }),
      keyValue: memoryKeyValue(clock),
      journalProblem: () => undefined,
      recovered: [],
    });
  }
  const prepared = await prepareDataDir(dataDir, { ports, recovers: recover, onProgress });
  if (!prepared.ok) return prepared;
  try {
    makeDataDir(dataDir);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file: dataDir, reason: reasonOf(thrown) });
  }
  const file = join(dataDir, 'journal.db');
  const journal = await openSqliteJournal({
    file,
    clock,
    timers,
    onDamage: recover ? 'keep-prefix' : 'fail',
  });
  if (!journal.ok) return explainIfLocked(dataDir, journal);
  const keyValue = await openSqliteKeyValue({
    file: join(dataDir, 'kv.db'),
    clock,
    timers,
    onDamage: recover ? 'keep-readable' : 'fail',
  });
  if (!keyValue.ok) {
    await journal.value.close();
    return explainIfLocked(dataDir, keyValue);
  }
  const recovered = [journal.value.recovered, keyValue.value.recovered]
    .filter((each) => each !== undefined)
    .map(
      ({ sequence, reason, setAside }) =>
        `${reason} (sequence ${sequence}); the damaged file was moved to ${setAside}`,
    );
  const { journal: watched, problem } = watchJournal(upcasting(journal.value, dataDir), {
    clock,
    timers,
  });
  return success({
    journal: watched,
    keyValue: {
      ...withAdoptedSpaces(keyValue.value),
      hasAny: keyValue.value.hasAny,
      moveTo: keyValue.value.moveTo,
    },
    journalProblem: () => problem() ?? diskProblem(file),
    recovered,
  });
}

/** A node that starts just after another one finds the databases locked. */
async function explainIfLocked(dataDir: string, failed: Result<never>): Promise<Result<never>> {
  const isLocked = await isInUse(join(dataDir, 'journal.db'));
  return isLocked ? failure('NODE_RUNNING', { dataDir, pid: 0 }) : failed;
}

/** Closes the blob store, the journal and the key-value store. */
export async function closeStores({ journal, keyValue }: Stores): Promise<void> {
  await journal.store?.close();
  await journal.close();
  await keyValue.close();
}
