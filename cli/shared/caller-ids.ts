/** Finds the runs that a command line names by the IDs which their callers gave them. */
import { CALLER_ID_LABEL, failure, type Result, success } from '../../contracts/index.ts';
import { isCallerId } from '../../contracts/runs/caller-id.ts';
import type { RunSummary } from '../../runs/index.ts';
import { askJournals } from './ask-node.ts';

/** Matches a run ID without its prefix, and a correlation ID. */
const GENERATED = /^([0-9a-f]{16}){1,2}$/;
const PAGE = 1_000;
const TENANTS_SHOWN = 5;

interface Scope {
  readonly data: string;
  readonly tenant?: string | undefined;
}

/** Like `resolveCallerId` for any ID of a run. Fails with ARGUMENT_INVALID if the run is another tenant's. */
export async function resolveRun(id: string, scope: Scope): Promise<Result<string>> {
  const { data, tenant } = scope;
  const run = isCallerId(id) ? await resolveCallerId(id, scope) : success(id);
  if (!run.ok || run.value !== id || tenant === undefined) return run;
  const report = await askJournals(data, { kind: 'run', run: id });
  if (!report.ok) return report;
  const owner = report.value.run.tenant;
  if (owner === tenant) return run;
  const expected = `${owner}, which owns the run ${id}`;
  return failure('ARGUMENT_INVALID', { argument: '--tenant', found: tenant, expected });
}

/**
 * Returns the ID of the latest run that has a caller's ID, or the text itself if none has. Fails with
 * ARGUMENT_INVALID if several tenants use the ID.
 */
export async function resolveCallerId(
  id: string,
  { data, tenant }: Scope,
): Promise<Result<string>> {
  if (GENERATED.test(id)) {
    const run = await askJournals(data, { kind: 'run', run: id });
    if (run.ok || run.error.code !== 'RUN_NOT_FOUND') return success(id);
  }
  const latest = new Map<string, string>();
  const labels = [`${CALLER_ID_LABEL}=${id}`];
  let after: RunSummary | undefined;
  do {
    const page = await askJournals(data, { kind: 'runs', labels, tenant, limit: PAGE, after });
    if (!page.ok) return page;
    for (const run of page.value) if (!latest.has(run.tenant)) latest.set(run.tenant, run.runId);
    after = page.value[PAGE - 1];
  } while (after);
  const [only = id] = latest.values();
  if (latest.size <= 1) return success(only);
  const choices = [...latest].slice(0, TENANTS_SHOWN).map(([name, run]) => `${run} of ${name}`);
  return failure('ARGUMENT_INVALID', {
    argument: 'id',
    found: `${id}, which ${latest.size} tenants use`,
    expected: `a run ID, such as ${choices.join(' or ')}; \`skein runs --tenant NAME ID\` shows that of one tenant`,
  });
}
