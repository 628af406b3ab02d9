/**
 * Applies the call faults to durable actors. A call is held, delayed or loses its reply at the node of
 * its caller. A turn fails at the node of its actor, so that it is recorded like any failed turn.
 */
import { failure, skeinError } from '../../contracts/index.ts';
import { type AskResult, unknown } from '../../kernel/index.ts';
import type { TurnRunner } from '../durable/durable-actor-type.ts';
import { actorName } from '../durable/turn-output.ts';
import type { CallingRun } from '../durable/turn-request.ts';
import { type ApplicationFaults, INJECTED_FAILURE, INJECTED_LOSS } from './application-faults.ts';

/** A call to a durable actor. */
export interface FaultableCall {
  readonly kind: string;
  readonly key: string;
  readonly method: string;
  readonly tenant: string;
  readonly timeoutMs: number;
  /** Set if a workflow makes the call. */
  readonly run: CallingRun | undefined;
}

/** Sends a call, subject to the active faults. `send` gets the time that is left. */
export async function askWithFaults(
  faults: ApplicationFaults,
  { kind, key, method, tenant, timeoutMs, run }: FaultableCall,
  send: (timeoutMs: number) => Promise<AskResult<unknown>>,
): Promise<AskResult<unknown>> {
  const { clock } = faults.ports;
  const actor = actorName(kind, key);
  const work = { actorKind: kind, tenant, ...(run && { workflow: run.workflow }) };
  const subject = { subject: `${actor}.${method}`, runId: run?.runId };
  const endMs = clock.monotonicMs() + timeoutMs;
  const leftMs = (): number => Math.max(1, Math.ceil(endMs - clock.monotonicMs()));
  const late = (): AskResult<unknown> => unknown(skeinError('ASK_TIMEOUT', { actor, timeoutMs }));

  const hanging = faults.draw('hanging-calls', work);
  if (faults.hit(hanging, subject) && (await faults.untilEnded(hanging, timeoutMs)) === 'late')
    return late();
  const answer = await send(leftMs());
  if (answer.kind !== 'answered') return answer;
  const slow = faults.draw('slow-calls', work);
  if (faults.hit(slow, subject) && !(await faults.delay(slow, leftMs()))) return late();
  return faults.hit(faults.draw('lost-answers', work), subject)
    ? unknown(skeinError('PEER_LOST', { peer: `actor ${actor}`, reason: INJECTED_LOSS }))
    : answer;
}

/** Subjects the turns of a kind to the active faults. */
export function withTurnFaults(faults: ApplicationFaults, run: TurnRunner): TurnRunner {
  const runWithFaults: TurnRunner = async (turn, state, ctx) => {
    const { skill, key, tenant, cause, caller } = turn;
    const from = caller?.kind === 'code' ? caller.run : undefined;
    const work = { actorKind: skill, tenant, ...(from && { workflow: from.workflow }) };
    const method = cause.kind === 'message' ? cause.type : cause.name;
    const subject = { subject: `${actorName(skill, key)}.${method}`, runId: from?.runId };
    // Reminders and durable messages have no caller at whose node they could be held.
    if (!caller) {
      const hanging = faults.draw('hanging-calls', work);
      if (faults.hit(hanging, subject)) await faults.untilEnded(hanging);
      const slow = faults.draw('slow-calls', work);
      if (faults.hit(slow, subject)) await faults.delay(slow);
      // The turn may have timed out meanwhile, and its code must then not execute.
      if (!ctx.isHeld())
        return failure('LEASE_LOST', { key: turn.address, reason: 'the turn has already ended' });
    }
    if (!faults.hit(faults.draw('failing-calls', work), subject)) return run(turn, state, ctx);
    const { error } = failure('SKILL_THREW', { skill, name: 'Error', message: INJECTED_FAILURE });
    return { ok: false, error: { ...error, retryable: false } };
  };
  return (turn, state, ctx) =>
    faults.active.length > 0 ? runWithFaults(turn, state, ctx) : run(turn, state, ctx);
}
