/** Executes the calls that arrive, and keeps each result until a node has recorded it. */

import type { TimerHandle } from '../../../contracts/interfaces/ports.ts';
import {
  type ReplicaHello,
  TOOL_PROTOCOL,
  type ToolReply,
  type ToolRequest,
  type ToReplica,
} from '../../../contracts/runs/tool-protocol.ts';
import { type LinkPorts, ReplicaLink } from './replica-link.ts';
import { type CallControls, ServedCall } from './served-call.ts';
import { StandIn, type StartStandIn } from './stand-in.ts';

export interface ReplicaParts extends LinkPorts {
  readonly identity: Pick<
    ReplicaHello,
    'instance' | 'name' | 'deployment' | 'startedAtMs' | 'concurrency' | 'tools'
  >;
  /** Never rejects. */
  readonly execute: (request: ToolRequest, controls: CallControls) => Promise<ToolReply>;
  readonly onWelcome: (node: string | undefined) => void;
  readonly startStandIn: StartStandIn;
}

/** How long `close` waits for results to be recorded, which outlasts a failover. */
const LAST_RESULTS_MS = 20_000;
/** Without results, it waits only to tell the cluster that it has none. */
const FAREWELL_MS = 2_000;

export class Replica {
  readonly #parts: ReplicaParts;
  readonly #link: ReplicaLink;
  readonly #standIn = new StandIn();
  readonly #executing = new Map<string, ServedCall>();
  readonly #results = new Map<
    string,
    { readonly call: ServedCall; readonly expiry: TimerHandle }
  >();
  /** The results that `close` waits for. An older one has reached a node, and its acknowledgement was lost. */
  readonly #recent = new Map<string, TimerHandle>();
  #closing: PromiseWithResolvers<void> | undefined;
  #deadline: TimerHandle | undefined;
  /** The node sends no more calls. */
  #isDrained = false;

  constructor(parts: ReplicaParts) {
    this.#parts = parts;
    this.#link = new ReplicaLink(parts, {
      hello: (connection) => this.#hello(connection),
      receive: (message) => this.#receive(message),
      sendAgain: () => this.#sendAgain(),
      standIn: this.#standIn,
    });
  }

  /** Takes no more calls, and settles when those in flight have finished or are handed over. */
  close(): Promise<void> {
    if (this.#closing) return this.#closing.promise;
    this.#closing = Promise.withResolvers();
    for (const call of this.#executing.values()) call.drain();
    this.#link.send('{"type":"drain"}');
    this.#leaveIfIdle();
    return this.#closing.promise;
  }

  /** Reconnects at once. The calls in flight continue. */
  move(): void {
    this.#link.move();
  }

  /** Disconnects for good. */
  leave(): void {
    this.#link.send('{"type":"bye"}');
    this.#link.close();
    this.#standIn.stop();
    this.#deadline?.cancel();
    for (const id of this.#results.keys()) this.#drop(id);
    this.#closing?.resolve();
  }

  #hello(connection: number): ReplicaHello {
    this.#isDrained = this.#closing !== undefined;
    return {
      type: 'hello',
      protocol: TOOL_PROTOCOL.version,
      ...this.#parts.identity,
      connection,
      calls: [...this.#executing.keys(), ...this.#results.keys()],
      isDraining: this.#isDrained,
    };
  }

  #receive(message: ToReplica): void {
    switch (message.type) {
      case 'welcome':
        this.#sendAgain();
        if (this.#closing && !this.#isDrained) this.#link.send('{"type":"drain"}');
        this.#startStandIn();
        this.#parts.onWelcome(message.node);
        break;
      case 'call':
        if (!this.#accept(message.id)) break;
        this.#deadline?.cancel();
        this.#deadline = undefined;
        void this.#execute(message.id, message);
        break;
      case 'cancel':
        this.#executing.get(message.id)?.cancel();
        break;
      case 'recorded':
        this.#executing.get(message.id)?.confirm(message.count);
        break;
      case 'ack':
        for (const id of message.ids) this.#drop(id);
        break;
      case 'drained':
        this.#isDrained = true;
        break;
      default:
    }
    this.#leaveIfIdle();
  }

  #startStandIn(): void {
    const { startStandIn, identity } = this.#parts;
    // A node that does not know `isBlocked` sends no calls either, because of `isDraining`.
    const flags = { isBlocked: true, isDraining: true };
    this.#standIn.start(
      startStandIn,
      { type: 'hello', protocol: TOOL_PROTOCOL.version, ...identity, ...flags },
      (message) => this.#receive(message),
    );
  }

  /** The call is listed before the connection is checked, so the stand-in either lists it or prevents it. */
  #accept(id: string): boolean {
    this.#standIn.list(id);
    if (this.#link.isOpen) return true;
    this.#standIn.unlist(id);
    return false;
  }

  async #execute(id: string, request: ToolRequest): Promise<void> {
    const { execute, timers, nowMs } = this.#parts;
    const call = new ServedCall({ id, drainMs: request.drainMs, timers, nowMs, link: this.#link });
    this.#executing.set(id, call);
    if (this.#closing) call.drain();
    await call.execute((controls) => execute(request, controls));
    if (!this.#executing.delete(id)) return;
    this.#results.set(id, {
      call,
      expiry: timers.after(TOOL_PROTOCOL.resultKeptMs, () => this.#drop(id)),
    });
    this.#sendResult(id, call);
    this.#leaveIfIdle();
  }

  #sendAgain(): void {
    for (const call of this.#executing.values()) {
      call.rewind();
      call.send();
    }
    for (const [id, { call }] of this.#results) {
      call.rewind();
      if (this.#recent.has(id)) this.#sendResult(id, call);
      else call.send();
    }
  }

  #sendResult(id: string, call: ServedCall): void {
    call.send();
    this.#recent.get(id)?.cancel();
    this.#recent.set(
      id,
      this.#parts.timers.after(LAST_RESULTS_MS, () => {
        // Each welcome restarts this timer, so an open link has been open throughout.
        if (this.#link.isOpen) this.#recent.delete(id);
        this.#leaveIfIdle();
      }),
    );
  }

  #drop(id: string): void {
    this.#standIn.unlist(id);
    this.#executing.get(id)?.abandon();
    this.#executing.delete(id);
    this.#results.get(id)?.expiry.cancel();
    this.#results.delete(id);
    this.#recent.get(id)?.cancel();
    this.#recent.delete(id);
  }

  #leaveIfIdle(): void {
    if (!this.#closing || this.#executing.size > 0) return;
    if (this.#recent.size === 0 && this.#isDrained && this.#link.isOpen) return this.leave();
    const waitMs = this.#results.size > 0 || this.#link.isOpen ? LAST_RESULTS_MS : FAREWELL_MS;
    this.#deadline ??= this.#parts.timers.after(waitMs, () => this.leave());
  }
}
