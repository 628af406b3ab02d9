/** Presents the result of a validation check. */
import { printable } from '../../contracts/index.ts';
import type { ValidationReport } from '../../ops/index.ts';
import { addressed } from '../shared/hints.ts';
import { dim, green, red } from '../shared/output.ts';
import { printTable } from '../shared/table.ts';

/** `node` is the name of the group's node that was checked. */
export type CheckReport = ValidationReport & { readonly node?: string };

/** The number of dead letters that is tolerated by default. */
export const DEAD_LETTERS_MAX = 100;

export const nameOf = ({ node, id }: CheckReport): string =>
  node === undefined ? id : `${node} ${id}`;

/** Returns the check as a row of an operator's report. */
export const phaseOf = (check: CheckReport) => ({
  name: nameOf(check),
  ok: check.result !== 'fail',
  detail: `${check.result}: ${check.why}`,
});

const MARKS: Readonly<Record<ValidationReport['result'], string>> = {
  pass: green('pass'),
  fail: red('FAIL'),
  skip: dim('skip'),
};

export function showCheck({ id, result, why, advice }: ValidationReport): void {
  const rows = [[MARKS[result], id, printable(why)]];
  if (advice !== undefined) rows.push(['', '', addressed(advice)]);
  printTable(rows, { gap: 1, widths: [4, 16], fit: 'wrap' });
}
