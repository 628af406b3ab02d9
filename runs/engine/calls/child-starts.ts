/**
 * Creates the children of a run in small portions, and holds them back while their tenant is at a quota.
 * A child's ID is recorded before the child is created, so a crash never starts it twice.
 */

import type { Result, RunId, SkeinError } from '../../../contracts/index.ts';
import { traceOfStep } from '../../history/run-trace.ts';
import { childDefinition } from '../../workflow/definition.ts';
import { labelsForChild } from '../../workflow/labels.ts';
import { SUSPEND_MIN_MS } from '../plans/plan-waits.ts';
import type { RelatedDefinition } from '../run/run-args.ts';
import type { RunContext } from '../run/run-context.ts';
import { PARENT_ENDED } from '../start/run-request.ts';
import { rateDelayMs } from '../start/tenant-quotas.ts';
import type { LiveCall } from './live-step.ts';

const CREATED_AT_ONCE = 16;
/** After these errors, a child waits and its parent continues. */
const REFUSALS: ReadonlySet<string> = new Set([
  'QUOTA_EXCEEDED',
  'OVERLOADED',
  'CLUSTER_UNAVAILABLE',
]);

export class ChildStarts {
  readonly #run: RunContext;
  readonly #onCreated: (call: LiveCall, child: RunId) => void;
  readonly #checkIntervalMs: () => number;
  readonly #awaitsChild: () => boolean;
  /** The calls whose children have an ID, and may exist. They go first. */
  readonly #recorded = new Set<LiveCall>();
  readonly #unrecorded = new Set<LiveCall>();
  #creating = 0;
  #retries = 0;
  #retryAtMs: number | undefined;

  constructor(
    run: RunContext,
    onCreated: (call: LiveCall, child: RunId) => void,
    checkIntervalMs: () => number,
    awaitsChild: () => boolean,
  ) {
    this.#awaitsChild = awaitsChild;
    this.#run = run;
    this.#onCreated = onCreated;
    this.#checkIntervalMs = checkIntervalMs;
  }

  /** The wall-clock time at which a child that was refused is tried again. */
  get retryAtMs(): number | null {
    return this.#recorded.size + this.#unrecorded.size > 0 ? (this.#retryAtMs ?? null) : null;
  }

  get keepsAwake(): boolean {
    return (this.retryAtMs ?? Number.POSITIVE_INFINITY) - this.#run.nowMs < SUSPEND_MIN_MS;
  }

  add(call: LiveCall): void {
    const waiting = this.#idOf(call) ? this.#recorded : this.#unrecorded;
    waiting.add(call);
    call.live.interruptWait = () => {
      if (waiting.delete(call)) this.#start(call);
    };
    if (call.live.cancellation) call.live.interruptWait();
    this.#advance();
  }

  /** Tries again at once, because a child has finished or time has passed. */
  retry(): void {
    this.#retries++;
    this.#retryAtMs = undefined;
    this.#advance();
  }

  #advance(): void {
    const { related, tenant } = this.#run.args;
    for (const waiting of [this.#recorded, this.#unrecorded])
      for (const call of waiting) {
        if (this.#run.isDraining || this.#retryAtMs !== undefined) return;
        if (this.#creating >= CREATED_AT_ONCE) return;
        // Under a quota, children start strictly in order.
        if (this.#creating > 0 && related.hasQuota(tenant)) return;
        waiting.delete(call);
        this.#start(call);
      }
  }

  #idOf({ step, call }: LiveCall): RunId | undefined {
    const { waitsFor } = this.#run.recordOf(step.id, call) ?? {};
    return waitsFor?.kind === 'child' ? waitsFor.run : undefined;
  }

  #start(call: LiveCall): void {
    const run = this.#run;
    const recorded = this.#idOf(call);
    const error = call.live.cancellation ?? run.whyStopped();
    if (!error) return this.#create(call, recorded);
    const drop = (): void => run.calls.complete(call.live, call.call, { ok: false, error });
    if (!recorded) return drop();
    run.after(run.args.related.exists(recorded), (exists) => {
      if (!exists.ok) run.interrupt(exists.error);
      else if (exists.value) this.#onCreated(call, recorded);
      else drop();
    });
  }

  #create(call: LiveCall, recorded: RunId | undefined): void {
    const run = this.#run;
    const runId = recorded ?? run.args.related.newRunId(run.args.runId);
    const { skill, wanted, input, child: { name = skill.manifest.name, isDetached } = {} } = call;
    const step = traceOfStep(run.args.context, call.step.id);
    const definition = childDefinition(run.args, {
      runId,
      name,
      wanted,
      skill,
      input,
      isDetached,
      labels: labelsForChild(run.record.labels ?? {}, call.child?.inheritLabels),
      step,
    });
    if (!definition.ok) return run.calls.complete(call.live, call.call, definition);
    const detached = isDetached ? { isDetached } : {};
    const wait = { kind: 'child', run: runId, untilMs: null, ...detached } as const;
    if (!recorded) run.emit({ type: 'step.paused', step: call.step.id, call: call.call, wait });
    const retries = this.#retries;
    // The parent can publish an event while its child is being created, and the child must see that.
    const { steps, retriedAtMs = 0 } = run.record;
    const requestedAtMs = Math.floor(
      Math.max(steps.get(call.step.id)?.startedAtMs ?? run.record.atMs, retriedAtMs),
    );
    this.#creating++;
    run.after(
      this.#createOnceRecorded({ ...definition.value, requestedAtMs }, isDetached),
      (created) => {
        this.#creating--;
        if (created.ok) this.#onCreated(call, runId);
        else if (!REFUSALS.has(created.error.code)) return run.interrupt(created.error);
        else {
          // The refusal is out of date if a sibling has finished meanwhile.
          if (retries === this.#retries) this.#holdBack(created.error);
          this.add(call);
        }
        this.#advance();
      },
    );
  }

  #holdBack(refusal: SkeinError): void {
    const delayMs = rateDelayMs(refusal) ?? this.#checkIntervalMs();
    this.#retryAtMs = Math.ceil(this.#run.nowMs + delayMs);
    this.#run.wakeIn('children', delayMs);
  }

  async #createOnceRecorded(
    definition: RelatedDefinition,
    isDetached = false,
  ): Promise<Result<void>> {
    const { related, runId } = this.#run.args;
    const error = await this.#run.durable();
    if (error) return { ok: false, error };
    const isOnlyAwaited = !isDetached && this.#creating === 1 && !this.#awaitsChild();
    const created = await related.createChild(definition, { runId, isOnlyAwaited });
    // A parent that has ended meanwhile could not cancel this child, which did not exist yet.
    if (created.ok && this.#run.record.outcome && !isDetached)
      await related.cancel(definition.runId, PARENT_ENDED);
    return created;
  }
}
