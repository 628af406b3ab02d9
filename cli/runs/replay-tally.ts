/** Prints and counts the verdicts of `skein replay`. */

import { counted, printable } from '../../contracts/index.ts';
import {
  firstDifference,
  type RecordedCall,
  type Replayed,
  type RunRecording,
} from '../../runs/index.ts';
import {
  dim,
  formatDuration,
  green,
  printJson,
  printLine,
  printNote,
  red,
  wrap,
} from '../shared/output.ts';
import { printTable } from '../shared/table.ts';
import { formatCost } from '../shared/usage-text.ts';
import { labelOf, textOf } from './replay-text.ts';

const SHOWN_MAX = 20;
/** The verdicts that make the command fail. */
export const BAD = ['different', 'not repeated', 'cannot tell'] as const;

/** Names a call as `fetch, item 3, attempt 2`, omitting the parts that are not needed. */
export function nameOfCall({ plan }: RunRecording, { step, call, attempt }: RecordedCall): string {
  // A compensation step has as many calls as the step that it compensates.
  const own = plan.steps.find(({ id }) => id === step || step.endsWith(`:${id}`));
  const isOfMany = own?.forEach !== undefined;
  const item = isOfMany ? `, item ${call}` : own?.tools ? `, call ${call}` : '';
  return `${step}${item}${attempt > 1 ? `, attempt ${attempt}` : ''}`;
}

/** Counts verdicts, and prints each call that did not succeed with the recorded result. */
export class Tally {
  readonly #recording: RunRecording;
  readonly #isJson: boolean;
  readonly #hasReplacement: boolean;
  readonly #counts = new Map<string, number>();
  /** The decisions that the replay has confirmed. */
  readonly #same = { retries: 0, tokens: 0, cost: 0 };
  /** What was charged for attempts in which a response reported no usage. */
  readonly #unchecked = { tokens: 0, cost: 0 };
  #reported = 0;

  constructor(recording: RunRecording, isJson: boolean, hasReplacement: boolean) {
    this.#recording = recording;
    this.#isJson = isJson;
    this.#hasReplacement = hasReplacement;
  }

  get isGood(): boolean {
    return !BAD.some((label) => this.#counts.has(label));
  }

  add(made: RecordedCall, replayed: Replayed): void {
    const { verdict, now, retry, cost } = replayed;
    const { step, call, attempt, result: then } = made;
    const isFixed = !then.ok && now.ok && verdict === 'different';
    const hasDiverged = this.#hasReplacement && !now.ok && now.error.code === 'TAPE_DIVERGED';
    const label = isFixed ? 'mended' : hasDiverged ? 'cannot tell' : verdict;
    this.#counts.set(label, (this.#counts.get(label) ?? 0) + 1);
    if (retry?.isSame) this.#same.retries++;
    if (cost && cost.isSame !== false) {
      const sum = cost.isSame ? this.#same : this.#unchecked;
      sum.tokens += cost.recorded.tokens;
      sum.cost += cost.recorded.cost;
    }
    if (this.#isJson)
      return printJson({ step, call, attempt, verdict: label, then, now, retry, cost });
    if ((label === 'same' && then.ok) || ++this.#reported > SHOWN_MAX) return;
    const paint = label === 'different' ? red : label === 'mended' ? green : dim;
    printLine(`${nameOfCall(this.#recording, made)}: ${paint(labelOf(label))}`);
    if (label === 'same') return printLine(`  ${wrap(textOf(then), 2)}`);
    const [before, after] = decisionTexts(replayed) ?? [textOf(then), textOf(now)];
    printTable(
      [
        ['recorded', before],
        ['replayed', after],
      ],
      { indent: 2, fit: 'wrap' },
    );
    const place = then.ok && now.ok ? firstDifference(then.value, now.value) : undefined;
    if (place) printLine(`  first difference at ${printable(place.pointer || '/')}`);
  }

  end(): void {
    if (this.#isJson) return;
    if (this.#reported > SHOWN_MAX) printLine(`… ${this.#reported - SHOWN_MAX} more`);
    const calls = [...this.#counts.values()].reduce((sum, count) => sum + count, 0);
    const counts = [...this.#counts].map(([label, count]) => `${count} ${labelOf(label)}`);
    const left = this.#counts.get('not repeated') ?? 0;
    const all =
      left === 0 ? counted(calls, 'call') : `${calls - left} of ${counted(calls, 'call')}`;
    printLine(`${all} replayed without external effects: ${counts.join(', ')}`);
    const { retries, tokens } = this.#same;
    const same = [
      ...(retries > 0 ? [counted(retries, 'retry decision')] : []),
      ...(tokens > 0 ? [chargeText(this.#same)] : []),
    ];
    if (same.length > 0) printLine(`As recorded: ${same.join('; ')}`);
    if (this.#unchecked.tokens > 0)
      printLine(`Not compared, because a response had no usage: ${chargeText(this.#unchecked)}`);
    if (this.#counts.has('cannot tell'))
      printNote('inconclusive: the skill made a host call that has no recorded response');
  }
}

const chargeText = ({ tokens, cost }: { tokens: number; cost: number }): string =>
  `${counted(tokens, 'token')}${cost > 0 ? `, which cost ${formatCost(cost)}` : ''}`;

/** Returns the recorded and the replayed side of a decision that differs. */
function decisionTexts({ retry, cost }: Replayed): readonly [string, string] | undefined {
  if (cost?.isSame === false) {
    const replayed = { tokens: cost.replayed.tokens ?? 0, cost: cost.replayed.cost ?? 0 };
    return [`charged ${chargeText(cost.recorded)}`, chargeText(replayed)];
  }
  if (retry?.isSame !== false) return undefined;
  const text = (delaysMs: readonly number[] | null): string =>
    delaysMs ? `a retry after ${delaysMs.map(formatDuration).join(' to ')}` : 'no retry';
  return [text(retry.recorded === null ? null : [retry.recorded]), text(retry.replayed)];
}
