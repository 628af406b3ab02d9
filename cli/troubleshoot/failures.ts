/** `skein failures` groups the recent failures of runs and of actor turns by cause. */

import { stringify } from 'yaml';
import {
  counted,
  DEFAULT_TENANT,
  DEPLOYMENT_LABEL,
  ERROR_TABLE,
  type ErrorCode,
  type FailedTurns,
  maskedMessage,
  printable,
  type Result,
  success,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { withPlainStates } from '../../runs/history/run-states.ts';
import { isCallFailureCode, type RunFilter, type RunReport } from '../../runs/index.ts';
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
import { remoteCaller } from '../shared/remote.ts';
import { printTable } from '../shared/table.ts';
import { failedTurnsOf, showFailedTurns, sinceText } from './failed-turns.ts';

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
  /** The version of the deployment whose code has failed, if it is that of a deployment. */
  readonly version: string | null;
  readonly step: string | null;
  readonly skill: string | null;
  /** The message of the newest failure. */
  readonly why: string;
  /** The source position at which the error was thrown, if it is known. */
  readonly at?: string | null;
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
    ...withPlainStates({ states: ['failed'] }),
    sinceMs,
    limit,
    ...(plan === undefined ? {} : { plan }),
  } as const;
  const kind = options.actor;
  const hasTurns = plan === undefined && (json || !options.rules);
  const turns = hasTurns ? await failedTurnsOf(data, { sinceMs, kind }) : success([]);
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
  const causes = await causesOf(data, filter);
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

function showCauses(causes: readonly Cause[]): void {
  for (const cause of causes.slice(0, CAUSES_SHOWN)) showCause(cause);
  const rest = causes.length - CAUSES_SHOWN;
  if (rest > 0) printNote(`… ${rest} more causes; use --json to see all`);
}

/** An entry of `--json` has every field of a run's cause, so that scripts which read those keep working. */
const entryOf = (cause: FailedTurns): Cause & FailedTurns => ({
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
  if (rules.length === 0)
    return '# Rules apply to failed calls, and none of these failures is one.\nrules: []';
  return `rules:\n${rules.join('').replace(/^(?=.)/gm, '  ')}`;
}

function showCause(cause: Cause): void {
  const { tenant, code, plan, version, step, skill, why, at, lastAtMs, runs } = cause;
  const owner = tenant !== DEFAULT_TENANT && `tenant ${tenant}`;
  const where = [plan, step !== null && `step ${step}`, skill, owner, version]
    .filter(Boolean)
    .join(', ');
  printLine();
  const source = at && !why.includes(at) ? [`thrown at ${printable(at)}`] : [];
  const details = [printable(where), printable(why), ...source, dim(`skein runs show ${runs[0]}`)];
  const head = [bold(String(runs.length)), `${red(code)}  ${dim(`last ${shortTime(lastAtMs)}`)}`];
  printTable([head, ...details.map((detail) => ['', detail])], {
    right: [0],
    widths: [5],
    fit: 'wrap',
  });
}

function versionIn(labels: readonly string[]): string | null {
  const start = `${DEPLOYMENT_LABEL}=`;
  return labels.find((label) => label.startsWith(start))?.slice(start.length) ?? null;
}

async function causesOf(
  data: string,
  filter: Partial<RunFilter>,
): Promise<Result<readonly Cause[]>> {
  const found = await askJournals(data, { kind: 'runs', ...filter });
  if (!found.ok) return found;
  const reports: Pick<RunReport, 'run' | 'failed' | 'error' | 'thrownAt' | 'labels'>[] = [];
  for (let at = 0; at < found.value.length; at += CONCURRENCY) {
    const some = found.value.slice(at, at + CONCURRENCY);
    const asked = some.map(async (run) => {
      const report = await askJournals(data, { kind: 'run', run: run.runId });
      if (report.ok) return report.value;
      // The run expired since it was listed.
      const { code, message } = report.error;
      return code === 'RUN_NOT_FOUND'
        ? []
        : { run, failed: null, labels: [], error: `details are unavailable: ${message}` };
    });
    reports.push(...(await Promise.all(asked)).flat());
  }
  const causes = new Map<string, Cause>();
  for (const { run, failed, error, thrownAt, labels } of reports) {
    const { code, plan, runId, changedAtMs: lastAtMs } = run;
    const why = error ?? '';
    const facts = {
      tenant: run.tenant,
      code: code ?? '',
      plan,
      version: versionIn(labels),
      step: failed?.step ?? null,
      skill: failed?.skill ?? null,
      ...(thrownAt !== undefined && { at: thrownAt }),
    };
    const key = JSON.stringify([facts, maskedMessage(why)]);
    const known = causes.get(key) ?? { ...facts, why, lastAtMs, runs: [] };
    causes.set(key, { ...known, runs: [...known.runs, runId] });
  }
  return success([...causes.values()].toSorted((a, b) => b.runs.length - a.runs.length));
}
