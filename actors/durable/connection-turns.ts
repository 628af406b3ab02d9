/** Decides whether a message of a connection needs a turn, and records the connection that a turn has accepted. */
import type { VirtualContext } from '../../cluster/index.ts';
import {
  type ConnectionFacts,
  connectionEnded,
  type Failure,
  failure,
  invariant,
  type Json,
  LIMITS,
  type OpenedConnection,
  type Result,
  success,
  type TurnCause,
  type TurnOutput,
} from '../../contracts/index.ts';
import type { DurableActorMessage } from './envelope.ts';

type Opening = NonNullable<DurableActorMessage['opening']>;

/** Refuses a call whose connection has ended, so that no call follows its `onDisconnect`. */
export function refuseEnded(
  actor: string,
  id: string,
  { connections }: VirtualContext,
): Failure | undefined {
  const reason = connections?.closeReasonOf(id);
  const isOpen = reason === undefined && connections?.namedLike(id)?.id === id;
  return isOpen ? undefined : connectionEnded(actor, reason);
}

/**
 * Moves a connection to its new socket, without a turn, if an opening that was ahead in the mailbox has accepted it. The
 * partition does that for all other connections. Returns undefined for a new connection.
 */
export function resume(
  actor: string,
  opening: Opening,
  ctx: VirtualContext,
): Result<Json> | undefined {
  const reason = ctx.connections?.closeReasonOf(opening.id);
  if (reason !== undefined) return connectionEnded(actor, reason);
  const stored = ctx.connections?.namedLike(opening.id);
  return stored && open(opening, stored, ctx);
}

/** Records a new connection. The reply of its turn is its identity, as the actor's schema has returned it. */
export function accept(
  skill: string,
  opening: Opening,
  { reply, clientEvents }: TurnOutput,
  ctx: VirtualContext,
): Result<Json> {
  const [bytes, bytesMax] = [Buffer.byteLength(JSON.stringify(reply)), LIMITS.actorIdentityBytes];
  if (bytes <= bytesMax) return open(opening, { identity: reply ?? undefined, clientEvents }, ctx);
  const mismatch = { found: `${bytes} bytes`, expected: `at most ${bytesMax} bytes` };
  return failure('SKILL_OUTPUT_INVALID', { skill, pointer: '/identity', ...mismatch });
}

/** A client that only comes and goes must not create an actor, or bring back one that was erased. */
export function createsActor(output: TurnOutput, cause: TurnCause): boolean {
  if (cause.kind !== 'connection' || output.isStateChanged) return true;
  const { writes, events, messages, runs, reminders } = output;
  return [writes, events, messages, runs, reminders].some((changes) => changes?.length);
}

function open(
  opening: Opening,
  {
    identity,
    clientEvents,
  }: Pick<ConnectionFacts, 'identity'> & Pick<OpenedConnection, 'clientEvents'>,
  { connections }: VirtualContext,
): Result<Json> {
  invariant(connections, 'a node gives each turn the connections of its actor');
  const { id, connectedAtMs } = opening;
  const opened = connections.open({ id, identity, connectedAtMs, clientEvents }, opening);
  return success({ ...opened, clientEvents: [...(opened.clientEvents ?? [])] });
}
