/**
 * Balances runs over a group's nodes. A run goes to the ready node with the fewest runs in flight.
 * If that node does not accept it (it is draining, full, or closed the connection before the
 * start), the next node is tried; while none is ready the run waits. If a node dies, the run
 * resumes in its next incarnation and the client still receives every event.
 */

import { runIdInPartition } from '../../cluster/index.ts';
import {
  failure,
  generatedKey,
  isInDoubt,
  LIMITS,
  newRunId,
  type Ports,
  type Result,
  type RunId,
  type SkeinError,
  type StructuredOutcome,
  unconfirmedStart,
  unsafeToRepeat,
} from '../../contracts/index.ts';
import type { GroupOperator } from '../../ops/index.ts';
import { isTransient, type RunEvent } from '../../runs/index.ts';
import { isOwnOrder } from '../../sandbox/index.ts';
import type { GroupNode } from '../../supervisor/index.ts';
import type { ControlClient, ControlRun, RunAnswer } from './client.ts';
import { lastingClients, ownsRun } from './group-clients.ts';

/** How long a run waits for a ready node. This is longer than a node takes to be replaced. */
const ASSIGN_TIMEOUT_MS = 30_000;
/**
 * How long a client waits for a run's node to return. A crash-looping node is restarted after a
 * minute.
 */
const REJOIN_TIMEOUT_MS = 90_000;
/** How many caller-chosen run IDs are remembered. The journals catch duplicates of older ones. */
const CHOSEN_MAX = 10_000;
/** A node that rejected a run may accept it after this delay. */
const RETRY_MS = 100;
const RUNS_PER_PARTITION = 64;

type Attempt =
  | { readonly kind: 'over'; readonly answer: Result<RunAnswer> }
  | { readonly kind: 'not accepted'; readonly why: SkeinError }
  /** The node stopped while it was forwarding the run to its owner. */
  | { readonly kind: 'unknown'; readonly why: SkeinError; readonly answer: Result<RunAnswer> };

export class GroupRuns {
  readonly #group: Pick<GroupOperator, 'nodes' | 'onChange'>;
  readonly #ports: Pick<Ports, 'clock' | 'timers' | 'random'>;
  readonly #clientOf: (dataDir: string) => Pick<ControlClient, 'run' | 'follow'>;
  readonly #inFlight = new Map<string, number>();
  /** A sequence number for each node's latest assignment. */
  readonly #lastAssigned = new Map<string, number>();
  /**
   * Caller-chosen run IDs. Without this set, concurrent requests with the same ID could go to two
   * nodes.
   */
  readonly #chosen = new Set<RunId>();
  #assignments = 0;
  #waiting = 0;

  constructor(
    group: Pick<GroupOperator, 'nodes' | 'onChange'>,
    ports: Pick<Ports, 'clock' | 'timers' | 'random'>,
    clientOf: (dataDir: string) => Pick<ControlClient, 'run' | 'follow'> = lastingClients(),
  ) {
    this.#group = group;
    this.#ports = ports;
    this.#clientOf = clientOf;
  }

  /** The number of runs that are waiting for a node. */
  get waiting(): number {
    return this.#waiting;
  }

