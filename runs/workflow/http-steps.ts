/** What the HTTP requests of a workflow need beyond other host calls: they can be aborted, and repeated in doubt. */

import { isOnce, type skillPoolActor } from '../../actors/index.ts';
import {
  hasIdempotencyKey,
  isSafeMethod,
  type Json,
  LIMITS,
  type Result,
  type SkeinError,
  success,
  type TimerHandle,
} from '../../contracts/index.ts';
import type { RefOf } from '../../kernel/index.ts';
import { judgeRepetition } from '../../sandbox/index.ts';
import { taskOf } from '../engine/calls/call-identity.ts';
import type { CallTarget, LiveCall } from '../engine/calls/live-step.ts';
import type { RunContext } from '../engine/run/run-context.ts';
import { isLost } from '../history/run-record.ts';
import { codeOf } from './definition.ts';
import type { Command, CommandOptions } from './guest-output.ts';
import { warn } from './warnings.ts';

/** After a cancellation, a request that changes something may still finish, so that clean-up knows its result. */
const GRACE_MS = LIMITS.skillWallMs;
const CHECK_MS = 1_000;
const CUT_OFF_RETRY = { attempts: 3, minMs: 500 };
const NOT_REPEATED =
  "a response was cut off, and its request was not sent again; to allow that, declare effects: 'idempotent' in the workflow, or set an Idempotency-Key header";

export const isHttpRequest = ({ kind, target }: Command): boolean =>
  kind === 'host' && target === 'http.request';

const requestOf = ({ input }: Command) =>
  (
    input as
      | readonly ({ readonly method?: string; readonly headers?: Record<string, Json> } | null)[]
      | null
  )?.[0];

export class HttpSteps {
  readonly #run: RunContext;
  readonly #aborted = new Set<string>();
  readonly #graceTimers = new Map<string, TimerHandle>();

  constructor(run: RunContext) {
    this.#run = run;
  }

  /** Completes the target of a request. Fails with EFFECT_UNKNOWN for a retry that must not be sent. */
  prepare(
    step: string,
    command: Command,
    { fetch }: CommandOptions,
    given: CallTarget,
  ): Result<CallTarget> {
    const { args } = this.#run;
    const afterFailure: CallTarget['afterFailure'] = (call, error) =>
      this.#run.record.workflow?.received.has(step) ? this.#cutOff(call, error, command) : call;
    const target = { ...given, afterFailure, isAborted: () => this.#aborted.has(step) };
    if (!fetch) return success(target);
    const { repeats, isLive } = fetch;
    // An operator who retries the run has checked the effect.
    if (!repeats || this.isRetried(step)) return success({ ...target, fetch: { isLive } });
    const verdict = judgeRepetition(codeOf(args), requestOf(command), repeats);
    warn(this.#run, verdict.warning);
    const first = step.replace(/\d+$/, String(repeats.seq));
    const key = verdict.keepsKey && `${taskOf(this.#run.record.started, first, 0)}/1`;
    return verdict.refusal ?? success({ ...target, fetch: { key, isLive } });
  }

  /** A client library retries a request only until its response begins, so from then on the engine does. */
  #cutOff(call: LiveCall, error: SkeinError, command: Command): LiveCall {
    if (error.code !== 'EGRESS_FAILED' && !isLost(error)) return call;
    const { skill, step } = call;
    if (isOnce(skill) && !hasIdempotencyKey(requestOf(command)?.headers)) {
      warn(this.#run, NOT_REPEATED);
      return call;
    }
    const manifest = { ...skill.manifest, effects: 'idempotent' } as const;
    return { ...call, skill: { ...skill, manifest }, step: { ...step, retry: CUT_OFF_RETRY } };
  }

  /** Returns whether the run has been retried since it issued this step. */
  isRetried(step: string): boolean {
    const { retriedAtMs = 0, steps } = this.#run.record;
    return retriedAtMs > (steps.get(step)?.startedAtMs ?? 0);
  }

  /** Ends a request whose result is no longer wanted. `isAborted`: the code has aborted its signal. */
  abandon(step: string, command: Command, isAborted: boolean): void {
    if (isAborted && this.#run.recordOf(step, 0)?.state === 'waiting')
      warn(
        this.#run,
        'a request was aborted while it awaited approval; give its client a timeout that leaves time to approve',
      );
    const isAnswered = this.#run.record.workflow?.received.has(step);
    if (isAborted || isAnswered || isSafeMethod(requestOf(command)?.method)) this.#abort(step);
    else this.limit(step);
  }

  /** Aborts a request after a grace period, which starts again while it is queued or awaits approval. */
  limit(step: string): void {
    if (this.#graceTimers.has(step)) return;
    const isSending = (): boolean => this.#run.recordOf(step, 0)?.state === 'running';
    const check = (sentForMs: number): void => {
      if (sentForMs > GRACE_MS) return this.#abort(step);
      const next = (): void => check(isSending() ? sentForMs + CHECK_MS : 0);
      this.#graceTimers.set(step, this.#run.system.timers.after(CHECK_MS, next));
    };
    check(0);
  }

  #abort(step: string): void {
    const { system, args } = this.#run;
    this.#aborted.add(step);
    system.tell(args.pool as RefOf<typeof skillPoolActor>, 'giveUp', `${args.runId}/${step}`);
  }

  /** Forgets a step that has ended. Returns whether it failed because its grace period had passed. */
  end(step: string, result: Result<Json>): boolean {
    this.#graceTimers.get(step)?.cancel();
    const [hadGrace, wasAborted] = [this.#graceTimers.delete(step), this.#aborted.delete(step)];
    return hadGrace && wasAborted && !result.ok && result.error.code === 'EGRESS_FAILED';
  }

  /** Aborts the requests of an incarnation that has ended. */
  release(open: readonly string[]): void {
    for (const step of open) this.#abort(step);
    for (const timer of this.#graceTimers.values()) timer.cancel();
  }
}
