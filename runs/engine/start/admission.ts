/**
 * Admission control for runs. It counts the runs that a drain must wait for, and admits none while the
 * node drains. `RunScheduler` decides when an admitted run executes.
 */
import {
  type Clock,
  DEFAULT_TENANT,
  estimateBytes,
  failure,
  LIMITS,
  type NodeId,
  type Result,
  type RunId,
  type SkeinError,
  skeinError,
  success,
  type Timers,
} from '../../../contracts/index.ts';
import type { DrainReport, NodeFacts } from '../../../supervisor/index.ts';
import { TenantTotals } from '../scheduling/tenant-totals.ts';

/** Returns the node's load as a ratio. At 1 or more, the node is fully loaded. */
export const loadOf = (activeRuns: number): number =>
  Math.round((activeRuns / LIMITS.busyRuns) * 100) / 100;

export interface RunGateOptions {
  readonly node: NodeId;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Called when the node starts draining, and when it accepts runs again. */
  readonly onWork: (work: 'ready' | 'draining') => void;
  /** Returns an error if the node cannot work, or the cluster's storage is too full for another run. */
  readonly outage?: () => SkeinError | undefined;
}

/** Decides whether the node accepts a run, and drains the node. */
export class RunGate {
  readonly #options: RunGateOptions;
  readonly #handOvers: (() => Promise<void>)[] = [];
  #work: NodeFacts['work'] = 'ready';
  /** The memory held by each request whose run has not started yet. */
  readonly #held = new Map<RunId, { readonly tenant: string; readonly bytes: number }>();
  readonly #heldBytes = new TenantTotals();
  #active = 0;
  #finished = 0;
  #drained: Promise<Result<DrainReport>> | undefined;
  #onIdle: (() => void) | undefined;
  #giveUp: (() => void) | undefined;

  constructor(options: RunGateOptions) {
    this.#options = options;
  }

  get work(): NodeFacts['work'] {
    return this.#work;
  }

  get active(): number {
    return this.#active;
  }

  /**
   * Admits a new run with the request `given`. Fails with an outage, OVERLOADED or NODE_DRAINING.
   */
  admit(run: RunId, given: unknown, tenant: string = DEFAULT_TENANT): SkeinError | undefined {
    const outage = this.#options.outage?.();
    if (outage) return outage;
    const bytes = estimateBytes(given);
    const [all, own] = [this.#heldBytes.all, this.#heldBytes.of(tenant)];
    // One tenant may use only three quarters, so that the others are not locked out.
    const isFull = own + bytes > (LIMITS.givenBytes * 3) / 4 || all + bytes > LIMITS.givenBytes;
    if (all > 0 && isFull) {
      const reason = 'the inputs of the starting runs use all the memory reserved for inputs';
      return skeinError('OVERLOADED', { reason });
    }
    const refused = this.enter();
    if (refused) return refused;
    // Two requests may have chosen the same ID.
    this.releaseRequest(run);
    this.#held.set(run, { tenant, bytes });
    this.#heldBytes.add(tenant, bytes);
    return undefined;
  }

  /** Counts a run as active. Fails with NODE_DRAINING. */
  enter(): SkeinError | undefined {
    if (this.#work !== 'ready') return skeinError('NODE_DRAINING', { node: this.#options.node });
    this.#active++;
    return undefined;
  }

  /** Stops accounting for a run's request, because the run now accounts for its own memory. */
  releaseRequest(run: RunId): void {
    const held = this.#held.get(run);
    if (held) this.#heldBytes.add(held.tenant, -held.bytes);
    this.#held.delete(run);
  }

  /** Counts a run as no longer active. */
  leave(run: RunId): void {
    this.releaseRequest(run);
    this.#active--;
    this.#finished++;
    if (this.#active === 0) this.#onIdle?.();
  }

  /**
   * Registers a handover, which runs after the last active run has finished and before the node
   * reports that it is drained.
   */
  onDrain(handOver: () => Promise<void>): void {
    this.#handOvers.push(handOver);
  }

  /**
   * Rejects new runs, waits for the active ones, then hands over what the node owns. Concurrent
   * calls share one drain. Fails with DRAIN_TIMEOUT, after which the node still rejects runs until
   * it is drained again or `resume` is called.
   */
  drain(timeoutMs: number): Promise<Result<DrainReport>> {
    if (this.#drained) return this.#drained;
    const drained = this.#drain(timeoutMs).then((result) => {
      if (!result.ok && this.#drained === drained) this.#drained = undefined;
      return result;
    });
    this.#drained = drained;
    return drained;
  }

  /** Accepts runs again. */
  resume(): void {
    if (this.#work === 'ready') return;
    this.#work = 'ready';
    this.#drained = undefined;
    this.#giveUp?.();
    this.#options.onWork('ready');
  }

  async #drain(timeoutMs: number): Promise<Result<DrainReport>> {
    const { node, clock, timers, onWork } = this.#options;
    const startedMs = clock.monotonicMs();
    const finishedBefore = this.#finished;
    this.#work = 'draining';
    onWork('draining');
    const { promise: late, resolve } = Promise.withResolvers<'late'>();
    const giveUp = (): void => resolve('late');
    this.#giveUp = giveUp;
    const deadline = timers.after(timeoutMs, giveUp);
    const end = await Promise.race([this.#handOverAll(), late]);
    deadline.cancel();
    // `resume` may have been called in the same tick.
    if (end === 'late' || this.#giveUp !== giveUp || this.#work !== 'draining')
      return failure('DRAIN_TIMEOUT', { node, timeoutMs, activeRuns: this.#active });
    this.#work = 'drained';
    const finishedRuns = this.#finished - finishedBefore;
    return success({ elapsedMs: clock.monotonicMs() - startedMs, finishedRuns });
  }

  async #handOverAll(): Promise<'done'> {
    if (this.#active > 0)
      await new Promise<void>((idle) => {
        this.#onIdle = idle;
      });
    await Promise.all(this.#handOvers.map((handOver) => handOver()));
    return 'done';
  }
}
