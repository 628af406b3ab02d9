/** Reads the journal of a stopped node in place. Nothing is created, moved or left locked. */
import fs from 'node:fs';
import { failure, type Result, success, type Timers } from '../../contracts/index.ts';
import { openInPlace } from '../sqlite/database-file.ts';
import { isBusy, openFailure, unavailable } from '../sqlite/errors.ts';
import { type JournalReader, journalReader } from './durable-journal.ts';
import { checkJournalFile } from './journal-file.ts';
import { openPersistedIndex } from './persisted-index.ts';
import { RowReader } from './row-reader.ts';

export interface StoppedJournal extends JournalReader {
  readonly close: () => void;
}

/**
 * Returns undefined if there is no journal. Fails with JOURNAL_CORRUPT, or with
 * JOURNAL_UNAVAILABLE, for example while a process is writing it.
 */
export async function openStoppedJournal(
  file: string,
  timers: Timers,
): Promise<Result<StoppedJournal | undefined>> {
  if (!fs.existsSync(file)) return success(undefined);
  const shm = `${file}-shm`;
  const hadIndex = fs.existsSync(shm);
  const cleanUp = (): void => {
    if (!hadIndex) fs.rmSync(shm, { force: true });
  };
  try {
    const integrity = await checkJournalFile(file, timers, { inPlace: true });
    if (integrity.kind === 'damaged') {
      cleanUp();
      return failure('JOURNAL_CORRUPT', { file, ...integrity.damage });
    }
    const database = openInPlace(file);
    const { index } = integrity;
    const { rowAt, rowsAfter } = new RowReader(database);
    const store = { file, isOpen: () => database.isOpen, rowAt, rowsAfter };
    return success({
      ...journalReader(store, index.isComplete ? index : index.over(openPersistedIndex(database))),
      close: () => {
        database.close();
        cleanUp();
      },
    });
  } catch (thrown) {
    cleanUp();
    if (isBusy(thrown))
      return unavailable(
        `${file} is locked by a process that does not accept commands, such as a standalone \`skein run\``,
      );
    return openFailure(thrown);
  }
}
