/**
 * The protocol between peer clusters. The sender polls, and the receiver keeps no state except the
 * run, so any request can be repeated and sent to any node. Unknown fields are ignored, so the two
 * clusters can run different releases.
 */
import Type, { type Static } from 'typebox';
import { canonicalJson, checker, type Json, type Random } from '../../contracts/index.ts';
import { BudgetSchema } from '../../contracts/schemas.ts';
import { SealedValues } from '../../store/index.ts';
import type { Envelope } from './envelope.ts';

/** The gateway's path for requests from peer clusters. */
export const PEER_PATH = '/v1/peer';
/**
 * Returns the subject on which the cluster with this key receives requests through a shared NATS
 * server.
 */
export const peerSubject = (key: string): string => `skein-peer.${key}`;
/** The maximum body size, enough for 16 MiB of input or output in base64. */
export const PEER_BODY_BYTES = 24 * 1024 * 1024;
/** The maximum number of clusters that a piece of work may pass through. */
export const HOPS_MAX = 4;
/** The maximum number of events in one reply. */
export const EVENTS_MAX = 1_000;
/** How long a long poll is held without events. It is shorter than the usual proxy timeouts. */
export const HOLD_MS = 10_000;

const text = (maxLength: number) => Type.String({ maxLength });
const hex = (length: number) => Type.String({ pattern: `^[0-9a-f]{${length}}$` });
const count = Type.Integer({ minimum: 0, maximum: 1e15 });
const amount = Type.Number({ minimum: 0, maximum: 1e15 });
const code = Type.String({ pattern: '^[A-Z_]{1,64}$' });
/** `run/step/call` in the sending cluster. */
const task = text(200);

const RequestSchema = Type.Union([
  Type.Object({ wish: Type.Literal('card') }),
  Type.Object({ wish: Type.Literal('cancel'), task }),
  Type.Object({
    wish: Type.Literal('forward'),
    task,
    /** The number of events received so far. */
    after: count,
    /** The last event received was a failure, and the run is to resume from it. */
    again: Type.Boolean(),
    /** The budget of the run when it starts or resumes. */
    budget: BudgetSchema,
    holdMs: Type.Integer({ minimum: 0, maximum: HOLD_MS }),
    /**
     * Sent until the first event is received. No run starts without it, so an expired run is not
     * executed twice.
     */
    work: Type.Optional(
      Type.Object({
        plan: Type.Object({}),
        input: Type.Unknown(),
        correlationId: hex(32),
        spanId: hex(16),
        /** The keys of the clusters that the work passed through before the sender. */
        via: Type.Array(Type.String({ pattern: '^[\\w-]{43}$' }), { maxItems: 100 }),
      }),
    ),
  }),
]);
/** A request from a peer cluster. */
export type PeerRequest = Static<typeof RequestSchema>;
/** Validates a request from a peer cluster. */
export const checkPeerRequest = checker(RequestSchema);

const UsageSchema = Type.Object({ cpuMs: amount, egressBytes: count, tokens: count, cost: amount });
const EventSchema = Type.Object({
  type: Type.String({ pattern: '^[a-z]{1,20}\\.[a-z]{1,20}$' }),
  step: Type.Optional(text(100)),
  code: Type.Optional(code),
  call: Type.Optional(count),
  attempt: Type.Optional(count),
});
const ProgressSchema = Type.Object({
  run: Type.String({ pattern: '^run-[0-9a-f]{16}$' }),
  /** The events after `after`, in order. The final event of a run always comes with its outcome. */
  events: Type.Array(EventSchema, { maxItems: EVENTS_MAX }),
  /** The run is suspended for at most this long. Null means until it is resumed explicitly. */
  restsMs: Type.Optional(Type.Union([amount, Type.Null()])),
  outcome: Type.Optional(
    Type.Union([
      Type.Object({
        ok: Type.Literal(true),
        usage: UsageSchema,
        value: Type.Unknown(),
        node: Type.String({ pattern: '^n-[a-z2-7]{16}$' }),
        /** The peer's signature over `claimOf`. */
        signature: Type.String({ pattern: '^[\\w-]{86}$' }),
      }),
      Type.Object({
        ok: Type.Literal(false),
        usage: UsageSchema,
        code,
        message: text(4_000),
        /** The sender cancelled the run. */
        isWithdrawn: Type.Boolean(),
      }),
    ]),
  ),
});
/** The progress of forwarded work. */
export type PeerProgress = Static<typeof ProgressSchema>;
export const checkProgress = checker(ProgressSchema);

const AnswerSchema = Type.Union([
  Type.Object({ ok: Type.Literal(true), value: Type.Unknown() }),
  Type.Object({ ok: Type.Literal(false), code, message: text(4_000), retryable: Type.Boolean() }),
]);
/** The reply to a request from a peer cluster. */
export type PeerAnswer = Static<typeof AnswerSchema>;
export const checkAnswer = checker(AnswerSchema);

/**
 * Returns the bytes that a peer signs for a successful run. `plan`, `input` and `output` are
 * hashes. `bin/verify-receipt.mjs` builds the same bytes.
 */
export const claimOf = (
  fields: Readonly<Record<'task' | 'run' | 'node' | 'plan' | 'input' | 'output', string>>,
): Uint8Array => Buffer.from(`skein peer answer 1\n${canonicalJson(fields)}`);

/**
 * Encrypts and decrypts the bodies of an envelope. A body encrypted for another envelope decrypts
 * to null.
 */
export function bodiesOf({ secret }: Envelope, random: Random) {
  const values = new SealedValues({ secret, random, onForeign: () => undefined });
  type Direction = 'question' | 'answer';
  return {
    seal: (direction: Direction, value: unknown): string =>
      Buffer.from(values.seal(direction, JSON.stringify(value))).toString('base64'),
    open: (direction: Direction, body: unknown): Json => {
      try {
        return values.open(direction, Buffer.from(String(body), 'base64'));
      } catch {
        return null;
      }
    },
  };
}

/** The well-known path of an A2A agent card. */
export const CARD_PATH = '/.well-known/agent-card.json';
