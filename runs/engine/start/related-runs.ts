/**
 * Starts and finds the runs that other runs create: children and continuations. Such a run is in the
 * partition of its creator, so one node always owns both.
 */
import {
  callerOrLink,
  failure,
  type Journal,
  type Result,
  type RunId,
  type SkeinError,
  type StructuredOutcome,
  sleep,
  success,
  type TenantId,
} from '../../../contracts/index.ts';
import type { ActorSystem } from '../../../kernel/index.ts';
import { type AcceptanceClock, acceptedAt } from '../../flow/acceptance-clock.ts';
import type { Idempotency, RunEvent } from '../../history/events.ts';
import { outcomeOf } from '../../history/load-run.ts';
import { type RunRecord, waitsIn } from '../../history/run-record.ts';
import type { RunSummary } from '../../history/run-summary.ts';
import type { RunTable } from '../../history/run-table.ts';
import { traceOfContinuation } from '../../history/run-trace.ts';
import { FIRST_LABEL, PARENT_LABEL } from '../../workflow/definition.ts';
import { withOwnLabels } from '../../workflow/labels.ts';
import type { InheritedKeys } from '../control/inherited-keys.ts';
import type { Parent, RelatedDefinition, RunRelations } from '../run/run-args.ts';
import type { RunHandles } from '../run-handles.ts';
import type { RunScheduler } from '../scheduling/run-scheduler.ts';
import type { Priority } from '../scheduling/tenant-queue.ts';
import type { NewRun } from './run-placement.ts';
import { beginTrace, PARENT_ENDED } from './run-request.ts';
import type { TenantQuotas } from './tenant-quotas.ts';

export interface RelatedRunsParts {
  readonly system: ActorSystem;
  readonly journal: Journal;
  readonly index: Pick<RunTable, 'find' | 'newestInChain'>;
  readonly inheritedKeys: InheritedKeys;
  readonly handles: RunHandles;
  readonly scheduler: RunScheduler;
  readonly quotas: TenantQuotas;
  readonly acceptance: AcceptanceClock;
  /** False for a node that executes only the runs that a caller waits for. */
  readonly resumes: boolean;
  readonly newRunId: (beside: RunId) => RunId;
  readonly record: (run: NewRun, events: readonly RunEvent[]) => Promise<Result<void>>;
  readonly append: (runId: RunId, event: RunEvent) => Promise<Result<void>>;
  /** Called with the state of every run that has finished. */
  readonly onEnded: (record: RunRecord) => void;
  /** Queues a run that has just been recorded. */
  readonly enqueue: (run: RelatedDefinition, priority: Priority) => void;
  readonly resume: (runId: RunId, isReleased?: boolean) => void;
}

const HANDOVER_TRIES = 200;
const HANDOVER_MS = 25;
const STAY_ATTACHED = (): void => undefined;

export const isOpen = ({ state }: RunSummary): boolean =>
  state !== 'succeeded' && state !== 'failed';

export class RelatedRuns implements RunRelations {
  readonly #parts: RelatedRunsParts;

  constructor(parts: RelatedRunsParts) {
    this.#parts = parts;
  }

  newRunId(beside: RunId): RunId {
    return this.#parts.newRunId(beside);
  }

  hasQuota(tenant: TenantId): boolean {
    return this.#parts.quotas.appliesTo(tenant);
  }

  /** Fails as the journal does. */
  async exists(runId: RunId): Promise<Result<boolean>> {
    const found = await this.#parts.index.find(runId);
    return found.ok ? success(found.value !== undefined) : found;
  }

  /** Starts a continuation as `createAfter` does, with the labels that the code has set. */
  create(
    run: RelatedDefinition,
    before: RunRecord,
    signals: readonly RunEvent[],
  ): Promise<Result<void>> {
    const labels = withOwnLabels(run.plan.labels ?? {}, before.labels);
    const stream = { after: before.stream.last, previous: before.started.runId };
    const events: readonly RunEvent[] =
      stream.after > 0 ? [{ type: 'stream.continued', ...stream }, ...signals] : signals;
    const trace = traceOfContinuation(before.started, run.callerTrace);
    return this.createAfter({ ...run, ...trace, plan: { ...run.plan, labels } }, before, events);
  }

