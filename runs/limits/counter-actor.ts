/** The virtual actor that counts the permits of one dependency. */
import { hashOf } from '../../actors/index.ts';
import { defineVirtualActor, INTERNAL_ACCESS, type VirtualActors } from '../../cluster/index.ts';
import { failure, type Result, success } from '../../contracts/index.ts';
import type { Dependency } from './dependency.ts';
import { newCounterState, PermitCounter } from './permit-counter.ts';
import type { PermitAnswer, PermitReport } from './permit-messages.ts';
import type { CounterRows } from './start-times.ts';

/** The actor type that counts the permits of tools and hosts. */
export const PERMITS_KIND = 'skein-call-permits';
const ASK_MS = 5_000;

const counterActor = () =>
  defineVirtualActor({
    kind: PERMITS_KIND,
    pipelined: true,
    initial: newCounterState,
    receive: {
      report: (state, report: PermitReport, ctx) =>
        new PermitCounter(state, ctx.storage as CounterRows, ctx.clock.wallMs(), report).decide(),
    },
  });

/** Sends reports to the counters. Most nodes never need one, so the actor type is registered on first use. */
export class PermitCounters {
  readonly #virtual: () => VirtualActors | undefined;
  readonly #actor = counterActor();
  #registered: Promise<Result<unknown>> | undefined;

  /** `virtual` returns undefined until the node has started. */
  constructor(virtual: () => VirtualActors | undefined) {
    this.#virtual = virtual;
  }

  /** Fails if the counter cannot be reached. */
  readonly report = async (
    { owner, name }: Dependency,
    report: PermitReport,
  ): Promise<Result<PermitAnswer>> => {
    const virtual = this.#virtual();
    if (!virtual) return failure('OVERLOADED', { reason: 'the node is starting' });
    this.#registered ??= virtual.registerAs(this.#actor, INTERNAL_ACCESS);
    const registered = await this.#registered;
    if (!registered.ok) {
      this.#registered = undefined;
      return registered;
    }
    // Stored counters depend on this formula.
    const counter = virtual.get(this.#actor, hashOf([owner, name]).slice(0, 32));
    const answer = await counter.ask('report', report, { timeoutMs: ASK_MS });
    return answer.kind === 'answered' ? success(answer.value) : { ok: false, error: answer.error };
  };
}
