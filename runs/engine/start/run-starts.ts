/** Takes a new run from its request to an actor, or to the journal and the queue if it must wait. */

import { SpanStatusCode } from '@opentelemetry/api';
import {
  type CorrelationId,
  callerOrLink,
  DEFAULT_TENANT,
  errorOf,
  NO_USAGE,
  onAbortDuring,
  type Result,
  type RunId,
  type SkeinError,
  SkeinException,
  type StructuredOutcome,
  success,
  type TenantId,
  type TraceContext,
  valueIn,
} from '../../../contracts/index.ts';
import { type AcceptanceClock, acceptedAt } from '../../flow/acceptance-clock.ts';
import type { RunEvent } from '../../history/events.ts';
import { idOfKey, keyedRunId } from '../../requests/delivery.ts';
import { guardsOf } from '../../workflow/definition.ts';
import { refuseBeforeUpgrade } from '../run/start-deadline.ts';
import { notify, type RunHandle, type RunHandles } from '../run-handles.ts';
import type { ResumeParts } from '../scheduling/resume-queue.ts';
import type { RunLease } from '../scheduling/run-resources.ts';
import { accountOf, type RunScheduler } from '../scheduling/run-scheduler.ts';
import { type ExecuteRequest, type Prepared, prepare } from './prepare-run.ts';
import { isScheduled } from './run-definition.ts';
import type { NewRun } from './run-placement.ts';
import { beginTrace, duplicateRunId, logRejection, readRequest, runIdIn } from './run-request.ts';
import type { TenantQuotas } from './tenant-quotas.ts';
import { unlistedSkillError } from './unlisted-skills.ts';

/** The engine that takes the new runs. */
export interface StartTarget {
  readonly handles: RunHandles;
  readonly scheduler: RunScheduler;
  readonly quotas: TenantQuotas;
  readonly acceptance: AcceptanceClock;
  readonly newRunId: () => RunId;
  /** Gives a run an actor, which records its start. */
  readonly execute: (handle: RunHandle, run: NewRun, lease: RunLease) => void;
  readonly record: (run: NewRun) => Promise<Result<void>>;
  /** Starts or finds the run of a business key. Throws if the request is refused. */
  readonly executeKeyed: (
    run: NewRun,
    request: ExecuteRequest,
    caller: Caller,
  ) => Promise<{ readonly outcome: Promise<StructuredOutcome> }>;
  /** Queues a run that has been recorded. */
  readonly enqueue: (handle: RunHandle, run: NewRun) => void;
}

interface Identity {
  readonly runId: RunId;
  readonly correlationId: CorrelationId;
  readonly context: TraceContext | undefined;
  readonly acceptedAtMs: number;
  readonly hasChosenId: boolean;
}

interface Caller {
  readonly onEvent: (event: RunEvent) => void;
  readonly left: AbortSignal | undefined;
}

/**
 * With these codes, the run either resumes later or on another node, exists already, or has not
 * started and the caller will retry.
 */
const NOT_FINAL: ReadonlySet<string> = new Set([
  'RUN_INTERRUPTED',
  'NODE_DRAINING',
  'OVERLOADED',
  'QUOTA_EXCEEDED',
  'CLUSTER_UNAVAILABLE',
  'CLUSTER_STORAGE_FULL',
  'POLICY_MISMATCH',
  'RUN_CONFLICT',
]);
const NOTHING_USED = { attempts: 0, usage: NO_USAGE };

/** Returns the ID that a new run would get, if that follows from its request and so may have been used before. */
function chosenIdOf(
  { definition: { runId, tenant, plan }, hasChosenId }: NewRun,
  { key, idempotencyKey }: ExecuteRequest,
): RunId | undefined {
  if (key === undefined || idempotencyKey === undefined) return hasChosenId ? runId : undefined;
  return keyedRunId(idOfKey(tenant, plan.plan, key), idempotencyKey);
}

export class RunStarts {
  readonly #parts: ResumeParts;
  readonly #target: StartTarget;
  readonly #reserved = new Set<RunId>();

