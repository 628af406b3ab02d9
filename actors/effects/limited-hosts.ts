/** Applies the operator's limits of hosts to the HTTP requests of one execution, on any thread. */
import {
  type CallOutcome,
  type Clock,
  describeCallWait,
  hostWaitError,
  type Random,
  type WaitReason,
} from '../../contracts/index.ts';
import type { HttpClient, HttpReply } from '../../host/index.ts';
import type { ActorRef, Detached, RefOf } from '../../kernel/index.ts';
import { retryAfterMs } from '../../sandbox/index.ts';
import { hashOf } from '../execution.ts';
import type { effectsActor } from './effects-actor.ts';

/** The execution that makes the requests. */
export interface HostCaller {
  /** The hosts that have limits, with or without a port. */
  readonly hosts: readonly string[];
  readonly effects: ActorRef;
  readonly send: Detached;
  readonly clock: Clock;
  readonly random: Pick<Random, 'bytes'>;
  readonly tenant: string;
  readonly attempt: number;
  /** How long the execution may take. */
  readonly wallMs: number;
  /** Set if its run can stop it at a request, and resume it when the host has room. */
  readonly resumable?: { readonly task: string; readonly isDirect: boolean } | undefined;
  /** Set for a sandboxed turn, which can end at a request and start over unless it has had an effect. */
  readonly turn?: { readonly task: string; readonly mayStop: () => boolean } | undefined;
}

/** Resuming a skill replays it, which costs more than a short wait in its sandbox. */
const SKILL_PATIENCE_MS = 2_000;
/** The shares of its time for which code may wait: if it can be resumed, and otherwise. */
const PATIENCE_RATIO = { resumable: 1 / 4, other: 3 / 4 };
/** How long a request waits for the first answer about the limits. */
const CHECK_MS = 1_000;
const GRACE_MS = 5_000;
const ID_BYTES = 9;
const ABORTED: HttpReply = {
  kind: 'failed',
  reason: 'the request was aborted',
  isUnsent: true,
  bytes: 0,
};

function patienceMsOf({ resumable, wallMs }: HostCaller): number {
  if (!resumable) return wallMs * PATIENCE_RATIO.other;
  return resumable.isDirect ? 0 : Math.min(SKILL_PATIENCE_MS, wallMs * PATIENCE_RATIO.resumable);
}

/** Returns a client whose requests to limited hosts wait for their permits. */
export function withHostLimits(client: HttpClient, caller: HostCaller): HttpClient {
  const { hosts, send, clock, random, tenant, attempt, resumable, turn } = caller;
  const effects = caller.effects as RefOf<typeof effectsActor>;
  const untilMs = clock.monotonicMs() + patienceMsOf(caller);
  let hasSent = false;
  /** Set once the execution is to start over. It may then send nothing more. */
  let stopped: HttpReply | undefined;
  const mayRestart = (): boolean => turn?.mayStop() === true && !hasSent;
  const sendNow: HttpClient['send'] = async (request) => {
    if (stopped) return stopped;
    hasSent = true;
    return client.send(request);
  };
  return {
    resolve: client.resolve,
    send: async (request) => {
      const { hostHeader, hostname, method, path, body, timeoutMs, signal } = request;
      const host = [hostHeader, hostname].find((each) => hosts.includes(each));
      if (host === undefined) return sendNow(request);
      const id = Buffer.from(random.bytes(ID_BYTES)).toString('hex');
      const digest = hashOf([method, path, typeof body === 'string' ? body : null]);
      const task = (resumable ?? turn)?.task;
      const end = (outcome?: CallOutcome): void =>
        void send.tell(effects, 'endRequest', { id, outcome });
      const abort = (): void => end();
      const admit = async (patienceMs: number): Promise<WaitReason | undefined> => {
        const answer = await send.ask(
          effects,
          'admitRequest',
          { id, task, host, tenant, attempt, digest, timeoutMs, patienceMs, checkMs: CHECK_MS },
          { timeoutMs: Math.max(patienceMs, CHECK_MS) + GRACE_MS },
        );
        return answer.kind === 'answered' ? answer.value.waitsFor : 'checking';
      };
      const leftMs = (): number => Math.ceil(untilMs - clock.monotonicMs());
      signal.addEventListener('abort', abort);
      const isImpatient = mayRestart();
      let waitsFor = await admit(isImpatient ? 0 : leftMs());
      // Another call of the execution may have had an effect meanwhile.
      if (waitsFor && isImpatient && !mayRestart() && !signal.aborted)
        waitsFor = await admit(leftMs());
      signal.removeEventListener('abort', abort);
      if (signal.aborted) {
        end();
        return ABORTED;
      }
      if (!waitsFor) {
        const reply = await sendNow(request);
        end(signal.aborted ? undefined : outcomeOf(reply, clock.wallMs()));
        return reply;
      }
      end();
      if (task === undefined || !(resumable || mayRestart())) return unsent(host, waitsFor);
      const error = hostWaitError({ host, reason: waitsFor, request: digest, call: task });
      const refusal: HttpReply = { kind: 'refused', error, bytes: 0 };
      if (turn) stopped = refusal;
      return refusal;
    },
  };
}

function unsent(host: string, reason: WaitReason): HttpReply {
  const why = `it was not sent, because its time ran out while it waited ${describeCallWait(host, reason)}`;
  return { kind: 'failed', reason: why, isUnsent: true, bytes: 0 };
}

function outcomeOf(reply: HttpReply, nowMs: number): CallOutcome | undefined {
  if (reply.kind === 'timeout' || reply.kind === 'failed') return { kind: 'failed' };
  if (reply.kind !== 'answered') return undefined;
  const { status, headers } = reply;
  const delayMs = status === 429 || status === 503 ? retryAfterMs(headers, nowMs) : undefined;
  if (delayMs) return { kind: 'retryAfter', delayMs };
  return { kind: status === 408 || status === 429 || status >= 500 ? 'failed' : 'answered' };
}
