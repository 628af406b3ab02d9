/** The errors of actors, their messages and their supervisors. */
import {
  actorError,
  noRecipient,
  outcomeUnknown,
  row,
  supervision,
  undelivered,
} from './error-row.ts';

export const ACTOR_ERRORS = {
  MAILBOX_FULL: undelivered<{ actor: string; capacity: number; policy: string }>(
    (d) => `the mailbox of ${d.actor} is full (${d.capacity} messages, policy ${d.policy})`,
    'Send messages more slowly, wait for replies before sending more, or raise the actor’s mailbox capacity.',
  ),
  STASH_FULL: undelivered<{ actor: string; capacity: number }>(
    (d) => `the stash of ${d.actor} is full (${d.capacity} messages)`,
    'The stash holds messages that the actor has deferred. Unstash them earlier, or reject new work while the actor is waiting.',
  ),
  ACTOR_NOT_FOUND: noRecipient<{ actor: string }>(
    (d) => `no actor exists at ${d.actor}`,
    'The actor has stopped or was never spawned. Watch an actor to be notified when it stops.',
  ),
  ACTOR_STOPPED: noRecipient<{ actor: string }>(
    (d) => `actor ${d.actor} stopped before it received the message`,
    'Watch the actor to be notified when it stops, or let a supervisor restart it.',
  ),
  STALE_INCARNATION: noRecipient<{ actor: string; sent: number; current: number }>(
    (d) =>
      `the ref to ${d.actor} is stale: the message was sent to incarnation ${d.sent}, and the current incarnation is ${d.current}`,
    'A new actor has replaced the one at this address. Get its ref from the actor that spawned it.',
  ),
  MESSAGE_UNHANDLED: noRecipient<{
    actor: string;
    type: string;
    behaviour: string;
    nearest?: string;
  }>(
    (d) =>
      `actor ${d.actor} has no handler for message ${d.type} in behaviour ${d.behaviour}${d.nearest ? `; did you mean ${d.nearest}?` : ''}`,
    'Check the methods or message types in the actor’s definition. `skein skills describe KIND` lists those of a sandboxed actor.',
  ),
  DEADLINE_EXPIRED: row(
    'delivery',
    504,
    1,
    'retryable',
  )<{ actor: string; lateMs: number }>(
    (d) =>
      `the message was not processed: its deadline passed ${Math.round(d.lateMs)} ms before ${d.actor} took it from the mailbox`,
    'Give the ask a longer timeout, or find out why the actor’s mailbox has a backlog.',
  ),
  ASK_TIMEOUT: outcomeUnknown<{ actor: string; timeoutMs: number }>(
    (d) =>
      `${d.actor} did not reply within ${d.timeoutMs} ms; the message may or may not have been processed`,
    'Retry only if the operation is idempotent. If it is slow by nature, use a longer timeout.',
  ),
  DEADLOCK: outcomeUnknown<{ actors: string }>(
    (d) => `deadlock: these actors are waiting for each other’s replies: ${d.actors}`,
    'Make one of them send a one-way message (`ctx.send`, or `tell`), or always call in the same order. `skein logs --level warn` shows when the deadlock began.',
  ),
  THREAD_LOST: outcomeUnknown<{ thread: string; reason: string }>(
    (d) => `thread ${d.thread} ended (${d.reason}); the message may or may not have been processed`,
    'The supervisor restarts the thread. Retry only if the operation is idempotent.',
  ),
  PEER_LOST: outcomeUnknown<{ peer: string; reason: string }>(
    (d) =>
      `the connection to ${d.peer} was lost (${d.reason}); the message may or may not have been processed`,
    'Retry only if the operation is idempotent, or has an idempotency key. For a run, `skein runs` shows how far it got.',
  ),
  ACTOR_PRIVATE: row(
    'delivery',
    403,
    1,
    'final',
  )<{ actor: string }>(
    (d) => `actor ${d.actor} does not accept messages from other nodes`,
    'A node’s system actors are private to it. Send the request to the node itself, or to one of your own actors on it.',
  ),
  PEER_AWAY: undelivered<{ peer: string }>(
    (d) => `${d.peer} is unreachable: NATS is unavailable and there is no direct connection`,
    'Nothing was sent. Retry when NATS is available, or set `whileDisconnected: park` to buffer messages during an outage.',
  ),
  LINK_CLOSED: undelivered<{ thread: string }>(
    (d) => `there is no connection to thread ${d.thread}`,
    'The thread is starting, restarting or stopped. `skein status` shows which.',
  ),
  SYSTEM_STOPPING: undelivered<{ thread: string }>(
    (d) => `the actor system on ${d.thread} is shutting down and accepts no new work`,
    'Send the message to another node, or wait for this one to restart.',
  ),

  ACTOR_FAILED: actorError<{ actor: string; type: string; reason: string }>(
    (d) => `actor ${d.actor} failed while handling ${d.type}: ${d.reason}`,
    'Search the logs for the correlation ID to find the cause. The actor’s supervisor has already handled the failure.',
  ),
  NAME_TAKEN: actorError<{ actor: string; name?: string }>(
    (d) =>
      d.name === undefined
        ? `an actor already exists at ${d.actor}`
        : `the name ${d.name} is already registered for actor ${d.actor}`,
    'Choose another name, or use the actor that has this one. When you spawn an actor, you can omit the name to have one generated.',
  ),
  NAME_NOT_FOUND: noRecipient<{ name: string }>(
    (d) => `no actor is registered under the name ${d.name}`,
    'Register the actor with `node.names.register`. A name is released when its actor stops or its node dies.',
  ),
  SPAWN_FAILED: actorError<{ actor: string; reason: string }>(
    (d) => `actor ${d.actor} could not be started: ${d.reason}`,
    'Correct the actor’s definition or its arguments. An actor that is spawned on another thread needs `module`.',
  ),

  RESTART_INTENSITY_EXCEEDED: supervision<{
    supervisor: string;
    maxRestarts: number;
    windowMs: number;
    reason: string;
  }>(
    (d) =>
      `supervisor ${d.supervisor} gave up after more than ${d.maxRestarts} restarts in ${d.windowMs} ms; last failure: ${d.reason}`,
    'Fix the earliest failure first. The supervisor’s report lists every failure in that period.',
  ),
  THREAD_START_FAILED: row(
    'supervision',
    500,
    1,
    'retryable',
  )<{ thread: string; reason: string }>(
    (d) => `thread ${d.thread} failed to start: ${d.reason}`,
    'Check the machine’s free memory, and that the module that the thread loads can be imported.',
  ),
} as const;
