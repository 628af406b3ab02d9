/** Reads the journal of a stopped node in place. Nothing is created, moved or left locked. */
import fs from 'node:fs';
import { failure, type Result, success, type Timers } from '../../contracts/index.ts';
import { openUntouched } from '../sqlite/database-file.ts';
import { isBusy, notOpened, unavailable } from '../sqlite/errors.ts';
import { type JournalReading, readingOf } from './durable-journal.ts';
import { eventsAfter, judgeJournal, linkedRowAt } from './journal-file.ts';
import { placesIn } from './persisted-index.ts';

export interface StoppedJournal extends JournalReading {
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
  const tidy = (): void => {
    if (!hadIndex) fs.rmSync(shm, { force: true });
  };
  try {
    const judgement = await judgeJournal(file, timers, { isUntouched: true });
    if (judgement.kind === 'damaged') {
      tidy();
      return failure('JOURNAL_CORRUPT', { file, ...judgement.damage });
    }
    const database = openUntouched(file);
    const { index } = judgement;
    const store = {
      file,
      isOpen: () => database.isOpen,
      rowAt: linkedRowAt(database),
      rowsAfter: eventsAfter(database),
    };
    return success({
      ...readingOf(store, index.isWhole ? index : index.over(placesIn(database))),
      close: () => {
        database.close();
        tidy();
      },
    });
  } catch (thrown) {
    tidy();
    if (isBusy(thrown))
      return unavailable(
        `${file} is locked by a process that does not accept commands, such as a standalone \`skein run\``,
      );
    return notOpened(thrown);
  }
}
