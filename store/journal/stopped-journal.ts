/** Reads the journal of a node that does not run, where it lies: nothing is made, moved or kept locked. */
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

/** Undefined: there is none. Failures: JOURNAL_CORRUPT; JOURNAL_UNAVAILABLE, also while a process writes it. */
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
        `a process that answers no command, as a \`skein run\` by itself, has ${file}`,
      );
    return notOpened(thrown);
  }
}
