/** The host calls of workflows. They execute no code of the package, so the pool serves them without a host. */
import type { ActorContext } from '../../kernel/index.ts';
import { DirectCall, type HaltCheck, type RunRequest } from '../../sandbox/index.ts';
import type { Execution, Invocation } from '../execution.ts';
import { executeCall } from './execute-call.ts';
import { type SkillPoolArgs, subjectOf } from './pool-state.ts';

/** A call may be stopped while it is being prepared, before it has a `DirectCall`. */
type Stop = (call: DirectCall) => void;

export class DirectCalls {
  readonly #open = new Map<Invocation, (stop: Stop) => void>();

  execute(pool: SkillPoolArgs, invocation: Invocation, ctx: ActorContext): Promise<Execution> {
    const { skill, tenant } = invocation;
    const { system } = ctx;
    const early: Stop[] = [];
    this.#open.set(invocation, (stop) => early.push(stop));
    const run = (request: RunRequest) => {
      const call = new DirectCall(request, system);
      this.#open.set(invocation, (stop) => stop(call));
      for (const stop of early) stop(call);
      return call.run();
    };
    const request = { ...invocation, policyGeneration: pool.policyGeneration?.() ?? 0 };
    const runner = Promise.resolve({ ok: true, value: run } as const);
    return executeCall({ ...pool, skill, tenant }, request, runner, ctx).finally(() =>
      this.#open.delete(invocation),
    );
  }

  /** Aborts the calls whose tasks start with a prefix. */
  abort(prefix: string): void {
    for (const [{ task }, apply] of this.#open)
      if (task?.startsWith(prefix)) apply((call) => call.abort());
  }

  halt(judge: HaltCheck): void {
    for (const [{ skill, tenant }, apply] of this.#open) {
      const error = judge(subjectOf(skill, tenant));
      if (error) apply((call) => call.halt(error));
    }
  }
}
