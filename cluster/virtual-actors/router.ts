/**
 * Routes a message to a virtual actor in one hop, to the owner of its partition. If that node does
 * not have the partition, the router tries again, with backoff and a bounded number of attempts. A
 * message that may have run is never resent.
 */

import {
  type Failure,
  failure,
  type Log,
  MAIN_THREAD,
  NO_HOST,
  type NodeId,
  type Result,
  skeinError,
  sleep,
  success,
  type TraceContext,
  within,
} from '../../contracts/index.ts';
import {
  ActorRef,
  type ActorSystem,
  type AskResult,
  answered,
  notDelivered,
  unknown,
} from '../../kernel/index.ts';
import { partitionOf } from '../partitions/partition-keys.ts';
import type { ActorTypeHost } from './actor-type-host.ts';
import { AGENT_PATH, type Delivery, NOT_HOSTED, type VirtualAgent } from './agent.ts';
import { receiveLarge, sendIfLarge } from './large-values.ts';
import type { MessageNumber } from './outbox.ts';
import type { Requests } from './partition-requests.ts';
import type { Placement } from './placement/placement.ts';
import { RemoteAsks } from './remote-asks.ts';
import { type MessageOrigin, originOf } from './turn-trace.ts';
import type { TypeAccess } from './type-access.ts';
import { notHere, type VirtualAnswer } from './virtual-actor.ts';
import { formatVirtualAddress, type VirtualAddress } from './virtual-address.ts';

export interface Route extends VirtualAddress {
  /** Defaults to the partition of the key. */
  readonly partition?: number;
  readonly timeoutMs: number;
}

export interface RoutedMessage extends Route {
  readonly type: string;
  readonly payload: unknown;
  readonly trace?: TraceContext | undefined;
  /** Default: `trace`. */
  readonly origin?: MessageOrigin | undefined;
  /** Set for a durable message. */
  readonly once?: MessageNumber;
  readonly idempotencyKey?: string | undefined;
  /** Checks the type's hosts before each attempt, because others may have replaced them meanwhile. */
  readonly refuse?: (hosts: readonly TypeAccess[]) => Failure | undefined;
}

export interface RouterParts {
  readonly system: ActorSystem;
  readonly log: Log;
  readonly placement: Placement;
  readonly hostOf: (kind: string) => ActorTypeHost | undefined;
  /** Returns true once nothing on this node should wait for an actor any longer. */
  readonly isClosed: () => boolean;
}

const TRIES_MAX = 100;
const BACKOFF_MS_MIN = 10;
const BACKOFF_MS_MAX = 500;
/** The longest that a message waits on one node for its partition, before its owner is looked up again. */
const WAIT_MS_MAX = 2_000;
/**
 * How long to wait for a host, because nodes that start together may not have announced themselves
 * yet.
 */
const NO_HOST_MS = 2_000;
const HOST_POLL_MS = 100;
/**
 * The part of the remaining time reserved for the reply. A late reply would leave the outcome
 * unknown.
 */
const ANSWER_SHARE = 0.1;
const ANSWER_MS_MIN = 100;

export class Router {
  readonly placement: Placement;
  readonly #parts: RouterParts;
  readonly #system: ActorSystem;
  readonly #remote: RemoteAsks;

  constructor(parts: RouterParts) {
    this.placement = parts.placement;
    this.#parts = parts;
    this.#system = parts.system;
    this.#remote = new RemoteAsks(parts.placement, parts.system.timers);
  }

  partitionOf(key: string): number {
    return partitionOf(key, this.placement.count);
  }

  ownerOf({ kind, key }: VirtualAddress): string | undefined {
    return this.placement.ownerOf(kind, this.partitionOf(key));
  }

  /** Returns what each host of a type announces, as soon as there is one. Fails with VIRTUAL_UNREACHABLE. */
  async awaitHosts(route: Route, hostWaitMs?: number): Promise<Result<readonly TypeAccess[]>> {
    const { clock, timers } = this.#system;
    const { placement, isClosed } = this.#parts;
    const startMs = clock.monotonicMs();
    for (let tries = 1; ; tries++) {
      const hosts = placement.accessOf(route.kind);
      if (hosts.length > 0) return success(hosts);
      const reason = isClosed() ? CLOSED : this.#whyNoOwner(route.kind);
      const limitMs = Math.min(
        route.timeoutMs,
        hostWaitMs ?? (reason === NO_HOST ? NO_HOST_MS : Infinity),
      );
      if (isClosed() || clock.monotonicMs() - startMs + HOST_POLL_MS > limitMs)
        return failure('VIRTUAL_UNREACHABLE', {
          actor: formatVirtualAddress(route),
          tries,
          reason,
        });
      await sleep(timers, HOST_POLL_MS);
    }
  }

