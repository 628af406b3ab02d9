/** Prints the phases of an operator command as they happen, and collects them for its report. */

import type { Json } from '../../contracts/index.ts';
import type { OperatorReport } from '../../ops/index.ts';
import { dim, type GlobalOptions, green, printJson, red } from './output.ts';
import { saveReport, timed } from './report.ts';
import { printTable } from './table.ts';

type Phase = OperatorReport['phases'][number];

interface PhaseEnd {
  readonly ok?: boolean;
  readonly detail?: string;
}

/** Bounds the report, because a node can keep restarting for days. */
const PHASES_MAX = 10_000;

export class Timeline {
  readonly #timed: ReturnType<typeof timed>;
  readonly #options: GlobalOptions;
  readonly #phases: Phase[] = [];
  #reported: OperatorReport | undefined;

  constructor(command: string, options: GlobalOptions) {
    this.#timed = timed(command);
    this.#options = options;
  }

  elapsedMs(): number {
    return this.#timed.elapsedMs();
  }

  /** Records a phase without printing it. */
  keep(name: string, { ok = true, detail }: PhaseEnd = {}): Phase {
    const more = detail === undefined ? {} : { detail: detail.slice(0, 10_000) };
    const phase: Phase = { name, elapsedMs: this.elapsedMs(), ok, ...more };
    if (this.#phases.length < PHASES_MAX) this.#phases.push(phase);
    return phase;
  }

  /** Records a phase and prints it: `  1234 ms  n1 ready  process 17`. */
  note(name: string, end: PhaseEnd = {}): void {
    const phase = this.keep(name, end);
    const { ok, detail } = phase;
    if (this.#options.json) printJson({ phase });
    else {
      const row = [
        dim(`${Math.round(phase.elapsedMs)} ms`),
        (ok ? green : red)(name),
        detail ?? '',
      ];
      printTable([row], { right: [0], widths: [9, 23] });
    }
  }

  /** Writes the report and returns its path. A write failure is only a warning. */
  async report(outcome: OperatorReport['outcome'], facts: Json): Promise<string | undefined> {
    this.#reported = { ...this.#timed.finish(true, [], facts), outcome, phases: this.#phases };
    return this.reportAgain();
  }

  /** Rewrites the report with the phases that have been recorded since. */
  async reportAgain(): Promise<string | undefined> {
    const report = this.#reported;
    // If the command failed, its error matters more than a missing report.
    const isQuiet = report?.outcome === 'failed';
    return report && (await saveReport(this.#options.data, report, true, isQuiet))?.md;
  }
}
