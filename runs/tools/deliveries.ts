/**
 * Sends calls to replicas and follows them to their end, wherever the replica reconnects. A delivery is
 * recorded in its run before it is sent, and is sent at most once.
 */
import type { ToolSink } from '../../actors/index.ts';
import {
  type Result,
  type ServedTool,
  type SkeinError,
  sleep,
  TOOL_PROTOCOL,
  type ToolRequest,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { PermitRecord } from '../limits/call-limiter.ts';
import {
  type CallNews,
  type CallNode,
  type CallPoll,
  type CallStatus,
  checkCallStatus,
} from './peer-messages.ts';
import { ReconnectWait } from './reconnect-wait.ts';
import type { ListedReplica, ReplicaDirectory } from './replica-directory.ts';
import type { ReplicaSlots, WantedTool } from './replica-slots.ts';

/** The assignment of an attempt to a replica. */
export interface ToolDelivery {
  readonly id: string;
  readonly replica: string;
  /** What that replica has declared. */
  readonly effects?: NonNullable<ServedTool['effects']>;
  /** Set if the call counts against a concurrency limit. */
  readonly permit?: PermitRecord;
}

export interface DeliveriesParts {
  readonly system: Pick<ActorSystem, 'node' | 'clock' | 'timers'>;
  readonly directory: ReplicaDirectory;
  readonly slots: ReplicaSlots;
  readonly call: CallNode;
  /** Returns whether this node, and not the replica, may be the one that is unreachable. */
  readonly isCutOff: () => boolean;
  readonly stopping: AbortSignal;
}

export interface FollowOptions {
  readonly wanted: WantedTool;
  /** Undefined if an earlier incarnation of the run has sent it, or may have. */
  readonly request: ToolRequest | undefined;
  readonly timeoutMs: number;
  readonly heartbeatTimeoutMs: number | undefined;
  readonly sink: ToolSink;
  /** Set for a long call, which is detached when `restarting` aborts, and may ignore its cancellation for `cancelledMs`. */
  readonly long: { readonly restarting: AbortSignal; readonly cancelledMs: number } | undefined;
  /** Asks the tool to stop. Its result still counts. */
  readonly cancellation: AbortSignal;
  /** Returns whether the run has stopped on this node. The tool then continues. */
  readonly isDetached: () => boolean;
  /** Returns whether the run waits for its calls so that it can move, or its node can stop. */
  readonly isMoving: () => boolean;
  /** Called once the replica has certainly read the call, unless it ends first. */
  readonly onStart?: (() => void) | undefined;
  /** How often the call has been lost before. */
  readonly losses: number;
}

/** `detached`: the next incarnation of the run follows the delivery further. `ignored`: the tool has ignored its cancellation. */
export type DeliveryEnd =
  | Extract<CallStatus, { readonly state: 'done' }>
  /** The run cannot record the tool's items. */
  | { readonly state: 'refused'; readonly error: SkeinError }
  | { readonly state: 'unsent' | 'timeout' | 'silent' | 'ignored' | 'lost' | 'detached' };

const RETRY_MS = 250;
const POLL_TIMEOUT_MS = 60_000;
const ACK_DELAY_MS = 10;
const ACK_RETRY_MS = 500;
const ACK_TRIES = 20;
/** A long call that was given up would otherwise continue when its replica returns. */
const LONG_ACK_TRIES = TOOL_PROTOCOL.resultKeptMs / ACK_RETRY_MS;

export class Deliveries {
  readonly #parts: DeliveriesParts;
  /** The acknowledgements that have not been sent to other nodes yet, by replica. */
  readonly #acks = new Map<string, string[]>();

  constructor(parts: DeliveriesParts) {
    this.#parts = parts;
  }

  /** Never rejects. */
  async follow(delivery: ToolDelivery, options: FollowOptions): Promise<DeliveryEnd> {
    const { system, slots, isCutOff, stopping } = this.#parts;
    const { id, replica, effects = 'once' } = delivery;
    const { wanted, cancellation, isDetached, isMoving, losses, heartbeatTimeoutMs, sink, long } =
      options;
    let { request, timeoutMs, onStart } = options;
    let isQueued = false;
    let cancelledMs = 0;
    const known: Pick<CallPoll, 'recorded' | 'progressTag'> = {};
    const wait = new ReconnectWait({
      isRepeatable: effects !== 'once',
      losses,
      timeoutMs,
      heartbeatTimeoutMs,
    });
    while (!isDetached() && (request || !long?.restarting.aborted)) {
      const startMs = system.clock.monotonicMs();
      const withdraws = isQueued && (isMoving() || slots.hasIdleBesides(replica, wanted));
      const poll = { replica, id, timeoutMs, isCancelled: cancellation.aborted, withdraws };
      const status = await this.#poll(
        {
          ...poll,
          ...known,
          ...(heartbeatTimeoutMs && { heartbeatTimeoutMs }),
          ...(request && { request }),
          ...(onStart && { confirmsStart: true }),
        },
        options,
      );
      request = undefined;
      if (status?.hasStarted) {
        onStart?.();
        onStart = undefined;
      }
      const error = status && (await passOn(status, sink, known));
      if (error) return { state: 'refused', error };
      if (status?.state === 'done') return status;
      const state = status?.state;
      if (state === 'unsent' || state === 'timeout' || state === 'silent' || state === 'lost')
        return { state };
      const elapsedMs = system.clock.monotonicMs() - startMs;
      if (poll.isCancelled) cancelledMs += elapsedMs;
      if (long && cancelledMs >= long.cancelledMs) return { state: 'ignored' };
      isQueued = state === 'queued';
      if (!isQueued) timeoutMs = Math.max(RETRY_MS, timeoutMs - elapsedMs);
      if (state !== 'disconnected' || isCutOff()) wait.reset();
      if (state !== 'disconnected') continue;
      if (stopping.aborted || isMoving()) break;
      const hasOthers = slots.hasReplacement(replica, wanted);
      if (wait.pass(RETRY_MS, hasOthers || cancellation.aborted)) return { state: 'lost' };
      await sleep(system.timers, RETRY_MS);
      if (poll.isCancelled) cancelledMs += RETRY_MS;
    }
    return { state: 'detached' };
  }

  /** Lets the replica drop a call. The run must have recorded that it no longer needs it. */
  acknowledge({ id, replica }: ToolDelivery): void {
    const { system, directory } = this.#parts;
    // A session on this node batches its acknowledgements itself.
    if (directory.find(replica)?.node === system.node) return void this.#sendAcks(replica, [id]);
    const pending = this.#acks.get(replica);
    if (pending) return void pending.push(id);
    const ids = [id];
    this.#acks.set(replica, ids);
    system.timers.after(ACK_DELAY_MS, () => {
      this.#acks.delete(replica);
      void this.#sendAcks(replica, ids);
    });
  }

  /** Like `acknowledge`, but waits for a replica that is disconnected. */
  revoke({ id, replica }: ToolDelivery): void {
    void this.#sendAcks(replica, [id], LONG_ACK_TRIES);
  }

  async #sendAcks(replica: string, ids: readonly string[], triesMax = ACK_TRIES): Promise<void> {
    const { system, directory, call, stopping } = this.#parts;
    for (let tries = 0; tries < triesMax; tries++) {
      const route = directory.find(replica);
      const reply =
        route && (await call(route.node, 'toolAcks', { replica, ids }, 10 * ACK_RETRY_MS));
      if ((reply?.ok && reply.value === true) || stopping.aborted) return;
      await sleep(system.timers, ACK_RETRY_MS);
    }
  }

  /** Returns undefined if the poll must be repeated at once. */
  async #poll(poll: CallPoll, options: FollowOptions): Promise<CallStatus | undefined> {
    const { system, directory, slots } = this.#parts;
    const route = directory.find(poll.replica);
    if (!route) return { state: poll.request ? 'unsent' : 'disconnected' };
    const reply = await this.#ask(route, poll, options);
    if (!reply) return undefined;
    const isValid = reply.ok && (route.node === system.node || checkCallStatus(reply.value).ok);
    const isUnsent = poll.request && !reply.ok && reply.error.code === 'PEER_AWAY';
    const status: CallStatus = isValid
      ? (reply.value as CallStatus)
      : { state: isUnsent ? 'unsent' : 'disconnected' };
    if (!isValid || (status.state === 'unsent' && (poll.request || poll.withdraws)))
      slots.avoid(route);
    return status;
  }

  /** Stops waiting if the call is cancelled or the replica moves, because its previous node may be dead. */
  async #ask(
    { id, node, connection }: ListedReplica,
    poll: CallPoll,
    { cancellation, long }: FollowOptions,
  ): Promise<Result<unknown> | undefined> {
    const { directory, call } = this.#parts;
    const { promise: interrupted, resolve } = Promise.withResolvers<undefined>();
    const interrupt = (): void => resolve(undefined);
    const unwatch = directory.watch(() => {
      if (directory.find(id)?.connection !== connection) interrupt();
    });
    cancellation.addEventListener('abort', interrupt);
    long?.restarting.addEventListener('abort', interrupt);
    const reply = await Promise.race([call(node, 'toolCall', poll, POLL_TIMEOUT_MS), interrupted]);
    cancellation.removeEventListener('abort', interrupt);
    long?.restarting.removeEventListener('abort', interrupt);
    unwatch();
    return reply;
  }
}

/** Gives a tool's output to its run, and adds it to what the next poll reports as `known`. */
async function passOn(
  { batch, progress }: CallNews,
  sink: ToolSink,
  known: Pick<CallPoll, 'recorded' | 'progressTag'>,
): Promise<SkeinError | undefined> {
  if (progress) {
    known.progressTag = progress.tag;
    sink.setProgress(progress.value);
  }
  if (!batch) return undefined;
  known.recorded = batch.from + batch.items.length;
  return sink.addItems(batch);
}
