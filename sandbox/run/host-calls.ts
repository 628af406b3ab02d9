/**
 * Serves a run's host calls on the node. Each call is checked against grants and policy, executed,
 * size-limited and reported to the run's listeners. A call continues if its host process dies, and
 * the answer is delivered in the run's next host.
 */

import {
  type Clock,
  checkedCanonicalJson,
  type FetchTerms,
  failure,
  isOutage,
  type Json,
  type Mismatch,
  outageBeforeEffect,
  type Result,
  success,
  type TimerHandle,
  type Timers,
  within,
} from '../../contracts/index.ts';
import { identityOf } from '../../contracts/schemas.ts';
import { STORAGE_READ, WAIT } from '../capabilities/call-table.ts';
import { tracingOfCall } from '../capabilities/capability.ts';
import { httpSpanAttributes } from '../capabilities/http.ts';
import { LiveResponse, type PartSink } from '../capabilities/live-response.ts';
import { modelSpanAttributes } from '../capabilities/llm.ts';
import { guardedCall } from '../policy/policy-check.ts';
import type { PolicyCheckContext } from '../policy/policy-context.ts';
import { principalOf } from '../policy/policy-request.ts';
import { printable, printableFailure } from '../printable.ts';
import { answerBytesOf } from '../protocol/frames.ts';
import { callKeysOf } from './call-keys.ts';
import type { HostCall } from './effect-log.ts';
import { explainDenial } from './explain-denial.ts';
import { canResume, judgeDoubt, writerOf } from './non-idempotent-calls.ts';
import { judgeRepetition } from './repeated-requests.ts';
import { originOf } from './run-diagnostics.ts';
import type { RunRequest } from './run-request.ts';

/** Longer than any run can last. */
const WAIT_MS_MAX = 3_600_000;

/** A result waits this long for a `fetch` that the code has left behind, such as the loser of a race. */
const LEFT_BEHIND_MS = 10_000;

/** `JSON.stringify` escapes only the surrogates that have no partner. */
const ESCAPED_SURROGATE = /\\ud[89a-f]/;

const PATIENCE_MS_MAX = 10_000;

/**
 * Returns how long a call waits for its records to be stored. The run is then held, so that an outage does
 * not use up its time limit. Code that cannot resume from its effect log keeps waiting.
 */
const patienceMsOf = (request: RunRequest): number | undefined =>
  canResume(request) ? Math.min(PATIENCE_MS_MAX, request.resources.wallMs / 2) : undefined;

export class HostCalls {
  readonly gate: PolicyCheckContext;
  egressBytes = 0;
  answerBytes = 0;
  readonly #request: RunRequest;
  readonly #ports: { readonly clock: Clock; readonly timers: Timers };
  readonly #abort = new AbortController();
  /** Descriptions of the calls in flight, by sequence number. */
  readonly #open = new Map<number, string>();
  /** The calls that `fetch` has made, by sequence number. */
  readonly #fetches = new Map<number, { readonly abort: AbortController; readonly key?: string }>();
  readonly #writer: string | undefined;
  readonly #keyOf: ReturnType<typeof callKeysOf>;
  #grace: TimerHandle | undefined;
  #mayCall: Promise<Result<null>> | undefined;

  /** `writer` is set for the single call of a workflow's step. */
  constructor(
    request: RunRequest,
    { clock, timers }: { readonly clock: Clock; readonly timers: Timers },
    writer?: string,
  ) {
    this.#writer = writer;
    const { skill, tenant, policy, correlationId } = request;
    this.#request = request;
    this.#ports = { clock, timers };
    this.#keyOf = callKeysOf(request);
    for (const { answer } of request.resumes?.effects ?? [])
      this.answerBytes += answer?.ok ? jsonBytes(answer.value) : 0;
    this.gate = {
      policy,
      principal: principalOf(skill, tenant),
      correlationId,
      clock,
      timers,
      patienceMs: patienceMsOf(request),
      guards: request.guarding,
    };
  }

  /** Describes the oldest call in flight. */
  get waitsFor(): string | null {
    const [first = null] = this.#open.values();
    return first;
  }

  abort(): void {
    this.#abort.abort();
    this.#grace?.cancel();
  }

