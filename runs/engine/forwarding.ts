/**
 * Calls that another cluster makes, as runs of its own. The record says how many of their events were heard, and each question asks for those after
 * them: so they are on the record in order and once, whichever life of the run asks and whatever was lost or repeated on the way. A call is never
 * cut off: its next life goes on listening. While the peer is away, or its run only waits, the run here needs no process either.
 */

import { failedWith, hashOf } from '../../actors/index.ts';
import { NO_USAGE, type Result, type SkeinError, skeinError } from '../../contracts/index.ts';
import { traceOfAttempt } from '../history/run-trace.ts';
import { unknownPeer } from '../plan/remote-steps.ts';
import { invocationOf } from './attempt.ts';
import type { LiveCall } from './live-step.ts';
import type { Forward, Heard } from './remote-protocol.ts';
import { termsNow } from './run-args.ts';
import type { RunContext } from './run-context.ts';

/** Between two looks: a quarter of what was waited so far, within these. */
const LOOK_MS_MIN = 500;
const LOOK_MS_MAX = 600_000;
/** Of one call: no peer fills the journal. */
const HEARD_MAX = 50_000;

/** The calls of one life of a run that peers make. */
export class Forwarding {
  readonly #run: RunContext;
  readonly #left = new AbortController();

  constructor(run: RunContext) {
    this.#run = run;
  }

  /** Nobody listens in this life of the run any more. The peers go on. */
  leave(): void {
    this.#left.abort();
  }

  /** Begins a call that is on the record, or goes on with it. */
  goOn(call: LiveCall): void {
    if (this.#left.signal.aborted) return;
    const run = this.#run;
    const { runId, correlationId, tenant, terms, peers } = run.args;
    const place = { step: call.step.id, call: call.call };
    const { forwarded, state } = run.recordOf(place.step, place.call) ?? {};
    const { spanId = correlationId.slice(-16) } =
      traceOfAttempt(call.trace, place, call.attempt) ?? {};
    const { callLeftMs: wallMs } = run.budget;
    const budget = { ...forwarded?.budget, ...(wallMs < Infinity ? { wallMs } : {}) };
    const forward: Forward = {
      peer: call.skill.peer ?? '',
      task: `${runId}/${place.step}/${place.call}`,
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
    const ask = async (): Promise<Result<Heard> | SkeinError> =>
      (await run.beforeEffect(call)) ??
      (await peers?.()?.forward(forward, this.#left.signal)) ??
      unknownPeer(forward.peer);
    run.after(ask(), (heard) => {
      // The next life of the run asks the same.
      if (this.#left.signal.aborted) return;
      if (!('ok' in heard)) run.answered(call, heard);
      else if (!heard.ok) this.#fail(call, heard.error);
      else if (heard.value.kind === 'news') this.#hear(call, forward, heard.value);
      else this.#miss(call, heard.value);
    });
  }

  #hear(call: LiveCall, { peer, after }: Forward, news: Extract<Heard, { kind: 'news' }>): void {
    const run = this.#run;
    const { events, restsMs, end } = news;
    const place = { step: call.step.id, call: call.call, peer };
    if (after + events.length > HEARD_MAX) {
      const reason = `its run has more than ${HEARD_MAX} events`;
      return this.#fail(call, skeinError('FORWARD_UNKNOWN', { peer, reason }));
    }
    const wait = this.#waitOf(call);
    if (wait && (wait.isAway || events.length > 0 || restsMs === undefined))
      run.emit({ type: 'peer.reached', ...place });
    for (const [at, event] of events.entries())
      run.emit({ type: 'peer.event', ...place, run: news.run, position: after + at + 1, event });
    if (!end && restsMs === undefined) return this.goOn(call);
    if (!end) return this.#wait(call, { reason: 'its run there waits', isAway: false }, restsMs);
    const { result, signed } = end;
    const usage = { ...NO_USAGE, ...end.usage, wallMs: Math.max(0, run.nowMs - call.startWallMs) };
    const made = result.ok ? { outputHash: hashOf(result.value), peer: signed } : {};
    const { seed, startWallMs } = invocationOf(call);
    const tape = { seed, startWallMs, effects: [] };
    run.answered(call, { result, usage, tape, limitTouched: false, thread: '', ...made });
  }

  #miss(call: LiveCall, { reason, patienceMs }: Extract<Heard, { kind: 'away' }>): void {
    const wait = this.#waitOf(call);
    const leftMs = patienceMs - (wait?.isAway ? this.#run.nowMs - wait.sinceMs : 0);
    if (leftMs > 0) return this.#wait(call, { reason, isAway: true }, leftMs);
    const why = `it has not answered for ${patienceMs / 1_000} s: ${reason}`;
    this.#fail(call, skeinError('FORWARD_UNKNOWN', { peer: call.skill.peer ?? '', reason: why }));
  }

  #wait(call: LiveCall, why: { reason: string; isAway: boolean }, mostMs = LOOK_MS_MAX): void {
    const { nowMs } = this.#run;
    const before = this.#waitOf(call);
    const sinceMs = before?.isAway === why.isAway ? before.sinceMs : nowMs;
    const usualMs = Math.min((nowMs - sinceMs) / 4, LOOK_MS_MAX);
    // No peer has itself looked at all the time, by saying that it is about to go on.
    const inMs = Math.max(LOOK_MS_MIN, usualMs / 10, Math.min(usualMs, mostMs));
    const times = { sinceMs, untilMs: Math.ceil(nowMs + inMs) };
    this.#run.waitFor(call, { kind: 'peer', peer: call.skill.peer ?? '', ...why, ...times }, true);
  }

  #waitOf({ step, call }: LiveCall) {
    const { state, waitsFor } = this.#run.recordOf(step.id, call) ?? {};
    return state === 'waiting' && waitsFor?.kind === 'peer' ? waitsFor : undefined;
  }

  #fail(call: LiveCall, error: SkeinError): void {
    this.#run.answered(call, failedWith(error, invocationOf(call)));
  }
}
