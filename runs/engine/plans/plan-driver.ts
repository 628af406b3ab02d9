/** Executes the steps of a plan in the order of their dependencies. */
import {
  type Json,
  type Result,
  type SkeinError,
  type SkillPackage,
  type Step,
  skeinError,
  success,
} from '../../../contracts/index.ts';
import { WaitingSteps } from '../../plan/plan-graph.ts';
import { outputOf } from '../../plan/references.ts';
import { suppliedOutput } from '../calls/attempt.ts';
import { LiveStep } from '../calls/live-step.ts';
import { outputOfStep } from '../run/compensation.ts';
import type { RunContext, RunDriver } from '../run/run-context.ts';
import { heapBytesOf } from '../scheduling/run-memory.ts';
import { chunksOf, type Item, itemsOf, readItem, readsFiles } from './step-items.ts';

export class PlanDriver implements RunDriver {
  readonly awaitsTimer = false;
  readonly isCostlyToReplay = false;
  readonly isComputing = false;
  readonly #run: RunContext;
  readonly #outputs: Record<string, Json> = {};
  readonly #waiting: WaitingSteps;
  readonly #live = new Set<LiveStep>();
  #outputBytes = 0;

  constructor(run: RunContext) {
    this.#run = run;
    this.#waiting = new WaitingSteps(run.args.plan.steps);
  }

  get hasOpenCalls(): boolean {
    return this.#live.size > 0;
  }

  begin(): void {
    for (const step of this.#run.args.plan.steps) this.#restore(step);
  }

  stop(): void {
    const { step } = this.#run.record.failed ?? {};
    const because = step === undefined ? 'the run ended' : `step ${step} failed`;
    for (const id of this.#waiting.ids) this.#run.emit({ type: 'step.skipped', step: id, because });
  }

  output(): Result<Json> {
    const { plan, input } = this.#run.args;
    return outputOf(plan, { input, steps: this.#outputs });
  }

  /** Restores a step that succeeded in an earlier incarnation. */
  #restore(step: Step): void {
    const { record, values } = this.#run.args.past ?? {};
    const { state, calls = 0 } = record?.steps.get(step.id) ?? {};
    if (state !== 'succeeded') return;
    const output = outputOfStep(step, calls, values?.get(step.id));
    const refused = this.#hold(output);
    if (refused) return this.#run.end({ error: refused });
    this.#outputs[step.id] = output;
    this.#waiting.done(step.id);
  }

  advance(): void {
    while (!this.#run.isOver && !this.#run.record.failed) {
      const step = this.#waiting.take();
      if (!step) break;
      this.#open(step);
    }
    // After a failure, the run does not wait for the approvals or signals of its other steps.
    const isIdle =
      this.#live.size === 0 || (this.#run.record.failed !== undefined && this.#run.isWaiting);
    if (!this.#run.isOver && isIdle) this.#run.end(this.#run.record.failed);
  }

  #open(step: Step): void {
    const { skills, input } = this.#run.args;
    const scope = { input, steps: this.#outputs };
    const live = new LiveStep(step, skills, scope, this.#run.system.clock);
    this.#live.add(live);
    const items = itemsOf(step, scope);
    if (!items.ok || !items.value || !readsFiles(step)) return this.#opened(live, items);
    const files = chunksOf(step, items.value, skills.get(step.skill), () => this.#run.whyStopped());
    this.#run.after(files, (read) => this.#opened(live, read));
  }

  #opened(live: LiveStep, items: Result<readonly Item[] | undefined>): void {
    const { step } = live;
    if (!items.ok) {
      live.fail(items.error);
      return this.#close(live);
    }
    live.items = items.value;
    const before = this.#run.record.steps.get(step.id);
    if (!before) this.#run.emit({ type: 'step.started', step: step.id, calls: live.calls });
    else if (before.calls !== live.calls) live.failAsChanged(before.calls);
    this.#fill(live);
  }

  /**
   * Starts as many calls as the step's concurrency limit allows. Each item is read only when its
   * call starts.
   */
  #fill(live: LiveStep): void {
    for (let index = live.take(); index !== undefined; index = live.take())
      this.#beginCall(live, index);
    if (live.isOver) this.#close(live);
  }

  #beginCall(live: LiveStep, index: number): void {
    const { step, items } = live;
    const before = this.#run.recordOf(step.id, index);
    if (before?.state === 'done') {
      const value = this.#run.args.past?.values.get(step.id)?.get(index) ?? null;
      const error = this.#hold(value);
      return live.end(index, error ? { ok: false, error } : success(value));
    }
    const error = before?.state === 'failed' ? before.error : this.#run.whyStopped(!before);
    if (error) return live.end(index, { ok: false, error });
    const item = items?.[index];
    if (items && readsFiles(step))
      this.#run.after(readItem(item as Item), (read) =>
        read.ok ? this.#callWith(live, index, read.value) : this.completeCall(live, index, read),
      );
    else this.#callWith(live, index, item as Json);
  }

  #callWith(live: LiveStep, index: number, item: Json): void {
    const target = live.targetOf(index, item);
    if (!target.ok) return this.completeCall(live, index, target);
    const { input, skill: wanted } = target.value;
    const skill = this.#run.args.skills.get(wanted) as SkillPackage;
    this.#run.calls.start(live, index, { skill, input, wanted });
  }

  completeCall(live: LiveStep, index: number, result: Result<Json>): void {
    const report = result.ok ? undefined : live.failureReportOf(index, result.error);
    const { attempt } = this.#run.recordOf(live.step.id, index) ?? {};
    const place = { step: live.step, call: index };
    if (report)
      this.#run.emit(
        suppliedOutput({ ...place, ...report }, attempt, this.#run.args.log.store(report.value)),
      );
    // The step fails and not the call, which `mayFail` or a calling skill would take for one without effect.
    const exceeded = result.ok ? this.#hold(result.value) : undefined;
    if (exceeded) live.fail(exceeded, index);
    live.end(index, report ? success(report.value) : result);
    this.#fill(live);
  }

  /** Accounts for an output, which stays in memory. Returns an error if the plan exceeds its limit. */
  #hold(output: Json): SkeinError | undefined {
    const { lease } = this.#run.args;
    const bytes = heapBytesOf(output);
    lease.hold(bytes);
    this.#outputBytes += bytes;
    if (this.#outputBytes <= lease.planBytesMax) return undefined;
    const budget = 'of memory for its outputs';
    return skeinError('BUDGET_EXCEEDED', { budget, limit: lease.planBytesMax, unit: 'bytes' });
  }

  #close(live: LiveStep): void {
    if (!this.#live.delete(live)) return;
    const { failed, elapsedMs, output } = live;
    const { id: step } = live.step;
    if (failed) return this.#run.emit({ type: 'step.failed', step, ...failed });
    this.#run.emit({ type: 'step.succeeded', step, elapsedMs });
    this.#outputs[step] = output;
    this.#waiting.done(step);
  }
}
