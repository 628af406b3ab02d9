/**
 * Validates signals and replies from other nodes. Only death watch signals cross nodes: no node can
 * start, stop or restart another node's actor with a signal.
 */

import Type from 'typebox';
import {
  checker,
  closed,
  describeExit,
  type ExitReason,
  invariant,
  skeinError,
} from '../contracts/index.ts';
import { ErrorSchema } from '../contracts/schemas.ts';
import { ActorRef } from './actor-ref.ts';
import type { AskResult } from './ask.ts';
import type { Signal } from './signal.ts';

const ref = Type.Unsafe<ActorRef>(Type.Unknown());
const ReasonSchema = Type.Union([
  Type.Object({ kind: Type.Literal('normal') }, closed),
  Type.Object({ kind: Type.Literal('shutdown') }, closed),
  Type.Object({ kind: Type.Literal('failed'), error: ErrorSchema }, closed),
]);
const SignalSchema = Type.Union([
  Type.Object(
    { kind: Type.Union([Type.Literal('watch'), Type.Literal('unwatch')]), watcher: ref },
    closed,
  ),
  Type.Object({ kind: Type.Literal('terminated'), ref, reason: ReasonSchema }, closed),
]);
const MessageSchema = Type.Object(
  {
    kind: Type.Literal('signal'),
    to: Type.String({ minLength: 1, maxLength: 4_096 }),
    incarnation: Type.Integer({ minimum: 0 }),
    signal: SignalSchema,
  },
  closed,
);
const AnswerSchema = Type.Object(
  {
    kind: Type.Union([Type.Literal('not-delivered'), Type.Literal('unknown')]),
    error: ErrorSchema,
  },
  closed,
);

const messages = checker(MessageSchema);
const answers = checker(AnswerSchema);

/**
 * Converts a signal for another node, without stacks or details of threads and sandboxes.
 * @returns undefined if the signal must stay on this node
 */
export function toForeignSignal(signal: Signal): Signal | undefined {
  switch (signal.kind) {
    case 'watch':
    case 'unwatch':
      return signal;
    case 'terminated':
      return { ...signal, reason: toForeignReason(signal) };
    default:
      return undefined;
  }
}

function toForeignReason({
  ref: { address: actor },
  reason,
}: Signal & { kind: 'terminated' }): ExitReason {
  if (reason.kind === 'normal' || reason.kind === 'shutdown') return reason;
  if (reason.kind === 'failed') return { kind: 'failed', error: reason.error };
  const error = skeinError('ACTOR_FAILED', {
    actor,
    type: 'its termination',
    reason: describeExit(reason),
  });
  return { kind: 'failed', error };
}

/**
 * Validates a signal from another node.
 * @throws unless it is a death watch signal
 */
export function readForeignSignal(message: unknown): {
  readonly to: string;
  readonly incarnation: number;
  readonly signal: Signal;
  /** The actor that is watching or has terminated. */
  readonly subject: ActorRef;
} {
  const checked = messages(message);
  invariant(checked.ok, 'only death watch signals may cross nodes');
  const { signal } = checked.value;
  const subject = signal.kind === 'terminated' ? signal.ref : signal.watcher;
  invariant(subject instanceof ActorRef, 'a signal must refer to an actor');
  return { ...checked.value, signal: signal as Signal, subject };
}

/**
 * Validates a reply from another node. The caller must validate the value itself.
 * @throws if it is not an `AskResult`
 */
export function checkAnswer(answer: unknown): AskResult<unknown> {
  const result = answer as AskResult<unknown>;
  if (result.kind === 'answered') return result;
  invariant(answers(answer).ok, 'a reply must be an AskResult');
  return result;
}
