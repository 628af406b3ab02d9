/**
 * All that peers say to each other. Who has work asks, and whoever does it keeps nothing but the run: each question may be asked any number of times,
 * of any node. Fields that a reader does not know are passed over, so that the two need not be of one release.
 */
import Type, { type Static } from 'typebox';
import { canonicalJson, checker, type Json, type Random } from '../../contracts/index.ts';
import { BudgetSchema } from '../../contracts/schemas.ts';
import { SealedValues } from '../../store/index.ts';
import type { Envelope } from '../../transport/index.ts';

/** Where the door takes questions. */
export const PEER_PATH = '/v1/peer';
/** Where a NATS that both reach takes questions for the cluster with that key. */
export const peerSubject = (key: string): string => `skein-peer.${key}`;
/** Of a body: 16 MiB of input or output, as base64. */
export const PEER_BODY_BYTES = 24 * 1024 * 1024;
/** Clusters that one piece of work may pass through. */
export const HOPS_MAX = 4;
/** In one answer. */
export const EVENTS_MAX = 1_000;
/** For so long a question is held while nothing happens: less than proxies wait. */
export const HOLD_MS = 10_000;

const text = (maxLength: number) => Type.String({ maxLength });
const hex = (length: number) => Type.String({ pattern: `^[0-9a-f]{${length}}$` });
const count = Type.Integer({ minimum: 0, maximum: 1e15 });
const amount = Type.Number({ minimum: 0, maximum: 1e15 });
const code = Type.String({ pattern: '^[A-Z_]{1,64}$' });
/** `run/step/call` at home. */
const task = text(200);

const QuestionSchema = Type.Union([
  Type.Object({ wish: Type.Literal('card') }),
  Type.Object({ wish: Type.Literal('cancel'), task }),
  Type.Object({
    wish: Type.Literal('forward'),
    task,
    /** Events that were heard. */
    after: count,
    /** The last of them was a failure, and the run is to go on from there. */
    again: Type.Boolean(),
    /** What the run may spend, when it begins or goes on. */
    budget: BudgetSchema,
    holdMs: Type.Integer({ minimum: 0, maximum: HOLD_MS }),
    /** Until an event is heard. Without it no run is begun: one that was forgotten is not done twice. */
    work: Type.Optional(
      Type.Object({
        plan: Type.Object({}),
        input: Type.Unknown(),
        correlationId: hex(32),
        spanId: hex(16),
        /** Keys of the clusters that it came through before the one that asks. */
        via: Type.Array(Type.String({ pattern: '^[\\w-]{43}$' }), { maxItems: 100 }),
      }),
    ),
  }),
]);
/** What a cluster is asked by a peer. */
export type PeerQuestion = Static<typeof QuestionSchema>;
/** Whether it is a question. */
export const checkQuestion = checker(QuestionSchema);

const UsageSchema = Type.Object({ cpuMs: amount, egressBytes: count, tokens: count, cost: amount });
const EventSchema = Type.Object({
  type: Type.String({ pattern: '^[a-z]{1,20}\\.[a-z]{1,20}$' }),
  step: Type.Optional(text(100)),
  code: Type.Optional(code),
  call: Type.Optional(count),
  attempt: Type.Optional(count),
});
const NewsSchema = Type.Object({
  run: Type.String({ pattern: '^run-[0-9a-f]{16}$' }),
  /** Those after `after`, in order. The last of a run comes with its outcome, and never without. */
  events: Type.Array(EventSchema, { maxItems: EVENTS_MAX }),
  /** Nobody works on it, for so long at the most; null: until somebody says so. */
  restsMs: Type.Optional(Type.Union([amount, Type.Null()])),
  outcome: Type.Optional(
    Type.Union([
      Type.Object({
        ok: Type.Literal(true),
        usage: UsageSchema,
        value: Type.Unknown(),
        node: Type.String({ pattern: '^n-[a-z2-7]{16}$' }),
        /** Of `claimOf`, by the key of the peer. */
        signature: Type.String({ pattern: '^[\\w-]{86}$' }),
      }),
      Type.Object({
        ok: Type.Literal(false),
        usage: UsageSchema,
        code,
        message: text(4_000),
        /** Who asks has cancelled it. */
        isWithdrawn: Type.Boolean(),
      }),
    ]),
  ),
});
/** What has become of work that was forwarded. */
export type PeerNews = Static<typeof NewsSchema>;
export const checkNews = checker(NewsSchema);

const AnswerSchema = Type.Union([
  Type.Object({ ok: Type.Literal(true), value: Type.Unknown() }),
  Type.Object({ ok: Type.Literal(false), code, message: text(4_000), retryable: Type.Boolean() }),
]);
/** What a question is answered with. */
export type PeerAnswer = Static<typeof AnswerSchema>;
export const checkAnswer = checker(AnswerSchema);

/** What a peer signs of a run that has succeeded; `plan`, `input` and `output` are hashes. `bin/verify-receipt.mjs` makes the same. */
export const claimOf = (
  said: Readonly<Record<'task' | 'run' | 'node' | 'plan' | 'input' | 'output', string>>,
): Uint8Array => Buffer.from(`skein peer answer 1\n${canonicalJson(said)}`);

/** Writes and reads the bodies that belong to an envelope. What was not written for it reads as null. */
export function bodiesOf({ secret }: Envelope, random: Random) {
  const values = new SealedValues({ secret, random, onForeign: () => undefined });
  type Way = 'question' | 'answer';
  return {
    seal: (way: Way, value: unknown): string =>
      Buffer.from(values.seal(way, JSON.stringify(value))).toString('base64'),
    open: (way: Way, body: unknown): Json => {
      try {
        return values.open(way, Buffer.from(String(body), 'base64'));
      } catch {
        return null;
      }
    },
  };
}
