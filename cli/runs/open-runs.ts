/** Lists all unfinished runs that match a filter, page by page. */
import { existsSync } from 'node:fs';
import { failure, type Result, success } from '../../contracts/index.ts';
import type { RunSelection, RunSummary } from '../../runs/index.ts';
import { askJournals } from '../shared/ask-node.ts';
import { remoteOf } from '../shared/remote.ts';

const PAGE_SIZE = 1_000;

/** Fails with FILE_UNREADABLE if the data directory is missing, which would look like one without runs. */
export async function openRuns(
  data: string,
  filter: RunSelection,
): Promise<Result<readonly RunSummary[]>> {
  if (!remoteOf() && !existsSync(data))
    return failure('FILE_UNREADABLE', { file: data, reason: 'the data directory does not exist' });
  const runs: RunSummary[] = [];
  for (;;) {
    const last = runs.at(-1);
    const after = last && { startedAtMs: last.startedAtMs, runId: last.runId };
    const query = { kind: 'runs', ...filter, isOpen: true, limit: PAGE_SIZE, after } as const;
    const page = await askJournals(data, query);
    if (!page.ok) return page;
    runs.push(...page.value);
    if (page.value.length < PAGE_SIZE) return success(runs);
  }
}
