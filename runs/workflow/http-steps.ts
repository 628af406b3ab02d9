/** What the HTTP requests of a workflow need beyond other host calls: they can be aborted, and repeated in doubt. */
import type { skillPoolActor } from '../../actors/index.ts';
import {
  isSafeMethod,
  type Json,
  LIMITS,
  type Result,
  success,
  type TimerHandle,
} from '../../contracts/index.ts';
import type { RefOf } from '../../kernel/index.ts';
import { judgeRepetition } from '../../sandbox/index.ts';
import type { CallTarget } from '../engine/live-step.ts';
import type { RunContext } from '../engine/run-context.ts';
import { codeOf } from './definition.ts';
import type { Command, CommandOptions } from './guest-output.ts';
import { warn } from './warnings.ts';

/** After a cancellation, a request that changes something may still finish, so that clean-up knows its result. */
const GRACE_MS = LIMITS.skillWallMs;

export const isHttpRequest = ({ kind, target }: Command): boolean =>
  kind === 'host' && target === 'http.request';

const requestOf = ({ input }: Command) =>
  (input as readonly ({ readonly method?: string } | null)[] | null)?.[0];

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
    const { args, record } = this.#run;
    const target = { ...given, isAborted: () => this.#aborted.has(step) };
    if (!fetch) return success(target);
    const { repeats } = fetch;
    // An operator who retries the run has checked the effect.
    const isChecked = (record.retriedAtMs ?? 0) > (record.steps.get(step)?.startedAtMs ?? 0);
    if (!repeats || isChecked) return success({ ...target, fetch: {} });
    const verdict = judgeRepetition(codeOf(args), requestOf(command), repeats);
    warn(this.#run, verdict.warning);
    const first = step.replace(/\d+$/, String(repeats.seq));
    const key = verdict.keepsKey && `${args.runId}/${first}/0/1`;
    return verdict.refusal ?? success({ ...target, fetch: { key } });
  }

  /** Ends a request whose result is no longer wanted. `isAborted`: the code has aborted its signal. */
  abandon(step: string, command: Command, isAborted: boolean): void {
    const { system, args } = this.#run;
    const abort = (): void => {
      this.#aborted.add(step);
      system.tell(args.pool as RefOf<typeof skillPoolActor>, 'giveUp', `${args.runId}/${step}`);
    };
    if (isAborted || isSafeMethod(requestOf(command)?.method)) abort();
    else this.#graceTimers.set(step, system.timers.after(GRACE_MS, abort));
  }

  /** Forgets a step that has ended. Returns whether it failed because its grace period had passed. */
  end(step: string, result: Result<Json>): boolean {
    this.#graceTimers.get(step)?.cancel();
    const [hadGrace, wasAborted] = [this.#graceTimers.delete(step), this.#aborted.delete(step)];
    return hadGrace && wasAborted && !result.ok && result.error.code === 'EGRESS_FAILED';
  }

  release(): void {
    for (const timer of this.#graceTimers.values()) timer.cancel();
  }
}
