/**
 * One connection of a replica. It knows exactly which calls the replica has: those of its `hello`, and
 * those sent since. Every node's calls pass through it, so it also enforces the concurrency limit.
 */
import { HeartbeatWatch } from '../../actors/index.ts';
import {
  type Clock,
  contextForTool,
  type FromReplica,
  type ReplicaHello,
  type TimerHandle,
  type Timers,
  TOOL_PROTOCOL,
  type ToolReply,
  type ToolRequest,
  type ToReplica,
  within,
} from '../../contracts/index.ts';
import type { CallPoll, CallStatus, ReplicaOffer, ReplicaStatus } from './peer-messages.ts';
import { RelayedOutput } from './relayed-output.ts';

export interface SessionParts {
  readonly id: string;
  readonly offer: ReplicaOffer;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly send: (message: ToReplica) => void;
  readonly disconnect: () => void;
  /** Called when the state has changed. */
  readonly onChange: () => void;
  /** The calls that the replica brings count as lost, because an injected fault has killed it. */
  readonly hasLostCalls?: boolean;
}

interface HeldCall {
  readonly id: string;
  /** Set once the call has ended for its run, although the replica may still execute it. */
  ending?: CallStatus;
  readonly polls: Set<() => void>;
  timeout?: TimerHandle;
  heartbeats?: HeartbeatWatch;
  readonly output: RelayedOutput;
  /** The replica has certainly read the call. */
  hasStarted?: true;
  isCancelled?: true;
  isAcknowledged?: true;
  /** The monotonic time at which the call is dropped. */
  expiresAtMs: number;
}

/** An acknowledgement waits this long for another message, with which it then shares a frame. */
const ACK_DELAY_MS = 100;
const QUEUED_POLL_MS = 500;
const RUNNING_POLL_MS = 5_000;
const SILENT_PINGS = 2;
const MISSED_PINGS_MAX = 10;
/** A tool that ignores its cancellation must not occupy its slot for ever. */
const ABANDONED_MS = 60_000;
const FENCED_MAX = 2 * TOOL_PROTOCOL.concurrencyMax;
/** The most characters of results that a replica may bring from its earlier connections. */
const INHERITED_LENGTH_MAX = 4 * TOOL_PROTOCOL.messageBytes;
/** The most output that a connection may have waiting for its runs. */
const OUTPUT_BYTES_MAX = 4 * TOOL_PROTOCOL.messageBytes;
const ITEMS_MISSING = { pointer: '', found: 'an items message that skips some items' };

export class ReplicaSession {
  readonly #parts: SessionParts;
  readonly connection: number;
  readonly #calls = new Map<string, HeldCall>();
  readonly #queued = new Map<HeldCall, CallPoll>();
  readonly #executing = new Set<HeldCall>();
  /** The calls that were reported as unsent. A previous owner of their run may still try to send them. */
  readonly #fenced = new Set<string>();
  /** The receivers of the pongs that are due, in order. */
  readonly #pings: (() => void)[] = [];
  /** The replica's thread is blocked, and another thread holds this connection. */
  readonly #isBlocked: boolean;
  /** The dropped calls of which the replica has not been told yet. */
  readonly #acks: string[] = [];
  /** The acknowledgements that were sent, and that no pong has shown the replica to have read. */
  readonly #unreadAcks = new Set<string>();
  #ackTimer: TimerHandle | undefined;
  #missedPings = 0;
  #inheritedLength = 0;
  #outputBytes = 0;
  #isDraining = false;
  #isClosed = false;
  /** The replica has stopped for good, so this connection was its last. */
  #hasLeft = false;

  constructor(parts: SessionParts, { connection, calls, isDraining, isBlocked }: ReplicaHello) {
    this.#parts = parts;
    this.connection = connection;
    this.#isBlocked = isBlocked === true;
    this.#isDraining = isDraining === true && !this.#isBlocked;
    for (const id of new Set(calls))
      if (parts.hasLostCalls) this.#end(this.#hold(id), { state: 'lost' });
      else this.#executing.add(this.#hold(id));
    this.#scheduleHeartbeat();
  }

