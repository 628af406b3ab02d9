/**
 * Supervision strategies: how a supervisor responds to a failure, and which children are affected.
 */
import { type Directive, type ExitReason, knownOptions } from '../contracts/index.ts';
import type { Backoff } from '../transport/index.ts';
import type { RestartIntensity } from './restart-intensity.ts';

/** Which siblings restart with a failed child: none, all, or those started after it. */
export type RestartScope = 'one-for-one' | 'one-for-all' | 'rest-for-one';

/**
 * A supervisor's restart policy, modelled on Erlang/OTP. The `supervisor` actor defaults to
 * `one-for-one` with 3 restarts in 5 s.
 */
export interface Strategy {
  /**
   * Which children restart: the failed one (`one-for-one`), all (`one-for-all`), or it and those
   * started after it (`rest-for-one`).
   */
  readonly scope: RestartScope;
  /** The restart limit: at most `maxRestarts` within any `windowMs`. */
  readonly intensity: RestartIntensity;
  /**
   * Chooses `restart`, `resume`, `stop` or `escalate` for a failure. The default is always
   * `restart`.
   */
  readonly decide?: (reason: ExitReason) => Directive;
  /**
   * Delays each restart, exponentially in the number of restarts within the window. By default
   * restarts are immediate.
   */
  readonly backoff?: Backoff;
  /**
   * What to do when the restart limit is exceeded: `escalate` to the parent (the default), or
   * `stop` the child and continue.
   */
  readonly whenExhausted?: 'escalate' | 'stop';
}

/** Finds an unknown option in a `Strategy`. */
export const STRATEGY_OPTIONS = knownOptions<Strategy>({
  scope: true,
  intensity: knownOptions<RestartIntensity>({ maxRestarts: true, windowMs: true }),
  decide: true,
  backoff: knownOptions<Backoff>({ minMs: true, maxMs: true, jitterRatio: true }),
  whenExhausted: true,
});

export const DEFAULT_STRATEGY: Strategy = {
  scope: 'one-for-one',
  intensity: { maxRestarts: 3, windowMs: 5_000 },
};

/** Returns the names of the children that restart when `failed` does, in start order. */
export function affectedBy(
  scope: RestartScope,
  namesInStartOrder: readonly string[],
  failed: string,
): readonly string[] {
  switch (scope) {
    case 'one-for-one':
      return [failed];
    case 'one-for-all':
      return namesInStartOrder;
    case 'rest-for-one':
      return namesInStartOrder.slice(namesInStartOrder.indexOf(failed));
  }
}
