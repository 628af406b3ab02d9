/** `skein failures` groups the recent failures of runs and of actor turns by cause. */

import { stringify } from 'yaml';
import {
  counted,
  DEFAULT_TENANT,
  ERROR_TABLE,
  type ErrorCode,
  type FailedTurns,
  maskedMessage,
  printable,
  type Result,
  success,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { isCallFailureCode, type RunFilter, type RunReport } from '../../runs/index.ts';
import { inState } from '../runs/run-states.ts';
import { askJournals } from '../shared/ask-node.ts';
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
  shortTime,
} from '../shared/output.ts';
import { printTable } from '../shared/table.ts';
import { failedTurnsOf, showFailedTurns } from './failed-turns.ts';

export interface FailuresOptions extends GlobalOptions {
  /** Unix time in milliseconds. */
  readonly since?: number;
  readonly workflow?: string;
  /** An actor type. */
  readonly actor?: string;
  /** Prints a failure rule for each cause. */
  readonly rules?: boolean;
  /** How many of the newest failed runs to examine. */
  readonly limit: number;
}

/** A group of similar failures. */
interface Cause {
  readonly tenant: string | null;
  readonly code: string;
  readonly plan: string;
  readonly step: string | null;
  readonly skill: string | null;
  /** The message of the newest failure. */
  readonly why: string;
  readonly lastAtMs: number;
  /** Run IDs, newest first. */
  readonly runs: readonly string[];
}

const DAY_MS = 86_400_000;
const CONCURRENCY = 16;
const CAUSES_SHOWN = 10;

export async function failuresCommand(options: FailuresOptions): Promise<number> {
  const { data, json, limit, workflow: plan } = options;
  const { since: sinceMs = realPorts.clock.wallMs() - DAY_MS } = options;
  const filter = {
    ...inState('failed'),
    sinceMs,
    limit,
    ...(plan === undefined ? {} : { plan }),
  } as const;
  const kind = options.actor;
  const hasTurns = plan === undefined && !options.rules;
  const turns = hasTurns ? await failedTurnsOf(data, { sinceMs, kind }) : success([]);
  if (!turns.ok) return reportError(turns.error, json);
  if (kind !== undefined) {
    if (json) printJson(turns.value.map(entryOf));
    else if (turns.value.length > 0) showFailedTurns(turns.value, sinceMs);
    else printLine(`No failed turns of ${printable(kind)} since ${shortTime(sinceMs)}.`);
    return 0;
  }
  const showTurns = (): void => {
    if (turns.value.length === 0) return;
    printLine();
    showFailedTurns(turns.value, sinceMs);
  };
  const causes = await causesOf(data, filter);
  const mayOnlyCount = !causes.ok && causes.error.code === 'ROLE_MISSING';
  if (mayOnlyCount && !json && hasTurns) {
    const exitCode = await showCounts(data, sinceMs);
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
  if (count === 0) printLine(`No failed runs since ${shortTime(sinceMs)}.`);
  else printLine(`${many} since ${shortTime(sinceMs)}, with ${kinds}`);
  for (const cause of causes.value.slice(0, CAUSES_SHOWN)) showCause(cause);
  const rest = causes.value.length - CAUSES_SHOWN;
  if (rest > 0) printNote(`… ${rest} more causes; use --json to see all`);
  showTurns();
  return 0;
}

/** An entry of `--json` has every field of a run's cause, so that scripts which read those keep working. */
const entryOf = (cause: FailedTurns): Cause & FailedTurns => ({
  ...cause,
  plan: cause.kind,
  step: cause.method,
  skill: cause.version,
  runs: [],
});

/** Counts the failures by error code, which is all that an operator's key may read. */
async function showCounts(data: string, sinceMs: number): Promise<number> {
  const ends = await askJournals(data, { kind: 'ends', sinceMs });
  if (!ends.ok) return reportError(ends.error, false);
  const codes = Object.entries(ends.value)
    .filter(([code]) => code !== 'OK' && code !== 'RUN_CANCELLED')
    .sort(([, a], [, b]) => b - a);
  const count = codes.reduce((sum, [, runs]) => sum + runs, 0);
  if (count === 0) printLine(`No failed runs since ${shortTime(sinceMs)}.`);
  else {
    printLine(`${counted(count, 'run')} failed since ${shortTime(sinceMs)}`);
    printTable(
      codes.map(([code, runs]) => [bold(String(runs)), red(code)]),
      { right: [0], widths: [5] },
    );
    printNote('The causes need an admin key. For the messages: skein logs --level warn');
  }
  return 0;
}

/**
 * Drafts a `failure-rules.yaml`: retryable errors are retried, and all others pause for an
 * operator.
 */
function rulesFor(causes: readonly Cause[]): string {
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
  return `rules:\n${rules.join('').replace(/^(?=.)/gm, '  ')}`;
}

function showCause({ tenant, code, plan, step, skill, why, lastAtMs, runs }: Cause): void {
  const owner = tenant !== DEFAULT_TENANT && `tenant ${tenant}`;
  const where = [plan, step !== null && `step ${step}`, skill, owner].filter(Boolean).join(', ');
  printLine();
  const details = [printable(where), printable(why), dim(`skein runs show ${runs[0]}`)];
  const head = [bold(String(runs.length)), `${red(code)}  ${dim(`last ${shortTime(lastAtMs)}`)}`];
  printTable([head, ...details.map((detail) => ['', detail])], {
    right: [0],
    widths: [5],
    fit: 'wrap',
  });
}

async function causesOf(
  data: string,
  filter: Partial<RunFilter>,
): Promise<Result<readonly Cause[]>> {
  const found = await askJournals(data, { kind: 'runs', ...filter });
  if (!found.ok) return found;
  const reports: Pick<RunReport, 'run' | 'failed' | 'error'>[] = [];
  for (let at = 0; at < found.value.length; at += CONCURRENCY) {
    const some = found.value.slice(at, at + CONCURRENCY);
    const asked = some.map(async (run) => {
      const report = await askJournals(data, { kind: 'run', run: run.runId });
      if (report.ok) return report.value;
      // The run expired since it was listed.
      const { code, message } = report.error;
      return code === 'RUN_NOT_FOUND'
        ? []
        : { run, failed: null, error: `details are unavailable: ${message}` };
    });
    reports.push(...(await Promise.all(asked)).flat());
  }
  const causes = new Map<string, Cause>();
  for (const { run, failed, error } of reports) {
    const { code, plan, runId, changedAtMs: lastAtMs } = run;
    const why = error ?? '';
    const facts = {
      tenant: run.tenant,
      code: code ?? '',
      plan,
      step: failed?.step ?? null,
      skill: failed?.skill ?? null,
    };
    const key = JSON.stringify([facts, maskedMessage(why)]);
    const known = causes.get(key) ?? { ...facts, why, lastAtMs, runs: [] };
    causes.set(key, { ...known, runs: [...known.runs, runId] });
  }
  return success([...causes.values()].toSorted((a, b) => b.runs.length - a.runs.length));
}
