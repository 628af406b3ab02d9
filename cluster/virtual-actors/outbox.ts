/**
 * Sends the durable messages of one partition. A message is a row that is committed with its turn,
 * and deleted once its receiver has stored its number. Those for one receiver are sent one at a time
 * and in order, so the receiver needs to remember only the last number of each channel.
 */

import {
  type Json,
  type Log,
  limitConcurrency,
  type Ports,
  resultOf,
  type TraceContext,
  valueIn,
  within,
} from '../../contracts/index.ts';
import type { AskResult } from '../../kernel/index.ts';
import type { Row } from '../../store/index.ts';
import { BlockedQueues } from './blocked-queues.ts';
import { failingMessage } from './failing-row.ts';
import type { ActorPartition } from './storage/actor-partition.ts';
import { FIELD, OUTBOX_KEY, sortable, withPrefix } from './storage/fields.ts';
import type { MessageOrigin } from './turn-trace.ts';
import { formatVirtualAddress, type VirtualAddress } from './virtual-address.ts';

/** Identifies a durable message. The numbers of a channel only increase. */
export interface MessageNumber {
  readonly channel: string;
  readonly number: number;
}

export interface OutgoingMessage extends VirtualAddress {
  readonly type: string;
  readonly payload: Json | undefined;
  /** Only earlier releases store it, in place of `origin`. */
  readonly trace?: TraceContext | undefined;
  readonly origin?: MessageOrigin | undefined;
  /** The key of the sender, under which a message for an actor is listed. Release 454d930a does not store it. */
  readonly from?: string | undefined;
}

export type SendDurable = (
  message: OutgoingMessage,
  once: MessageNumber,
) => Promise<AskResult<unknown>>;

export interface OutboxParts {
  readonly partition: ActorPartition;
  readonly send: SendDurable;
  readonly ports: Pick<Ports, 'clock' | 'timers'>;
  readonly hasTenants: boolean;
  readonly log: Log;
}

/** The receiver of messages for runs. The kinds that a durable actor can send to are lowercase, so it cannot forge one. */
export const RUNS_KIND = 'SkeinRuns';

const NUMBER_LENGTH = sortable(0).length;
/** The messages in flight to one actor type. A type that is down therefore holds up no other. */
const AT_ONCE = 64;
const RETRY_MS = 100;
const RETRY_MS_MAX = 30_000;
const PAUSED_MS = 5_000;
const REASON_LENGTH = 500;

/** Returns the row of a new message. Its field starts with the name of its queue. */
export function outgoingRow(
  partition: ActorPartition,
  { kind, key, ...content }: OutgoingMessage,
): Row {
  const queue = FIELD.outgoing + JSON.stringify([kind, key, partition.channel]);
  return [OUTBOX_KEY, queue + sortable(partition.nextNumber()), JSON.stringify(content)];
}

const queueOf = (field: string): string => field.slice(0, -NUMBER_LENGTH);

/** Selects the starts of runs that a tenant's actors have requested with a label, such as `customer=ada`. */
export interface LabelledStarts {
  readonly tenant: string;
  readonly label: string;
  readonly untilMs?: number | undefined;
}

/** The fields of a message for `RUNS_KIND` by which an erasure selects it. */
interface RunsPayload {
  readonly sender?: { readonly tenant: string };
  readonly request?: { readonly options?: { readonly labels?: object } };
  readonly requestedAtMs?: number;
}

function deletionsOf(
  { rows }: ActorPartition,
  isSelected: (message: OutgoingMessage, forRuns: RunsPayload | undefined) => boolean | undefined,
): readonly Row[] {
  const deletions: Row[] = [];
  for (const [field, text] of rows.range(OUTBOX_KEY, withPrefix(FIELD.outgoing))) {
    const [kind, key]: string[] = JSON.parse(queueOf(field).slice(FIELD.outgoing.length));
    const message = { kind, key, ...JSON.parse(text) };
    if (isSelected(message, kind === RUNS_KIND ? message.payload : undefined))
      deletions.push([OUTBOX_KEY, field, null]);
  }
  return deletions;
}

/** Returns the deletions of the messages that a tenant's actors have sent to its actors and runs. */
export const messageDeletions = (partition: ActorPartition, tenant: string): readonly Row[] =>
  deletionsOf(partition, ({ key, type, from }, forRuns) =>
    forRuns
      ? forRuns.sender?.tenant === tenant
      : (from ?? (type === 'message' ? key : undefined))?.startsWith(`${tenant}/`),
  );

/** Returns the deletions of the selected starts, which may be waiting for a quota or an approval. */
export const startDeletions = (
  partition: ActorPartition,
  { tenant, label, untilMs = Infinity }: LabelledStarts,
): readonly Row[] =>
  deletionsOf(
    partition,
    (_message, { sender, request, requestedAtMs = 0 } = {}) =>
      sender?.tenant === tenant &&
      requestedAtMs <= untilMs &&
      Object.entries(request?.options?.labels ?? {}).some((each) => each.join('=') === label),
  );