  constructor(parts: ResumeParts, target: StartTarget) {
    this.#parts = parts;
    this.#target = target;
  }

  /** Implements `NodeRuns.reserveRunId`. */
  reserveRunId(): RunId {
    const runId = this.#target.newRunId();
    this.#reserved.add(runId);
    return runId;
  }

  /** Implements `NodeRuns.execute`. */
  async execute(request: ExecuteRequest, caller: Caller): Promise<StructuredOutcome> {
    const { system } = this.#parts;
    const startMs = system.clock.monotonicMs();
    const runId = runIdIn(request) ?? this.#target.newRunId();
    const isReserved = this.#reserved.delete(runId);
    const { span, correlationId, context } = beginTrace(system, runId, request);
    try {
      const read = valueIn(readRequest(request));
      const hasChosenId = read.runId !== undefined && !isReserved;
      const { outcome } = await this.#target.acceptance.accept(
        read.tenant ?? DEFAULT_TENANT,
        (acceptedAtMs) =>
          this.#begin(read, { runId, correlationId, context, acceptedAtMs, hasChosenId }, caller),
      );
      return await outcome;
    } catch (thrown) {
      const elapsedMs = system.clock.monotonicMs() - startMs;
      const error = errorOf(thrown);
      const ended = { ok: false, error, runId, correlationId, ...NOTHING_USED, elapsedMs } as const;
      if (NOT_FINAL.has(error.code)) return ended;
      // A run without an event history has only this span in its trace.
      span.setStatus({ code: SpanStatusCode.ERROR, message: error.message }).end();
      logRejection(system.log, ended, request);
      return ended;
    }
  }

  /** Implements `NodeRuns.start`. */
  async start(run: NewRun, caller: Caller): Promise<Result<StructuredOutcome>> {
    const { runId, tenant, input } = run.definition;
    const refused = this.#admit(runId, input, tenant);
    if (refused) return { ok: false, error: refused };
    return this.#launch(run, caller).then(success, (thrown) => ({
      ok: false,
      error: errorOf(thrown),
    }));
  }

  #admit(runId: RunId, given: unknown, tenant: TenantId): SkeinError | undefined {
    const { gate, halted } = this.#parts;
    const refused = halted?.({ tenant }) ?? this.#target.scheduler.refusal(tenant);
    return refused ?? gate.admit(runId, given, tenant);
  }

  /** Settles when the run has been recorded. Throws if it is refused. */
  async #begin(
    request: ExecuteRequest,
    identity: Identity,
    caller: Caller,
  ): Promise<{ readonly outcome: Promise<StructuredOutcome> }> {
    const { gate, index, placement } = this.#parts;
    const { scheduler, quotas, handles } = this.#target;
    const { runId } = identity;
    const { tenant = DEFAULT_TENANT } = request;
    const refused = this.#admit(runId, request, tenant);
    // A draining node still passes requests on to the nodes that take over its work.
    if (refused?.code !== 'NODE_DRAINING' || !placement?.hasSuccessor()) refuseFor(refused);
    let mustLeave = !refused;
    try {
      const prepared = await scheduler.intake.during(tenant, 'start', () =>
        prepare(request, this.#parts, runId),
      );
      const given = this.#runOf(request, valueIn(prepared), identity);
      const chosenId = chosenIdOf(given, request);
      const run = chosenId === undefined ? given : await this.#withSeed(given, chosenId);
      if (request.key !== undefined) {
        const onEvent = (event: RunEvent) =>
          notify(this.#parts.system.log, runId, caller.onEvent, event, 0);
        return await this.#target.executeKeyed(run, request, { onEvent, left: caller.left });
      }
      if (!placement && run.hasChosenId && valueIn(await index.find(runId)))
        refuseFor(duplicateRunId(runId));
      const started = await quotas.admit({ tenant }, async () => {
        if (!placement && handles.get(runId)) return { ok: false, error: duplicateRunId(runId) };
        // In a cluster, the node that executes the run admits it.
        if (placement && mustLeave) gate.leave(runId);
        mustLeave = false;
        return success(await this.#place(run, caller));
      });
      return valueIn(started);
    } finally {
      if (mustLeave) gate.leave(runId);
    }
  }

  /** Throws if the tenant may not start the run. */
  #runOf(
    request: ExecuteRequest,
    prepared: Prepared,
    { context, acceptedAtMs, hasChosenId, ...ids }: Identity,
  ): NewRun {
    const { halted, startRules } = this.#parts;
    const { tenant = DEFAULT_TENANT, callerTrace, startByMs, context: callerContext } = request;
    refuseFor(halted?.({ tenant }) ?? unlistedSkillError(prepared, request.profile));
    if (startByMs !== undefined)
      refuseFor(refuseBeforeUpgrade('startBy', startRules?.format())?.error);
    if (callerContext) refuseFor(refuseBeforeUpgrade('context', startRules?.format())?.error);
    if (guardsOf(prepared).length > 0)
      refuseFor(refuseBeforeUpgrade('guards', startRules?.format())?.error);
    const definition = {
      ...ids,
      ...prepared,
      ...(callerContext && { terms: { ...prepared.terms, callerContext } }),
      tenant,
      ...(callerTrace && callerOrLink(callerTrace)),
      ...(startByMs !== undefined && { startByMs }),
    };
    return { definition: acceptedAt(definition, acceptedAtMs), context, hasChosenId };
  }

  /** Gives a run its own idempotency keys and random numbers, if it takes the ID of an erased run. */
  async #withSeed(run: NewRun, chosenId: RunId): Promise<NewRun> {
    const found = await this.#parts.startRules?.seedFor(chosenId);
    const seed = found && valueIn(found);
    return seed ? { ...run, definition: { ...run.definition, seed } } : run;
  }

  /** Starts a run on the node that owns it, and settles when it has been recorded or refused. */
  async #place(
    run: NewRun,
    { onEvent, left }: Caller,
  ): Promise<{ readonly outcome: Promise<StructuredOutcome> }> {
    const { placement, system } = this.#parts;
    const { runId } = run.definition;
    const recorded = Promise.withResolvers<void>();
    const listener = (event: RunEvent): void => {
      if (event.type === 'run.started') recorded.resolve();
      if (!left?.aborted) notify(system.log, runId, onEvent, event, 0);
    };
    // The start must be observed even if the caller has left, so it is detached only afterwards.
    const detach = left && new AbortController();
    const outcome = placement
      ? placement.start(run, listener, detach?.signal).then(valueIn)
      : this.#launch(run, { onEvent: listener, left: detach?.signal });
    await Promise.race([recorded.promise, outcome]);
    return { outcome: onAbortDuring(outcome, left, () => detach?.abort()) };
  }

  /** Executes or queues a new run that has been admitted. */
  #launch(run: NewRun, { onEvent, left }: Caller): Promise<StructuredOutcome> {
    const { handles, scheduler, execute } = this.#target;
    const { runId, tenant } = run.definition;
    const handle = handles.take(runId, tenant);
    if (!left?.aborted) handle.listeners.add(onEvent);
    const lease = scheduler.tryStart(accountOf(tenant, isScheduled(run.definition)));
    if (lease) execute(handle, run, lease);
    else handle.done = this.#queue(handle, run);
    return onAbortDuring(handle.outcome.promise, left, () =>
      handles.removeListener(runId, onEvent),
    );
  }

  async #queue(handle: RunHandle, run: NewRun): Promise<void> {
    const { handles, scheduler, record, enqueue } = this.#target;
    try {
      valueIn(await scheduler.intake.during(handle.tenant, 'continue', () => record(run)));
      enqueue(handle, run);
    } catch (thrown) {
      handles.reject(handle, thrown);
    } finally {
      this.#parts.gate.leave(handle.runId);
    }
  }
}

function refuseFor(error: SkeinError | undefined): void {
  if (error) throw new SkeinException(error);
}
