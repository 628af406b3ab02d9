/**
 * Lets a turn wait for a limited host outside the sandbox. Sandbox hosts are few, so a burst of turns that
 * waited in them would block every other actor, and would outlast their callers.
 */
import {
  describeCallWait,
  failure,
  type HostWait,
  type Result,
  success,
  withDetails,
} from '../../contracts/index.ts';
import type { RefOf } from '../../kernel/index.ts';
import type { effectsActor } from '../effects/effects-actor.ts';
import type { TurnDependencies } from './pool-call.ts';
import type { DurableActorTurn } from './turn-request.ts';

/** The wait ends this long before its caller's timeout, so that the caller learns that nothing was processed. */
const REPLY_MS = 500;
const GRACE_MS = 5_000;

/** Returns the failure of a turn that has had no effect, and that its sender may repeat. */
export function notProcessed(reason: string): Result<never> {
  const { error } = failure('OVERLOADED', { reason });
  const message = `the message was not processed, because ${reason}`;
  return withDetails({ ...error, message }, { mayHaveHappened: false });
}

/** Reserves the permit for a request at which a turn has stopped. Fails with OVERLOADED if that takes too long. */
export async function awaitHost(
  { host, call, request }: HostWait,
  { tenant, startByMs = Infinity }: Pick<DurableActorTurn, 'tenant' | 'startByMs'>,
  untilMs: number,
  { system, services }: TurnDependencies,
): Promise<Result<void>> {
  const endMs = Math.min(untilMs, startByMs - REPLY_MS);
  const patienceMs = Math.max(0, Math.floor(endMs - system.clock.monotonicMs()));
  const answer = await system.ask(
    services?.effects as RefOf<typeof effectsActor>,
    'admitRequest',
    {
      id: call,
      task: call,
      host,
      tenant,
      attempt: 1,
      digest: request,
      timeoutMs: 0,
      patienceMs,
      checkMs: 0,
      isReservation: true,
    },
    { timeoutMs: patienceMs + GRACE_MS },
  );
  const reason = answer.kind === 'answered' ? answer.value.waitsFor : 'checking';
  return reason
    ? notProcessed(`its time ran out while its request waited ${describeCallWait(host, reason)}`)
    : success(undefined);
}
