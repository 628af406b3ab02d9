/** The actors of one partition while this node owns it: their activations, reminders and outgoing messages. */
import {
  errorOf,
  LIMITS,
  resultOf,
  type SkeinError,
  skeinError,
  valueIn,
  within,
} from '../../contracts/index.ts';
import { inEmptyContext } from '../../host/index.ts';
import { Activation } from './activations.ts';
import { type StoredState, snapshotActorState, stateRow } from './actor-record.ts';
import type { Backlog } from './backlog.ts';
import { ConnectionLeases } from './connections/connection-leases.ts';
import { TransientFeed } from './connections/transient-feed.ts';
import { deliverMessage, type LocalMessage } from './deliver-message.ts';
import { DueRows } from './due-rows.ts';
import { feedRows } from './event-feed.ts';
import { FailingRows } from './failing-rows.ts';
import type { HostedType } from './hosted-type.ts';
import { DUE, LiveActor, type LiveDefinition } from './live-actor.ts';
import { migrate } from './migrations.ts';
import { Outbox, type SendDurable } from './outbox.ts';
import { PartitionRequests } from './partition-requests.ts';
import { isPaused } from './repairs.ts';
import type { ActorPartition } from './storage/actor-partition.ts';
import { FIELD } from './storage/fields.ts';
import { readField } from './storage/row-view.ts';
import { expiredReceiptRows, isReceiptField } from './stored-receipts.ts';
import type { Received } from './turn-causes.ts';
import { TurnMeter } from './turn-meter.ts';
import { notHere, refuseAsPaused, type VirtualAnswer } from './virtual-actor.ts';
import { formatVirtualAddress } from './virtual-address.ts';

/** What the partitions of one actor type share on a node. */
export interface SharedByPartitions extends HostedType {
  /** The mailboxes of the activations that are in use. */
  readonly live: Map<Activation, LiveActor>;
  readonly kernelDefinition: LiveDefinition;
  /** The most actors of a partition whose reminders fire at once. */
  readonly dueAtOnce: number;
  readonly sendDurable: SendDurable;
  /** Returns why this node may not activate actors now, if it may not. */
  readonly objection: () => string | undefined;
  readonly onActivated: () => void;
}

/** Beyond this number, an actor gives up its mailbox as soon as it is idle. */
const MAILBOXES_KEPT = 1_000;
const DUE_TIMEOUT_MS = 10 * LIMITS.virtualTurnMs + LIMITS.skillWallMsMax;

export class HostedPartition {
  readonly partition: ActorPartition;
  readonly requests: PartitionRequests;
  readonly outbox: Outbox;
  readonly due: DueRows;
  readonly failing: FailingRows;
  readonly meter: TurnMeter;
  readonly leases: ConnectionLeases;
  readonly transient: TransientFeed;
  readonly #type: SharedByPartitions;
  readonly #activations = new Map<string, Activation>();
  #busy = 0;
  #drained: PromiseWithResolvers<void> | undefined;

