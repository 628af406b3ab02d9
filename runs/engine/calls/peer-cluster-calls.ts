/**
 * Calls that a peer cluster executes as runs of its own. The event history records how many of
 * their events have been received, and each poll asks for the rest. Events are therefore recorded
 * in order and exactly once, across restarts and lost or duplicated messages. A restart never fails
 * such a call: polling simply resumes. While the peer cluster is unreachable or its run is
 * suspended, the local run is suspended too.
 */

import { failedWith, hashOf } from '../../../actors/index.ts';
import { NO_USAGE, type Result, type SkeinError, skeinError } from '../../../contracts/index.ts';
import { traceOfAttempt } from '../../history/run-trace.ts';
import { unknownPeer } from '../../plan/remote-steps.ts';
import { termsNow } from '../run/run-args.ts';
import type { RunContext } from '../run/run-context.ts';
import { invocationOf } from './attempt.ts';
import { taskOf } from './call-identity.ts';
import type { LiveCall } from './live-step.ts';
import type { Forward, ForwardReply } from './remote-protocol.ts';

/** The polling interval is a quarter of the time waited so far, within these bounds. */
const POLL_MS_MIN = 500;
const POLL_MS_MAX = 600_000;
/**
 * The maximum number of events accepted for one call, so that a peer cluster cannot fill the
 * journal.
 */
const EVENTS_MAX = 50_000;

/** Every run stops its forwarding, and the default reason would capture a stack trace each time. */
const STOPPED = new DOMException('the run stopped polling', 'AbortError');

/** Polls the forwarded calls of one incarnation of a run. */
export class Forwarding {
  readonly #run: RunContext;
  readonly #stopped = new AbortController();

  constructor(run: RunContext) {
    this.#run = run;
  }

  /** Stops polling in this incarnation of the run. The remote runs continue. */
  stop(): void {
    this.#stopped.abort(STOPPED);
  }

  /** Starts or resumes a call whose start has been recorded. */
  poll(call: LiveCall): void {
    if (this.#stopped.signal.aborted) return;
    const run = this.#run;
    const { correlationId, tenant, terms, peers } = run.args;
    const place = { step: call.step.id, call: call.call };
    const { forwarded, state } = run.recordOf(place.step, place.call) ?? {};
    const { spanId = correlationId.slice(-16) } =
      traceOfAttempt(call.trace, place, call.attempt) ?? {};
    const { callLeftMs: wallMs } = run.budget;
    const budget = { ...forwarded?.budget, ...(wallMs < Infinity ? { wallMs } : {}) };
    const forward: Forward = {
      peer: call.skill.peer ?? '',
      task: taskOf(call, place.step, place.call),
      tenant,
      ceilings: termsNow(run.args).ceilings,
      via: terms.origin?.via ?? [],
      trace: { correlationId, spanId },
      call,
      budget,
      isLook: state === 'waiting',
      after: forwarded?.heard ?? 0,
      again: forwarded?.isOver ?? false,
    };
    const ask = async (): Promise<Result<ForwardReply> | SkeinError> =>
      (await run.calls.beforeEffect(call)) ??
      (await peers?.()?.forward(forward, this.#stopped.signal)) ??
      unknownPeer(forward.peer);
    run.after(ask(), (reply) => {
      // The next incarnation of the run repeats this poll.
      if (this.#stopped.signal.aborted) return;
      if (!('ok' in reply)) run.calls.onAttemptDone(call, reply);
      else if (!reply.ok) this.#fail(call, reply.error);
      else if (reply.value.kind === 'news') this.#onProgress(call, forward, reply.value);
      else this.#onUnreachable(call, reply.value);
    });
  }

  #onProgress(
    call: LiveCall,
    { peer, after }: Forward,
    news: Extract<ForwardReply, { kind: 'news' }>,
  ): void {
    const run = this.#run;
    const { events, restsMs, end } = news;
    const place = { step: call.step.id, call: call.call, peer };
    if (after + events.length > EVENTS_MAX) {
      const reason = `the remote run has more than ${EVENTS_MAX} events`;
      return this.#fail(call, skeinError('FORWARD_UNKNOWN', { peer, reason }));
    }
    const wait = this.#waitOf(call);
    if (wait && (wait.isAway || events.length > 0 || restsMs === undefined))
      run.emit({ type: 'peer.reached', ...place });
    for (const [at, event] of events.entries())
      run.emit({ type: 'peer.event', ...place, run: news.run, position: after + at + 1, event });
    if (!end && restsMs === undefined) return this.poll(call);
    if (!end)
      return this.#wait(call, { reason: 'the remote run is suspended', isAway: false }, restsMs);
    const { result, signed } = end;
    const usage = { ...NO_USAGE, ...end.usage, wallMs: Math.max(0, run.nowMs - call.startWallMs) };
    const made = result.ok ? { outputHash: hashOf(result.value), peer: signed } : {};
    const { seed, startWallMs } = invocationOf(call);
    const tape = { seed, startWallMs, effects: [] };
    run.calls.onAttemptDone(call, {
      result,
      usage,
      tape,
      limitTouched: false,
      thread: '',
      ...made,
    });
  }

  #onUnreachable(
    call: LiveCall,
    { reason, patienceMs }: Extract<ForwardReply, { kind: 'away' }>,
  ): void {
    const wait = this.#waitOf(call);
    const leftMs = patienceMs - (wait?.isAway ? this.#run.nowMs - wait.sinceMs : 0);
    if (leftMs > 0) return this.#wait(call, { reason, isAway: true }, leftMs);
    const why = `the peer cluster has not responded for ${patienceMs / 1_000} s: ${reason}`;
    this.#fail(call, skeinError('FORWARD_UNKNOWN', { peer: call.skill.peer ?? '', reason: why }));
  }

  #wait(call: LiveCall, why: { reason: string; isAway: boolean }, mostMs = POLL_MS_MAX): void {
    const { nowMs } = this.#run;
    const before = this.#waitOf(call);
    const sinceMs = before?.isAway === why.isAway ? before.sinceMs : nowMs;
    const usualMs = Math.min((nowMs - sinceMs) / 4, POLL_MS_MAX);
    // The lower bound keeps a peer cluster from forcing constant polling by claiming that its run
    // is about to resume.
    const inMs = Math.max(POLL_MS_MIN, usualMs / 10, Math.min(usualMs, mostMs));
    const times = { sinceMs, untilMs: Math.ceil(nowMs + inMs) };
    this.#run.calls.waitFor(call, { kind: 'peer', peer: call.skill.peer ?? '', ...why, ...times });
  }

  #waitOf({ step, call }: LiveCall) {
    const { state, waitsFor } = this.#run.recordOf(step.id, call) ?? {};
    return state === 'waiting' && waitsFor?.kind === 'peer' ? waitsFor : undefined;
  }

  #fail(call: LiveCall, error: SkeinError): void {
    this.#run.calls.onAttemptDone(call, failedWith(error, invocationOf(call)));
  }
}
