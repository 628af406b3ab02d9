/** `skein failures`: what runs have failed of lately, the same causes together; `skein explain CODE`: what a code means, and how often it was met here. */

import { stringify } from 'yaml';
import {
  ERROR_TABLE,
  type ErrorCode,
  failure,
  nearest,
  printable,
  type Result,
  success,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import {
  type FailureRule,
  isOfCalls,
  type RunFilter,
  type RunReport,
  rulesInForce,
} from '../../runs/index.ts';
import { groupDirOf } from '../../runtime/data-directory/last-start.ts';
import { askJournals } from '../shared/ask-node.ts';
import {
  bold,
  dim,
  folded,
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  printValue,
  red,
  reportError,
  shortTime,
} from '../shared/output.ts';

export interface FailuresOptions extends GlobalOptions {
  /** Unix epoch. */
  readonly since?: number;
  readonly plan?: string;
  /** Prints a rule for each cause. */
  readonly rules?: boolean;
  /** Runs that are looked at, the newest first. */
  readonly limit: number;
}

/** Failures that look alike. */
interface Cause {
  readonly code: string;
  readonly plan: string;
  readonly step: string | null;
  readonly skill: string | null;
  /** Of the newest. */
  readonly why: string;
  readonly lastAtMs: number;
  /** The newest first. */
  readonly runs: readonly string[];
}

const DAY_MS = 86_400_000;
const ASKED_AT_ONCE = 16;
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
  const runs = count === 1 ? '1 run' : `${count} runs`;
  const many = count === limit ? `the newest ${runs} that failed` : `${runs} failed`;
  const kinds = causes.value.length === 1 ? '1 cause' : `${causes.value.length} causes`;
  if (count === 0) printLine(`no run has failed since ${shortTime(sinceMs)}`);
  else printLine(`${many} since ${shortTime(sinceMs)}, of ${kinds}`);
  for (const cause of causes.value.slice(0, CAUSES_SHOWN)) showCause(cause);
  const rest = causes.value.length - CAUSES_SHOWN;
  if (rest > 0) printNote(`and ${rest} more causes: --json has all`);
  return 0;
}

/** For `failure-rules.yaml`, to be read and changed by whoever takes them: what may pass by itself is tried again, for the rest a person is asked. */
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
    if (!isOfCalls(code) || name === undefined || seen.has(id)) return [];
    seen.add(id);
    const when = { code, ...(status ? { status: Number(status) } : {}), skill: name };
    const isPassing = ERROR_TABLE[code as ErrorCode].retryable;
    const then = isPassing
      ? { retry: { attempts: 6, minMs: 1_000, maxMs: 60_000 } }
      : { ask: true };
    const rule = stringify([{ id: id.slice(0, 64), when, ...then }], {
      flowCollectionPadding: true,
    });
    const alike = causes.filter((each) => each.code === code && each.skill === skill);
    const count = alike.reduce((sum, { runs }) => sum + runs.length, 0);
    const said = `${count} runs: ${printable(why)}`.replace(/\s+/g, ' ').slice(0, 100);
    return `# ${said}\n${rule}`;
  });
  return `rules:\n${rules.join('').replace(/^(?=.)/gm, '  ')}`;
}

function showCause({ code, plan, step, skill, why, lastAtMs, runs }: Cause): void {
  const where = [plan, step === null ? '' : `step ${step}`, skill ?? ''].filter(Boolean).join(', ');
  printLine();
  printLine(
    `${bold(String(runs.length).padStart(5))}  ${red(code)}  ${dim(`last ${shortTime(lastAtMs)}`)}`,
  );
  printLine(`       ${folded(printable(where), 7)}`);
  printLine(`       ${folded(printable(why), 7)}`);
  printLine(dim(`       skein runs show ${runs[0]}`));
}

async function causesOf(
  data: string,
  filter: Partial<RunFilter>,
): Promise<Result<readonly Cause[]>> {
  const found = await askJournals(data, { kind: 'runs', ...filter });
  if (!found.ok) return found;
  const reports: Pick<RunReport, 'run' | 'failed' | 'error'>[] = [];
  for (let at = 0; at < found.value.length; at += ASKED_AT_ONCE) {
    const some = found.value.slice(at, at + ASKED_AT_ONCE);
    const asked = some.map(async (run) => {
      const report = await askJournals(data, { kind: 'run', run: run.runId });
      if (report.ok) return report.value;
      // One that was forgotten meanwhile is nobody's trouble any more.
      const { code, message } = report.error;
      return code === 'RUN_NOT_FOUND'
        ? []
        : { run, failed: null, error: `no more can be read now: ${message}` };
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
    const key = JSON.stringify([facts, likeness(why)]);
    const known = causes.get(key) ?? { ...facts, why, lastAtMs, runs: [] };
    causes.set(key, { ...known, runs: [...known.runs, runId] });
  }
  return success([...causes.values()].toSorted((a, b) => b.runs.length - a.runs.length));
}

/** Without what differs from run to run: numbers, IDs, and what is quoted. */
const likeness = (why: string): string =>
  why.replace(/"[^"]*"|'[^']*'|\b[0-9a-f]{8,}\b|\d+/g, '…').slice(0, 200);

/** `of ask_*, with status 429 or 529: 8 tries, then its output is null` */
function wordsOf({ when: { status, skill }, retry, value, ask }: FailureRule): string {
  const of = [
    ...(skill === undefined ? [] : [`of ${skill}`]),
    ...(status === undefined ? [] : [`with status ${[status].flat().join(' or ')}`]),
  ];
  const then = [
    ...(retry ? [`${retry.attempts} tries`] : []),
    ...(value === undefined ? [] : [`its output is ${JSON.stringify(value).slice(0, 200)}`]),
    ...(ask ? ['the run stands still until somebody looks'] : []),
  ];
  return `${of.join(', ') || 'always'}: ${then.join(', then ')}`;
}

/** `wanted`: a code of the table. */
export async function explainCommand(
  wanted: string,
  { data, json }: GlobalOptions,
): Promise<number> {
  const codes = Object.keys(ERROR_TABLE) as readonly ErrorCode[];
  const code = codes.find((each) => each === wanted.toUpperCase());
  if (!code) {
    const meant = nearest(wanted.toUpperCase(), codes);
    const expected = meant ?? 'a code as errors have it: docs/errors.md lists them';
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
  printLine(folded(advice, 0));
  printLine(
    folded(
      retryable
        ? 'It may pass: `retry` in a plan makes the call again.'
        : 'It does not pass by itself: `retry` in a plan leaves it alone.',
      0,
    ),
  );
  if (rules.length > 0) printLine(`\n${file}: the first that fits decides`);
  for (const rule of rules) printLine(`  ${bold(rule.id)}: ${folded(wordsOf(rule), 2)}`);
  if (rules.length > 0) printLine();
  if (runs !== null)
    printLine(`${runs === 1 ? '1 run has' : `${runs} runs have`} ended with it in 30 days`);
  if (runs) printLine(dim('skein failures --since 30d'));
  return 0;
}
