/**
 * Routes a message to a virtual actor in one hop, to the node that the directory names. If that
 * node does not have the actor, the router tries the next candidate, with backoff and a bounded
 * number of attempts. A message that may have run is never resent.
 */
import {
  type Log,
  MAIN_THREAD,
  type NodeId,
  type SkeinError,
  skeinError,
  sleep,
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
import type { ActorTypeHost } from './actor-type-host.ts';
import { AGENT_PATH, type Delivery, type VirtualAgent } from './agent.ts';
import { receiveLarge, sendIfLarge } from './large-values.ts';
import { notHere, type VirtualAnswer } from './virtual-actor.ts';
import { formatVirtualAddress } from './virtual-address.ts';

export interface RoutedMessage {
  readonly key: string;
  readonly type: string;
  readonly payload: unknown;
  readonly timeoutMs: number;
  readonly trace: TraceContext | undefined;
}

/** The nodes that have declined a message since `first` became the head of its route. */
interface Search {
  first: string | undefined;
  readonly avoided: Set<string>;
}

const TRIES_MAX = 100;
const BACKOFF_MS_MIN = 10;
const BACKOFF_MS_MAX = 500;
/** The longest that a message waits on one node, so that other nodes get tried too. */
const WAIT_MS_MAX = 2_000;
/**
 * How long to wait for a host, because nodes that start together may not have announced themselves
 * yet.
 */
const NO_HOST_MS = 2_000;
/**
 * The part of the remaining time reserved for the reply. A late reply would leave the outcome
 * unknown.
 */
const ANSWER_SHARE = 0.1;
const ANSWER_MS_MIN = 100;

export class Router {
  readonly #system: ActorSystem;
  readonly #log: Log;

  constructor(system: ActorSystem, log: Log) {
    this.#system = system;
    this.#log = log;
  }

  async ask(host: ActorTypeHost, message: RoutedMessage): Promise<AskResult<unknown>> {
    const { clock, timers, random } = this.#system;
    const startMs = clock.monotonicMs();
    const endMs = startMs + message.timeoutMs;
    const search: Search = { first: undefined, avoided: new Set() };
    let reason = NO_HOST;
    for (let tries = 1; ; tries++) {
      const node = this.#next(host, message.key, search);
      const isInTime = tries === 1 || clock.monotonicMs() < endMs;
      if (node !== undefined && isInTime) {
        const answer = await this.#send(host, node, message, endMs);
        if (answer.kind === 'answered') return answered(answer.value);
        if (answer.kind === 'unknown') return unknown(answer.error);
        if (answer.kind === 'refused') return notDelivered(answer.error);
        reason = `${node}: ${answer.reason}`;
        const actor = addressIn(host, message.key);
        this.#log.debug('virtual actor not found on the expected node', {
          actor,
          node,
          reason: answer.reason,
        });
        search.avoided.add(node);
      }
      const backoffMs = Math.min(BACKOFF_MS_MIN * 2 ** (tries - 1), BACKOFF_MS_MAX);
      const waitMs = backoffMs * (0.5 + random.next() / 2);
      const triedMs = clock.monotonicMs() + waitMs - startMs;
      const isHopeless = triedMs >= NO_HOST_MS && !host.mayHaveHost;
      if (tries >= TRIES_MAX || triedMs >= message.timeoutMs || isHopeless)
        return notDelivered(unreachable(host, message.key, { tries, reason }));
      await sleep(timers, waitMs);
    }
  }

  /**
   * Picks the next node. Nodes that declined are retried once all have declined, or when the owner
   * changes.
   */
  #next(host: ActorTypeHost, key: string, search: Search): string | undefined {
    if (host.hasLive(key)) return this.#system.node;
    const route = host.route(key);
    const { avoided } = search;
    if (route[0] !== search.first) avoided.clear();
    search.first = route[0];
    const next = route.find((node) => !avoided.has(node));
    if (next !== undefined) return next;
    avoided.clear();
    return route[0];
  }

  async #send(
    host: ActorTypeHost,
    node: string,
    { key, type, payload, trace }: RoutedMessage,
    endMs: number,
  ): Promise<VirtualAnswer> {
    const options = () => ({
      timeoutMs: endMs - this.#system.clock.monotonicMs(),
      trace,
    });
    const leftMs = endMs - this.#system.clock.monotonicMs();
    const spareMs = leftMs - Math.max(ANSWER_MS_MIN, leftMs * ANSWER_SHARE);
    const waitMs = Math.max(0, Math.min(spareMs, WAIT_MS_MAX));
    if (node === this.#system.node)
      return host.deliver(key, waitMs, {
        type,
        payload,
        deadlineMs: endMs,
        send: (ref, ticket) => this.#system.ask(ref, type, ticket, options()),
      });
    const agent: VirtualAgent = new ActorRef(node as NodeId, MAIN_THREAD, AGENT_PATH, 0);
    const { kind } = host.definition;
    const large = sendIfLarge(this.#system, agent.node, payload);
    const delivery: Delivery = {
      kind,
      key,
      type,
      payload: large?.carried ?? payload,
      waitMs,
      leftMs,
    };
    const verb = large ? 'deliverJson' : 'deliver';
    const result = await this.#system.ask(agent, verb, delivery, options());
    large?.close();
    if (result.kind === 'answered') {
      const { kind: answerKind, json } = Object(result.value);
      if (answerKind !== 'answered-json') return readAnswer(result.value);
      const reading = receiveLarge(this.#system, agent.node, json);
      const { timeoutMs } = options();
      const read = await within(this.#system.timers, Math.max(0, timeoutMs), reading);
      if (read === 'late') {
        const facts = { actor: addressIn(host, key), type, timeoutMs: leftMs };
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

/** The reason of VIRTUAL_UNREACHABLE when no node hosts the actor type. */
export const NO_HOST = 'no node hosts this actor type';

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

const addressIn = ({ definition: { kind } }: ActorTypeHost, key: string): string =>
  formatVirtualAddress({ kind, key });

const unreachable = (
  host: ActorTypeHost,
  key: string,
  why: { readonly tries: number; readonly reason: string },
): SkeinError => skeinError('VIRTUAL_UNREACHABLE', { actor: addressIn(host, key), ...why });
