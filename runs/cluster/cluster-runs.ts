/** Starts, queries and controls the runs of a cluster from any of its nodes. */

import {
  failure,
  generatedKey,
  isCorrelationId,
  isInDoubt,
  type Json,
  lostTrackOf,
  type NodeId,
  onAbortDuring,
  type Result,
  type RunId,
  type SkeinError,
  type StructuredOutcome,
  success,
  unconfirmedStart,
  withCallerTrace,
  withDetails,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { LogLine } from '../../telemetry/index.ts';
import { requestFork } from '../engine/control/idempotent-fork-retry.ts';
import type { RunControl } from '../engine/control/run-control.ts';
import type { RevokedAnswer } from '../engine/control/run-controller.ts';
import { checkSent } from '../engine/control/signals.ts';
import type { NewRun } from '../engine/start/run-placement.ts';
import type { QueuedRuns } from '../flow/gate-messages.ts';
import { isTransient, type RunEvent } from '../history/events.ts';
import { type RunTotals, sumBuckets } from '../history/run-statistics.ts';
import type { RunSummary } from '../history/run-summary.ts';
import { runIdOf } from '../history/run-table.ts';
import type { Delivered, Delivery, RunDeliveries } from '../requests/delivery.ts';
import { accessOf } from '../requests/run-operations.ts';
import type { ReadStream, StreamPage } from '../streams/stream-page.ts';
import { completeCallback } from '../workflow/complete-callback.ts';
import { completeUpdate, isUnanswered, unanswered } from '../workflow/updates.ts';
import type { ClusterRules, RuleScope } from './cluster-rules.ts';
import type { CodeOffers } from './code-offers.ts';
import type { ForwardedRuns } from './forwarded-run.ts';
import { mergeLines, newestRuns, type RunQuery, sumCounts } from './merge-results.ts';
import { isResult, isUnknownMethod, type PeerCalls } from './peer-calls.ts';
import type { MethodName } from './peer-methods.ts';
import {
  ASK_MS,
  checkedReply,
  isBatch,
  isDelivered,
  isEnds,
  isLocated,
  isLogs,
  isPartial,
  isReport,
  isRuns,
  isStatistics,
  isStreamPage,
  OWNER_MS,
  UPGRADE_MS,
} from './peer-schemas.ts';
import { type ControlOperation, type OwnedRuns, takesNewCode } from './run-request-server.ts';
import { clusterUnavailable, type PartialAnswer, type RunRouter } from './run-router.ts';
import { type EventBatch, LONG_POLL_MS } from './subscriptions.ts';

export interface ClusterRunsParts {
  readonly system: ActorSystem;
  readonly router: RunRouter;
  readonly calls: PeerCalls;
  readonly owned: OwnedRuns;
  readonly forwarded: ForwardedRuns;
  readonly offers: CodeOffers;
  readonly rules: ClusterRules;
  /** Returns the other nodes that may be running. */
  readonly others: () => readonly NodeId[];
  readonly fullStorage: () => SkeinError | undefined;
}

type OnEvent = (event: RunEvent) => void;
/** A caller that is attached to a run, and the number of its history's events that it has. */
interface Attachment {
  readonly runId: RunId;
  readonly onEvent: OnEvent;
  readonly left: AbortSignal | undefined;
  delivered: number;
}
type Attach = (
  owner: NodeId,
  onEvent: OnEvent,
  left: AbortSignal,
) => Promise<Result<StructuredOutcome>>;

/** How long a caller waits for a run's first event. A failover under heavy load takes many times the usual 5 s. */
const ATTACH_MS = 60_000;

const UNAVAILABLE: ReadonlySet<string> = new Set(['CLUSTER_UNAVAILABLE', 'NODE_AWAY']);

/** Routes each request about runs to the owners of their partitions. */
export class ClusterRuns implements RunControl {
  readonly #parts: ClusterRunsParts;
  /** The new runs that no owner has acknowledged or refused yet. */
  readonly #starting = new Set<Promise<void>>();

  constructor(parts: ClusterRunsParts) {
    this.#parts = parts;
  }

  /** Starts a run on the owner of its partition, and stays attached wherever the run continues. */
  async start(
    run: NewRun,
    onEvent: OnEvent,
    left: AbortSignal | undefined,
  ): Promise<Result<StructuredOutcome>> {
    const { owned, system } = this.#parts;
    const { promise: starting, resolve } = Promise.withResolvers<void>();
    const acknowledge = (): void => {
      if (this.#starting.delete(starting)) resolve();
    };
    const onOwnerEvent: OnEvent = (event) => {
      acknowledge();
      onEvent(event);
    };
    this.#starting.add(starting);
    let isRepeat = false;
    const ended = await this.#attach(
      { runId: run.definition.runId, onEvent: onOwnerEvent, left, delivered: 0 },
      async (owner, deliver, detach) => {
        const wasSent = isRepeat;
        isRepeat = true;
        if (owner === system.node) return owned.start(run, wasSent, deliver, detach);
        const packed = await this.#packFor(owner, run);
        if (!packed.ok) return packed;
        return this.#subscribe(
          owner,
          'start',
          { run: packed.value, isRepeat: wasSent },
          { runId: run.definition.runId, deliver, detach },
        );
      },
    ).finally(acknowledge);
    // A repeat with a chosen ID cannot start a second run.
    const isUnconfirmed =
      !ended.ok && !run.hasChosenId && ended.error.retryable && isInDoubt(ended.error);
    return isUnconfirmed ? unconfirmedStart(run.definition.runId, ended.error.message) : ended;
  }

  /** Settles when the runs that are on their way to an owner have started, or have been refused. */
  async started(): Promise<void> {
    await Promise.all(this.#starting);
  }

  readonly follow: RunControl['follow'] = async (
    id,
    onEvent = () => undefined,
    left = undefined,
  ) => {
    const runId = await this.#locate(id);
    return runId.ok ? this.#attach({ runId: runId.value, onEvent, left, delivered: 0 }) : runId;
  };

  readonly readStream: ReadStream = async (given) => {
    const { router, calls, owned, system } = this.#parts;
    const run = await this.#locate(given.run);
    if (!run.ok) return run;
    const poll = { ...given, run: run.value };
    const send = async (owner: NodeId): Promise<Result<StreamPage>> => {
      if (owner === system.node) return owned.readStream(poll);
      const page = await calls.call<StreamPage>(owner, 'stream', poll, poll.waitMs + OWNER_MS);
      return isUnknownMethod(page) ? ownerIsOlder(owner) : checkedReply(owner, page, isStreamPage);
    };
    return router.atOwner({ key: poll.run, send, isRepeatable: true, isWriting: () => false });
  };

  readonly cancel: RunControl['cancel'] = (id, by) => this.#steer('cancel', id, [by]);
  readonly pause: RunControl['pause'] = (id, by) => this.#steer('pause', id, [by]);
  readonly resume: RunControl['resume'] = (id) => this.#steer('goOn', id, []);
  readonly goOn: RunControl['goOn'] = this.resume;
  readonly retry: RunControl['retry'] = (id, how) => this.#steer('retry', id, [how], { rules: [] });
  readonly fork: RunControl['fork'] = async (id, how) => {
    const run = await this.#locate(id);
    if (!run.ok) return run;
    return requestFork(run.value, how, this.#parts.system.random, (keyed) =>
      this.#steer('fork', run.value, [keyed], { rules: how.target ? 'all' : [] }),
    );
  };
  readonly upgrade: RunControl['upgrade'] = (id, how) => this.#steer('upgrade', id, [how]);
  readonly query: RunControl['query'] = (id, name, input = null) =>
    this.#steer('query', id, [name, input]);
  readonly findCallback: RunControl['findCallback'] = (id, token) =>
    this.#steer('findCallback', id, [token]);
  readonly completeCallback: RunControl['completeCallback'] = (url, body) =>
    completeCallback(this, url, body);
  readonly invite: QueuedRuns['invite'] = (id, gate) => this.#steer('invite', id, [gate]);
  readonly durability: RunControl['durability'] = (id) => this.#steer('durability', id, []);

  /** Every signal gets a key, so that it can be sent again when the run's owner fails. */
  readonly signal: RunControl['signal'] = async (id, name, sent) => {
    const missing = checkSent(sent);
    if (missing) return missing;
    const generated = generatedKey(this.#parts.system.random);
    return this.#steer('signal', id, [
      name,
      { ...sent, idempotencyKey: sent.idempotencyKey ?? generated },
    ]);
  };

  readonly deliver: RunDeliveries['deliver'] = (delivery) =>
    this.#parts.router.atOwner({
      key: delivery.run,
      send: (owner) => this.#deliverTo(owner, delivery),
      isRepeatable: true,
      isWriting: () => true,
    });

  async #deliverTo(owner: NodeId, delivery: Delivery): Promise<Result<Delivered>> {
    const { owned, calls, system } = this.#parts;
    if (owner === system.node) return owned.deliver(delivery);
    const start =
      delivery.action === 'start' ? await this.#packFor(owner, delivery.start) : undefined;
    if (start?.ok === false) return start;
    const reply = await calls.call<Delivered>(
      owner,
      'deliver',
      { ...delivery, start: start?.value },
      OWNER_MS,
    );
    return isUnknownMethod(reply) ? ownerIsOlder(owner) : checkedReply(owner, reply, isDelivered);
  }

  /** Prepares a new run for another node. Fails with POLICY_MISMATCH, or as `ForwardedRuns.pack` does. */
  async #packFor(owner: NodeId, run: NewRun): ReturnType<ForwardedRuns['pack']> {
    const { rules, forwarded } = this.#parts;
    const definition = rules.withOwnLimits(run.definition);
    const refused = await rules.refusal(owner, rules.scopeOf(definition));
    return refused ?? forwarded.pack({ ...run, definition });
  }

  /** A request to the owner must not take long, so the wait for the reply is a series of repeats. */
  readonly update: RunControl['update'] = async (id, name, given) => {
    const { clock, random } = this.#parts.system;
    const sent = completeUpdate(given, random);
    if (!sent.ok) return sent;
    const { callerTrace, ...update } = sent.value;
    const untilMs = clock.monotonicMs() + sent.value.timeoutMs;
    for (let leftMs = sent.value.timeoutMs; leftMs > 0; leftMs = untilMs - clock.monotonicMs()) {
      const timeoutMs = Math.ceil(Math.min(leftMs, OWNER_MS / 2));
      const reply = await withCallerTrace(callerTrace, (traced) =>
        this.#steer<Json>('update', id, [name, { ...update, ...traced, timeoutMs }]),
      );
      if (!isUnanswered(reply)) return reply;
    }
    return unanswered(id, sent.value);
  };

  /** Fails and compensates a run that used a wrong result, wherever it is by now. Idempotent. */
  async revoke({ id, task, claim: { node, result } }: RevokedAnswer): Promise<Result<void>> {
    const { router, calls } = this.#parts;
    const run = runIdOf(task.split('/')[0] ?? '');
    if (!run) return success(undefined);
    const answer: RevokedAnswer = { id, task, claim: { node, result } };
    return router.atOwner({
      key: run,
      send: (owner) => calls.call<void>(owner, 'revoke', { run, answer }, OWNER_MS),
      isRepeatable: true,
      isWriting: () => true,
    });
  }

  /** Answers a query for the whole cluster. Fails with CLUSTER_UNAVAILABLE rather than leave runs out. */
  async answer(query: RunQuery): Promise<Result<unknown>> {
    switch (query.kind) {
      case 'runs': {
        const lists = await this.#fromAllOwners<readonly RunSummary[]>(query, isRuns);
        return lists.ok ? success(newestRuns(lists.value, query.limit, query.order)) : lists;
      }
      case 'run-statistics': {
        const answers = await this.#fromAllOwners<readonly RunTotals[]>(query, isStatistics);
        return answers.ok ? success(sumBuckets(answers.value)) : answers;
      }
      case 'ends': {
        const counts = await this.#fromAllOwners<Record<string, number>>(query, isEnds);
        return counts.ok ? success(sumCounts(counts.value)) : counts;
      }
      case 'last-outcome': {
        const found = await this.answer({ kind: 'runs', isOver: true, limit: 1, plan: query.plan });
        const [last] = found.ok ? (found.value as readonly RunSummary[]) : [];
        return last ? this.follow(last.runId) : found.ok ? success(null) : found;
      }
      case 'logs':
        return this.#logs(query);
      default:
        return this.#queryOne(query.kind === 'budget' ? query.runId : query.run, query);
    }
  }

  /** Logs stay on the nodes that wrote them, so those of an unreachable node are left out. */
  async #logs(query: RunQuery & { readonly kind: 'logs' }): Promise<Result<unknown>> {
    const { calls, others, system } = this.#parts;
    const own = await calls.call<readonly LogLine[]>(system.node, 'logs', query, ASK_MS);
    if (!own.ok) return own;
    const answers = await Promise.all(
      others().map((node) => calls.call<readonly LogLine[]>(node, 'logs', query, ASK_MS)),
    );
    const lists = answers.flatMap((answer) =>
      answer.ok && isLogs(answer.value).ok ? [answer.value] : [],
    );
    return success(mergeLines([own.value, ...lists], query));
  }

  async #queryOne(id: string, query: RunQuery): Promise<Result<unknown>> {
    const { router, calls } = this.#parts;
    const run = await this.#locate(id);
    if (!run.ok) return run;
    const send = async (owner: NodeId): Promise<Result<unknown>> => {
      const answer = await calls.call(owner, 'query', { run: run.value, query }, OWNER_MS);
      return query.kind === 'run' || query.kind === 'budget'
        ? checkedReply(owner, answer, isReport)
        : answer;
    };
    return router.atOwner({ key: run.value, send, isRepeatable: true, isWriting: () => false });
  }

  #fromAllOwners<T>(
    query: RunQuery,
    check: typeof isRuns | typeof isEnds | typeof isStatistics,
  ): Promise<Result<readonly T[]>> {
    const { router, calls } = this.#parts;
    const ask = async (owner: NodeId): Promise<Result<PartialAnswer<T>>> => {
      const answer = checkedReply(
        owner,
        await calls.call<PartialAnswer<T>>(owner, 'queryAll', query, ASK_MS),
        isPartial,
      );
      return answer.ok ? checkedReply(owner, answer, () => check(answer.value.value)) : answer;
    };
    return router.atAllOwners(ask, { isSum: query.kind === 'run-statistics' });
  }

  /** Returns the ID of the run that a run ID or correlation ID names. Fails with RUN_NOT_FOUND. */
  async #locate(id: string): Promise<Result<RunId>> {
    const { router, calls } = this.#parts;
    const named = runIdOf(id);
    if (named) return success(named);
    const ask = async (owner: NodeId) =>
      checkedReply(
        owner,
        await calls.call<PartialAnswer<RunId | null>>(owner, 'locate', id, ASK_MS),
        isLocated,
      );
    const found = isCorrelationId(id)
      ? await router.atAllOwners(ask, { isEnough: (run) => run !== null })
      : success([]);
    if (!found.ok) return found;
    const run = found.value.find((each) => each !== null);
    return run ? success(run) : failure('RUN_NOT_FOUND', { runId: id });
  }

  /** `scope` is set for an operation that starts work, which the owner's rules then decide on. */
  async #steer<T>(
    operation: ControlOperation,
    id: string,
    args: readonly unknown[],
    scope?: RuleScope,
  ): Promise<Result<T>> {
    const { router, calls, rules, offers, fullStorage } = this.#parts;
    const run = await this.#locate(id);
    if (!run.ok) return run;
    const request = { operation, run: run.value, args };
    const timeoutMs = operation === 'upgrade' ? UPGRADE_MS : OWNER_MS;
    const isKeyed = Object(args[0]).idempotencyKey !== undefined;
    const send = async (owner: NodeId): Promise<Result<T>> => {
      const reply =
        (scope && (await rules.refusal(owner, scope))) ??
        (await calls.call<T>(owner, isKeyed ? 'steerOnce' : 'steer', request, timeoutMs));
      if (!isUnknownMethod(reply)) return reply;
      return clusterUnavailable(
        `${owner}, the owner of the run, has an earlier release that would ignore the idempotency key. Finish the upgrade`,
      );
    };
    const result = await router.atOwner({
      key: run.value,
      send: takesNewCode(operation, args)
        ? (owner) => offers.during(owner, () => send(owner))
        : send,
      isRepeatable: isKeyed || accessOf(operation) !== 'change',
      isWriting: () => accessOf(operation) !== 'read',
      answerMs: operation === 'upgrade' ? UPGRADE_MS : undefined,
    });
    // A run that waits for space records nothing else, so the request times out.
    const full = !result.ok && UNAVAILABLE.has(result.error.code) ? fullStorage() : undefined;
    return full && !result.ok
      ? withDetails(full, { mayHaveHappened: isInDoubt(result.error) })
      : result;
  }

  /** Delivers a run's events until it has finished. `start` is tried until the first one arrives. */
  async #attach(attachment: Attachment, start?: Attach): Promise<Result<StructuredOutcome>> {
    const { router, owned, system } = this.#parts;
    const { runId, onEvent, left } = attachment;
    const follow: Attach = (owner, deliver, detach) =>
      owner === system.node
        ? owned.follow(runId, attachment.delivered, deliver, detach)
        : this.#subscribe(
            owner,
            'follow',
            { run: runId, delivered: attachment.delivered },
            { runId, deliver, detach },
          );
    const isStarting = (): boolean => start !== undefined && attachment.delivered === 0;
    const send = async (owner: NodeId, giveUp: AbortSignal): Promise<Result<StructuredOutcome>> => {
      if (left?.aborted && !isStarting()) return detached(runId);
      const deliver = (event: RunEvent): void => {
        if (giveUp.aborted) return;
        if (!isTransient(event)) attachment.delivered++;
        onEvent(event);
      };
      const attach = start && isStarting() ? start : follow;
      if (!left) return attach(owner, deliver, giveUp);
      const detach = new AbortController();
      const attached = attach(owner, deliver, detach.signal);
      for (const signal of [left, giveUp])
        void onAbortDuring(attached, signal, () => detach.abort());
      return attached;
    };
    const result = await router.atOwner({
      key: runId,
      send,
      isRepeatable: true,
      isWriting: isStarting,
      waitMs: ATTACH_MS,
      isPatient: () => attachment.delivered > 0 && !left?.aborted,
    });
    return result.ok || attachment.delivered === 0 ? result : lostTrackOf(runId, result);
  }

  async #subscribe(
    owner: NodeId,
    method: MethodName,
    request: object,
    {
      runId,
      deliver,
      detach,
    }: { readonly runId: RunId; readonly deliver: OnEvent; readonly detach: AbortSignal },
  ): Promise<Result<StructuredOutcome>> {
    const { calls } = this.#parts;
    const next = async (name: MethodName, body: unknown) =>
      checkedReply(
        owner,
        await calls.call<EventBatch>(owner, name, body, LONG_POLL_MS + OWNER_MS),
        isBatch,
      );
    let batch = await next(method, request);
    if (!batch.ok) return batch;
    const { subscription } = batch.value;
    const close = (): void => void calls.call(owner, 'detach', subscription, ASK_MS);
    if (detach.aborted) close();
    detach.addEventListener('abort', close, { once: true });
    try {
      for (; batch.ok; batch = await next('poll', subscription)) {
        const { events, end } = batch.value;
        for (const event of events) if (!detach.aborted) deliver(event);
        if (end) return isResult(end) ? end : failure('PEER_AWAY', { peer: owner });
        if (detach.aborted) return detached(runId);
      }
      return batch;
    } finally {
      detach.removeEventListener('abort', close);
    }
  }
}

const ownerIsOlder = (owner: NodeId): Result<never> =>
  clusterUnavailable(`${owner}, the owner of the run, has an earlier release. Finish the upgrade`);

const detached = (runId: RunId): Result<never> =>
  failure('RUN_INTERRUPTED', { runId, reason: 'the client has detached' });