  constructor(partition: ActorPartition, type: SharedByPartitions) {
    const { ports, log, sendDurable: send, dueAtOnce: atOnce } = type;
    this.partition = partition;
    this.#type = type;
    this.meter = new TurnMeter(partition, ports.clock);
    this.requests = new PartitionRequests(this, type);
    this.leases = new ConnectionLeases(partition, ports);
    this.transient = new TransientFeed(partition, ports, (key) => this.requests.wake(key));
    this.outbox = new Outbox({ partition, send, log, ports, hasTenants: type.hasTenants });
    const handle = (key: string, field: string): Promise<boolean> =>
      resultOf(() => this.#handleDue(key, field)).then((handled) => handled.ok && handled.value);
    this.due = new DueRows({ partition, ports, atOnce, handle });
    this.failing = new FailingRows(partition, type.hasTenants, ports.clock.wallMs());
    partition.onCommitted = (rows) => {
      this.failing.committed(rows);
      this.due.committed(rows);
      this.outbox.committed(rows);
      this.leases.committed(rows);
      this.requests.committed(rows);
    };
    void resultOf(() => this.outbox.resume()).then((resumed) => {
      if (!resumed.ok) partition.close(resumed.error);
    });
    void partition.closed.then((error) => this.#closed(error));
  }

  /** Whether the partition accepts messages. If not, they must be routed elsewhere. */
  get isOpen(): boolean {
    return !this.#drained && this.partition.isHeld;
  }

  get isBusy(): boolean {
    return this.#busy > 0;
  }

  activationOf(key: string): Activation | undefined {
    return this.#activations.get(key);
  }

  mailboxOf(key: string): LiveActor | undefined {
    const activation = this.#activations.get(key);
    return activation && this.#type.live.get(activation);
  }

  /** Returns the messages that wait for an actor, if it is in use. */
  backlogOf(key: string): Backlog | undefined {
    return this.mailboxOf(key)?.backlog;
  }

  /** Runs a message, first activating its actor if necessary. Never rejects. */
  deliver(key: string, message: LocalMessage): Promise<VirtualAnswer> | VirtualAnswer {
    const type = this.#type;
    const known = this.#activations.get(key);
    const objection = known ? undefined : type.objection();
    if (objection !== undefined) return notHere(objection);
    try {
      if (known?.isPaused ?? isPaused(this.partition.view(key)))
        return refuseAsPaused(formatVirtualAddress({ kind: type.definition.kind, key }));
      const activation = known ?? this.#activate(key);
      const live =
        type.live.get(activation) ?? new LiveActor(activation, type, type.kernelDefinition);
      type.live.set(activation, live);
      return deliverMessage(live, message);
    } catch (thrown) {
      const error = errorOf(thrown);
      return error.code === 'SYSTEM_STOPPING' ? notHere(error.message) : { kind: 'refused', error };
    }
  }

  /** Accepts no more messages, and waits a limited time for those in the mailboxes. */
  async drain(): Promise<void> {
    this.#drained ??= Promise.withResolvers();
    this.due.close();
    if (this.isBusy)
      await within(this.#type.ports.timers, LIMITS.virtualDrainMs, this.#drained.promise);
    this.meter.write();
  }

  /** Ends an activation. Messages in its mailbox are routed again, and a turn in progress fails. */
  deactivate(activation: Activation, reason: string): void {
    if (activation.isOver) return;
    const { activations, definition, log } = this.#type;
    const { key } = activation;
    activation.isOver = true;
    this.#activations.delete(key);
    activations.remove(activation);
    this.closeMailbox(activation);
    const actor = formatVirtualAddress({ kind: definition.kind, key });
    log.debug('virtual actor deactivated', { actor, reason });
  }

  /** Frees the memory of an activation's mailbox. Its next message opens a new one. */
  closeMailbox(activation: Activation): void {
    const live = this.#type.live.get(activation);
    if (!live) return;
    this.#type.live.delete(activation);
    live.isClosed = true;
    // A turn in progress still has to answer, and then each waiting message is declined.
    const mode = activation.isBusy ? 'drain' : 'now';
    this.#type.system.signal(live.ref, { kind: 'stop', mode, reason: { kind: 'normal' } });
  }

  becameBusy(): void {
    this.#busy++;
  }

  becameIdle(activation: Activation, wantsPassivation: boolean): void {
    const { activations, live, ports } = this.#type;
    if (--this.#busy === 0) this.#drained?.resolve();
    if (activation.isOver) return;
    if (wantsPassivation) return this.deactivate(activation, 'the actor requested passivation');
    activations.touch(activation, ports.clock.monotonicMs());
    if (live.size > MAILBOXES_KEPT) this.closeMailbox(activation);
  }

  /** @throws SkeinException with VIRTUAL_STATE_INVALID, VIRTUAL_MIGRATION_FAILED or ACTOR_FAILED */
  #activate(key: string): Activation {
    const { definition, activations, counters, ports, onActivated } = this.#type;
    const actor = formatVirtualAddress({ kind: definition.kind, key });
    const stored = readField<StoredState>(this.partition.view(key), FIELD.state) ?? {};
    const migrated = valueIn(inEmptyContext(() => migrate(definition, actor, stored)));
    const state = migrated ?? stored.state ?? this.#initial(key, actor);
    const { text } = valueIn(snapshotActorState(actor, state));
    if (migrated !== undefined)
      void this.partition.commit([stateRow(key, text, definition.version)]);
    const activation = new Activation(key, this, text, stored.state !== undefined);
    activations.add(activation, ports.clock.monotonicMs());
    this.#activations.set(key, activation);
    counters.activated();
    onActivated();
    return activation;
  }

  #initial(key: string, actor: string): unknown {
    try {
      return inEmptyContext(() => this.#type.definition.initial(key));
    } catch (thrown) {
      const reason = errorOf(thrown).message;
      return valueIn({
        ok: false,
        error: skeinError('ACTOR_FAILED', { actor, type: 'initial', reason }),
      });
    }
  }

  /** Only a reminder or a durable message activates its actor. */
  async #handleDue(key: string, field: string): Promise<boolean> {
    const { ports, definition } = this.#type;
    if (!this.isOpen) return false;
    const view = this.partition.view(key);
    const nowMs = Math.floor(ports.clock.wallMs());
    if (field === FIELD.feed)
      return (await this.partition.commit(feedRows(key, view, [], nowMs))).ok;
    if (field.startsWith(FIELD.connection)) {
      this.leases.found(key, view.get(field));
      return true;
    }
    if (field.startsWith(FIELD.closedConnection))
      return (await this.partition.commit([[key, field, null]])).ok;
    if (isReceiptField(field)) {
      const rows = expiredReceiptRows(key, view, field, nowMs);
      // Waiting for each write would delete receipts more slowly than a busy actor adds them. A
      // failed write closes the partition, and its next owner finds the rows still due.
      if (rows.length > 0) void this.partition.commit(rows);
      return true;
    }
    if (field.startsWith(FIELD.received)) {
      const [, expiresAtMs = nowMs] = readField<Received>(view, field) ?? [];
      return expiresAtMs > nowMs || (await this.partition.commit([[key, field, null]])).ok;
    }
    const fire = (): Promise<boolean> => this.#fire(key, field);
    return definition.paceDue ? definition.paceDue(fire) : fire();
  }

  async #fire(key: string, field: string): Promise<boolean> {
    const { system, ports, log, definition } = this.#type;
    if (!this.isOpen) return false;
    const view = this.partition.view(key);
    const before = view.get(field);
    if (before === undefined) return true;
    const answer = await this.deliver(key, {
      type: DUE,
      payload: field,
      deadlineMs: ports.clock.monotonicMs() + DUE_TIMEOUT_MS,
      send: (ref, type, ticket) => system.ask(ref, type, ticket, { timeoutMs: DUE_TIMEOUT_MS }),
    });
    // Resuming the actor has its rows scanned again.
    if (answer.kind === 'refused' && answer.error.code === 'ACTOR_PAUSED') return true;
    if (answer.kind === 'refused') {
      const actor = formatVirtualAddress({ kind: definition.kind, key });
      log.warn('cannot activate an actor for its reminder; will retry', {
        actor,
        why: answer.error.message,
      });
    }
    // The row is unchanged if the clock was set back while it waited in the mailbox.
    return answer.kind === 'answered' && view.get(field) !== before;
  }

  #closed({ message }: SkeinError): void {
    this.#drained ??= Promise.withResolvers();
    this.#drained.resolve();
    this.due.close();
    this.requests.close();
    this.leases.close();
    this.transient.close();
    for (const activation of this.#activations.values()) this.deactivate(activation, message);
  }
}
