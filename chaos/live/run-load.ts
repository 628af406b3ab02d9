/** The runs that an experiment starts itself, and their outcomes. */
import { newRunId, type Random, type RunId } from '../../contracts/index.ts';
import type { Answer, Sample } from './results.ts';

/** The outcome of a run, as its caller saw it. */
export interface RunEnd {
  readonly answer: Answer;
  readonly code?: string;
  /** A human-readable reason. */
  readonly why?: string;
  /** The run was rejected before it started, so it has no event history. */
  readonly isRefused?: boolean;
}

export interface RunLoadParts {
  /** Runs started per second. */
  readonly rate: number;
  /** Generates run IDs, which must not depend on the seed. */
  readonly random: Random;
  /** Starts a run and waits until it finishes or its outcome becomes unknown. */
  readonly run: (runId: RunId) => Promise<RunEnd>;
  /** Looks up a run whose outcome was unknown. */
  readonly find: (runId: RunId) => Promise<RunEnd>;
  /** Returns the time since the experiment started. */
  readonly nowMs: () => number;
  /** Returns false during warm-up, when failures do not count. */
  readonly isWarm: () => boolean;
  readonly onSample: (sample: Sample) => void;
}

/** In-flight runs are capped at this many seconds of load. */
const IN_FLIGHT_S = 10;

export class RunLoad {
  readonly #parts: RunLoadParts;
  /** Runs whose end the load has not seen: they are still open, or their connection was lost. */
  readonly #unknown = new Set<RunId>();
  /** The code of each run that failed. Samples are capped, so the verdict cannot rely on them. */
  readonly #failures = new Map<RunId, string>();
  #open = 0;

  constructor(parts: RunLoadParts) {
    this.#parts = parts;
  }

  /** The number of failed runs, by error code. */
  get failures(): ReadonlyMap<string, number> {
    const byCode = Map.groupBy(this.#failures.values(), (code) => code);
    return new Map(byCode.entries().map(([code, all]) => [code, all.length]));
  }

  async startOne(): Promise<void> {
    const { rate, random, run, nowMs, isWarm, onSample } = this.#parts;
    // Unbounded load on an unresponsive cluster would keep it from recovering.
    if (this.#open >= IN_FLIGHT_S * rate) return;
    const runId = newRunId(random);
    const atMs = nowMs();
    this.#open++;
    this.#unknown.add(runId);
    const { why: _why, ...end } = await run(runId);
    this.#open--;
    if (end.answer !== 'unknown') this.#unknown.delete(runId);
    if (isWarm()) this.#noteFailure(runId, end);
    onSample({ atMs, what: 'run', elapsedMs: nowMs() - atMs, runId, ...end });
  }

  /** Looks up the runs whose end was not seen. Returns those whose outcome is still unknown. */
  async findLost(): Promise<readonly RunId[]> {
    const lost = [...this.#unknown].map(async (runId) => {
      const end = await this.#parts.find(runId);
      this.#noteFailure(runId, end);
      return end.answer === 'unknown' ? [runId] : [];
    });
    return (await Promise.all(lost)).flat();
  }

  #noteFailure(runId: RunId, { answer, code = 'no code' }: RunEnd): void {
    if (answer === 'failed') this.#failures.set(runId, code);
  }
}