  get status(): ReplicaStatus {
    const { id, offer } = this.#parts;
    const { connection } = this;
    if (this.#isClosed) return { id, connection, state: 'closed', load: 0 };
    const active = this.#isSilent ? 'silent' : 'ready';
    const load = this.#executing.size + this.#queued.size;
    return { id, connection, state: this.#isDraining ? 'draining' : active, load, offer };
  }

  get #isSilent(): boolean {
    return this.#isBlocked || this.#missedPings >= SILENT_PINGS;
  }

  receive(message: Exclude<FromReplica, ReplicaHello>, length: number): void {
    const wasSilent = this.#missedPings >= SILENT_PINGS;
    this.#missedPings = 0;
    if (wasSilent) this.#parts.onChange();
    if (message.type === 'result') return this.#onResult(message.id, message, length);
    if (message.type === 'items' || message.type === 'heartbeat')
      return this.#onOutput(message, length);
    if (message.type === 'pong') return this.#pings.shift()?.();
    if (message.type === 'drain') return this.#drain();
    this.#hasLeft = true;
    this.close();
  }

  /** Sends a call if the poll has its request. Settles when the call has output or has ended, or after a while. */
  async poll(poll: CallPoll): Promise<CallStatus> {
    const { id, request, isCancelled, withdraws } = poll;
    if (request && !this.#calls.has(id)) {
      if (!this.#accepts(id, request.tool)) return { state: 'unsent' };
      this.#queued.set(this.#hold(id), poll);
      this.#advance();
    }
    const call = this.#calls.get(id);
    if (!call) return this.#confirmUnsent(id);
    if (!call.isAcknowledged) call.expiresAtMs = this.#in(TOOL_PROTOCOL.resultKeptMs);
    if (this.#queued.has(call) && (isCancelled || withdraws)) this.#withdraw(call);
    if (this.#executing.has(call)) this.#limit(call, poll);
    if (isCancelled) this.#cancel(call);
    this.#changeOutput(call, () => call.output.confirm(poll.recorded ?? 0));
    if (poll.confirmsStart && !call.hasStarted) void this.#confirmStart(call);
    if (!call.ending && !call.output.newsFor(poll) && !(poll.confirmsStart && call.hasStarted)) {
      const { promise: ended, resolve } = Promise.withResolvers<void>();
      call.polls.add(resolve);
      await within(
        this.#parts.timers,
        this.#queued.has(call) ? QUEUED_POLL_MS : RUNNING_POLL_MS,
        ended,
      );
      call.polls.delete(resolve);
    }
    const news = call.output.newsFor(poll);
    if (call.ending && !news?.batch) return { ...call.ending, ...news };
    const started = call.hasStarted && { hasStarted: call.hasStarted };
    return { state: this.#queued.has(call) ? 'queued' : 'running', ...news, ...started };
  }

  /** Drops calls that their runs no longer need. One that is still executing is cancelled first. */
  acknowledge(ids: readonly string[]): void {
    const calls = ids.flatMap((id) => this.#calls.get(id) ?? []);
    for (const call of calls) {
      if (this.#queued.has(call)) this.#withdraw(call);
      call.isAcknowledged = true;
      call.expiresAtMs = this.#in(ABANDONED_MS);
      this.#cancel(call);
    }
    this.#drop(calls.filter((call) => !this.#executing.has(call)));
  }

  /** Returns the acknowledgements that the replica's next connection must repeat, because this one may have lost them. */
  takeLostAcks(): readonly string[] {
    const ids = [...this.#unreadAcks];
    this.#unreadAcks.clear();
    return ids;
  }

  /** Ends the connection. The results that have arrived stay available. */
  close(): void {
    if (this.#isClosed) return;
    this.#sendAcks();
    this.#isClosed = true;
    this.#parts.disconnect();
    for (const call of this.#queued.keys()) this.#withdraw(call);
    for (const call of this.#executing)
      this.#end(call, { state: this.#hasLeft ? 'lost' : 'disconnected' });
    this.#executing.clear();
    for (const onPong of this.#pings.splice(0)) onPong();
    this.#parts.onChange();
  }

  #accepts(id: string, tool: string): boolean {
    const isServed = Object.hasOwn(this.#parts.offer.tools, tool);
    const isReady = !this.#isClosed && !this.#isDraining && !this.#isSilent;
    return isServed && isReady && !this.#fenced.has(id);
  }

  #in(delayMs: number): number {
    return this.#parts.clock.monotonicMs() + delayMs;
  }

  #hold(id: string): HeldCall {
    const call: HeldCall = {
      id,
      polls: new Set(),
      output: new RelayedOutput(this.connection),
      expiresAtMs: this.#in(TOOL_PROTOCOL.resultKeptMs),
    };
    this.#calls.set(id, call);
    return call;
  }

  #advance(): void {
    const { offer } = this.#parts;
    for (const [call, poll] of this.#queued) {
      if (this.#executing.size >= offer.concurrency) return;
      this.#queued.delete(call);
      this.#executing.add(call);
      this.#limit(call, poll);
      const { callerContext, ...request } = poll.request as ToolRequest;
      const context = contextForTool(callerContext, request.tenant === offer.tenant);
      this.#send({ ...request, ...context, type: 'call', id: call.id });
    }
  }

  #limit(call: HeldCall, { timeoutMs, heartbeatTimeoutMs }: CallPoll): void {
    if (call.timeout) return;
    const { timers } = this.#parts;
    const stop = (state: 'timeout' | 'silent'): void => {
      this.#cancel(call);
      this.#end(call, { state });
    };
    call.timeout = timers.after(timeoutMs, () => stop('timeout'));
    if (heartbeatTimeoutMs === undefined) return;
    call.heartbeats = new HeartbeatWatch(timers, heartbeatTimeoutMs, {
      isHeldUp: () => call.output.hasItems,
      onMissed: () => {
        this.#suspect();
        stop('silent');
      },
    });
  }

  /** The whole replica may be frozen, so it gets no retry until it has answered a ping. */
  #suspect(): void {
    if (this.#missedPings >= SILENT_PINGS) return;
    this.#missedPings = SILENT_PINGS;
    this.#onSilence();
    void this.#ping();
  }

  /** A call that is sent to a frozen replica would be in doubt, while one that is withdrawn can go to another. */
  #onSilence(): void {
    for (const call of this.#queued.keys()) this.#withdraw(call);
    this.#parts.onChange();
  }

  #cancel(call: HeldCall): void {
    if (call.isCancelled || !this.#executing.has(call)) return;
    call.isCancelled = true;
    this.#send({ type: 'cancel', id: call.id });
  }

  #withdraw(call: HeldCall): void {
    this.#queued.delete(call);
    this.#end(call, { state: 'unsent' });
  }

  #end(call: HeldCall, status: CallStatus): void {
    call.ending ??= status;
    call.timeout?.cancel();
    call.heartbeats?.stop();
    for (const answer of call.polls) answer();
  }

  #onOutput(message: Extract<FromReplica, { type: 'items' | 'heartbeat' }>, length: number): void {
    const { id } = message;
    const call = this.#calls.get(id);
    if (!call || call.ending || call.isAcknowledged || !this.#executing.has(call)) return;
    call.heartbeats?.beat();
    if (message.type === 'heartbeat' && message.progress === undefined) return;
    this.#changeOutput(call, () => {
      if (message.type === 'heartbeat')
        call.output.setProgress(
          { progress: message.progress ?? null, emitted: message.emitted ?? 0 },
          length,
        );
      else if (!call.output.addItems(message, length))
        this.receive({ type: 'result', id, unsupportedOutput: ITEMS_MISSING }, 0);
    });
    if (this.#outputBytes > OUTPUT_BYTES_MAX) this.close();
    for (const answer of call.polls) answer();
  }

  #changeOutput(call: HeldCall, change: () => void): void {
    const { bytes } = call.output;
    change();
    this.#outputBytes += call.output.bytes - bytes;
    if (call.output.isReceiptDue) this.#sendReceipt(call);
  }

  #sendReceipt({ id, output }: HeldCall): void {
    const count = output.takeReceipt();
    if (count !== undefined && !this.#isClosed) this.#send({ type: 'recorded', id, count });
  }

  #onResult(id: string, reply: ToolReply, length: number): void {
    const call = this.#calls.get(id);
    if (!call || !this.#executing.delete(call)) return;
    // Only a call that no run has asked for lacks a timeout.
    if (!call.timeout) this.#inheritedLength += length;
    this.#end(call, { state: 'done', reply });
    if (call.isAcknowledged) this.#drop([call]);
    if (this.#inheritedLength > INHERITED_LENGTH_MAX) this.close();
    else this.#advance();
  }

  #drop(calls: readonly HeldCall[]): void {
    if (calls.length === 0) return;
    for (const call of calls) {
      this.#end(call, { state: 'lost' });
      if (this.#calls.delete(call.id)) this.#outputBytes -= call.output.bytes;
      this.#queued.delete(call);
      this.#executing.delete(call);
      this.#acks.push(call.id);
    }
    // A replica that is stopping waits for its acknowledgements.
    if (this.#isDraining) this.#sendAcks();
    else this.#ackTimer ??= this.#parts.timers.after(ACK_DELAY_MS, () => this.#sendAcks());
    this.#advance();
  }

  #send(message: ToReplica): void {
    this.#sendAcks();
    this.#parts.send(message);
  }

  #sendAcks(): void {
    if (this.#acks.length === 0) return;
    this.#ackTimer?.cancel();
    this.#ackTimer = undefined;
    const ids = this.#acks.splice(0);
    for (const id of ids) this.#unreadAcks.add(id);
    this.#parts.send({ type: 'ack', ids });
  }

  #drain(): void {
    if (this.#isDraining) return;
    this.#isDraining = true;
    for (const call of this.#queued.keys()) this.#withdraw(call);
    this.#send({ type: 'drained' });
    this.#parts.onChange();
  }

  /** The replica may have received the call over a newer connection. A pong proves that there is none. */
  async #confirmUnsent(id: string): Promise<CallStatus> {
    const [oldest = ''] = this.#fenced;
    if (this.#fenced.add(id).size > FENCED_MAX) this.#fenced.delete(oldest);
    if (!this.#isClosed) await this.#ping();
    return { state: this.#isClosed && !this.#hasLeft ? 'disconnected' : 'unsent' };
  }

  /** A replica reads its messages in order, so a pong proves that it has read the call. */
  async #confirmStart(call: HeldCall): Promise<void> {
    if (!this.#executing.has(call)) return;
    await this.#ping();
    if (this.#isClosed) return;
    call.hasStarted = true;
    for (const answer of call.polls) answer();
  }

  #ping(): Promise<void> {
    this.#send({ type: 'ping' });
    const acks = [...this.#unreadAcks];
    return new Promise((resolve) =>
      this.#pings.push(() => {
        if (!this.#isClosed) for (const id of acks) this.#unreadAcks.delete(id);
        resolve();
      }),
    );
  }

  #scheduleHeartbeat(): void {
    this.#parts.timers.after(TOOL_PROTOCOL.pingMs, () => {
      if (this.#isClosed || this.#missedPings++ >= MISSED_PINGS_MAX) return this.close();
      if (this.#missedPings === SILENT_PINGS) this.#onSilence();
      void this.#ping();
      for (const call of this.#executing) this.#sendReceipt(call);
      const nowMs = this.#parts.clock.monotonicMs();
      this.#drop([...this.#calls.values()].filter(({ expiresAtMs }) => expiresAtMs <= nowMs));
      this.#scheduleHeartbeat();
    });
  }
}
