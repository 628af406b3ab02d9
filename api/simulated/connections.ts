/**
 * Carries the connections of a scenario to simulated nodes. The client and the gateway are the real ones, and only the
 * WebSocket between them is simulated. Each node is its own gateway, so a crash loses the sockets that it holds.
 */

import { type ActorMessage, moduleKey } from '../../actors/index.ts';
import type { SimulatedTime } from '../../chaos/environment/index.ts';
import type { NodeProcess } from '../../chaos/index.ts';
import type { Json, Random, TenantId } from '../../contracts/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import { backoffDelayMs } from '../../transport/index.ts';
import type { ActorAddress } from '../client/connection.ts';
import type {
  ClientSocket,
  ConnectionTransport,
  SocketListener,
  SocketQuery,
} from '../client/connections/transport.ts';
import { SkeinHttpError } from '../client/http-error.ts';
import { CLIENT_EVENTS_PATH } from '../control/protocol.ts';
import type { Caller } from '../http/api-keys.ts';
import type { CallSocket, ReceivedFrame } from '../http/connections/connection-calls.ts';
import { problemOf } from '../http/responses.ts';
import type { Subscriber } from '../http/subscription-delivery.ts';
import { Subscriptions } from '../http/subscriptions.ts';
import { callInProcess } from '../index.ts';

export interface SimulatedConnectionParts {
  readonly time: SimulatedTime;
  readonly random: Random;
  /** Returns the node for the next socket, which may be down. */
  readonly nextNode: () => NodeProcess;
  /** Called when a message lets the scenario's code continue. */
  readonly onAnswer: () => void;
}

/** Who connects to which actor. */
export interface SimulatedPeer extends ActorAddress {
  readonly tenant: string;
  readonly identity: Json | undefined;
}

const LATENCY_MS = 1;
const BACKOFF = { minMs: 50, maxMs: 1_000, jitterRatio: 0.5 };
/** A simulated token expires as a real one does by default. */
const TOKEN_MS = 15 * 60_000;

const gateways = new WeakMap<NodeProcess, Subscriptions>();

export function simulatedTransport(
  parts: SimulatedConnectionParts,
  peer: SimulatedPeer,
): ConnectionTransport {
  const { time, random } = parts;
  return {
    open: (query, listener) => new SimulatedSocket(parts, peer, query, listener),
    recover: (error) => {
      if (error instanceof SkeinHttpError && !error.retryable && error.code !== 'TOKEN_EXPIRED')
        throw error;
    },
    after: (delayMs, act) => {
      const timer = time.timers.after(delayMs, act);
      return () => timer.cancel();
    },
    nowMs: time.clock.monotonicMs,
    backoffMs: (failures) => backoffDelayMs(BACKOFF, failures + 1, random),
    randomId: () => Buffer.from(random.bytes(16)).toString('hex'),
  };
}

class SimulatedSocket implements ClientSocket {
  readonly #parts: SimulatedConnectionParts;
  readonly #process: NodeProcess;
  readonly #listener: SocketListener;
  /** Aborts when the gateway sees the socket close. */
  readonly #closed = new AbortController();
  #isOpenAtClient = true;
  #hasLeft = false;
  #onFrame: ((frame: ReceivedFrame) => void) | undefined;

  constructor(
    parts: SimulatedConnectionParts,
    peer: SimulatedPeer,
    query: SocketQuery,
    listener: SocketListener,
  ) {
    this.#parts = parts;
    this.#listener = listener;
    this.#process = parts.nextNode();
    const { node, life } = this.#process;
    if (node && life.isAlive) {
      life.onDeath(() => this.#lose());
      this.#toGateway(() => void this.#serve(node, peer, query));
    } else this.#lose();
  }

  send(text: string): void {
    this.#toGateway(() => this.#onFrame?.({ text, release: () => undefined }));
  }

  close(isResuming: boolean): void {
    this.#isOpenAtClient = false;
    this.#toGateway(() => {
      this.#hasLeft = !isResuming;
      this.#closed.abort(null);
    });
  }

  #toGateway(act: () => void): void {
    this.#parts.time.timers.after(LATENCY_MS, () => this.#process.life.act(act));
  }

  #toClient(act: () => void): void {
    this.#parts.time.timers.after(LATENCY_MS, () => {
      if (!this.#isOpenAtClient) return;
      this.#parts.onAnswer();
      act();
    });
  }

  #lose(): void {
    this.#toClient(() => this.#listener.onClose(new Error('the node is not running')));
  }

  async #serve(
    node: SkeinNode,
    { tenant, kind, key, identity }: SimulatedPeer,
    query: SocketQuery,
  ): Promise<void> {
    const { ports } = this.#process;
    const post = <T>(path: string, body: object) => callInProcess<T>(node, path, body);
    const gateway = gateways.getOrInsertComputed(
      this.#process,
      () =>
        new Subscriptions({ node: { post, postFrequent: post }, ports, onCount: () => undefined }),
    );
    const send = (json: string): void => this.#toClient(() => this.#listener.onMessage(json));
    const subscriber: Subscriber = {
      signal: this.#closed.signal,
      sendEvent: (_, json) => send(json),
      sendHeartbeat: (after) => send(JSON.stringify({ after })),
      sendEnd: () => undefined,
      isBlocked: () => false,
      drained: async () => undefined,
      destroy: () => this.#lose(),
    };
    const socket: CallSocket = {
      listen: (onFrame) => {
        this.#onFrame = onFrame;
      },
      setPaused: () => undefined,
      send,
      checkAlive: () => undefined,
      hasLeft: () => this.#hasLeft,
    };
    const scope = {
      kind,
      key,
      events: true,
      identity,
      expiresAtMs: ports.clock.wallMs() + TOKEN_MS,
    };
    const caller: Caller = {
      id: 'scenario',
      name: 'scenario',
      role: 'runner',
      tenant: tenant as TenantId,
      scope,
    };
    const target = { kind, key, ...query };
    const ask = (message: object) =>
      node.askExposed({ skill: kind, tenant, key, identity, ...message } as ActorMessage);
    const relay = (batch: object) =>
      post(CLIENT_EVENTS_PATH, { kind, key: moduleKey(caller.tenant, key), ...batch });
    const connection = { target, socket, ask, relay };
    const failed = await gateway.serve({
      caller,
      target,
      subscriber,
      reauthenticate: async () => undefined,
      connection,
    });
    if (failed) send(JSON.stringify({ error: problemOf(failed.error) }));
  }
}
