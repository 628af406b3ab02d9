/** Sends the requests of a scenario to simulated nodes, and repeats them as `skein/app` does while those are unavailable. */

import type { SimulatedTime } from '../../chaos/environment/index.ts';
import type { Fleet, NodeProcess } from '../../chaos/index.ts';
import { failure, type Random, type Result, sleep, within } from '../../contracts/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import { backoffDelayMs } from '../../transport/index.ts';
import { SkeinHttpError } from '../client/http-error.ts';
import { problemOf } from '../http/responses.ts';
import type { SimulatedConnectionParts } from './connections.ts';

export interface Patience {
  /** How long the request is repeated. Default: as in `connect`. */
  readonly timeoutMs?: number;
  /** How long one node may take to answer. */
  readonly attemptMs?: number;
}

export const TIMEOUT_MS = 60_000;
const ATTEMPT_MS = 15_000;
const LATENCY_MS_MAX = 4;
const BACKOFF = { minMs: 100, maxMs: 2_000, jitterRatio: 0.5 };
const DOWN = failure('NODE_AWAY', { reason: 'the node is not running' });
const SILENT = failure('NODE_AWAY', { reason: 'the node did not answer' });

export class Balancer {
  /** The number of open requests that have a timeout. */
  awaited = 0;
  readonly #fleet: Fleet<NodeProcess>;
  readonly #time: SimulatedTime;
  readonly #random: Random;
  /** Ends the requests that each node has not answered. */
  readonly #open = new WeakMap<NodeProcess, Set<() => void>>();

  constructor(fleet: Fleet<NodeProcess>, time: SimulatedTime, random: Random) {
    this.#fleet = fleet;
    this.#time = time;
    this.#random = random;
  }

  /** Returns what the connections of a scenario need. */
  get forConnections(): Omit<SimulatedConnectionParts, 'onAnswer'> {
    return { time: this.#time, random: this.#random, nextNode: this.next };
  }

  /** Returns a random node, and prefers those that are up. */
  readonly next = (): NodeProcess => {
    const ready = this.#fleet.living().filter(({ node }) => node);
    const nodes = ready.length > 0 ? ready : [...this.#fleet.nodes.values()];
    return nodes[Math.floor(this.#random.next() * nodes.length)] as NodeProcess;
  };

  /** Resolves to the answer of a request that is safe to repeat. Rejects with a `SkeinHttpError`. */
  send<T>(request: (node: SkeinNode) => Promise<Result<T>>, patience: Patience = {}): Promise<T> {
    if (patience.timeoutMs === Number.POSITIVE_INFINITY) return this.#repeat(request, patience);
    this.awaited++;
    return this.#repeat(request, patience).finally(() => this.awaited--);
  }

  async #repeat<T>(
    request: (node: SkeinNode) => Promise<Result<T>>,
    { timeoutMs = TIMEOUT_MS, attemptMs = ATTEMPT_MS }: Patience,
  ): Promise<T> {
    const { clock, timers } = this.#time;
    const untilMs = clock.monotonicMs() + timeoutMs;
    for (let failures = 1; ; failures++) {
      await sleep(timers, this.#random.next() * LATENCY_MS_MAX);
      const attempt = this.#attempt(this.next(), request);
      const answer = await (Number.isFinite(attemptMs)
        ? within(timers, attemptMs, attempt)
        : attempt);
      const result = answer === 'late' ? SILENT : answer;
      if (result.ok) return result.value;
      const delayMs = backoffDelayMs(BACKOFF, failures, this.#random);
      if (!result.error.retryable || clock.monotonicMs() + delayMs > untilMs)
        throw new SkeinHttpError(problemOf(result.error));
      await sleep(timers, delayMs);
    }
  }

  #attempt<T>(
    process: NodeProcess,
    request: (node: SkeinNode) => Promise<Result<T>>,
  ): Promise<Result<T>> {
    const { node, life } = process;
    if (!node || !life.isAlive) return Promise.resolve(DOWN);
    const open = this.#open.getOrInsertComputed(process, () => {
      const requests = new Set<() => void>();
      life.onDeath(() => {
        for (const end of requests) end();
      });
      return requests;
    });
    const { promise, resolve, reject } = Promise.withResolvers<Result<T>>();
    const end = (): void => resolve(DOWN);
    open.add(end);
    life.act(() => void request(node).then((result) => life.act(() => resolve(result)), reject));
    return promise.finally(() => open.delete(end));
  }
}
