/**
 * Calls that execute a workflow as a run of its own. The child's ID is recorded before the child is
 * created, so a crash never starts it twice. A child that finishes wakes its parent, which also checks
 * from time to time, because that notice is not durable.
 */
import {
  type Json,
  NO_USAGE,
  type Result,
  type RunId,
  type SkeinError,
  type StructuredOutcome,
  success,
} from '../../contracts/index.ts';
import { childDefinition } from '../workflow/definition.ts';
import { nameOf, suppliedOutput } from './attempt.ts';
import type { LiveCall } from './live-step.ts';
import type { RelatedDefinition } from './run-args.ts';
import type { RunContext } from './run-context.ts';

/** The interval between checks is a quarter of the run's age, within these bounds. */
const CHECK_MS_MIN = 30_000;
const CHECK_MS_MAX = 3_600_000;

export class ChildCalls {
  readonly #run: RunContext;
  readonly #awaited = new Map<RunId, LiveCall>();

  constructor(run: RunContext) {
    this.#run = run;
  }

  /** The wall-clock time at which a suspended run checks its children, or null if it has none. */
  get nextCheckMs(): number | null {
    if (this.#awaited.size === 0) return null;
    const { nowMs, record, args } = this.#run;
    const { childCheckMsMax = CHECK_MS_MAX } = args.workflows;
    const intervalMs = Math.max(CHECK_MS_MIN, (nowMs - record.startedAtMs) / 4);
    return Math.ceil(nowMs + Math.min(intervalMs, childCheckMsMax));
  }

  /** Starts a child, or resumes waiting for it. */
  start(call: LiveCall): void {
    const run = this.#run;
    const { waitsFor, hasReached } = run.recordOf(call.step.id, call.call) ?? {};
    if (waitsFor?.kind === 'child')
      return hasReached ? this.#await(call, waitsFor.run) : this.#create(call, waitsFor.run, false);
    // A child's needs are unknown, so it starts as long as anything is left of the budget.
    const name = nameOf(call, 1);
    const wanted = { attempts: 1, cpuMs: 1 };
    const go = (granted: Result<unknown>): void => {
      if (granted.ok) this.#create(call, run.args.related.newRunId(run.args.runId), true);
      else run.cannotStart(call, granted.error);
      run.budget.settle(name);
    };
    run.budget.reserve({ call: name, wanted, go });
  }

  /** Completes the call of a child if that has finished. */
  check(child: RunId): void {
    if (!this.#awaited.has(child)) return;
    const run = this.#run;
    run.after(run.args.related.outcomeOf(child), (found) => {
      const call = this.#awaited.get(child);
      if (!call || (found.ok && !found.value)) return;
      if (!found.ok && found.error.code !== 'RUN_NOT_FOUND') return run.interrupt(found.error);
      this.#awaited.delete(child);
      this.#complete(call, found.ok ? (found.value as StructuredOutcome) : found);
    });
  }

  #create(call: LiveCall, runId: RunId, isNew: boolean): void {
    const run = this.#run;
    const { skill, wanted, input, child: { name = skill.manifest.name, isDetached } = {} } = call;
    const definition = childDefinition(run.args, { runId, name, wanted, skill, input });
    if (!definition.ok) return run.completeCall(call.live, call.call, definition);
    const place = { step: call.step.id, call: call.call };
    const detached = isDetached ? { isDetached } : {};
    const wait = { kind: 'child', run: runId, untilMs: null, ...detached } as const;
    if (isNew) run.emit({ type: 'step.paused', ...place, wait });
    run.after(this.#createOnceRecorded(definition.value), (error) => {
      if (error) return run.interrupt(error);
      // From here on, a missing child has been deleted, and must not be started again.
      run.emit({ type: 'attempt.reached', ...place, attempt: 1 });
      this.#await(call, runId);
    });
  }

  async #createOnceRecorded(definition: RelatedDefinition): Promise<SkeinError | undefined> {
    const error = await this.#run.durable();
    const created = error ? undefined : await this.#run.args.related.create(definition);
    return created?.ok === false ? created.error : error;
  }

  #await(call: LiveCall, child: RunId): void {
    const run = this.#run;
    const { live } = call;
    if (call.child?.isDetached) return this.#complete(call, success({ runId: child }));
    this.#awaited.set(child, call);
    live.interruptWait = () => {
      const cancelled = run.args.related.cancel(child, live.cancellation as SkeinError);
      run.after(cancelled, () => this.check(child));
    };
    if (live.cancellation) live.interruptWait();
    else this.check(child);
  }

  /** What the child has used counts against its parent's budget. */
  #complete(
    call: LiveCall,
    ended: Result<unknown> & Partial<Pick<StructuredOutcome, 'usage'>>,
  ): void {
    const run = this.#run;
    const { usage = NO_USAGE } = ended;
    const { step, call: index, live } = call;
    const skill = call.child?.name ?? call.skill.manifest.name;
    if (!ended.ok) {
      const { error } = ended;
      const place = { step: step.id, call: index, attempt: 1, skill, thread: '' };
      run.emit({ type: 'attempt.failed', ...place, usage, error, retryInMs: null });
      return run.completeCall(live, index, { ok: false, error });
    }
    const value = ended.value as Json;
    run.emit({ ...suppliedOutput({ step, call: index, skill }, 1, run.log.store(value)), usage });
    const error = run.hold(value);
    run.completeCall(live, index, error ? { ok: false, error } : success(value));
  }
}
