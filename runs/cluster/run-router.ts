/**
 * Sends a request to the owner of a partition, or to the owners of all. It retries while partitions
 * change hands, so that a caller notices a failover only as a delay.
 */
import type { Partitions } from '../../cluster/index.ts';
import {
  type Clock,
  failure,
  mayBeProcessed,
  type NodeId,
  type Result,
  type SkeinError,
  sleep,
  success,
  type Timers,
  withDetails,
  within,
} from '../../contracts/index.ts';

export interface RunRouterParts {
  readonly node: NodeId;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Returns the partitions, or undefined until the node has connected to them. */
  readonly partitions: () => Partitions | undefined;
  /** Returns why the cluster's storage is unavailable, if it is. */
  readonly outage: () => string | undefined;
  readonly isStopping: () => boolean;
}

/** One request for the owner of a key. */
export interface OwnerRequest<T> {
  readonly key: string;
  /** `giveUp` aborts when the try is abandoned. */
  readonly send: (owner: NodeId, giveUp: AbortSignal) => Promise<Result<T>>;
  /** Whether it may be sent again if it is unknown whether the owner carried it out. */
  readonly isRepeatable: boolean;
  /** Returns whether the request is waiting for a write, and so must fail if the cluster is unavailable. */
  readonly isWriting: () => boolean;
  /** How long the request waits for a working owner, if not for the usual time. */
  readonly waitMs?: number | undefined;
  /** How long the owner may take to answer, if it waits for more than a write. Default: `waitMs`. */
  readonly answerMs?: number | undefined;
  /** Returns whether the request outlasts any outage, and ends only when this node stops. */
  readonly isPatient?: () => boolean;
}

/** An answer that concerns only some partitions. */
export interface PartialAnswer<T> {
  readonly partitions: readonly number[];
  readonly value: T;
}

/** When the answers of several owners are complete. */
export interface Coverage<T> {
  /** Returns whether one answer makes the others unnecessary. */
  readonly isEnough?: (value: T) => boolean;
  /** The answers will be added up, so no partition may be in two of them. */
  readonly isSum?: boolean;
}

/** How long a request waits for a partition to have a working owner. A failover takes about 5 s. */
const WAIT_MS = 15_000;
const RETRY_MS = 100;
/**
 * With more waiting requests than this, each backs off. Their retries would otherwise take the time
 * that the nodes need to finish the failover.
 */
const EAGER_REQUESTS_MAX = 32;
const BACKOFF_MAX_MS = 3_000;
const OUTAGE_RETRY_MS = 1_000;
/** A try that lasted this long had reached a working owner, so the wait starts again after it. */
const WORKED_MS = 1_000;
const NOT_SERVED: ReadonlySet<string> = new Set(['PARTITION_MOVED', 'PEER_AWAY']);
const UNKNOWN: ReadonlySet<string> = new Set(['NODE_AWAY', 'STATE_UNAVAILABLE']);

/** An owner whose journal is not writable has refused the request. */
const mayHaveWritten = (error: SkeinError): boolean =>
  error.code !== 'JOURNAL_UNAVAILABLE' && mayBeProcessed(error);

export const clusterUnavailable = (reason: string): Result<never> =>
  failure('CLUSTER_UNAVAILABLE', { reason });

export class RunRouter {
  readonly #parts: RunRouterParts;
  #waiting = 0;

  constructor(parts: RunRouterParts) {
    this.#parts = parts;
  }