  /**
   * Fails with OVERLOADED if no node accepts the run in time, RUN_INTERRUPTED if its node dies and
   * does not return, or RUN_CONFLICT. `onNamed` receives a generated ID before a node does.
   */
  async run(
    given: ControlRun,
    onEvent: (event: RunEvent) => void,
    signal?: AbortSignal,
    onNamed?: (runId: RunId) => void,
  ): Promise<Result<RunAnswer>> {
    const { runId } = given;
    if (runId === undefined) return this.#assign(given, onEvent, signal, onNamed);
    if (this.#chosen.has(runId))
      return failure('RUN_CONFLICT', { runId, state: 'begun', wish: 'begin' });
    this.#chosen.add(runId);
    let hasStarted = false;
    const onNodeEvent = (event: RunEvent): void => {
      hasStarted = true;
      onEvent(event);
    };
    const answer = await this.#assign(given, onNodeEvent, signal);
    const [oldest = runId] = this.#chosen;
    if (!hasStarted) this.#chosen.delete(runId);
    else if (this.#chosen.size > CHOSEN_MAX) this.#chosen.delete(oldest);
    return answer;
  }

  async #assign(
    given: ControlRun,
    onEvent: (event: RunEvent) => void,
    signal?: AbortSignal,
    onNamed?: (runId: RunId) => void,
  ): Promise<Result<RunAnswer>> {
    if (given.key !== undefined && given.idempotencyKey === undefined) {
      const idempotencyKey = generatedKey(this.#ports.random);
      const answer = await this.#assign({ ...given, idempotencyKey }, onEvent, signal);
      // The caller does not know the key, so its own repeat would be a new request.
      return !answer.ok && isInDoubt(answer.error) ? unsafeToRepeat(answer.error) : answer;
    }
    // An idempotency key determines the run ID, and makes it safe to ask another node.
    const needsId = given.idempotencyKey === undefined && given.runId === undefined;
    let runId: RunId | undefined;
    const untilMs = this.#ports.clock.monotonicMs() + ASSIGN_TIMEOUT_MS;
    let why: SkeinError | undefined;
    let mayHaveStarted = false;
    let isUnconfirmed = false;
    let doubt: SkeinError | undefined;
    const refuse = (error: SkeinError): Result<never> =>
      isUnconfirmed && runId
        ? unconfirmedStart(runId, error.message)
        : { ok: false, error: doubt ?? error };
    for (;;) {
      for (const skipped = new Set<string>(); ;) {
        const node = this.#ownerOf(given.runId ?? runId, skipped) ?? this.#next(skipped);
        if (!node) break;
        if (needsId && !runId) {
          runId = this.#runIdOn(node);
          onNamed?.(runId);
        }
        const request = runId ? { ...given, runId } : given;
        const attempt = await this.#attempt(node, request, onEvent, signal);
        if (attempt.kind === 'over') {
          const hasStarted = mayHaveStarted && errorIn(attempt.answer)?.code === 'RUN_CONFLICT';
          return hasStarted && runId ? this.#rejoin(runId, 0, onEvent, signal) : attempt.answer;
        }
        // A conflict over a caller's ID would not show whose run it is.
        if (attempt.kind === 'unknown' && given.runId !== undefined) return attempt.answer;
        if (given.key !== undefined && isInDoubt(attempt.why)) doubt = attempt.why;
        isUnconfirmed ||= attempt.kind === 'unknown';
        // Another node would find the same outage.
        if (attempt.kind === 'unknown' && attempt.why.code !== 'NODE_AWAY')
          return refuse(attempt.why);
        skipped.add(node.name);
        why = attempt.why;
        const isRefused = REFUSALS.has(why.code) || why.code === 'HALTED';
        mayHaveStarted ||= !isRefused;
        // A run that has certainly not started may get an ID that belongs to another node.
        if (!mayHaveStarted) runId = undefined;
      }
      // Waiting does not free disk space.
      if (why?.code === 'JOURNAL_UNAVAILABLE') return refuse(why);
      if (this.#ports.clock.monotonicMs() >= untilMs || this.#waiting >= LIMITS.groupWaitingRuns) {
        if (why?.code === 'OVERLOADED') return refuse(why);
        const reason = why?.message ?? 'no node in the group is ready';
        return refuse(failure('OVERLOADED', { reason }).error);
      }
      await this.#change();
    }
  }

  #ownerOf(runId: RunId | undefined, skipped: ReadonlySet<string>): GroupNode | undefined {
    if (runId === undefined) return undefined;
    return this.#group
      .nodes()
      .find((node) => node.state === 'ready' && !skipped.has(node.name) && ownsRun(node, runId));
  }

  /** Returns a new run ID in one of a node's partitions, so that the run executes there. */
  #runIdOn({ facts }: GroupNode): RunId {
    const { random } = this.#ports;
    const { count = 0, owned = [] } = facts?.partitions ?? {};
    // Consecutive runs share a partition, and so a record of its log.
    const partition = owned[Math.floor(this.#assignments / RUNS_PER_PARTITION) % owned.length];
    return partition === undefined ? newRunId(random) : runIdInPartition(random, partition, count);
  }

  #next(skipped: ReadonlySet<string>) {
    const inFlight = ({ name }: { readonly name: string }) => this.#inFlight.get(name) ?? 0;
    // Short runs leave most nodes with none in flight. Without round robin the first node would get
    // them all.
    const given = (name: string): number => this.#lastAssigned.get(name) ?? 0;
    // An unhealthy node goes last but is still tried, because its error explains why nothing runs.
    const troubles = ({ facts }: GroupNode) => Math.min(1, facts?.troubles.length ?? 0);
    const [best] = this.#group
      .nodes()
      .filter(({ state, name }) => state === 'ready' && !skipped.has(name))
      .sort(
        (a, b) =>
          troubles(a) - troubles(b) || inFlight(a) - inFlight(b) || given(a.name) - given(b.name),
      );
    if (best) this.#lastAssigned.set(best.name, ++this.#assignments);
    return best;
  }

  async #attempt(
    { name, dataDir }: { readonly name: string; readonly dataDir: string },
    request: ControlRun,
    onEvent: (event: RunEvent) => void,
    signal: AbortSignal | undefined,
  ): Promise<Attempt> {
    let delivered = 0;
    let runId: string | undefined;
    const onNodeEvent = (event: RunEvent): void => {
      // The events of a workflow's continuation are counted afresh.
      if (event.type === 'run.started' && event.runId !== runId) delivered = 0;
      if (event.type === 'run.started') runId = event.runId;
      if (!isTransient(event)) delivered++;
      onEvent(event);
    };
    this.#count(name, 1);
    const client = this.#clientOf(dataDir);
    const answer = await this.#unlessUnresponsive(
      { name, mayLeave: () => runId !== undefined },
      (emit) => client.run(request, emit, signal, { isFrequent: true }),
      onNodeEvent,
    );
    this.#count(name, -1);
    if (signal?.aborted) return { kind: 'over', answer };
    const cut = interruption(answer) ?? (answer.ok ? undefined : runId);
    if (cut !== undefined) {
      const rejoined = await this.#rejoin(cut, delivered || undefined, onEvent, signal);
      const neverStarted = !rejoined.ok && rejoined.error.code === 'RUN_NOT_FOUND';
      return neverStarted
        ? { kind: 'not accepted', why: rejoined.error }
        : { kind: 'over', answer: rejoined };
    }
    if (delivered > 0) return { kind: 'over', answer };
    const error = errorIn(answer);
    // A request with a business key has an idempotency key by now, so another node may be asked.
    if (error?.code === 'PEER_LOST' && request.key !== undefined)
      return { kind: 'not accepted', why: error };
    if (error && (error.code === 'NODE_AWAY' || isInDoubt(error)))
      return { kind: 'unknown', why: error, answer };
    const why = answer.ok ? refusal(answer.value.outcome) : answer.error;
    const isOver = why === undefined || (!answer.ok && !NOT_DELIVERED.has(why.code));
    return isOver ? { kind: 'over', answer } : { kind: 'not accepted', why };
  }

  /**
   * Follows a started run on whichever node has it. Fails with RUN_NOT_FOUND or RUN_INTERRUPTED.
   */
  async follow(
    runId: string,
    onEvent: (event: RunEvent) => void,
    signal?: AbortSignal,
  ): Promise<Result<RunAnswer>> {
    return this.#rejoin(runId, undefined, onEvent, signal);
  }

  /**
   * Abandons a request to a frozen node, which could hold the connection forever. A run that has
   * not started is never abandoned, because the node might still start it. Fails with
   * NODE_UNRESPONSIVE.
   */
  async #unlessUnresponsive(
    { name, mayLeave }: { readonly name: string; readonly mayLeave: () => boolean },
    ask: (emit: (event: RunEvent) => void) => Promise<Result<RunAnswer>>,
    onEvent: (event: RunEvent) => void,
  ): Promise<Result<RunAnswer>> {
    const { promise, resolve } = Promise.withResolvers<Result<RunAnswer>>();
    const unsubscribe = this.#group.onChange(() => {
      const node = this.#group.nodes().find((each) => each.name === name);
      if (node?.state === 'unresponsive' && mayLeave())
        resolve(failure('NODE_UNRESPONSIVE', { endpoint: name, waitedMs: LIMITS.nodeSilentMs }));
    });
    let isAbandoned = false;
    const pending = ask((event) => {
      if (!isAbandoned) onEvent(event);
    });
    const answer = await Promise.race([pending, promise]);
    isAbandoned = true;
    unsubscribe();
    return answer;
  }

  /**
   * Follows a run to its end, on whichever node resumes it. `delivered` counts the events that the
   * client already has; undefined means that the run may not exist.
   */
  async #rejoin(
    runId: string,
    delivered: number | undefined,
    onEvent: (event: RunEvent) => void,
    signal: AbortSignal | undefined,
  ): Promise<Result<RunAnswer>> {
    const { clock } = this.#ports;
    let known = delivered ?? 0;
    for (let untilMs = clock.monotonicMs() + REJOIN_TIMEOUT_MS; ;) {
      let isUnavailable = false;
      for (const { state, name, dataDir } of this.#group.nodes()) {
        let at = 0;
        const onNodeEvent = (event: RunEvent): void => {
          if (isTransient(event)) return onEvent(event);
          if (++at <= known) return;
          known = at;
          untilMs = clock.monotonicMs() + REJOIN_TIMEOUT_MS;
          onEvent(event);
        };
        const client = this.#clientOf(dataDir);
        const sinceMs = clock.monotonicMs();
        const follow = (emit: typeof onNodeEvent) => client.follow(runId, emit, signal);
        const answer = SERVING_STATES.has(state)
          ? await this.#unlessUnresponsive({ name, mayLeave: () => true }, follow, onNodeEvent)
          : undefined;
        const isHere = answer && (answer.ok || answer.error.code !== 'RUN_NOT_FOUND');
        // A long-lived connection proves that the node was up, even if the run emitted no event for
        // an hour.
        if (clock.monotonicMs() - sinceMs > RETRY_MS)
          untilMs = clock.monotonicMs() + REJOIN_TIMEOUT_MS;
        if (isHere && !interruption(answer) && !isInconclusive(answer)) return answer;
        isUnavailable ||= !answer || Boolean(isHere);
      }
      if (!isUnavailable && delivered === undefined) return failure('RUN_NOT_FOUND', { runId });
      const reason = 'its node stopped and has not come back';
      if (signal?.aborted || clock.monotonicMs() >= untilMs)
        return failure('RUN_INTERRUPTED', { runId, reason });
      await this.#change();
    }
  }

  #count(name: string, by: 1 | -1): void {
    this.#inFlight.set(name, (this.#inFlight.get(name) ?? 0) + by);
  }

  /** Resolves when a node changes state, or after RETRY_MS. */
  async #change(): Promise<void> {
    this.#waiting++;
    await new Promise<void>((resolve) => {
      const timer = this.#ports.timers.after(RETRY_MS, () => finish());
      const unsubscribe = this.#group.onChange(() => finish());
      const finish = (): void => {
        timer.cancel();
        unsubscribe();
        resolve();
      };
    });
    this.#waiting--;
  }
}

