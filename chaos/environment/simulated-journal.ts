/**
 * The journal on a simulated disk. It uses the real hash chain, verification and recovery, without
 * SQLite.
 */

import {
  type Clock,
  failure,
  invariant,
  type Journal,
  type Result,
  reasonOf,
  success,
  type Timers,
} from '../../contracts/index.ts';
import {
  type ChainHead,
  checkIntegrity,
  type Damage,
  durableJournal,
  type EventStore,
  GENESIS,
  headRecord,
  type IntegrityResult,
  parseHeadRecord,
  tombstoneText,
  unavailable,
} from '../../store/index.ts';
import { DiskError, type DiskRow, type SimulatedDisk } from './simulated-disk.ts';

export interface SimulatedJournalOptions {
  readonly disk: SimulatedDisk;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly onDamage?: 'fail' | 'keep-prefix';
}

const FILE = 'simulated disk';
const FLUSH_MS = 1;

/**
 * Opens the journal. `damage` describes what recovery truncated. Fails with JOURNAL_CORRUPT or
 * JOURNAL_UNAVAILABLE, like `openSqliteJournal`.
 */
export async function openSimulatedJournal(
  options: SimulatedJournalOptions,
): Promise<Result<{ readonly journal: Journal; readonly damage: Damage | undefined }>> {
  const { disk, clock, timers, onDamage = 'fail' } = options;
  try {
    if (disk.head === undefined && disk.note === undefined) rewrite([], GENESIS, disk);
    const store = eventStore(disk, timers);
    let judgement = await verifyDisk(store, disk, timers);
    const damage = judgement.kind === 'damaged' ? judgement.damage : undefined;
    if (damage && onDamage === 'keep-prefix') {
      const rows = sorted(disk.rowsAfter(0)).filter(({ sequence }) => sequence < damage.sequence);
      rewrite(rows, { count: rows.length, hash: rows.at(-1)?.hash ?? GENESIS.hash }, disk);
      judgement = await verifyDisk(store, disk, timers);
      invariant(judgement.kind === 'sound', 'the prefix before the damage is valid');
    }
    if (judgement.kind === 'damaged') {
      return failure('JOURNAL_CORRUPT', { file: FILE, ...judgement.damage });
    }
    return success({ journal: durableJournal({ store, clock, timers }, judgement), damage });
  } catch (thrown) {
    return unavailable(reasonOf(thrown));
  }
}

const rewrite = (rows: readonly DiskRow[], head: ChainHead, disk: SimulatedDisk): void =>
  disk.replace(rows, headRecord(head), headRecord(head));

const sorted = (rows: readonly DiskRow[]): readonly DiskRow[] =>
  [...rows].sort((a, b) => a.sequence - b.sequence);

const headOf = (record: string | undefined): ChainHead | 'damaged' =>
  parseHeadRecord(record ?? '') ?? 'damaged';

const verifyDisk = (
  { rowsAfter, headRow }: EventStore,
  disk: SimulatedDisk,
  timers: Timers,
): Promise<IntegrityResult> =>
  checkIntegrity(
    {
      rowsAfter,
      headRow,
      headFile: disk.note === undefined ? 'missing' : headOf(disk.note),
      headFileName: `${FILE}-head`,
      structuralDefect: () => undefined,
    },
    timers,
  );

function eventStore(disk: SimulatedDisk, timers: Timers): EventStore {
  const generation = ++disk.generation;
  let staged: DiskRow[] = [];
  let head = disk.head;
  let isOpen = true;
  const assertCurrentHandle = (): void => {
    if (disk.generation !== generation) throw new DiskError('the files are in other hands');
  };
  const undo = (): void => {
    staged = [];
    head = disk.head;
  };
  return {
    file: FILE,
    isOpen: () => isOpen,
    begin: undo,
    add: (sequence, event, hash) => staged.push({ sequence, event, hash }),
    forget: (sequences) => {
      for (const sequence of sequences) {
        const { hash = '' } = disk.rowAt(sequence) ?? {};
        staged.push({ sequence, event: tombstoneText(sequence), hash });
      }
    },
    bytes: () => disk.bytes,
    writeHead: (next) => {
      head = headRecord(next);
    },
    commit: () => {
      assertCurrentHandle();
      disk.commit(staged, head);
      staged = [];
    },
    flush: () =>
      new Promise((flushed, failed) => {
        timers.after(FLUSH_MS + disk.faults.stallMs, () => {
          try {
            assertCurrentHandle();
            disk.flush();
            flushed();
          } catch (thrown) {
            failed(thrown);
          }
        });
      }),
    rollback: (thrown) => {
      undo();
      return thrown instanceof DiskError;
    },
    rowAt: (sequence) => {
      assertCurrentHandle();
      const row = disk.rowAt(sequence);
      return row && { ...row, previousHash: disk.rowAt(sequence - 1)?.hash };
    },
    rowsAfter: (count) => {
      assertCurrentHandle();
      return sorted(disk.rowsAfter(count));
    },
    headRow: () => headOf(disk.head),
    noteHead: (next) => disk.writeNote(headRecord(next)),
    close: () => {
      isOpen = false;
    },
  };
}
