/** `skein explain CODE` explains an error code and counts its occurrences, or explains a known failure. */
import {
  type CatalogEntry,
  counted,
  ERROR_TABLE,
  type ErrorCode,
  FAILURE_CATALOG,
  failure,
  nearest,
  PLAYBOOK,
  TRIAGE,
  type TriageLabel,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { type FailureRule, rulesInForce } from '../../runs/index.ts';
import { groupDirOf } from '../../runtime/data-directory/last-start.ts';
import { askJournals } from '../shared/ask-node.ts';
import {
  bold,
  dim,
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  reportError,
  wrap,
} from '../shared/output.ts';
import { remoteOf } from '../shared/remote.ts';
import { knownFailureLines } from './diagnosis.ts';

const DAY_MS = 86_400_000;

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

function showPlaybook(label: TriageLabel): void {
  const { meaning, owner, steps } = PLAYBOOK[label];
  printLine();
  printLine(wrap(`${bold(`Triage: ${label}.`)} ${meaning} It is a case for ${owner}.`, 0));
  for (const [at, step] of steps.entries()) printLine(`  ${at + 1}. ${wrap(step, 5)}`);
}

function explainKnown(id: string, entry: CatalogEntry, json: boolean): number {
  const { triage, cause, retry, next, mast = [] } = entry;
  if (json) printJson({ id, cause, retry, next, mast, triage, playbook: PLAYBOOK[triage] });
  else {
    for (const line of knownFailureLines({ id, cause, retry, next })) printLine(wrap(line, 0));
    showPlaybook(triage);
  }
  return 0;
}

/** `wanted` is an error code or the ID of a known failure, in any letter case. */
export async function explainCommand(
  wanted: string,
  { data, json }: GlobalOptions,
): Promise<number> {
  const known = Object.entries(FAILURE_CATALOG).find(([id]) => id === wanted.toLowerCase());
  if (known) return explainKnown(...known, json);
  const codes = Object.keys(ERROR_TABLE) as readonly ErrorCode[];
  const code = codes.find((each) => each === wanted.toUpperCase());
  if (!code) {
    const meant =
      nearest(wanted.toUpperCase(), codes) ?? nearest(wanted, Object.keys(FAILURE_CATALOG));
    const expected =
      meant ?? 'an error code listed in docs/reference/errors.md, or an ID in failures.md';
    const details = { argument: 'code', found: wanted, expected };
    return reportError(failure('ARGUMENT_INVALID', details).error, json);
  }
  const { advice, category, retryable, exitCode, httpStatus } = ERROR_TABLE[code];
  const sinceMs = realPorts.clock.wallMs() - 30 * DAY_MS;
  const ends = await askJournals(data, { kind: 'ends', sinceMs });
  const runs = ends.ok ? (ends.value[code] ?? 0) : null;
  if (remoteOf() && !ends.ok)
    printNote(`warning: the runs were not counted: ${ends.error.message}`);
  if (remoteOf()) printNote("Failure rules are shown only on a node's machine.");
  const { file, rules: all } = remoteOf()
    ? { file: '', rules: [] }
    : rulesInForce(data, groupDirOf(data));
  const rules = all.filter(({ when }) => [when.code].flat().includes(code));
  const triage = TRIAGE[code];
  if (json) {
    const facts = { code, category, retryable, exitCode, httpStatus, advice, runs, rules };
    printJson({ ...facts, triage, playbook: PLAYBOOK[triage] });
    return 0;
  }
  printLine(`${bold(code)}  ${category}`);
  printLine(wrap(advice, 0));
  printLine(
    wrap(
      retryable
        ? 'Retryable: a step with `retry` repeats the call.'
        : 'Not retryable: the option `retry` does not apply.',
      0,
    ),
  );
  showPlaybook(triage);
  if (rules.length > 0) printLine(`\nRules in ${file} (the first match applies):`);
  for (const rule of rules) printLine(`  ${bold(rule.id)}: ${wrap(describeRule(rule), 2)}`);
  if (runs !== null) printLine();
  const [ended, list] =
    code === 'RUN_CANCELLED' ? ['ended', 'runs --state cancelled'] : ['failed', 'failures'];
  if (runs !== null)
    printLine(`${counted(runs, 'run')} ${ended} with this code in the last 30 days.`);
  if (runs) printLine(dim(`skein ${list} --since 30d`));
  return 0;
}