/** Returns the reason why a node did not start the run, or undefined if it did. */
function refusal(outcome: StructuredOutcome): SkeinError | undefined {
  if (outcome.ok || outcome.attempts > 0) return undefined;
  const { code } = outcome.error;
  return REFUSALS.has(code) || isOfOneNode(outcome.error) ? outcome.error : undefined;
}

/** Errors with which a node rejects a run before starting it. */
const REFUSALS: ReadonlySet<string> = new Set([
  'NODE_DRAINING',
  'OVERLOADED',
  'JOURNAL_UNAVAILABLE',
  'SANDBOX_UNAVAILABLE',
]);
/** Errors that mean the request never reached the node. */
const NOT_DELIVERED: ReadonlySet<string> = new Set(['NODE_UNREACHABLE', 'NODE_UNRESPONSIVE']);

/** Returns whether a start that is safe to repeat may succeed on another node of the group, or after a wait. */
export const mayAnotherNodeStart = (error: SkeinError): boolean =>
  REFUSALS.has(error.code) ||
  NOT_DELIVERED.has(error.code) ||
  NODE_LOST.has(error.code) ||
  isOfOneNode(error);
const NODE_LOST: ReadonlySet<string> = new Set(['NODE_AWAY', 'PEER_LOST', 'RUN_INTERRUPTED']);

