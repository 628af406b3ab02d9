/**
 * Executes a host call of a workflow on the node, without a sandbox host. The effect log is that of the
 * package's `performHostCall`, through which a replay reads it.
 */
import { hash } from 'node:crypto';
import {
  type Clock,
  canonicalJson,
  type Json,
  NO_USAGE,
  type Result,
  type SkeinError,
  type Timers,
} from '../../contracts/index.ts';
import { CALLS, type CapabilityName } from '../capabilities/call-table.ts';
import { type NextRequest, withBodyOf } from '../capabilities/redirects.ts';
import { guardedStart } from '../policy/policy-check.ts';
import { mustWait } from './call-hold.ts';
import { EffectRecorder } from './effect-log.ts';
import { HostCalls } from './host-calls.ts';
import { deliveredValue, withKeyOrder } from './key-order.ts';
import { CALL_DEADLINE_PASSED, type RunReport, type RunRequest } from './run-request.ts';
import { limitFailure } from './run-result.ts';

interface Ports {
  readonly clock: Clock;
  readonly timers: Timers;
}

/** One host call, with the redirects that it follows. The request's input is `{ name, args }`. */
export class DirectCall {
  readonly #request: RunRequest;
  readonly #ports: Ports;
  readonly #calls: HostCalls;
  readonly #recorder: EffectRecorder;
  readonly #stopped = Promise.withResolvers<Result<never>>();
  #served = 0;
  #held: { readonly seq: number; readonly error: SkeinError } | undefined;

  constructor(request: RunRequest, ports: Ports) {
    this.#request = request;
    this.#ports = ports;
    const { correlationId, task } = request;
    this.#calls = new HostCalls(request, ports, task && `${correlationId} ${task}`);
    this.#recorder = new EffectRecorder(request.resumes?.effects);
  }

  /** Closes the call's connection. Its result then tells whether the request had left. */
  abort(): void {
    this.#calls.abort();
  }

  /** Ends the call at once with this error. */
  halt(error: SkeinError): void {
    this.#stopped.resolve({ ok: false, error });
    this.abort();
  }

  /** Never rejects. */
  async run(): Promise<RunReport> {
    const { clock, timers } = this.#ports;
    const { resources, seed, startWallMs, timeLeftMs = Infinity } = this.#request;
    const startMs = clock.monotonicMs();
    const deadline = timers.after(Math.min(timeLeftMs, resources.wallMs), () =>
      this.halt(
        timeLeftMs < resources.wallMs
          ? CALL_DEADLINE_PASSED
          : limitFailure('wall', resources).error,
      ),
    );
    const result = await Promise.race([this.#stopped.promise, this.#follow()]);
    deadline.cancel();
    const json = result.ok ? canonicalJson(result.value) : '';
    return {
      result,
      ...(result.ok && { outputHash: hash('sha256', json) }),
      limitTouched: false,
      tape: withKeyOrder(this.#request, this.#recorder.tape(seed, startWallMs, this.#held)),
      usage: {
        ...NO_USAGE,
        wallMs: clock.monotonicMs() - startMs,
        hostCalls: this.#served,
        egressBytes: this.#calls.egressBytes,
        outputBytes: Buffer.byteLength(json),
      },
    };
  }

  async #follow(): Promise<Result<Json>> {
    const permitted = await guardedStart('run', this.#calls.gate);
    if (!permitted.ok) return permitted;
    const given = this.#request.input as { readonly name: string; readonly args: Json[] };
    const { name } = given;
    let args = argumentsOf(name, given.args);
    for (let seq = 1; ; seq++) {
      const answer = await this.#answer(seq, name, args);
      if (!answer.ok) return answer;
      const { next } = (name === 'http.request' ? answer.value : {}) as { next?: NextRequest };
      if (!next) return { ok: true, value: deliveredValue(this.#request, answer.value) };
      args = [withBodyOf(given.args[0], next) as Json];
    }
  }

  async #answer(seq: number, name: string, args: readonly Json[]): Promise<Result<Json>> {
    const inherited = this.#request.resumes?.effects[seq - 1]?.answer;
    if (inherited) return inherited;
    const call = { seq, name, args };
    this.#recorder.called(call);
    this.#served++;
    const { fetch, onPart } = this.#request;
    const { result, endWallMs } = await this.#calls.serve(call, undefined, fetch?.isLive && onPart);
    if (!result.ok && mustWait(call, result.error)) this.#held = { seq, error: result.error };
    else this.#recorder.answered(seq, result, Math.floor(endWallMs));
    return result;
  }
}

/** Pads or cuts the arguments to the number that the call takes, as a skill's `ctx` does. */
function argumentsOf(name: string, given: readonly Json[]): readonly Json[] {
  const [capability, method = ''] = name.split('.');
  const calls: Readonly<Record<string, readonly number[]>> = CALLS[capability as CapabilityName];
  const [least = 0, most = 0] = calls[method] ?? [];
  const length = Math.min(most, Math.max(least, given.length));
  return Array.from({ length }, (_, at) => given[at] ?? null);
}
