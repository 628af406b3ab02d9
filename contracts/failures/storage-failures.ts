/** The known failures of an application's databases and files. */
import type { CatalogPart } from './catalog-entry.ts';

export const STORAGE_FAILURES: CatalogPart = {
  'duplicate-key': {
    triage: 'conflict',
    cause:
      'A row with this unique key exists. An earlier attempt of the same call may have written it.',
    retry: 'no',
    next: 'Make the write idempotent, for example with an upsert.',
    wording: /duplicate key (?:value|error)|duplicate entry '|unique constraint failed/i,
  },
  'foreign-key-violated': {
    triage: 'code',
    cause: 'The write would leave a row that refers to a missing one.',
    retry: 'no',
    next: 'Create the referenced row first, and delete it last.',
    wording: /violates foreign key constraint|foreign key constraint (?:failed|fails|violated)/i,
  },
  'column-null': {
    triage: 'code',
    cause: 'The write has no value for a required column.',
    retry: 'no',
    next: 'Supply the value, or give the column a default.',
    wording:
      /violates not-null constraint|not null constraint failed|column '\S{1,80}' cannot be null/i,
  },
  'schema-outdated': {
    triage: 'configuration',
    cause: 'The database lacks a table or a column that the query uses.',
    retry: 'no',
    next: 'Apply the migrations before you deploy the code, and check that it connects to the right database.',
    wording:
      /(?:relation|column|table) ["'`]\S{1,120} does(?: not|n't) exist|no such (?:table|column): |unknown column '/i,
  },
  'transaction-conflict': {
    triage: 'conflict',
    cause: 'The database rolled the transaction back, because it conflicted with another.',
    retry: 'yes',
    next: 'Retry the whole transaction. If this is frequent, lock rows in the same order everywhere.',
    wording: /deadlock (?:detected|found when)|could not serialize access|write conflict/i,
  },
  'database-locked': {
    triage: 'conflict',
    cause: 'Another transaction held a lock for longer than this one waits.',
    retry: 'later',
    next: 'Keep transactions short, and make no network call inside one. For SQLite, set a busy timeout.',
    wording: /database is locked|SQLITE_BUSY|lock wait timeout exceeded|due to lock timeout/i,
  },
  'query-timeout': {
    triage: 'dependency',
    cause: 'The database cancelled a query that exceeded its time limit.',
    retry: 'no',
    next: 'Look at the query plan, and add an index or process fewer rows at once.',
    wording: /due to statement timeout|maximum statement execution time exceeded/i,
  },
  'connections-exhausted': {
    triage: 'capacity',
    cause: 'The database or its pool has no free connection.',
    retry: 'later',
    next: 'Share one pool in each process, release connections after errors too, and limit how many calls run at once.',
    wording:
      /too many (?:clients already|connections)|remaining connection slots|timed? ?out (?:fetching a new|acquiring a) connection|max number of clients reached|connection pool.{0,12} exhausted|PoolExhausted|no (?:more )?(?:pool )?connections available|ORA-24418/i,
  },
  'disk-full': {
    triage: 'infrastructure',
    cause: 'The disk to which the code writes is full.',
    retry: 'no',
    next: 'Free space on the machine that ran the code. For a node, follow `skein runbook full-disk`.',
    wording: /no space left on device|disk is full|disk quota exceeded/i,
  },
  'file-missing': {
    triage: 'configuration',
    cause: 'A file or a program does not exist on the machine that ran the code.',
    retry: 'no',
    next: 'Check the path and the working directory. Two calls can run on different machines, so pass data as values and not in local files.',
    wording: /\bENOENT\b/,
  },
  'file-not-permitted': {
    triage: 'access',
    cause: 'The process may not use this file, or its file system is read-only.',
    retry: 'no',
    next: 'Correct the owner and the mode of the file, or use a writable folder.',
    wording: /\b(?:EACCES|EROFS|EPERM)\b/,
  },
  'too-many-open-files': {
    triage: 'capacity',
    cause: 'The process has reached its limit on open files and sockets.',
    retry: 'later',
    next: 'Look for handles that are never closed. If there are none, raise the limit with `ulimit -n`.',
    wording: /\bE[MN]FILE\b|too many open files/i,
  },
};
