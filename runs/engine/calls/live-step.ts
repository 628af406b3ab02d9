/** A step in progress: its calls, their concurrency limit, and their results in order. */

import { basename } from 'node:path';
import type { Execution, LocalCall, PlannedCall } from '../../../actors/index.ts';
import {
  type Clock,
  type Json,
  LIMITS,
  type Result,
  roundedMs,
  type SkeinError,
  type SkillPackage,
  type Step,
  skeinError,
} from '../../../contracts/index.ts';
import type { Clearance } from '../../../sandbox/index.ts';
import type { RunFailure } from '../../history/events.ts';
import type { Permit } from '../../limits/call-limiter.ts';
import type { Dependency } from '../../limits/dependency.ts';
import type { Scope } from '../../plan/references.ts';
import type { Slot, WantedTool } from '../../tools/replica-slots.ts';
import {
  callsSoFar,
  errorOfToolRound,
  failureReportOf,
  targetOfCall,
} from '../plans/plan-agent-loop.ts';
import { type Item, readsFiles } from '../plans/step-items.ts';
import type { Attempt } from './attempt.ts';
import type { CallStep } from './workflow-call-options.ts';

/** A call that is executing or waiting. */
export interface LiveCall extends Attempt {
  readonly live: LiveStep;
  /** The call's skill, as the plan names it. */
  readonly wanted: string;
  /** Executes an attempt in place of the skill pool. Never rejects. */
  readonly perform?: (attempt: LiveCall) => Promise<Execution>;
  /** Asks the policy for an attempt before its start is written. */
  readonly clear?: (call: PlannedCall) => Clearance | undefined;
  /** Returns the terms on which a failed attempt is retried, if they depend on how far it got. */
  readonly afterFailure?: (call: LiveCall, error: SkeinError) => LiveCall;
  /** Set for a tool that replicas serve. */
  readonly connected?: ConnectedTarget;
  /** Set for an embedded tool. An attempt executes only with a `permit`. */
  readonly embedded?: Dependency;
  readonly permit?: Permit;
  /** For a child workflow: its name if it is not the package's main one, and its options. */
  readonly child?: {
    readonly name?: string;
    readonly isDetached?: boolean;
    readonly inheritLabels?: boolean | undefined;
  };
}

/** A call of a tool that replicas serve. */
export interface ConnectedTarget {
  readonly wanted: WantedTool;
  /** Undefined if the code passed no argument. */
  readonly input: Json | undefined;
  /** Set if no replica has ever served the tool. The call fails with it unless one does soon. */
  readonly unknown?: SkeinError | undefined;
  /** Describes the call as the chosen replica has declared it. */
  readonly withEffects: (effects: Slot['effects']) => Pick<Attempt, 'skill' | 'retriesThrown'>;
  readonly perform: (
    attempt: Attempt,
    execute: (call: LocalCall) => Promise<Result<Json>>,
  ) => Promise<Execution>;
}

/** What a driver decides about a call. Without `contract`, the skill's manifest determines it. */
export type CallTarget = Pick<
  LiveCall,
  | 'skill'
  | 'input'
  | 'wanted'
  | 'perform'
  | 'clear'
  | 'afterFailure'
  | 'connected'
  | 'embedded'
  | 'child'
  | 'executes'
  | 'fetch'
  | 'isAborted'
  | 'isSingleEffect'
  | 'retriesThrown'
  | 'isTool'
> & { readonly contract?: LiveCall['contract'] };

export class LiveStep {
  readonly step: CallStep;
  readonly scope: Scope;
  /** The items of a `forEach` step. Undefined for any other step. */
  items: readonly Item[] | undefined;
  /** Set once a workflow no longer wants the result. The step then neither waits nor retries. */
  cancellation: SkeinError | undefined;
  /** Ends the step's current wait because of `cancellation`. */
  interruptWait: (() => void) | undefined;
  readonly #skills: ReadonlyMap<string, SkillPackage>;
  readonly #clock: Clock;
  readonly #startMs: number;
  readonly #results: Json[] = [];
  #next = 0;
  #inFlight = 0;
  #failed: Omit<RunFailure, 'step'> | undefined;

  constructor(step: Step, skills: ReadonlyMap<string, SkillPackage>, scope: Scope, clock: Clock) {
    this.step = step;
    this.#skills = skills;
    this.scope = scope;
    this.#clock = clock;
    this.#startMs = clock.monotonicMs();
  }

  get calls(): number {
    return this.items?.length ?? callsSoFar(this.step, this.#results);
  }

  get failed(): Omit<RunFailure, 'step'> | undefined {
    return this.#failed;
  }

  get elapsedMs(): number {
    return roundedMs(this.#clock.monotonicMs() - this.#startMs);
  }

  get output(): Json {
    return this.step.forEach ? this.#results : (this.#results.at(-1) ?? null);
  }

  /** Whether no call is in flight and no further call will start. */
  get isOver(): boolean {
    return this.#inFlight === 0 && (this.#failed !== undefined || this.#next === this.calls);
  }

  /**
   * Returns the index of the next call that may start now, if any. The caller must complete it with
   * `end`.
   */
  take(): number | undefined {
    const most = this.step.forEach?.inFlight ?? LIMITS.fanOutInFlight;
    if (this.#failed || this.#inFlight >= most || this.#next === this.calls) return undefined;
    this.#inFlight++;
    return this.#next++;
  }

  end(index: number, result: Result<Json>): void {
    this.#inFlight--;
    if (result.ok) this.#results[index] = result.value;
    const error = result.ok ? errorOfToolRound(this.step, index, this.#results) : result.error;
    if (error) this.fail(error, index);
  }

  /**
   * Returns the report that the calling skill receives about a failed tool call. Undefined if the
   * failure fails the step.
   */
  failureReportOf(index: number, error: SkeinError): ReturnType<typeof failureReportOf> {
    const report = failureReportOf(this.step, index, this.#results, error);
    const { file } = Object(readsFiles(this.step) && this.items?.[index]);
    return report && file
      ? { ...report, value: { name: basename(file), ...(report.value as object) } }
      : report;
  }

  /**
   * If several calls fail, the one with the lowest index counts, because its error preceded the one
   * that stopped the others.
   */
  fail(error: SkeinError, index = 0): void {
    if (this.#failed && (this.#failed.item ?? 0) <= index) return;
    this.#failed = this.items || this.step.tools ? { error, item: index } : { error };
  }

  /**
   * Fails the step because it had `before` calls when the run was interrupted, and now has a
   * different number.
   */
  failAsChanged(before: number): void {
    const found = `${this.calls} file chunks instead of the ${before} before the run was interrupted`;
    const facts = { of: `step ${this.step.id}`, pointer: '/forEach/items', found };
    this.fail(
      skeinError('INPUT_INVALID', {
        ...facts,
        expected: 'files that do not change during the run',
      }),
    );
  }

  /** Returns the skill and the input of a call. Fails as `targetOfCall` does. */
  targetOf(index: number, item: Json): ReturnType<typeof targetOfCall> {
    const scope = this.items ? { ...this.scope, item, index } : this.scope;
    return targetOfCall(this.step, index, { scope, gave: this.#results, skills: this.#skills });
  }
}
