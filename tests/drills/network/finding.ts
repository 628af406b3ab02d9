/** One result of a check: a table row or a JSON line. */
export interface Finding {
  readonly check: string;
  readonly what: string;
  readonly found: number | string;
  readonly unit: string;
  readonly goal: string;
  readonly isMet: boolean;
}

type Report = (finding: Finding) => void;

/** Returns functions that report the findings of one check. */
export function findings(check: string, report: Report) {
  return {
    /** Reports a measurement. Without `most`, it is informational. */
    atMost: (what: string, found: number, unit: string, most?: number): void =>
      report({
        check,
        what,
        found: Number(found.toPrecision(4)),
        unit,
        goal: most === undefined ? '' : `<= ${most}`,
        isMet: most === undefined || found <= most,
      }),
    atLeast: (what: string, found: number, unit: string, least: number): void =>
      report({ check, what, found, unit, goal: `>= ${least}`, isMet: found >= least }),
    /** Reports whether a condition holds, with a description of what was found. */
    holds: (what: string, isMet: boolean, found: string): void =>
      report({ check, what, found, unit: '', goal: 'holds', isMet }),
  };
}

export function percentileOf(values: readonly number[], share: number): number {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN;
}

export function tableOf(rows: readonly Finding[]): string {
  const head = ['check', 'what', 'found', 'goal', ''];
  const cells = rows.map(({ check, what, found, unit, goal, isMet }) => [
    check,
    what,
    `${found} ${unit}`.trim(),
    goal,
    goal === '' ? '' : isMet ? 'ok' : 'FAILED',
  ]);
  const widths = head.map((title, at) =>
    Math.max(title.length, ...cells.map((row) => row[at]?.length ?? 0)),
  );
  return [head, ...cells]
    .map((row) => `${row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join('  ')}`.trimEnd())
    .join('\n');
}
