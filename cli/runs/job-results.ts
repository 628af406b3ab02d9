/** Prints what an action on a filter has done with each run. */
import {
  counted,
  describeRunState,
  type JobAction,
  printable,
  SKIP_REASONS,
} from '../../contracts/index.ts';
import { type JobTotals, NO_TOTALS, withResults } from '../../runs/index.ts';
import type { JobResults } from '../../runtime/index.ts';
import { printHint, printJson, printLine, printNote, reportError } from '../shared/output.ts';
import { actionLimitOf, type SelectionOptions } from './run-selection.ts';

type RunResult = JobResults['results'][number];
type PrinterOptions = SelectionOptions & { readonly dryRun?: boolean };

const SKIP_NOTES: Readonly<Record<string, string>> = {
  ...SKIP_REASONS,
  AWAITED_CHILD: `${SKIP_REASONS.AWAITED_CHILD}; retry them by ID or with --workflow`,
};
const IDS_SHOWN = 100;

/** Prints the result of an upgrade that has succeeded. */
export function printUpgrade(run: string, code: string, isChanged: boolean, json: boolean): void {
  const how = isChanged ? 'now uses the current code' : 'already has the current code';
  if (json) printJson({ run, done: 'upgrade', code, isChanged });
  else printLine(`${run} ${how} (${printable(code)})`);
}

/** Sums up upgrades. `isOfMany` is false if the user has named one run. */
export function noteUpgrades(
  { upgraded, unchanged, refused }: Readonly<Record<'upgraded' | 'unchanged' | 'refused', number>>,
  isOfMany: boolean,
): void {
  if (isOfMany)
    printNote(`${counted(upgraded, 'run')} upgraded, ${unchanged} unchanged, ${refused} refused.`);
  if (unchanged > 0)
    printNote(
      'A run that was started by name takes the code that is deployed or added under that name, not that of a file.',
    );
}

export class ResultPrinter {
  totals: JobTotals = NO_TOTALS;
  readonly #action: JobAction;
  readonly #doneText: string;
  readonly #options: PrinterOptions;
  /** The IDs of the skipped runs, by the description of their reason. */
  readonly #skipped = new Map<string, string[]>();
  #exitCode = 0;

  constructor(action: JobAction, doneText: string, options: PrinterOptions) {
    this.#action = action;
    this.#doneText = doneText;
    this.#options = options;
  }

  add(result: RunResult): void {
    const { json, dryRun } = this.#options;
    const { run, outcome, reason, detail = '' } = result;
    const action = this.#action;
    this.totals = withResults(this.totals, [result]);
    if (outcome === 'failed') this.#fail(result);
    else if (reason === 'UNCHANGED' || (outcome === 'done' && action === 'upgrade'))
      printUpgrade(run, detail, outcome === 'done', json);
    else if (outcome === 'skipped') this.#skip(result);
    else if (outcome === 'done' && json) printJson({ run, done: action });
    else if (outcome === 'done') printHint(`${run} ${this.#doneText}`);
    else if (dryRun) this.#preview(run);
  }

  /** Prints the summary, and returns the exit code. */
  finish(): number {
    const { runs, reasons } = this.totals;
    const { dryRun } = this.#options;
    const action = this.#action;
    for (const [what, ids] of [...this.#skipped].sort(([a], [b]) => (a < b ? -1 : 1))) {
      const more = ids.length > IDS_SHOWN ? `, and ${ids.length - IDS_SHOWN} more` : '';
      printNote(`Skipped ${what}: ${ids.slice(0, IDS_SHOWN).join(' ')}${more}`);
    }
    const limit = actionLimitOf(this.#options);
    if (dryRun) {
      const count = counted(Math.min(runs.pending, limit ?? runs.pending), 'run');
      printNote(`Without --dry-run, this would ${action} ${count}.`);
      if (runs.pending > 0 && (action === 'retry' || action === 'upgrade'))
        printNote(
          `A dry run replays no code, so the ${action} may still be refused for some of them.`,
        );
      return 0;
    }
    if (runs.pending > 0) {
      const why = runs.done === limit ? `Stopped at --limit ${limit}` : 'The job was stopped';
      printNote(`${why}. Selected runs that were left alone: ${runs.pending}.`);
    }
    const unchanged = reasons.UNCHANGED ?? 0;
    if (action === 'upgrade')
      noteUpgrades({ upgraded: runs.done, unchanged, refused: runs.failed }, true);
    else if (runs.selected === runs.skipped) printNote(`No runs to ${action}.`);
    return this.#exitCode || (runs.pending > 0 && runs.done !== limit ? 1 : 0);
  }

  #preview(run: string): void {
    if (this.totals.runs.pending > (actionLimitOf(this.#options) ?? Infinity)) return;
    if (this.#options.json) printJson({ run, selected: this.#action });
    else printLine(run);
  }

  #skip({ run, reason = '', detail = '' }: RunResult): void {
    if (reason === 'WITH_PARENT' || reason === 'OVER_LIMIT') return;
    const what =
      reason === 'RUN_CONFLICT'
        ? `each run that ${describeRunState(detail)}`
        : (SKIP_NOTES[reason] ?? reason);
    const ids = this.#skipped.get(what) ?? [];
    this.#skipped.set(what, ids);
    ids.push(run);
  }

  #fail({ run, reason, error }: RunResult): void {
    const { json } = this.#options;
    if (error)
      this.#exitCode = reportError({ ...error, message: `${run}: ${error.message}` }, json);
    else {
      this.#exitCode ||= 1;
      if (json) printJson({ ok: false, run, error: { code: reason } });
      else printNote(`error ${reason}: ${run}`);
    }
  }
}