export class Outbox {
  readonly #parts: OutboxParts;
  /** The queues that are being sent. */
  readonly #sending = new Set<string>();
  readonly blocked: BlockedQueues;
  readonly #lanes = new Map<string, ReturnType<typeof limitConcurrency>>();

  constructor(parts: OutboxParts) {
    this.#parts = parts;
    this.blocked = new BlockedQueues(parts.partition, parts.hasTenants);
  }

  /** The number of receivers for which messages are waiting. */
  get size(): number {
    return this.#sending.size;
  }

  /**
   * Starts on the messages that earlier owners have left.
   * @throws SkeinException if the table is unreadable
   */
  resume(): void {
    const { from, to } = withPrefix(FIELD.outgoing);
    for (let next = this.#first(from, to); next;) {
      const queue = queueOf(next[0]);
      this.#start(queue);
      next = this.#first(withPrefix(queue).to, to);
    }
  }

  committed(rows: readonly Row[]): void {
    for (const [key, field, value] of rows) {
      if (key !== OUTBOX_KEY || !field.startsWith(FIELD.outgoing)) continue;
      if (value !== null) this.#start(queueOf(field));
      // The message that has blocked the queue may have been discarded.
      else this.blocked.queues.get(queueOf(field))?.wake();
    }
  }

  #start(queue: string): void {
    if (this.#sending.has(queue)) return;
    this.#sending.add(queue);
    void resultOf(() => this.#drain(queue)).then((drained) => {
      if (!drained.ok) this.#parts.partition.close(drained.error);
    });
  }

  async #drain(queue: string): Promise<void> {
    const { partition, send, log, ports } = this.#parts;
    const [kind, key, channel] = JSON.parse(queue.slice(FIELD.outgoing.length)) as [
      string,
      string,
      string,
    ];
    const lane = this.#lanes.get(kind) ?? limitConcurrency(AT_ONCE);
    this.#lanes.set(kind, lane);
    let { from, to } = withPrefix(queue);
    const isEmpty = (): boolean => partition.failure !== undefined || !this.#first(from, to);
    // A payload is read only when it can be sent, so waiting messages take no memory.
    const sendFirst = async () => {
      const [field, text] = (!partition.failure && this.#first(from, to)) || [];
      if (field === undefined || text === undefined) return undefined;
      // A message must not leave before its turn is durable.
      valueIn(await partition.synced());
      const number = Number(field.slice(-NUMBER_LENGTH));
      const message: OutgoingMessage = { kind, key, ...JSON.parse(text) };
      const head = failingMessage(key, message, 0);
      return { field, head, number, result: await send(message, { channel, number }) };
    };
    for (let attempts = 0, failures = 0, isDone = false; !isDone; isDone = isEmpty()) {
      const sent = await lane(sendFirst);
      if (!sent) continue;
      const { field, head, number, result } = sent;
      this.blocked.queues.delete(queue);
      if (result.kind === 'answered') {
        void partition.commit([[OUTBOX_KEY, field, null]]);
        [from, attempts, failures] = [queue + sortable(number + 1), 0, 0];
        continue;
      }
      // A pause is no failure, and the message should follow soon after it.
      const isPaused = result.error.code === 'ACTOR_PAUSED';
      failures = isPaused ? 0 : failures + 1;
      const delayMs = Math.min(RETRY_MS * 2 ** attempts++, isPaused ? PAUSED_MS : RETRY_MS_MAX);
      const isStuck = delayMs === RETRY_MS_MAX;
      const { promise: woken, resolve: wake } = Promise.withResolvers<void>();
      if (!isPaused && kind !== RUNS_KIND)
        this.blocked.queues.set(queue, {
          first: { ...head, kind, failures },
          channel,
          reason: result.error.message.slice(0, REASON_LENGTH),
          retryAtMs: Math.floor(ports.clock.wallMs()) + delayMs,
          isStuck,
          wake,
        });
      const facts = { to: formatVirtualAddress({ kind, key }), why: result.error.message, delayMs };
      log[isStuck ? 'warn' : 'debug']('durable message not delivered; will retry', facts);
      await this.#backOff(delayMs, woken);
    }
    this.#sending.delete(queue);
    this.blocked.queues.delete(queue);
  }

  /** Waits in short steps, so that no timer outlives the partition by long. */
  async #backOff(delayMs: number, woken: Promise<void>): Promise<void> {
    const { partition, ports } = this.#parts;
    for (let leftMs = delayMs; leftMs > 0 && !partition.failure; leftMs -= 1_000)
      if ((await within(ports.timers, Math.min(leftMs, 1_000), woken)) !== 'late') return;
  }

  #first(from: string, to: string): readonly [field: string, text: string] | undefined {
    const [first] = this.#parts.partition.rows.range(OUTBOX_KEY, { from, to });
    return first;
  }
}
