/** Hosts the partitions of one actor type that this node owns, and passivates their idle actors. */

import {
  idSourceOf,
  LIMITS,
  type Log,
  type MeterBatch,
  type Ports,
  type SkeinError,
  skeinError,
  type TimerHandle,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { Candidate } from '../placement/rendezvous.ts';
import { type ActivationBudget, ActivationList } from './activations.ts';
import {
  ActorCounters,
  type HotActor,
  type RefusedCall,
  type ReportedActor,
  type TurnObserver,
  type VirtualActorStatistics,
} from './actor-statistics.ts';
import type { LocalMessage } from './deliver-message.ts';
import type { FailingRow } from './failing-row.ts';
import { HostedPartition, type SharedByPartitions } from './hosted-partition.ts';
import { type LocalMailbox, liveDefinition } from './live-actor.ts';
import type { SendDurable } from './outbox.ts';
import { isRequest } from './partition-requests.ts';
import { passivateIdle } from './passivation.ts';
import { PendingMessages } from './pending-messages.ts';
import type { Placement, TypePlacement } from './placement/placement.ts';
import type { RecentTurns } from './recent-turns.ts';
import type { ActorPartition } from './storage/actor-partition.ts';
import type { TurnListener } from './turn-report.ts';
import type { TypeAccess } from './type-access.ts';
import { type AnyVirtualDefinition, notHere, type VirtualAnswer } from './virtual-actor.ts';
import { formatVirtualAddress, parseVirtualAddress } from './virtual-address.ts';

export interface HostDependencies {
  readonly system: ActorSystem;
  readonly ports: Ports;
  readonly log: Log;
  readonly placement: Placement;
  readonly access: TypeAccess;
  readonly budget: ActivationBudget;
  readonly sendDurable: SendDurable;
  /** Returns the nodes believed to be alive. */
  readonly candidates: () => readonly Candidate[];
  /** Returns the error to report while the node is halted, and otherwise undefined. */
  readonly halted?: (() => SkeinError | undefined) | undefined;
  readonly onTurn?: TurnObserver | undefined;
  readonly publishesFailures?: (() => boolean) | undefined;
  readonly report: TurnListener;
  readonly onRefusal: (call: RefusedCall) => void;
  readonly recentTurns: RecentTurns;
  readonly receiptsMs?: number | undefined;
  readonly admitGrowth?: SharedByPartitions['admitGrowth'];
}

/** An actor is hot if this many messages wait for it, and the last of them for this long. */
const HOT_QUEUED = 10;
const HOT_WAIT_MS = 5_000;
const SWEEP_MS = 500;
const STILL_MOVING = 'the actors that this node stored before it joined are still moving';
/** The most actors whose reminders fire at once: in all partitions, but at least this many in each. */
const DUE_AT_ONCE = 256;
const DUE_AT_ONCE_MIN = 16;

const isEnvelope = (payload: unknown): payload is { readonly type: string } =>
  typeof payload === 'object' &&
  payload !== null &&
  'type' in payload &&
  typeof payload.type === 'string';

export class ActorTypeHost {
  readonly #dependencies: HostDependencies;
  readonly #type: SharedByPartitions;
  readonly #placed: TypePlacement;
  readonly #partitions = new Map<number, HostedPartition>();
  readonly #waiting: PendingMessages;
  readonly #stopListening: () => void;
  #sweep: TimerHandle | undefined;
  #isClosed = false;

  constructor(definition: AnyVirtualDefinition, dependencies: HostDependencies) {
    const { system, ports, log, placement, budget, sendDurable, onTurn } = dependencies;
    const { kind } = definition;
    const hasTenants = dependencies.access.form === 'durable';
    const isInternal = dependencies.access.form === 'internal';
    this.#dependencies = dependencies;
    this.#waiting = new PendingMessages(ports.timers);
    this.#type = {
      system,
      ports,
      log,
      definition,
      sendDurable,
      hasTenants,
      kernelDefinition: liveDefinition(definition),
      receiptsMs: dependencies.receiptsMs,
      admitGrowth: hasTenants ? dependencies.admitGrowth : undefined,
      counters: new ActorCounters(kind, ports.clock, onTurn),
      isInternal,
      publishesFailures: () => !isInternal && dependencies.publishesFailures?.() === true,
      ids: idSourceOf(ports.random),
      report: dependencies.report,
      reportRefusal: (key, { type, payload }) => {
        // An actor with tenants gets its calls in an envelope.
        const method = hasTenants && isEnvelope(payload) ? payload.type : type;
        if (!isInternal) dependencies.onRefusal({ kind, key, hasTenants, method });
      },
      recentTurns: dependencies.recentTurns,
      activations: new ActivationList(budget),
      live: new Map(),
      dueAtOnce: Math.max(DUE_AT_ONCE_MIN, Math.floor(DUE_AT_ONCE / placement.count)),
      objection: () => this.#objection(),
      onActivated: () => this.#sweepLater(),
    };
    this.#stopListening = placement.onChange(() => {
      this.#waiting.release((partition) => placement.ownerOf(kind, partition) !== system.node);
      for (const { due } of this.#partitions.values()) due.checkClock();
    });
    this.#placed = placement.host(kind, {
      access: dependencies.access,
      weight: () => this.#weight(),
      acquired: (partition) => this.#acquired(partition),
      isBusy: (partition) => this.#partitions.get(partition)?.isBusy === true,
      drain: async (partition) => this.#partitions.get(partition)?.drain(),
    });
  }

  get liveKeys(): readonly string[] {
    return Array.from(this.#type.activations.values(), ({ key }) => key);
  }

  /** Runs a message or a request on this node, waiting up to `waitMs` for its partition. Never rejects. */
  async deliver(
    partition: number,
    key: string,
    waitMs: number,
    message: LocalMessage,
  ): Promise<VirtualAnswer> {
    const { placement, system, halted } = this.#dependencies;
    const { kind, receive } = this.#type.definition;
    const { type, payload, once } = message;
    if (!once && !isRequest(type) && !Object.hasOwn(receive, type)) {
      const facts = { actor: formatVirtualAddress({ kind, key }), type, behaviour: 'receive' };
      return { kind: 'refused', error: skeinError('MESSAGE_UNHANDLED', facts) };
    }
    const isComing = () =>
      !this.#isClosed && !halted?.() && placement.ownerOf(kind, partition) === system.node;
    if (!this.#partitions.get(partition)?.isOpen && isComing()) {
      const { count } = this.#waiting;
      const reason = `${count} messages are waiting for partitions to load`;
      if (count >= LIMITS.virtualWaiting)
        return { kind: 'refused', error: skeinError('OVERLOADED', { reason }) };
      await this.#waiting.wait(partition, waitMs);
    }
    const error = halted?.();
    if (error) return { kind: 'refused', error };
    const hosted = this.#partitions.get(partition);
    if (!hosted?.isOpen)
      return notHere(
        this.#placed.problemOf(partition)?.message ??
          this.#labelProblem() ??
          "the actor's partition is not on this node",
      );
    // A query must not report an actor as empty whose rows have yet to arrive.
    if (isRequest(type) && type !== '$import' && !placement.isComplete(kind))
      return notHere(STILL_MOVING);
    return isRequest(type)
      ? hosted.requests.serve(type, key, payload)
      : hosted.deliver(key, message);
  }

  mailboxOf(partition: number, key: string): LocalMailbox | undefined {
    return this.#partitions.get(partition)?.mailboxOf(key);
  }

  meterBatches(): Promise<MeterBatch | undefined>[] {
    return Array.from(this.#partitions.values(), ({ meter }) => meter.batch());
  }

  statistics(): VirtualActorStatistics {
    const { counters, activations, live } = this.#type;
    return counters.report(
      activations.size,
      Array.from(live.values(), ({ backlog }) => backlog.size),
      this.#partitions.values().reduce((sum, { outbox }) => sum + outbox.size, 0),
    );
  }

  failingRetries(): readonly (FailingRow & ReportedActor)[] {
    const { definition, hasTenants } = this.#type;
    return [...this.#partitions.values()].flatMap(({ failing, outbox }) => [
      ...failing.list().map((row) => ({ ...row, kind: definition.kind, hasTenants })),
      // A receiver with tenants gets its messages in an envelope.
      ...outbox.blocked.stuck().map((row) => ({
        ...row,
        hasTenants: hasTenants && row.type === 'message',
      })),
    ]);
  }

  hotActors(): readonly HotActor[] {
    const { definition, hasTenants, counters, live } = this.#type;
    const refusing = new Set(counters.refusing());
    const queued = new Map(Array.from(refusing, (address) => [address, 0]));
    for (const { address, backlog } of live.values())
      if (
        refusing.has(address) ||
        backlog.isSaturated ||
        (backlog.size >= HOT_QUEUED && backlog.waitMs >= HOT_WAIT_MS)
      )
        queued.set(address, backlog.size);
    return [...queued].flatMap(([address, size]) => {
      const parsed = parseVirtualAddress(address);
      if (!parsed.ok) return [];
      const actor = { kind: definition.kind, key: parsed.value.key, hasTenants };
      return { ...actor, queued: size, isRefusing: refusing.has(address) };
    });
  }

  /** Retries the reminders that could not fire, because what prevented them may be over. */
  reconsider(): void {
    if (this.#objection() !== undefined) return;
    for (const { due } of this.#partitions.values()) due.retry();
  }

  yieldAll(): Promise<void> {
    return this.#placed.yieldAll();
  }

  /** Stops all activations without draining their mailboxes, and returns their number. */
  async halt(error: SkeinError): Promise<number> {
    const { size } = this.#type.activations;
    const closed = [...this.#partitions.values()].map(({ partition }) => partition.closed);
    this.#placed.drop(error);
    this.#waiting.release(() => true);
    await Promise.all(closed);
    return size;
  }

  /** Shuts down gracefully: drains the mailboxes and releases the partitions. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#waiting.release(() => true);
    await this.#placed.close();
    this.#stopListening();
    this.#sweep?.cancel();
    this.#type.activations.close();
  }

  #acquired(partition: ActorPartition): void {
    const { number } = partition;
    const hosted = new HostedPartition(partition, this.#type);
    this.#partitions.set(number, hosted);
    void partition.closed.then(() => {
      if (this.#partitions.get(number) === hosted) this.#partitions.delete(number);
    });
    this.#waiting.release((each) => each === number);
  }

  #self(): Candidate | undefined {
    const { candidates, system } = this.#dependencies;
    return candidates().find(({ node }) => node === system.node);
  }

  /** Returns why this node's labels do not fit the type, if they do not. */
  #labelProblem(own = this.#self()): string | undefined {
    const required = Object.entries(this.#type.definition.requiredLabels ?? {});
    const missing = own && required.find(([name, value]) => own.labels[name] !== value);
    return missing && `this node lacks the label ${missing.join('=')}, which the type requires`;
  }

  #weight(): number {
    const own = this.#self();
    const isEligible = own && !this.#dependencies.halted?.() && !this.#labelProblem(own);
    return isEligible && own.weight > 0 ? Math.min(own.weight, Number.MAX_SAFE_INTEGER) : 0;
  }

  #objection(): string | undefined {
    if (this.#weight() === 0)
      return this.#labelProblem() ?? 'this node is not a placement candidate';
    const isComplete = this.#dependencies.placement.isComplete(this.#type.definition.kind);
    return isComplete ? undefined : STILL_MOVING;
  }

  #sweepLater(): void {
    if (this.#sweep || this.#isClosed) return;
    this.#sweep = this.#dependencies.ports.timers.after(SWEEP_MS, () => {
      this.#sweep = undefined;
      passivateIdle(this.#type);
      if (this.#type.activations.size > 0) this.#sweepLater();
    });
  }
}
