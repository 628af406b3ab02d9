/** `skein failures` groups the recent failures of runs and of actor turns by cause. */

import { stringify } from 'yaml';
import {
  counted,
  DEFAULT_TENANT,
  ERROR_TABLE,
  type ErrorCode,
  type Grouping,
  printable,
  type Result,
  success,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { withPlainStates } from '../../runs/history/run-states.ts';
import { isCallFailureCode, type RunFilter, type RunSummary } from '../../runs/index.ts';
import {
  type ExplainedTurns,
  type FailedRuns,
  failedRunsOf,
  listFailedSince,
} from '../../runtime/index.ts';
import { askJournals } from '../shared/ask-node.ts';
import { addressed } from '../shared/hints.ts';
import {
  bold,
  dim,
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  printValue,
  red,
  reportError,
} from '../shared/output.ts';
import { remoteCaller } from '../shared/remote.ts';
import { printTable } from '../shared/table.ts';
import { explanationOf, headOf } from './diagnosis.ts';
import { failedTurnsOf, showFailedTurns, sinceText } from './failed-turns.ts';

export interface FailuresOptions extends GlobalOptions {
  /** Unix time in milliseconds. */
  readonly since?: number;
  readonly workflow?: string;
  /** An actor type. */
  readonly actor?: string;
  readonly groupBy?: Grouping;
  /** Prints a failure rule for each cause. */
  readonly rules?: boolean;
  /** How many of the newest failed runs to examine. */
  readonly limit: number;
}

const DAY_MS = 86_400_000;
const CAUSES_SHOWN = 10;

export async function failuresCommand(options: FailuresOptions): Promise<number> {
  const { data, json, limit, workflow: plan } = options;
  const { since: sinceMs = realPorts.clock.wallMs() - DAY_MS } = options;
  // Scripts keep the groups that earlier releases gave them.
  const { groupBy = json || options.rules ? 'message' : 'likeness' } = options;
  const filter = {
    ...withPlainStates({ states: ['failed'] }),
    limit,
    ...(plan === undefined ? {} : { plan }),
  } as const;
  const kind = options.actor;
  const hasTurns = plan === undefined && (json || !options.rules);
  const turns = hasTurns ? await failedTurnsOf(data, { sinceMs, kind }, groupBy) : success([]);
  if (!turns.ok) return reportError(turns.error, json);
  if (kind !== undefined) {
    if (json) printJson(turns.value.map(entryOf));
    else if (turns.value.length > 0) showFailedTurns(turns.value, sinceMs);
    else printLine(`No failed turns of ${printable(kind)} since ${sinceText(sinceMs)}.`);
    return 0;
  }
  const showTurns = (): void => {
    if (turns.value.length === 0) return;
    printLine();
    showFailedTurns(turns.value, sinceMs);
  };
  const causes = await causesOf(data, filter, sinceMs, groupBy);
  // An operator's key counts the failures of all tenants, and reads only those of its own.
  if (!json && hasTurns && (await remoteCaller())?.role === 'operator') {
    const exitCode = await showCounts(data, sinceMs);
    if (causes.ok) showCauses(causes.value);
    showTurns();
    return exitCode;
  }
  if (!causes.ok) return reportError(causes.error, json);
  if (json) {
    printJson([...causes.value, ...turns.value.map(entryOf)]);
    return 0;
  }
  if (options.rules) {
    printValue(rulesFor(causes.value));
    return 0;
  }
  const count = causes.value.reduce((sum, { runs }) => sum + runs.length, 0);
  const runs = counted(count, 'run');
  const many = count === limit ? `The newest ${runs} that failed` : `${runs} failed`;
  const kinds = counted(causes.value.length, 'cause');
  if (count === 0) printLine(`No failed runs since ${sinceText(sinceMs)}.`);
  else printLine(`${many} since ${sinceText(sinceMs)}, with ${kinds}`);
  showCauses(causes.value);
  showTurns();
  return 0;
}

function showCauses(causes: readonly FailedRuns[]): void {
  for (const cause of causes.slice(0, CAUSES_SHOWN)) showCause(cause);
  const rest = causes.length - CAUSES_SHOWN;
  if (rest > 0) printNote(`… ${rest} more causes; use --json to see all`);
}

/** An entry of `--json` has every field of a run's cause, so that scripts which read those keep working. */
const entryOf = (cause: ExplainedTurns): FailedRuns & ExplainedTurns => ({
  ...cause,
  plan: cause.kind,
  step: cause.method,
  skill: cause.version,
  runs: [],
});

/** Counts the failures of all tenants by error code. */
async function showCounts(data: string, sinceMs: number): Promise<number> {
  const ends = await askJournals(data, { kind: 'ends', sinceMs });
  if (!ends.ok) return reportError(ends.error, false);
  const codes = Object.entries(ends.value)
    .filter(([code]) => code !== 'OK' && code !== 'RUN_CANCELLED')
    .sort(([, a], [, b]) => b - a);
  const count = codes.reduce((sum, [, runs]) => sum + runs, 0);
  if (count === 0) printLine(`No failed runs since ${sinceText(sinceMs)}.`);
  else {
    printLine(`${counted(count, 'run')} failed since ${sinceText(sinceMs)}`);
    printTable(
      codes.map(([code, runs]) => [bold(String(runs)), red(code)]),
      { right: [0], widths: [5] },
    );
    printNote(
      'The causes of other tenants need an admin key. For the messages: skein logs --level warn',
    );
  }
  return 0;
}

/**
 * Drafts a `failure-rules.yaml`: retryable errors are retried, and all others pause for an
 * operator.
 */
function rulesFor(causes: readonly FailedRuns[]): string {
  const seen = new Set<string>();
  const rules = causes.flatMap(({ code, skill, why }) => {
    const status = code === 'HTTP_STATUS' ? /\bstatus (\d{3})\b/.exec(why)?.[1] : undefined;
    const name = skill?.split('@', 1)[0];
    const id = [code, status, name]
      .filter(Boolean)
      .join('-')
      .toLowerCase()
      .replace(/[^a-z0-9.-]+/g, '-');
    if (!isCallFailureCode(code) || name === undefined || seen.has(id)) return [];
    seen.add(id);
    const when = { code, ...(status ? { status: Number(status) } : {}), skill: name };
    const isRetryable = ERROR_TABLE[code as ErrorCode].retryable;
    const then = isRetryable
      ? { retry: { attempts: 6, minMs: 1_000, maxMs: 60_000 } }
      : { ask: true };
    const rule = stringify([{ id: id.slice(0, 64), when, ...then }], {
      flowCollectionPadding: true,
    });
    const alike = causes.filter((each) => each.code === code && each.skill === skill);
    const count = alike.reduce((sum, { runs }) => sum + runs.length, 0);
    const comment = `${count} runs: ${printable(why)}`.replace(/\s+/g, ' ').slice(0, 100);
    return `# ${comment}\n${rule}`;
  });
  if (rules.length === 0)
    return '# Rules apply to failed calls, and none of these failures is one.\nrules: []';
  return `rules:\n${rules.join('').replace(/^(?=.)/gm, '  ')}`;
}

function showCause(cause: FailedRuns): void {
  const { tenant, plan, version, step, skill, why, at, runs } = cause;
  const owner = tenant !== DEFAULT_TENANT && `tenant ${tenant}`;
  const where = [plan, step !== null && `step ${step}`, skill, owner, version]
    .filter(Boolean)
    .join(', ');
  printLine();
  const source = at && !why.includes(at) ? [`thrown at ${printable(at)}`] : [];
  const details = [
    printable(where),
    printable(why),
    ...source,
    ...explanationOf(cause),
    dim(addressed(`skein runs show ${runs[0]}`)),
  ];
  const head = [bold(String(runs.length)), headOf(cause)];
  printTable([head, ...details.map((detail) => ['', detail])], {
    right: [0],
    widths: [5],
    fit: 'wrap',
  });
}

async function causesOf(
  data: string,
  filter: Partial<RunFilter>,
  sinceMs: number,
  grouping: Grouping,
): Promise<Result<readonly FailedRuns[]>> {
  const found = await listFailedSince(sinceMs, (period) =>
    askJournals(data, { kind: 'runs', ...filter, ...period }),
  );
  const read = ({ runId }: RunSummary) => askJournals(data, { kind: 'run', run: runId });
  return found.ok ? success(await failedRunsOf(found.value, read, grouping)) : found;
}