  /** Returns the owner's answer. Fails with CLUSTER_UNAVAILABLE, or NODE_AWAY. `isInDoubt` tells whether a write may have happened. */
  async atOwner<T>(request: OwnerRequest<T>): Promise<Result<T>> {
    const { clock } = this.#parts;
    const { waitMs = WAIT_MS } = request;
    let mayHaveHappened = false;
    const ended = (result: Result<T>): Result<T> =>
      !result.ok && result.error.retryable && mayHaveHappened
        ? withDetails(result.error, { mayHaveHappened })
        : result;
    for (let untilMs = clock.monotonicMs() + waitMs; ;) {
      const partitions = this.#parts.partitions();
      const partition = partitions?.of(request.key) ?? 0;
      const owner = partitions?.ownerOf(partition);
      if (partitions && owner) {
        const sentAtMs = clock.monotonicMs();
        const result = await this.#try(request, partitions, owner);
        const code = result.ok ? '' : result.error.code;
        mayHaveHappened ||= !result.ok && request.isWriting() && mayHaveWritten(result.error);
        if (!NOT_SERVED.has(code) && !(request.isRepeatable && UNKNOWN.has(code)))
          return ended(result);
        const isMove = code === 'PARTITION_MOVED' || partitions.ownerOf(partition) !== owner;
        if (isMove && clock.monotonicMs() - sentAtMs >= WORKED_MS)
          untilMs = clock.monotonicMs() + waitMs;
      }
      const what = owner
        ? `${owner}, the owner of partition ${partition}, does not serve it`
        : `partition ${partition} has no owner`;
      const refused = await this.#waitToRetry(untilMs, waitMs, what);
      if (!refused) continue;
      if (!request.isPatient?.() || this.#parts.isStopping()) return ended(refused);
      await sleep(this.#parts.timers, OUTAGE_RETRY_MS);
    }
  }

  /**
   * Collects answers from all owners, until together they cover every partition or one `isEnough`.
   * Fails with CLUSTER_UNAVAILABLE rather than return a partial result.
   */
  async atAllOwners<T>(
    send: (owner: NodeId) => Promise<Result<PartialAnswer<T>>>,
    { isEnough = () => false, isSum = false }: Coverage<T> = {},
  ): Promise<Result<readonly T[]>> {
    const { clock, node } = this.#parts;
    for (const untilMs = clock.monotonicMs() + WAIT_MS; ;) {
      const partitions = this.#parts.partitions();
      const own = await send(node);
      if (!own.ok && !own.error.retryable) return own;
      if (own.ok && isEnough(own.value.value)) return success([own.value.value]);
      const others = await Promise.all((partitions?.otherOwners() ?? []).map(send));
      const answers = [own, ...others].flatMap((answer) => (answer.ok ? answer.value : []));
      const values = answers.map(({ value }) => value);
      const answered = answers.flatMap((answer) => answer.partitions);
      const covered = new Set(answered);
      const isRepeated = isSum && answered.length > covered.size;
      if ((covered.size === partitions?.count && !isRepeated) || values.some(isEnough))
        return success(values);
      const refused = await this.#waitToRetry(
        untilMs,
        WAIT_MS,
        isRepeated
          ? 'partitions are changing owners'
          : `${(partitions?.count ?? 0) - covered.size} partitions have no responding owner`,
      );
      if (refused) return refused;
    }
  }

  /** Sends a request once, and abandons it if the owner is replaced or a write cannot complete. */
  #try<T>(request: OwnerRequest<T>, partitions: Partitions, owner: NodeId): Promise<Result<T>> {
    const { node, clock, outage, isStopping } = this.#parts;
    const giveUp = new AbortController();
    const partition = partitions.of(request.key);
    const untilMs = clock.monotonicMs() + (request.answerMs ?? request.waitMs ?? WAIT_MS);
    const { promise, resolve, reject } = Promise.withResolvers<Result<T>>();
    const stopWatching = partitions.onChange(() => {
      const late =
        clock.monotonicMs() >= untilMs
          ? `partition ${partition} has not confirmed a write in time`
          : undefined;
      const reason = request.isWriting() ? (outage() ?? late) : undefined;
      const isGone = owner !== node && (partitions.ownerOf(partition) !== owner || isStopping());
      if (reason !== undefined)
        resolve(clusterUnavailable(`${reason}. The request may still take effect`));
      else if (isGone)
        resolve(
          failure('NODE_AWAY', {
            reason: `${owner} lost the partition during a request, which it may have carried out`,
          }),
        );
      else return;
      giveUp.abort();
    });
    request.send(owner, giveUp.signal).then(resolve, reject);
    return promise.finally(stopWatching);
  }

  /** The request has `waitMs` in all, which end at `untilMs`. Returns a failure if it must not be tried again. */
  async #waitToRetry(
    untilMs: number,
    waitMs: number,
    what: string,
  ): Promise<Result<never> | undefined> {
    const { clock, timers, partitions, outage, isStopping } = this.#parts;
    if (isStopping()) return failure('NODE_AWAY', { reason: 'the node is stopping' });
    const leftMs = untilMs - clock.monotonicMs();
    const reason = outage() ?? (leftMs <= 0 ? what : undefined);
    if (reason !== undefined) return clusterUnavailable(reason);
    const isEager = ++this.#waiting <= EAGER_REQUESTS_MAX;
    const changed = isEager ? partitions()?.changed() : undefined;
    const backoffMs = isEager ? 0 : Math.min((waitMs - leftMs) / 2, BACKOFF_MAX_MS, leftMs);
    const pauseMs = Math.max(RETRY_MS, Math.ceil(backoffMs));
    await (changed ? within(timers, pauseMs, changed) : sleep(timers, pauseMs));
    this.#waiting--;
    return undefined;
  }
}
