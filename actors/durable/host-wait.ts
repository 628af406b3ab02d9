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
import type { ActorSystem, RefOf } from '../../kernel/index.ts';
import type { effectsActor } from '../effects/effects-actor.ts';
import type { SkillPoolArgs } from '../skill/pool-state.ts';
import type { DurableActorTurn } from './turn-request.ts';

/**
 * Waiting leaves this much of its caller's time. A turn that gets its permit last must still finish, and a
 * refusal must reach a caller whose clock started before the message arrived.
 */
const RESERVE = { share: 1 / 3, mostMs: 5_000 };
const GRACE_MS = 5_000;

/** Returns until when a turn may wait for a sandbox and then for its host, given its caller's deadline. */
export const waitLimitOf = (deadlineMs: number, nowMs: number): number =>
  deadlineMs - Math.min(RESERVE.mostMs, Math.max(0, deadlineMs - nowMs) * RESERVE.share);

/** Returns the failure of a turn that has had no effect, and that its sender may repeat. */
export function notProcessed(reason: string): Result<never> {
  const { error } = failure('OVERLOADED', { reason });
  const message = `the message was not processed, because ${reason}`;
  return withDetails({ ...error, message }, { mayHaveHappened: false });
}

interface WaitDependencies {
  readonly system: ActorSystem;
  readonly services?: Pick<SkillPoolArgs, 'effects'> | undefined;
}

/** Reserves the permit for a request at which a turn has stopped. Fails with OVERLOADED if that takes too long. */
export async function awaitHost(
  { host, call, request }: HostWait,
  { tenant }: Pick<DurableActorTurn, 'tenant'>,
  untilMs: number,
  { system, services }: WaitDependencies,
): Promise<Result<void>> {
  const patienceMs = Math.max(0, Math.floor(untilMs - system.clock.monotonicMs()));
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
