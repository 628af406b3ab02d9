/**
 * `skein failures` groups recent failures by cause. `skein explain CODE` explains an error code and
 * counts its occurrences.
 */

import { stringify } from 'yaml';
import {
  counted,
  ERROR_TABLE,
  type ErrorCode,
  failure,
  nearest,
  printable,
  type Result,
  success,
} from '../../contracts/index.ts';
import { groupDirOf } from '../../data-directory/last-start.ts';
import { realPorts } from '../../host/index.ts';
import {
  type FailureRule,
  isCallFailureCode,
  type RunFilter,
  type RunReport,
  rulesInForce,
} from '../../runs/index.ts';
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
  wrap,
} from '../shared/output.ts';
import { printTable } from '../shared/table.ts';

export interface FailuresOptions extends GlobalOptions {
  /** Unix time in milliseconds. */
  readonly since?: number;
  readonly plan?: string;
  /** Prints a failure rule for each cause. */
  readonly rules?: boolean;
  /** How many of the newest failed runs to examine. */
  readonly limit: number;
}

/** A group of similar failures. */
interface Cause {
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
  const { data, json, limit, plan } = options;
  const { since: sinceMs = realPorts.clock.wallMs() - DAY_MS } = options;
  const filter = {
    state: 'failed',
    sinceMs,
    limit,
    ...(plan === undefined ? {} : { plan }),
  } as const;
  const causes = await causesOf(data, filter);
  if (!causes.ok) return reportError(causes.error, json);
  if (json) {
    printJson(causes.value);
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

function showCause({ code, plan, step, skill, why, lastAtMs, runs }: Cause): void {
  const where = [plan, step === null ? '' : `step ${step}`, skill ?? ''].filter(Boolean).join(', ');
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
      code: code ?? '',
      plan,
      step: failed?.step ?? null,
      skill: failed?.skill ?? null,
    };
    const key = JSON.stringify([facts, normalised(why)]);
    const known = causes.get(key) ?? { ...facts, why, lastAtMs, runs: [] };
    causes.set(key, { ...known, runs: [...known.runs, runId] });
  }
  return success([...causes.values()].toSorted((a, b) => b.runs.length - a.runs.length));
}

/** Masks what varies between runs: numbers, IDs and quoted text. */
const normalised = (why: string): string =>
  why.replace(/"[^"]*"|'[^']*'|\b[0-9a-f]{8,}\b|\d+/g, '…').slice(0, 200);

/**
 * Describes a rule, for example `in ask_*, with status 429 or 529: 8 attempts, then output null`.
 */
function describeRule({ when: { status, skill }, retry, value, ask }: FailureRule): string {
  const of = [
    ...(skill === undefined ? [] : [`in ${skill}`]),
    ...(status === undefined ? [] : [`with status ${[status].flat().join(' or ')}`]),
  ];
  const then = [
    ...(retry ? [`${retry.attempts} attempts`] : []),
    ...(value === undefined ? [] : [`output ${JSON.stringify(value).slice(0, 200)}`]),
    ...(ask ? ['pause the run for an operator'] : []),
  ];
  return `${of.join(', ') || 'always'}: ${then.join(', then ')}`;
}

/** `wanted` is an error code, in any letter case. */
export async function explainCommand(
  wanted: string,
  { data, json }: GlobalOptions,
): Promise<number> {
  const codes = Object.keys(ERROR_TABLE) as readonly ErrorCode[];
  const code = codes.find((each) => each === wanted.toUpperCase());
  if (!code) {
    const meant = nearest(wanted.toUpperCase(), codes);
    const expected = meant ?? 'an error code listed in docs/reference/errors.md';
    const details = { argument: 'code', found: wanted, expected };
    return reportError(failure('ARGUMENT_INVALID', details).error, json);
  }
  const { advice, category, retryable, exitCode, httpStatus } = ERROR_TABLE[code];
  const sinceMs = realPorts.clock.wallMs() - 30 * DAY_MS;
  const ends = await askJournals(data, { kind: 'ends', sinceMs });
  const runs = ends.ok ? (ends.value[code] ?? 0) : null;
  const { file, rules: all } = rulesInForce(data, groupDirOf(data));
  const rules = all.filter(({ when }) => [when.code].flat().includes(code));
  if (json) {
    printJson({ code, category, retryable, exitCode, httpStatus, advice, runs, rules });
    return 0;
  }
  printLine(`${bold(code)}  ${category}`);
  printLine(wrap(advice, 0));
  printLine(
    wrap(
      retryable
        ? 'Retryable: a step with `retry` repeats the call.'
        : 'Not retryable: `retry` in a plan does not apply.',
      0,
    ),
  );
  if (rules.length > 0) printLine(`\nRules in ${file} (the first match applies):`);
  for (const rule of rules) printLine(`  ${bold(rule.id)}: ${wrap(describeRule(rule), 2)}`);
  if (rules.length > 0) printLine();
  if (runs !== null)
    printLine(`${counted(runs, 'run')} failed with this code in the last 30 days.`);
  if (runs) printLine(dim('skein failures --since 30d'));
  return 0;
}