  /**
   * Starts a run unless it exists. It replaces another, so no quota applies. It gets `signals`,
   * and the idempotency keys of the run `before` it. Fails as the journal does.
   */
  async createAfter(
    run: RelatedDefinition,
    before: RunRecord,
    signals: readonly RunEvent[],
  ): Promise<Result<void>> {
    const exists = await this.exists(run.runId);
    if (!exists.ok) return exists;
    if (exists.value) return success(undefined);
    const keys = await this.#parts.inheritedKeys.passOn(before);
    if (!keys.ok) return keys;
    const events = [...keys.value, ...signals];
    return this.#parts.acceptance.accept(run.tenant, (atMs) =>
      this.#record(acceptedAt(run, atMs), events, 'wake'),
    );
  }

  /** Starts a child unless it exists. Fails with QUOTA_EXCEEDED, with OVERLOADED or as the journal does. */
  createChild(run: RelatedDefinition, parent: Parent): Promise<Result<void>> {
    return this.#parts.acceptance.accept(run.tenant, (atMs) =>
      this.#createChild(acceptedAt(run, atMs), parent),
    );
  }

  async #createChild(run: RelatedDefinition, parent: Parent): Promise<Result<void>> {
    const { scheduler, quotas } = this.#parts;
    const { runId, tenant } = run;
    const exists = await this.exists(runId);
    if (!exists.ok) return exists;
    if (exists.value) return success(undefined);
    const error = scheduler.refusal(tenant);
    if (error) return { ok: false, error };
    const record = (): Promise<Result<void>> => this.#record(run, [], 'start');
    return quotas.admit({ tenant, parent }, () => scheduler.intake.during(tenant, 'wake', record));
  }

  /** Starts a run that has no parent, with `events` in the same write. Fails as `createChild` does. */
  async start({ definition, context }: NewRun, events: readonly RunEvent[]): Promise<Result<void>> {
    const { scheduler, quotas, acceptance } = this.#parts;
    const { tenant, correlationId } = definition;
    const error = scheduler.refusal(tenant);
    if (error) return { ok: false, error };
    return acceptance.accept(tenant, (atMs) => {
      const record = () =>
        this.#record(acceptedAt(definition, atMs), events, 'start', { correlationId, context });
      return quotas.admit({ tenant }, () => scheduler.intake.during(tenant, 'wake', record));
    });
  }

  async #record(
    run: RelatedDefinition,
    events: readonly RunEvent[],
    priority: Priority,
    trace?: Pick<NewRun, 'context'> & Pick<NewRun['definition'], 'correlationId'>,
  ): Promise<Result<void>> {
    const { system, record, enqueue } = this.#parts;
    const { correlationId, context } = trace ?? beginTrace(system, run.runId, run);
    const definition = { ...run, ...callerOrLink(run.callerTrace), correlationId };
    const recorded = await record({ definition, context, hasChosenId: false }, events);
    if (!recorded.ok) return recorded;
    this.#attach(run.runId, run.tenant);
    enqueue(run, priority);
    return recorded;
  }

  /**
   * Returns the run that now stands for `id`: the run itself, or its latest continuation. Fails with
   * RUN_NOT_FOUND or as the journal does.
   */
  async latest(id: string): Promise<Result<RunSummary>> {
    const { index, journal } = this.#parts;
    let found = await index.find(id);
    let isSearched = false;
    while (found.ok && (!found.value || found.value.state === 'succeeded')) {
      const ended = found.value && (await outcomeOf(found.value.runId, journal));
      if (ended?.ok === false) return ended;
      const next = ended?.value?.ok ? ended.value.continuedAs : undefined;
      if (found.value && !next) break;
      // The search leads past a long chain, and past runs that retention has deleted.
      const newest = isSearched
        ? success(undefined)
        : await index.newestInChain(found.value?.runId ?? id);
      isSearched = true;
      if (!newest.ok || newest.value) found = newest;
      else if (next) found = await index.find(next);
      else break;
    }
    if (!found.ok) return found;
    return found.value ? success(found.value) : failure('RUN_NOT_FOUND', { runId: id });
  }

  /** Applies a request to the latest run of `id`, and repeats it if that run is just continuing as new. */
  async atLatest<T>(
    id: string,
    request: (run: RunSummary) => Promise<Result<T>>,
  ): Promise<Result<T>> {
    for (let tries = 1; ; tries++) {
      const latest = await this.latest(id);
      if (!latest.ok) return latest;
      const result = await request(latest.value);
      const { code, details } = result.ok ? { code: '', details: {} } : result.error;
      const { state } = details as { readonly state?: string };
      const mayHaveContinued = state === 'succeeded' && isOpen(latest.value);
      const isHandover = code === 'RUN_CONFLICT' && (state === 'continued' || mayHaveContinued);
      if (!isHandover || tries === HANDOVER_TRIES) return result;
      this.#parts.resume(latest.value.runId);
      await sleep(this.#parts.system.timers, HANDOVER_MS);
    }
  }

  /** Returns the final outcome of a child, or null while it has none. Fails as `latest` does. */
  async outcomeOf(child: RunId): Promise<Result<StructuredOutcome | null>> {
    const latest = await this.latest(child);
    if (!latest.ok) return latest;
    const { runId, tenant } = latest.value;
    if (isOpen(latest.value)) {
      if (this.#attach(runId, tenant)) this.#parts.resume(runId);
      return success(null);
    }
    return outcomeOf(runId, this.#parts.journal);
  }

  /** Asks a workflow to cancel, unless it has finished. Idempotent. */
  cancel(child: RunId, error: SkeinError, idempotency?: Idempotency): Promise<Result<void>> {
    return this.atLatest(child, async (run) => {
      if (!isOpen(run)) return success(undefined);
      const appended = await this.#parts.append(run.runId, {
        type: 'run.cancelling',
        error,
        ...(idempotency && { idempotency }),
      });
      if (appended.ok) this.#parts.resume(run.runId, true);
      return appended;
    });
  }

  /** Wakes the parent of a run that has finished, and cancels the children that it leaves behind. */
  ended(record: RunRecord): void {
    const { runId, labels = {} } = record.started;
    this.#parts.onEnded(record);
    for (const wait of waitsIn(record))
      if (wait.kind === 'child' && !wait.isDetached) void this.cancel(wait.run, PARENT_ENDED);
    const parent = labels[PARENT_LABEL] as RunId | undefined;
    if (parent && !record.workflow?.continued)
      void this.#wake(parent, (labels[FIRST_LABEL] ?? runId) as RunId);
  }

  async #wake(parent: RunId, child: RunId): Promise<void> {
    const { handles, system, resume } = this.#parts;
    const { ref } = handles.get(parent) ?? {};
    const sent = ref && (await system.ask(ref, 'childEnded', child));
    if (sent?.kind !== 'answered') resume(parent);
  }

  /** Makes a node that was started for one command execute a run too. Returns whether it did not before. */
  #attach(runId: RunId, tenant: TenantId): boolean {
    const { handles, resumes } = this.#parts;
    if (resumes || handles.get(runId)) return false;
    handles.take(runId, tenant).listeners.add(STAY_ATTACHED);
    return true;
  }
}