/** A halt that affects only this node leaves the others free to take the run. */
function isOfOneNode({ code, details }: SkeinError): boolean {
  if (code !== 'HALTED') return false;
  const { scope, order } = details as { readonly scope?: unknown; readonly order?: unknown };
  return String(scope).startsWith('node ') || isOwnOrder(String(order));
}

/** Returns the error of the request, or else of its run. */
function errorIn(answer: Result<RunAnswer>): SkeinError | undefined {
  if (!answer.ok) return answer.error;
  const { outcome } = answer.value;
  return outcome.ok ? undefined : outcome.error;
}

/** Returns the run's ID if the node stopped reporting on a run that has not finished. */
function interruption(answer: Result<RunAnswer>): string | undefined {
  const error = errorIn(answer);
  return error?.code === 'RUN_INTERRUPTED'
    ? (error as SkeinError<'RUN_INTERRUPTED'>).details.runId
    : undefined;
}

/** The error says nothing about the run: its node may be starting or stopping. */
const isInconclusive = (answer: Result<RunAnswer>): boolean =>
  !answer.ok &&
  answer.error.code !== 'STORE_UNAVAILABLE' &&
  (answer.error.retryable || NOT_DELIVERED.has(answer.error.code));
const SERVING_STATES: ReadonlySet<GroupNode['state']> = new Set(['ready', 'draining', 'drained']);
