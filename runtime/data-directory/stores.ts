/** Opens the node's journal and key-value store: on disk in the data directory, or in memory. */
import { join } from 'node:path';
import {
  AUDIT_STREAM,
  DATA_FORMAT,
  failure,
  type Journal,
  type KeyValue,
  type Log,
  OLDEST_WRITABLE_FORMAT,
  type Ports,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import type { BlobStore } from '../../store/index.ts';
import {
  isInUse,
  memoryJournal,
  memoryKeyValue,
  openSqliteJournal,
  openSqliteKeyValue,
  rewriteDatabases,
  type SqliteKeyValue,
  setEarlierLayout,
  watchJournal,
} from '../../store/index.ts';
import { makeDataDir } from './create-directory.ts';
import { databaseProblem } from './disk-problem.ts';
import { withAdoptedSpaces } from './formats/format-1/folder-values.ts';
import { markedFormat } from './formats/marker.ts';
import {
  commitFormat,
  isUpgrading,
  type MigrateOptions,
  prepareDataDir,
  undoMigration,
} from './formats/migrate.ts';
import { upcasting } from './formats/upcast.ts';

/** From this data format on, databases can shrink. */
const SHRINKING_FORMAT = 5;
/** From this data format on, the journal compresses what each run adds: its history, its trace and its audit records. */
const PACKING_FORMAT = 6;
const PACKED_STREAMS = ['run/', 'trace/', AUDIT_STREAM];

/** The durable stores of a node. */
export interface Stores {
  /** `store` is the blob store that large values of the journal move to. */
  readonly journal: Journal & { readonly store?: BlobStore | undefined };
  /** The local key-value store, which is not shared with a cluster. */
  readonly keyValue: KeyValue & Partial<Pick<SqliteKeyValue, 'hasAny' | 'moveTo'>>;
  /** Returns why the journal or another database is currently not writable, if it is not. */
  readonly journalProblem: () => string | undefined;
  /** Describes, for the operator, the damaged files that were quarantined at startup. */
  readonly recovered: readonly string[];
  /** Returns the data format that the node may write. Default: the newest. */
  readonly activeFormat?: () => number;
  /** Completes a deferred migration. Until then, the previous release can read whatever is written. */
  readonly commitFormat?: () => Promise<Result<void>>;
  /** Whether the directory was an earlier release's when the stores were opened. */
  readonly isUpgrading?: boolean;
  /** Leaves the directory to the previous release after a refused start. Close the stores first. */
  readonly undoMigration?: () => Promise<void>;
  /** Lets the databases of an earlier release shrink. Call it after `commitFormat`. */
  readonly rewrite?: (log: Log) => Promise<void>;
}

/** Migrates the directory first when its format is older. */
export async function openStores(
  dataDir: string | 'memory',
  ports: Ports,
  recover: boolean,
  migration: Pick<MigrateOptions, 'onProgress' | 'defers'> = {},
): Promise<Result<Stores>> {
  const { clock, timers } = ports;
  if (dataDir === 'memory') {
    let format = OLDEST_WRITABLE_FORMAT;
    return success({
      journal: memoryJournal({ clock }),
      keyValue: memoryKeyValue(clock),
      journalProblem: () => undefined,
      recovered: [],
      activeFormat: () => format,
      commitFormat: async () => {
        format = DATA_FORMAT;
        return success(undefined);
      },
    });
  }
  const prepared = await prepareDataDir(dataDir, { ports, recovers: recover, ...migration });
  if (!prepared.ok) return prepared;
  const { onProgress } = migration;
  const undo = () => undoMigration(dataDir, { ports, onProgress });
  const stores = await openFiles(dataDir, ports, recover);
  if (!stores.ok) {
    await undo();
    return stores;
  }
  const announce = (line: string): Promise<void> => {
    onProgress?.(line);
    return new Promise((resolve) => void timers.immediate(resolve));
  };
  return success({
    ...stores.value,
    isUpgrading: isUpgrading(dataDir),
    undoMigration: undo,
    rewrite: (log) => rewriteDatabases(dataDir, log, announce),
  });
}

async function openFiles(dataDir: string, ports: Ports, recover: boolean): Promise<Result<Stores>> {
  const { clock, timers } = ports;
  try {
    makeDataDir(dataDir);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file: dataDir, reason: reasonOf(thrown) });
  }
  const file = join(dataDir, 'journal.db');
  let format = markedFormat(dataDir) ?? DATA_FORMAT;
  setEarlierLayout(dataDir, format < SHRINKING_FORMAT);
  const journal = await openSqliteJournal({
    format: () => format,
    packing: { prefixes: PACKED_STREAMS, isAllowed: () => format >= PACKING_FORMAT },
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
    journalProblem: () => problem() ?? databaseProblem(dataDir),
    recovered,
    activeFormat: () => format,
    commitFormat: async () => {
      const committed = await commitFormat(dataDir, ports);
      if (committed.ok) format = DATA_FORMAT;
      setEarlierLayout(dataDir, format < SHRINKING_FORMAT);
      return committed;
    },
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
