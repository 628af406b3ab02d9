/** Measures a tenant's runs in a node's journal. The index keeps each run's size, so an event is read only once. */
import type { StatementSync } from 'node:sqlite';
import { type Journal, type Result, valueIn } from '../../contracts/index.ts';
import { valuesIn } from '../../store/index.ts';
import { packagesIn } from './run-index-tables.ts';
import { runStream } from './run-log.ts';

interface RunSizesParts {
  readonly journal: Pick<Journal, 'read'>;
  readonly sql: (text: string) => StatementSync;
  readonly query: <Answer>(query: () => Answer) => Promise<Result<Answer>>;
  readonly pause: () => Promise<void>;
}

interface SizeRow {
  readonly run: string;
  readonly started: number;
  /** The size of the first `measured` events. */
  readonly bytes: number;
  readonly measured: number;
  /** When the run finished, or null. */
  readonly ended: number | null;
  readonly isCurrent: number | null;
}

const PAGE = 1_000;
const SELECT = `SELECT run, started, bytes, measured, iif(elapsed IS NULL, NULL, changed) AS ended, measured_end = changed AS isCurrent
  FROM runs INDEXED BY newest_of_tenant WHERE tenant = ? AND (started, run) > (?, ?) ORDER BY started, run LIMIT ${PAGE}`;
const UPDATE =
  'UPDATE runs SET bytes = ?, measured = ?, measured_end = ? WHERE run = ? AND started = ?';

/** Rejects with a `SkeinException` if the journal fails. */
export async function measureRuns(tenant: string, parts: RunSizesParts): Promise<number> {
  let total = 0;
  let last: SizeRow | undefined;
  do {
    const { started = -Infinity, run = '' } = last ?? {};
    const rows = valueIn(
      await parts.query(() => parts.sql(SELECT).all(tenant, started, run) as unknown as SizeRow[]),
    );
    for (const row of rows) total += row.isCurrent ? row.bytes : await measureRun(row, parts);
    last = rows[PAGE - 1];
    await parts.pause();
  } while (last);
  return total;
}

async function measureRun(
  row: SizeRow,
  { journal, sql, query, pause }: RunSizesParts,
): Promise<number> {
  let { bytes, measured } = row;
  const counted = new Set<string>();
  for (;;) {
    await pause();
    const events = valueIn(
      await journal.read(runStream(row.run), { afterStreamSequence: measured }),
    );
    if (events.length === 0) break;
    measured += events.length;
    for (const { body } of events) {
      bytes += Buffer.byteLength(JSON.stringify(body));
      // Code is stored once for all its runs.
      for (const hash of packagesIn(body)) counted.add(hash);
      for (const value of valuesIn(body)) {
        if (!counted.has(value.hash)) bytes += value.bytes;
        counted.add(value.hash);
      }
    }
  }
  if (measured > row.measured || row.ended !== null)
    valueIn(await query(() => sql(UPDATE).run(bytes, measured, row.ended, row.run, row.started)));
  return bytes;
}