  /** Aborts one `fetch` now, or with 0 all of them after a grace period. */
  abortFetch(seq: number): void {
    if (seq > 0) return this.#fetches.get(seq)?.abort.abort();
    this.#grace ??= this.#ports.timers.after(LEFT_BEHIND_MS, () => {
      this.#grace = undefined;
      for (const { abort } of this.#fetches.values()) abort.abort();
    });
  }

  /** With `recorded`, the call is performed only once that has succeeded. `onPart` gets a response as it arrives. */
  async serve(
    made: HostCall,
    recorded?: Promise<Result<null>>,
    onPart?: PartSink,
  ): Promise<{
    readonly result: Result<Json>;
    readonly endWallMs: number;
  }> {
    const { seq, name, args } = made;
    const { skill, tenant, grants, effects, readStorage } = this.#request;
    const idempotencyKey = this.#keyOf(made);
    const writer = this.#writer ?? writerOf(made, this.#request);
    const abort = made.fetch && new AbortController();
    if (abort) this.#fetches.set(seq, { abort, key: idempotencyKey });
    const startWallMs = this.#ports.clock.wallMs();
    const call = {
      name,
      args,
      tenant,
      skill: skill.manifest.name,
      identity: identityOf(skill),
      ...(idempotencyKey === undefined ? {} : { idempotencyKey }),
      ...(writer && { writer }),
      ...(onPart && { live: new LiveResponse(onPart, this.#ports.timers) }),
      signal: abort ? AbortSignal.any([this.#abort.signal, abort.signal]) : this.#abort.signal,
      onEgress: (bytes: number) => {
        this.egressBytes += bytes;
      },
    };
    const begun = { seq, name, startWallMs, detail: subjectOf(args) };
    this.#open.set(seq, `${name} ${begun.detail}`.trim());
    notifyListener(this.#request, ({ onHostCallBegun }) => onHostCallBegun?.(begun));
    const traced = tracingOfCall(this.#request.traceHeaders?.(seq));
    // Guards may take long or refuse the request, and a crash until it is sent must not leave its effect in doubt.
    const isDeferred = name === 'http.request' && this.gate.guards !== undefined && !recorded;
    const served = await (name === WAIT
      ? this.#sleep(args)
      : name === STORAGE_READ && readStorage
        ? readStorage(args[0] ?? null)
        : (isDeferred ? Promise.resolve(success(null)) : this.#allowed(recorded)).then(
            (allowed) => {
              const terms = allowed.ok ? this.#fetchTermsOf(made) : allowed;
              if (!terms.ok) return terms;
              return guardedCall(
                { ...call, ...traced, fetch: terms.value },
                grants,
                isDeferred ? this.#askingBeforeSend(effects) : effects,
                this.gate,
              );
            },
          ));
    this.#open.delete(seq);
    const judged = judgeDoubt(call, served, skill);
    const explained = explainDenial(judged, this.#request.skill.manifest, this.#request.withheld);
    const result = this.#admit(name, printableFailure(explained));
    const endWallMs = this.#ports.clock.wallMs();
    const detail = `${begun.detail} ${result.ok ? '' : result.error.code}`.trim();
    notifyListener(this.#request, ({ onHostCall }) =>
      onHostCall?.({
        ...begun,
        endWallMs,
        ok: result.ok,
        ...(!result.ok && { error: result.error }),
        detail,
        attributes: {
          ...modelSpanAttributes(name, args, result),
          ...httpSpanAttributes(name, result),
        },
      }),
    );
    return { result, endWallMs };
  }

  /** Fails with EFFECT_UNKNOWN for a retry that must not be sent. */
  #fetchTermsOf({ fetch, args }: HostCall): Result<FetchTerms | undefined> {
    const request = this.#request;
    if (!fetch?.repeats) return success(fetch ? {} : request.fetch);
    const { seq } = fetch.repeats;
    // The URL may hold a secret that the skill has read.
    const shown = request.grants.secret?.reveal ? { url: 'a request' } : args[0];
    const {
      warning: message,
      refusal,
      keepsKey,
    } = judgeRepetition(request.skill, shown, fetch.repeats);
    notifyListener(request, ({ effects }) =>
      effects.log?.({ level: 'warn', message, ...originOf(request) }),
    );
    // The first request may have been made before the run resumed.
    const key = this.#fetches.get(seq)?.key ?? (request.task && `${request.task}/${seq}`);
    return refusal ?? success({ key: keepsKey && key });
  }

  /** Returns effects whose HTTP client sends a request only once the run has allowed the call. */
  #askingBeforeSend(effects: RunRequest['effects']): RunRequest['effects'] {
    const { http } = effects;
    if (!http) return effects;
    const send: typeof http.send = async (request) => {
      const allowed = await this.#allowed(undefined);
      return allowed.ok ? http.send(request) : { kind: 'refused', error: allowed.error, bytes: 0 };
    };
    return { ...effects, http: { ...http, send } };
  }

  async #allowed(recorded: Promise<Result<null>> | undefined): Promise<Result<null>> {
    this.#mayCall ??= this.#request.beforeCalls?.() ?? Promise.resolve(success(null));
    const stored = this.#mayCall.then((allowed) => (allowed.ok && recorded) || allowed);
    const { patienceMs, timers } = this.gate;
    const allowed = await (patienceMs === undefined ? stored : within(timers, patienceMs, stored));
    if (allowed === 'late') return outageBeforeEffect("the run's event history cannot be written");
    return !allowed.ok && isOutage(allowed.error)
      ? outageBeforeEffect(allowed.error.message)
      : allowed;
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
   * Replaces an answer that the effect log cannot store with a failure: one that is not well-formed
   * text, or one past the limit on the total size.
   */
  #admit(name: string, result: Result<Json>): Result<Json> {
    const json = (result.ok && JSON.stringify(result.value)) || '';
    if (result.ok && ESCAPED_SURROGATE.test(json)) {
      const checked = checkedCanonicalJson(result.value, 'answer');
      if (!checked.ok) {
        const { found, pointer = '/' } = checked.error.details as Partial<Mismatch>;
        const reason = printable(`its answer has ${found} at ${pointer}`, 300);
        return failure('SERVICE_REFUSED', { service: name, reason });
      }
    }
    this.answerBytes += Buffer.byteLength(json);
    const limit = answerBytesOf(this.#request);
    if (this.answerBytes <= limit) return result;
    return failure('HOST_CALLS_EXCEEDED', { limit, unit: 'bytes of answers' });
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
