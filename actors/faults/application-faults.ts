/**
 * The faults of an application's calls and replicas that are active on one node. It uses only the
 * node's ports, so live and simulated nodes behave alike.
 */
import {
  type ApplicationFault,
  type Clock,
  canonicalJson,
  type FaultScope,
  isInScope,
  type Random,
  type Timers,
} from '../../contracts/index.ts';

/** One effect of a fault. */
export interface ApplicationHit {
  /** The `id` of the fault. */
  readonly id: number;
  readonly fault: string;
  /** What was hit, in the application's terms: `charge`, `loyalty/ada.earn` or the name of a replica. */
  readonly subject: string;
  readonly runId?: string;
}

/** What a hit reports about the work that it has affected. */
export interface HitSubject {
  readonly subject: string;
  readonly runId?: string | undefined;
}

export interface FaultPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
}

/** The message of the error that `failing-calls` throws. */
export const INJECTED_FAILURE = 'the fault failing-calls was injected into this call';
/** The reason that `lost-answers` gives. */
export const INJECTED_LOSS = 'the fault lost-answers was injected, and the answer was lost';

/** Holds the active faults, decides which calls they affect, and reports their hits. */
export class ApplicationFaults {
  readonly ports: FaultPorts;
  readonly #hitListeners = new Set<(hit: ApplicationHit) => void>();
  readonly #watchers = new Set<() => void>();
  #active: readonly ApplicationFault[] = [];

  constructor(ports: FaultPorts) {
    this.ports = ports;
  }

  /** A fault is the same object for as long as it is active. */
  get active(): readonly ApplicationFault[] {
    return this.#active;
  }

  /** Replaces the active faults. A fault that is in both lists continues. */
  set(faults: readonly ApplicationFault[]): void {
    const before = new Map(this.#active.map((fault) => [canonicalJson(fault), fault]));
    this.#active = faults.map((fault) => before.get(canonicalJson(fault)) ?? fault);
    for (const onChange of [...this.#watchers]) onChange();
  }

  /** Subscribes to the effects of faults on this node. Returns a function that unsubscribes. */
  onHit(listener: (hit: ApplicationHit) => void): () => void {
    this.#hitListeners.add(listener);
    return () => void this.#hitListeners.delete(listener);
  }

  /** Calls `onChange` after each `set`. Returns a function that stops this. */
  watch(onChange: () => void): () => void {
    this.#watchers.add(onChange);
    return () => void this.#watchers.delete(onChange);
  }

  /**
   * Returns the faults of one name that affect a call, after drawing their `share`. In a simulation, the draw
   * for a named `attempt` does not depend on other calls, so shrinking can remove those.
   */
  draw(
    name: ApplicationFault['fault'],
    work: FaultScope,
    attempt?: string,
  ): readonly ApplicationFault[] {
    const { random } = this.ports;
    const next = (share: number): number =>
      (attempt === undefined ? random : random.fork(`${attempt}/${name}/${share}`)).next();
    return this.#active.filter(
      ({ fault, scope, share = 1 }) =>
        fault === name && isInScope(scope, work) && (share === 1 || next(share) < share),
    );
  }

  /** Reports that each of `faults` has affected some work. Returns whether there are any. */
  hit(faults: readonly ApplicationFault[], { subject, runId }: HitSubject): boolean {
    for (const { id, fault } of faults)
      for (const listener of this.#hitListeners)
        listener({ id, fault, subject, ...(runId !== undefined && { runId }) });
    return faults.length > 0;
  }

  /** Waits until all of `faults` have ended, `limitMs` have passed, or `signal` is aborted. */
  async untilEnded(
    faults: readonly ApplicationFault[],
    limitMs?: number,
    signal?: AbortSignal,
  ): Promise<'ended' | 'late' | 'aborted'> {
    const { promise, resolve } = Promise.withResolvers<'ended'>();
    const check = (): void => {
      if (!faults.some((fault) => this.#active.includes(fault))) resolve('ended');
    };
    const unwatch = this.watch(check);
    check();
    const end = await this.#first(promise, limitMs, signal);
    unwatch();
    return end;
  }

  /** Waits for the `delayMs` of all `faults`. Returns false if `limitMs` pass first. An abort ends the delay. */
  async delay(
    faults: readonly ApplicationFault[],
    limitMs = Infinity,
    signal?: AbortSignal,
  ): Promise<boolean> {
    const delayMs = faults.reduce((sum, fault) => sum + (fault.delayMs ?? 0), 0);
    const never = Promise.withResolvers<never>().promise;
    const end = await this.#first(never, Math.min(delayMs, limitMs), signal);
    return end === 'aborted' || delayMs < limitMs;
  }

  async #first<T>(
    work: Promise<T>,
    limitMs: number | undefined,
    signal: AbortSignal | undefined,
  ): Promise<T | 'late' | 'aborted'> {
    if (signal?.aborted) return 'aborted';
    const { promise, resolve } = Promise.withResolvers<'late' | 'aborted'>();
    const abort = (): void => resolve('aborted');
    const timer =
      limitMs === undefined
        ? undefined
        : this.ports.timers.after(Math.max(0, limitMs), () => resolve('late'));
    signal?.addEventListener('abort', abort);
    const end = await Promise.race([work, promise]);
    timer?.cancel();
    signal?.removeEventListener('abort', abort);
    return end;
  }
}
