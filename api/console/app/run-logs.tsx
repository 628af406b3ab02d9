/** What the code of a run has logged. */
import { useEffect } from 'preact/hooks';
import type { LogLineView, RunView, SkeinClient } from 'skein/client';
import { StaleNotice } from './components.tsx';
import { FINISHED, useQuery } from './session.ts';

/** A line can be written while the run's state stays the same. */
const EVERY_MS = 5_000;
const LINES_MAX = 500;

export const lineOf = ({ at, level, message, fields }: LogLineView, source = ''): string =>
  `${at.slice(11, 23)} ${level} ${source}${message}${fields === null ? '' : ` ${JSON.stringify(fields)}`}`;

export function RunLogs({ client, run }: { client: SkeinClient; run: RunView }) {
  const everyMs = FINISHED.has(run.state) ? 0 : EVERY_MS;
  const query = useQuery(() => client.logs(run.id), everyMs, [run.id]);
  useEffect(() => query.refresh(true), [run.changedAt]);
  const lines = query.value ?? [];
  if (lines.length === 0) return <StaleNotice seen={query} />;
  return (
    <section class="card" aria-label="logs">
      <h2>Logs</h2>
      {lines.length >= LINES_MAX && <p class="dim">Only the last {LINES_MAX} lines are shown.</p>}
      <pre>{lines.map((line) => lineOf(line, `[${line.step ?? line.skill}] `)).join('\n')}</pre>
    </section>
  );
}
