/**
 * Serves a run's host calls on the node. Each call is checked against grants and policy, executed,
 * size-limited and reported to the run's listeners. A call continues if its host process dies, and
 * the answer is delivered in the run's next host.
 */

import {
  type Clock,
  failure,
  type Json,
  type Result,
  success,
  type Timers,
} from '../../contracts/index.ts';
import { identityOf } from '../../contracts/schemas.ts';
import { WAIT } from '../capabilities/call-table.ts';
import { NOT_GRANTED } from '../capabilities/dispatch.ts';
import { modelSpanAttributes } from '../capabilities/llm.ts';
import { explainEgressRefusal } from '../egress/egress.ts';
import { guardedCall, type PolicyCheckContext } from '../policy/policy-check.ts';
import { principalOf } from '../policy/policy-request.ts';
import { printable, printableFailure } from '../printable.ts';
import { ANSWER_BYTES_TOTAL, type CallFrame } from '../protocol/frames.ts';
import type { RunRequest } from './run-request.ts';

/** Longer than any run can last. */
const WAIT_MS_MAX = 3_600_000;

export class HostCalls {
  readonly gate: PolicyCheckContext;
  egressBytes = 0;
  readonly #request: RunRequest;
  readonly #ports: { readonly clock: Clock; readonly timers: Timers };
  readonly #abort = new AbortController();
  /** Descriptions of the calls in flight, by sequence number. */
  readonly #open = new Map<number, string>();
  #mayCall: Promise<Result<null>> | undefined;
  #answerBytes = 0;

  constructor(
    request: RunRequest,
    { clock, timers }: { readonly clock: Clock; readonly timers: Timers },
  ) {
    const { skill, tenant, policy, correlationId } = request;
    this.#request = request;
    this.#ports = { clock, timers };
    this.gate = { policy, principal: principalOf(skill, tenant), correlationId, clock, timers };
  }

  /** Describes the oldest call in flight. */
  get waitsFor(): string | null {
    const [first = null] = this.#open.values();
    return first;
  }

  abort(): void {
    this.#abort.abort();
  }

  async serve({ seq, name, args }: CallFrame): Promise<{
    readonly result: Result<Json>;
    readonly endWallMs: number;
  }> {
    const { skill, tenant, grants, effects, task } = this.#request;
    const startWallMs = this.#ports.clock.wallMs();
    const call = {
      name,
      args,
      tenant,
      skill: skill.manifest.name,
      identity: identityOf(skill),
      ...(task === undefined ? {} : { idempotencyKey: `${task}/${seq}` }),
      signal: this.#abort.signal,
      onEgress: (bytes: number) => {
        this.egressBytes += bytes;
      },
    };
    const begun = { seq, name, startWallMs, detail: subjectOf(args) };
    this.#open.set(seq, `${name} ${begun.detail}`.trim());
    notifyListener(this.#request, ({ onHostCallBegun }) => onHostCallBegun?.(begun));
    const served = await (name === WAIT
      ? this.#sleep(args)
      : this.#allowed().then((allowed) =>
          allowed.ok ? guardedCall(call, grants, effects, this.gate) : allowed,
        ));
    this.#open.delete(seq);
    const result = this.#limitSize(printableFailure(this.#explainDenial(served)));
    const endWallMs = this.#ports.clock.wallMs();
    const detail = `${begun.detail} ${result.ok ? '' : result.error.code}`.trim();
    notifyListener(this.#request, ({ onHostCall }) =>
      onHostCall?.({
        ...begun,
        endWallMs,
        ok: result.ok,
        detail,
        attributes: modelSpanAttributes(name, args, result),
      }),
    );
    return { result, endWallMs };
  }

  #allowed(): Promise<Result<null>> {
    this.#mayCall ??= this.#request.beforeCalls?.() ?? Promise.resolve(success(null));
    return this.#mayCall;
  }

  /** Resolves after the given delay. The run's wall-clock limit ends a wait that is too long. */
  #sleep([ms]: readonly Json[]): Promise<Result<Json>> {
    if (typeof ms !== 'number' || !(ms >= 0))
      return Promise.resolve(
        failure('HOST_CALL_INVALID', {
          capability: 'timer',
          reason: 'the delay must be a non-negative number of milliseconds',
        }),
      );
    const { timers } = this.#ports;
    const { signal } = this.#abort;
    return new Promise((resolve) => {
      const timer = timers.after(Math.min(ms, WAIT_MS_MAX), () => resolve(success(null)));
      signal.addEventListener('abort', () => timer.cancel(), { once: true });
    });
  }

  /**
   * Extends a denial to name what withholds the grant: the manifest, the plan, the resource limits
   * or a test.
   */
  #explainDenial(served: Result<Json>): Result<Json> {
    if (served.ok) return served;
    const { manifest } = this.#request.skill;
    if (served.error.code === 'EGRESS_REFUSED') return explainEgressRefusal(served, manifest);
    if (served.error.code !== 'CAPABILITY_DENIED') return served;
    const { capability, reason: deniedBecause } = served.error.details as {
      readonly capability: string;
      readonly reason: string;
    };
    if (deniedBecause !== NOT_GRANTED) return served;
    const { withheld = {}, skill } = this.#request;
    const isAsked = Object.hasOwn(skill.manifest.capabilities ?? {}, capability);
    const unasked = 'skill.json does not request it in `capabilities`';
    const reason = isAsked ? withheld[capability] : unasked;
    return reason === undefined ? served : failure('CAPABILITY_DENIED', { capability, reason });
  }

  /**
   * Limits the total size of answers, because the effect log stores them all. Past the limit, the
   * answer is a failure.
   */
  #limitSize(result: Result<Json>): Result<Json> {
    this.#answerBytes += result.ok ? jsonBytes(result.value) : 0;
    if (this.#answerBytes <= ANSWER_BYTES_TOTAL) return result;
    return failure('HOST_CALLS_EXCEEDED', { limit: ANSWER_BYTES_TOTAL, unit: 'bytes of answers' });
  }
}

/**
 * Calls a listener. Listeners handle data from a skill, so an exception in one must not crash the
 * node.
 */
export function notifyListener(request: RunRequest, listener: (request: RunRequest) => void): void {
  try {
    listener(request);
  } catch {
    // A listener reports its own failures.
  }
}

export const jsonBytes = (value: Json | undefined): number =>
  value === undefined ? 0 : Buffer.byteLength(JSON.stringify(value));

function subjectOf([subject]: readonly Json[]): string {
  const { url, model, channel } = Object(subject) as Readonly<Record<string, Json>>;
  const about = url ?? model ?? channel ?? subject;
  return typeof about === 'string' ? printable(about, 200) : '';
}