  /** A type that had a host is probably being restarted. One that never had any is probably misspelt. */
  #whyNoOwner(kind: string): string {
    const { placement } = this.#parts;
    if (!placement.isKnown() || placement.hosts().has(kind))
      return 'no reachable node owns its partition, or has the labels that its type requires';
    return placement.wasHostedElsewhere(kind)
      ? 'the nodes that hosted its type have stopped'
      : NO_HOST;
  }

  /** Sends one of Skein's own requests to the owner of a partition. */
  request<T extends keyof Requests>(
    route: Route,
    type: T,
    payload: Requests[T][0],
  ): Promise<AskResult<Requests[T][1]>> {
    return this.ask({ ...route, type, payload }) as Promise<AskResult<Requests[T][1]>>;
  }

  async ask(message: RoutedMessage): Promise<AskResult<unknown>> {
    const { clock, timers, random } = this.#system;
    const { placement, log, isClosed } = this.#parts;
    const { kind, key, partition = this.partitionOf(key) } = message;
    const startMs = clock.monotonicMs();
    const endMs = startMs + message.timeoutMs;
    let declined: string | undefined;
    let isFull = false;
    for (let tries = 1; ; tries++) {
      const node = placement.ownerOf(kind, partition);
      const isInTime = tries === 1 || clock.monotonicMs() < endMs;
      if (node !== undefined && isInTime) {
        const refused = message.refuse?.(placement.accessOf(kind));
        if (refused) return notDelivered(refused.error);
        const answer = await this.#send(node, partition, message, endMs);
        if (answer.kind === 'answered') return answered(answer.value);
        if (answer.kind === 'unknown') return unknown(answer.error);
        if (answer.kind === 'refused') return notDelivered(answer.error);
        const { reason } = answer;
        declined = `${node}: ${reason}`;
        isFull = answer.isFull === true;
        const actor = formatVirtualAddress(message);
        log.debug('virtual actor not found on the expected node', { actor, node, reason });
      }
      const backoffMs = Math.min(BACKOFF_MS_MIN * 2 ** (tries - 1), BACKOFF_MS_MAX);
      const waitMs = backoffMs * (0.5 + random.next() / 2);
      const triedMs = clock.monotonicMs() + waitMs - startMs;
      const hasNoHost = placement.isKnown() && !placement.hosts().has(kind);
      const isHopeless = (triedMs >= NO_HOST_MS && hasNoHost) || isClosed();
      if (tries >= TRIES_MAX || triedMs >= message.timeoutMs || isHopeless) {
        const reason = isClosed() ? CLOSED : (declined ?? this.#whyNoOwner(kind));
        if (isFull && !isClosed()) return notDelivered(skeinError('OVERLOADED', { reason }));
        const facts = { actor: formatVirtualAddress(message), tries, reason };
        return notDelivered(skeinError('VIRTUAL_UNREACHABLE', facts));
      }
      await sleep(timers, waitMs);
    }
  }

  async #send(
    node: string,
    partition: number,
    message: RoutedMessage,
    endMs: number,
  ): Promise<VirtualAnswer> {
    const { kind, key, type, payload, trace, once, idempotencyKey } = message;
    const origin = message.origin ?? (trace && originOf(trace));
    const options = () => ({
      timeoutMs: endMs - this.#system.clock.monotonicMs(),
      trace,
    });
    const leftMs = endMs - this.#system.clock.monotonicMs();
    const spareMs = leftMs - Math.max(ANSWER_MS_MIN, leftMs * ANSWER_SHARE);
    const waitMs = Math.max(0, Math.min(spareMs, WAIT_MS_MAX));
    if (node === this.#system.node)
      return (
        this.#parts.hostOf(kind)?.deliver(partition, key, waitMs, {
          type,
          payload,
          once,
          idempotencyKey,
          origin,
          deadlineMs: endMs,
          send: (ref, as, ticket) => this.#system.ask(ref, as, ticket, options()),
        }) ?? notHere(NOT_HOSTED)
      );
    const agent: VirtualAgent = new ActorRef(node as NodeId, MAIN_THREAD, AGENT_PATH, 0);
    const large = sendIfLarge(this.#system, agent.node, payload);
    const delivery: Delivery = {
      kind,
      key,
      type,
      payload: large?.carried ?? payload,
      partition,
      once,
      idempotencyKey,
      waitMs,
      leftMs,
      origin,
    };
    const verb = large ? 'deliverJson' : 'deliver';
    const result = await this.#remote.resultOf(
      node,
      this.#system.ask(agent, verb, delivery, options()),
    );
    large?.close();
    if (result.kind === 'answered') {
      const { kind: answerKind, json } = Object(result.value);
      if (answerKind !== 'answered-json') return readAnswer(result.value);
      const reading = receiveLarge(this.#system, agent.node, json);
      const { timeoutMs } = options();
      const read = await within(this.#system.timers, Math.max(0, timeoutMs), reading);
      if (read === 'late') {
        const facts = { actor: formatVirtualAddress({ kind, key }), type, timeoutMs: leftMs };
        return { kind: 'unknown', error: skeinError('ASK_TIMEOUT', facts) };
      }
      return read.ok
        ? { kind: 'answered', value: read.value }
        : { kind: 'unknown', error: read.error };
    }
    if (result.kind === 'unknown') return { kind: 'unknown', error: result.error };
    const isFinal = result.error.code === 'MESSAGE_INVALID';
    return isFinal
      ? { kind: 'refused', error: result.error }
      : notHere(result.error.message.slice(0, 200));
  }
}

const CLOSED = 'this node is closed';

const KINDS: ReadonlySet<unknown> = new Set(['answered', 'not-here', 'refused', 'unknown']);

/** A different version may send an unrecognised reply, in which case the message may have run. */
function readAnswer(value: unknown): VirtualAnswer {
  const { kind } = Object(value) as VirtualAnswer;
  if (KINDS.has(kind)) return value as VirtualAnswer;
  return {
    kind: 'unknown',
    error: skeinError('INTERNAL', { reason: 'the node sent an unrecognised reply' }),
  };
}
