/** The phases of an operator's command as they happen: printed live, kept for its report. */

import type { Json } from '../../contracts/index.ts';
import type { OperatorReport } from '../../ops/index.ts';
import { dim, type GlobalOptions, green, printJson, printLine, red } from './output.ts';
import { keepReport, timed } from './report.ts';

type Phase = OperatorReport['phases'][number];

interface PhaseEnd {
  readonly ok?: boolean;
  readonly detail?: string;
}

/** Of a report: a node that comes and goes for days must not fill it. */
const PHASES_MAX = 10_000;

export class Timeline {
  readonly #timed: ReturnType<typeof timed>;
  readonly #options: GlobalOptions;
  readonly #phases: Phase[] = [];

  constructor(command: string, options: GlobalOptions) {
    this.#timed = timed(command);
    this.#options = options;
  }

  elapsedMs(): number {
    return this.#timed.elapsedMs();
  }

  /** Notes a phase without printing it. */
  keep(name: string, { ok = true, detail }: PhaseEnd = {}): Phase {
    const more = detail === undefined ? {} : { detail: detail.slice(0, 10_000) };
    const phase: Phase = { name, elapsedMs: this.elapsedMs(), ok, ...more };
    if (this.#phases.length < PHASES_MAX) this.#phases.push(phase);
    return phase;
  }

  /** Notes a phase and prints it: `  1234 ms  n1 ready  process 17`. */
  note(name: string, end: PhaseEnd = {}): void {
    const phase = this.keep(name, end);
    const { ok, detail } = phase;
    if (this.#options.json) printJson({ phase });
    else {
      const at = `${Math.round(phase.elapsedMs)} ms`.padStart(9);
      const shown = ok ? green(name.padEnd(24)) : red(name.padEnd(24));
      printLine(`${dim(at)}  ${shown} ${detail ?? ''}`.trimEnd());
    }
  }

  /** Writes the report and says where; a report that cannot be written is said on stderr and changes nothing else. */
  async report(outcome: OperatorReport['outcome'], facts: Json): Promise<string | undefined> {
    const report = { ...this.#timed.finish(true, [], facts), outcome, phases: this.#phases };
    // Why a command failed matters more.
    return (await keepReport(this.#options.data, report, true, outcome === 'failed'))?.md;
  }
}
