/** Records what happens in a scenario, and prints it in the application's terms. */
import { hash } from 'node:crypto';
import { inspect } from 'node:util';
import { printable } from '../../../contracts/index.ts';

/** What a timeline knows of a run. */
export interface TimelineRun {
  readonly runId: string;
  readonly workflow: string;
  /** The ID that the client gave to the run. */
  readonly id: string | undefined;
  readonly startedMs: number;
  readonly end?: { readonly atMs: number; readonly what: string } | undefined;
}

interface Entry {
  readonly atMs: number;
  /** A client, an actor, `fault`, or the ID of a run. */
  readonly who: string;
  what: string;
}

/** Marks the line of a violation. */
export const VIOLATION = 'VIOLATION';
const SAME_LINE_MS = 1;
const ENTRIES_MAX = 200_000;
const VALUE_LENGTH_MAX = 100;
const DAY_MS = 86_400_000;

/** Shows a value on one line. */
export function shown(value: unknown): string {
  if (value === undefined) return '';
  const text =
    value instanceof Error
      ? `${value.name}: ${value.message}`
      : inspect(value, { breakLength: Number.POSITIVE_INFINITY, compact: true, depth: 3 });
  const line = text.replaceAll(/\s+/g, ' ');
  return line.length > VALUE_LENGTH_MAX ? `${line.slice(0, VALUE_LENGTH_MAX - 1)}…` : line;
}

export class Timeline {
  /** Leaves out the requests with which the invariants read the outcome. */
  isPaused = false;
  readonly #nowMs: () => number;
  readonly #entries: Entry[] = [];
  readonly #asides: Entry[] = [];

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  add(who: string, what: string): Entry {
    const entry = { atMs: this.#nowMs(), who, what };
    if (!this.isPaused && this.#entries.length < ENTRIES_MAX) this.#entries.push(entry);
    return entry;
  }

  violation(what: string): void {
    this.#entries.push({ atMs: this.#nowMs(), who: VIOLATION, what });
  }

  /** Adds a line that the digest leaves out. */
  aside(who: string, what: string): void {
    if (this.#asides.length < ENTRIES_MAX) this.#asides.push({ atMs: this.#nowMs(), who, what });
  }

  digest(): string {
    return hash('sha256', JSON.stringify(this.#entries));
  }

  /** Adds the start of something, and returns the function that adds its end. A prompt end shares the line. */
  begin(who: string, what: string, name: string): (outcome: string) => void {
    const entry = this.add(who, what);
    return (outcome) => {
      if (this.#nowMs() - entry.atMs < SAME_LINE_MS) entry.what += ` ${outcome}`;
      else this.add(who, `${name} ${outcome}`);
    };
  }

  /** Returns one line for each entry and for the end of each run. A run without a client's ID is named after its workflow. */
  lines(runs: readonly TimelineRun[]): readonly string[] {
    const names = new Map<string, string>();
    const inOrder = runs.toSorted((a, b) => a.startedMs - b.startedMs);
    for (const [workflow, all] of Map.groupBy(inOrder, (run) => run.workflow))
      for (const [at, { runId, id }] of all.entries())
        names.set(runId, id ?? `${workflow}#${at + 1}`);
    const ends = runs.flatMap(({ runId, end }) => (end ? { ...end, who: runId } : []));
    const named = (text: string): string =>
      printable(text.replaceAll(/run-[0-9a-f]{16}/g, (runId) => names.get(runId) ?? runId));
    const rows = [...this.#entries, ...this.#asides, ...ends]
      .sort((a, b) => a.atMs - b.atMs)
      .map(({ atMs, who, what }) => [timeOf(atMs), named(who), named(what)] as const);
    const widthOf = (column: 0 | 1): number =>
      rows.reduce((width, row) => Math.max(width, row[column].length), 0);
    const [timeWidth, whoWidth] = [widthOf(0), widthOf(1)];
    return rows.map(
      ([time, who, what]) => `${time.padStart(timeWidth)}  ${who.padEnd(whoWidth)}  ${what}`,
    );
  }
}

/** Formats `12.345 s`, and from one minute on `2d 03:04:05.678`. */
function timeOf(ms: number): string {
  if (ms < 60_000) return `${(ms / 1_000).toFixed(3)} s`;
  const days = Math.floor(ms / DAY_MS);
  return `${days > 0 ? `${days}d ` : ''}${new Date(ms).toISOString().slice(11, 23)}`;
}
