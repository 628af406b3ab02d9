/**
 * A node's virtual actors, modelled on Bykov et al., "Orleans: Cloud Computing for Everyone"
 * (2011). Actors live in leased partitions, in place of an eventually consistent directory.
 */

import {
  failure,
  knownOptions,
  LIMITS,
  type Log,
  type MeterBatch,
  type Ports,
  type Result,
  type SharedState,
  type SkeinError,
  SkeinException,
  skeinError,
  success,
  unknownOption,
  within,
} from '../../contracts/index.ts';
import {
  type ActorSystem,
  type AskResult,
  notDelivered,
  type ProtocolOf,
} from '../../kernel/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import {
  type ClaimDelays,
  claimDelaysOf,
  DEFAULT_CLAIM_DELAYS,
} from '../placement/claim-delays.ts';
import { acceptTerms, type LeaseTerms } from '../placement/lease-terms.ts';
import { type Candidate, checkRequiredLabels } from '../placement/rendezvous.ts';
import { ActivationBudget } from './activations.ts';
import { type ActorQueries, actorQueries, searchActors } from './actor-queries.ts';
import type {
  HotActor,
  RefusedCall,
  ReportedActor,
  TurnObserver,
  VirtualActorStatistics,
} from './actor-statistics.ts';
import { ActorTypeHost } from './actor-type-host.ts';
import { AGENT_NAME, virtualAgent } from './agent.ts';
import { GatewayRequests } from './connections/gateway-requests.ts';
import type { FailingRow } from './failing-row.ts';
import { FailureLog } from './failure-log.ts';
import type { LocalMailbox } from './live-actor.ts';
import { checkMigrations } from './migrations.ts';
import { RUNS_KIND, type SendDurable } from './outbox.ts';
import { type ActorStorageOptions, openPlacement } from './placement/open-placement.ts';
import { RecentTurns } from './recent-turns.ts';
import { RepairRequests } from './repair-requests.ts';
import { type Route, type RoutedMessage, Router } from './router.ts';
import { StandaloneActors } from './standalone-actors.ts';
import type { ActorSearch, FoundActors } from './summaries.ts';
import { TenantActors } from './tenant-actors.ts';
import type { TurnListener } from './turn-report.ts';
import { type Exposure, readAccess, type TypeAccess } from './type-access.ts';
import type {
  AnyVirtualDefinition,
  VirtualActorDefinition,
  VirtualHandle,
  VirtualHandlers,
  VirtualProtocol,
} from './virtual-actor.ts';
import { checkAddress, isKind, parseVirtualAddress } from './virtual-address.ts';
import { refuseReserved, virtualHandle } from './virtual-handle.ts';

/** The options and dependencies of `VirtualActors`. */
export interface VirtualActorsOptions extends ActorStorageOptions {
  /** The actor system of the node's main thread, where virtual actors run. */
  readonly system: ActorSystem;
  /**
   * Opens a shared store dedicated to virtual actors. The first `register` calls it, and the next
   * one retries if it failed.
   */
  readonly openState: () => Promise<Result<SharedState>>;
  readonly ports: Ports;
  readonly log: Log;
  /**
   * Returns the nodes believed to be alive, including this one, whose weight sets its share of the
   * partitions. With 0 it takes no more actors. Call `reconsider` when the result changes.
   */
  readonly candidates: () => readonly Candidate[];
  readonly terms?: Partial<LeaseTerms>;
  /** How long a node waits before it retries a partition that it failed to claim. Defaults to 500. */
  readonly patienceMs?: number;
  /** How long another node must remain preferred before a partition is handed over to it. Defaults to 5,000. */
  readonly handOverAfterMs?: number;
  /** The memory for active actors, beyond which the least recently used are passivated. Defaults to 256. */
  readonly activeMiB?: number | undefined;
  /** Returns an error while the node is halted. It then neither hosts nor calls virtual actors. */
  readonly halted?: () => SkeinError | undefined;
  /** Receives the duration of every turn, until its changes were durable. */
  readonly onTurn?: TurnObserver | undefined;
  /** How long idempotency keys are remembered. Defaults to 24 hours. */
  readonly receiptsMs?: number | undefined;
  /** @internal Decides whether a turn of a durable actor may add this much data. */
  readonly admitGrowth?: ((key: string, bytes: number) => Result<void>) | undefined;
  /** @internal Returns whether `sendToRuns` gets a notice about each reminder and message that keeps failing. */
  readonly publishesFailures?: (() => boolean) | undefined;
  /**
   * Delivers a durable message for a run. After a failure it is called again.
   * @internal
   */
  readonly sendToRuns?: ((payload: unknown) => Promise<Result<void>>) | undefined;
}

/** The options of `VirtualActors.register`. */
export interface RegisterOptions<Type extends string = string> {
  /**
   * Whether this node may host actors of the type. Defaults to true. If false, the node only sends
   * to them.
   */
  readonly host?: boolean;
  /**
   * Lets the HTTP API and the CLI use the actors that this node hosts: with `true`, every message
   * type and the events, for the tenant `default`. Defaults to false.
   */
  readonly expose?: boolean | Exposure<Type>;
}

/**
 * The lease terms of virtual actors. They are short, because messages to a failed node's actors
 * wait for its lease to expire.
 */
export const VIRTUAL_TERMS: Pick<LeaseTerms, 'ttlMs' | 'stopMs'> = { ttlMs: 5_000, stopMs: 500 };
const VIRTUAL_CLAIM_DELAYS: ClaimDelays = { ...DEFAULT_CLAIM_DELAYS, patienceMs: 500 };
const ACTIVE_MIB = 256;
const PARTITIONS_MAX = 1_024;
/** A durable message is retried after this long, and the import of a large actor after the second. */
const DURABLE_MS = 10_000;
const IMPORT_MS = 60_000;
const PROBE_MS = 2_000;
export const SINGLETON_KEY = 'singleton';

/** Finds an unknown option in lease terms. */
const LEASE_TERM_OPTIONS = knownOptions<NonNullable<VirtualActorsOptions['terms']>>({
  ttlMs: true,
  driftRatio: true,
  stopMs: true,
  isStateForgetful: true,
});

const OPEN_OPTIONS = knownOptions<VirtualActorsOptions>({
  system: true,
  openState: true,
  ports: true,
  log: true,
  candidates: true,
  terms: LEASE_TERM_OPTIONS,
  halted: true,
  onTurn: true,
  receiptsMs: true,
  admitGrowth: true,
  sendToRuns: true,
  publishesFailures: true,
  patienceMs: true,
  handOverAfterMs: true,
  activeMiB: true,
  openLogs: true,
  dataDir: true,
  isStandalone: true,
  openTable: true,
  recovers: true,
  partitions: true,
  snapshotBytes: true,
  clusterId: true,
});

const REGISTER_OPTIONS = knownOptions<RegisterOptions>({ host: true, expose: true });

/**
 * Registers virtual actor types and returns handles to their actors anywhere in the cluster. A node
 * provides it as `node.virtual`.
 *
 * At most one activation of a key acts at any moment, and the writes of an earlier owner are
 * rejected. An ask that changes the state is answered only after the change is durable.
 *
 * @example
 * await node.virtual.register(cart);
 * const handle = node.virtual.get(cart, 'customer/7');
 * const result = await handle.ask('add', 'tea', { timeoutMs: 10_000 });
 * if (result.kind === 'answered') console.log(result.value);
 */
export class VirtualActors {
  /** Lists and inspects actors, and subscribes to their events. */
  readonly queries: ActorQueries;
  /** @internal */
  readonly gatewayRequests: GatewayRequests;
  /** @internal See `searchActors`. */
  readonly search: (kind: string, search: ActorSearch) => Promise<FoundActors>;
  /** @internal Measures and erases the actors of tenants. */
  readonly tenants: TenantActors = new TenantActors(
    () => this.#opened(),
    () => this.queries.kinds(),
  );
  /** @internal */
  readonly repairs: RepairRequests = new RepairRequests(() => this.#opened());
  /** @internal */
  readonly failureLog: FailureLog;
  readonly #recentTurns = new RecentTurns();
  readonly #options: VirtualActorsOptions;
  /** The registered types. Those that this node only sends to have no host. */
  readonly #kinds = new Map<string, ActorTypeHost | undefined>();
  /** The types that are being unregistered, whose partitions are still held. */
  readonly #leaving = new Map<string, Promise<void>>();
  readonly #turnListeners = new Set<TurnListener>();
  readonly #refusalListeners = new Set<(call: RefusedCall) => void>();
  readonly #terms: LeaseTerms;
  readonly #budget: ActivationBudget;
  #opening: Promise<Result<Router>> | undefined;
  #router: Router | undefined;
  #standalone: StandaloneActors | undefined;
  #closing: Promise<void> | undefined;
  #hasLeft = false;
  #isClosed = false;

  /**
   * Adds virtual actors to an actor system. `startNode` does this for a node. Fails with
   * ARGUMENT_INVALID, or NAME_TAKEN if the system already has them.
   */
  static open(options: VirtualActorsOptions): Result<VirtualActors> {
    const unknown = unknownOption('VirtualActors.open', OPEN_OPTIONS, options);
    if (unknown) return unknown;
    const terms = acceptTerms({ ...VIRTUAL_TERMS, ...options.terms });
    if (!terms.ok) return terms;
    const { activeMiB = ACTIVE_MIB, partitions = 1 } = options;
    if (!(activeMiB > 0)) return invalid('activeMiB', `${activeMiB}`, 'a positive number');
    if (!Number.isInteger(partitions) || partitions < 1 || partitions > PARTITIONS_MAX)
      return invalid('partitions', `${partitions}`, `an integer from 1 to ${PARTITIONS_MAX}`);
    const actors = new VirtualActors(options, terms.value);
    try {
      treeOf(options.system).start('peers', AGENT_NAME, virtualAgent, {
        hostOf: (kind) => actors.#kinds.get(kind),
        partitionOf: (key) => actors.#router?.partitionOf(key),
      });
      return success(actors);
    } catch (thrown) {
      if (thrown instanceof SkeinException) return { ok: false, error: thrown.error };
      throw thrown;
    }
  }

  private constructor(options: VirtualActorsOptions, terms: LeaseTerms) {
    this.#options = options;
    this.#terms = terms;
    this.#budget = new ActivationBudget((options.activeMiB ?? ACTIVE_MIB) * 2 ** 20);
    this.failureLog = new FailureLog(options.log, options.ports.clock, options.ports.timers);
    const queryParts = {
      opened: () => this.#opened(),
      isClosed: () => this.#isClosed,
      timers: options.ports.timers,
    };
    this.queries = actorQueries(queryParts);
    this.search = (kind, search) => searchActors(queryParts, kind, search);
    this.gatewayRequests = new GatewayRequests(queryParts);
  }

  /**
   * Registers an actor type. Every node that hosts or calls the type must register it first. Fails
   * with ARGUMENT_INVALID, NAME_TAKEN, OVERLOADED, SYSTEM_STOPPING, STATE_UNAVAILABLE, or an error
   * from opening the store, such as NATS_FAILED if JetStream is disabled.
   */
  async register<S, H extends VirtualHandlers<S>>(
    definition: VirtualActorDefinition<S, H>,
    options: RegisterOptions<NoInfer<keyof H & string>> = {},
  ): Promise<Result<void>> {
    const unknown = unknownOption('register', REGISTER_OPTIONS, options);
    if (unknown) return unknown;
    const { host: isHost = true, expose } = options;
    const access = readAccess('virtual', expose, Object.keys(definition.receive));
    if (!access.ok) return access;
    if (!isHost && expose) return invalid('expose', 'it with host: false', 'it on the hosts');
    if (expose && /[A-Z]/.test(definition.kind))
      return invalid(
        'kind',
        definition.kind,
        'no capital letters, which the HTTP API does not accept',
      );
    return this.registerAs(definition, isHost ? access.value : undefined);
  }

  /**
   * Passes every turn of this node's actors to `listener`, until the returned function is called.
   * @internal
   */
  observeTurns(listener: TurnListener): () => void {
    this.#turnListeners.add(listener);
    return () => void this.#turnListeners.delete(listener);
  }

  /**
   * Passes every call that an overloaded actor of this node refuses to `listener`. Skein's own actors are left out.
   * @internal
   */
  observeRefusals(listener: (call: RefusedCall) => void): void {
    this.#refusalListeners.add(listener);
  }

  /**
   * Like `register`, with the access that this node announces as a host. Without one, it only sends.
   * @internal
   */
  async registerAs(definition: AnyVirtualDefinition, access?: TypeAccess): Promise<Result<void>> {
    const { kind } = definition;
    const refused = checkMigrations(definition) ?? this.#checkRegistration(definition);
    if (refused) return refused;
    const router = await this.#opened();
    if (!router.ok) return router;
    while (this.#leaving.has(kind)) await this.#leaving.get(kind);
    const refusedMeanwhile = this.#checkRegistration(definition);
    if (refusedMeanwhile) return refusedMeanwhile;
    this.#kinds.set(kind, access && this.#hostFor(definition, access, router.value));
    return success(undefined);
  }

  /**
   * Unregisters an actor type. Its partitions are handed over, and later messages go to other
   * nodes. Stored state is kept.
   */
  async unregister(kind: string): Promise<void> {
    const host = this.#kinds.get(kind);
    this.#kinds.delete(kind);
    if (host)
      this.#leaving.set(
        kind,
        host.close().then(() => void this.#leaving.delete(kind)),
      );
    await this.#leaving.get(kind);
  }

  /**
   * Returns a handle to the actor with this key, without activating it.
   * @throws SkeinException with VIRTUAL_KIND_UNKNOWN if the type is not registered, or
   * ARGUMENT_INVALID for an invalid key.
   */
  get<S, H extends VirtualHandlers<S>>(
    { kind }: VirtualActorDefinition<S, H>,
    key: string,
  ): VirtualHandle<ProtocolOf<H>> {
    return this.#handle(kind, key) as VirtualHandle<ProtocolOf<H>>;
  }

  /**
   * Returns a handle to the type's cluster-wide singleton, whose key is `singleton`.
   * @throws as `get` does.
   */
  singleton<S, H extends VirtualHandlers<S>>(
    definition: VirtualActorDefinition<S, H>,
  ): VirtualHandle<ProtocolOf<H>> {
    return this.get(definition, SINGLETON_KEY);
  }

  /**
   * Returns an untyped handle for the address `skein://<kind>/<key>`. Fails with ADDRESS_INVALID or
   * VIRTUAL_KIND_UNKNOWN.
   */
  at(address: string): Result<VirtualHandle<VirtualProtocol>> {
    const parsed = parseVirtualAddress(address);
    if (!parsed.ok) return parsed;
    const { kind, key } = parsed.value;
    if (!this.#kinds.has(kind)) return failure('VIRTUAL_KIND_UNKNOWN', { kind });
    return success(this.#handle(kind, key));
  }

  /**
   * Returns what each known host of a type announces.
   * @internal
   */
  accessOf(kind: string): readonly TypeAccess[] {
    return this.#router?.placement.accessOf(kind) ?? [];
  }

  /**
   * Like `accessOf`, but waits for a host. Fails as `halted` says, with VIRTUAL_UNREACHABLE, SYSTEM_STOPPING or an
   * error from opening the store.
   * @internal
   */
  async awaitHosts(route: Route, hostWaitMs?: number): Promise<Result<readonly TypeAccess[]>> {
    const error = this.#options.halted?.();
    if (error) return { ok: false, error };
    const router = await this.#opened();
    return router.ok ? router.value.awaitHosts(route, hostWaitMs) : router;
  }

  /**
   * Sends plain data to an actor whose type has a known host, and need not be registered on this node.
   * The turns that a closing node drains may still do so.
   * @internal
   */
  send(message: RoutedMessage): Promise<AskResult<unknown>> {
    const { thread } = this.#options.system;
    if (!this.#router || this.#hasLeft)
      return Promise.resolve(notDelivered(skeinError('SYSTEM_STOPPING', { thread })));
    const invalidKey = checkAddress(message.kind, message.key);
    const refused = invalidKey ? notDelivered(invalidKey.error) : refuseReserved(message);
    return refused ? Promise.resolve(refused) : this.#route(this.#router, message);
  }

  /**
   * Returns whether an actor's partition has an owner that answers. The request bypasses the actor's mailbox.
   * @internal
   */
  async isServed(kind: string, key: string): Promise<boolean> {
    const route = { kind, key, timeoutMs: PROBE_MS };
    const asked = this.#router?.request(route, '$events', { waitMs: 0 });
    // A local request waits for the disk without a timeout.
    const answer = asked && (await within(this.#options.ports.timers, PROBE_MS, asked));
    return answer !== 'late' && answer?.kind === 'answered';
  }

  /**
   * Deletes what this node remembers about a tenant's turns.
   * @internal
   */
  deleteTurnsOf(tenant: string, { isDeleted }: { readonly isDeleted: boolean }): void {
    this.#recentTurns.deleteTenant(tenant);
    if (isDeleted) this.failureLog.deleteTenant(tenant);
  }

  /** Returns the keys that are active on this node, by actor type. */
  live(): ReadonlyMap<string, readonly string[]> {
    return new Map([...this.#kinds].map(([kind, host]) => [kind, host?.liveKeys ?? []]));
  }

  /**
   * Returns the mailbox of the actor at an address, if it is in use on this node.
   * @internal
   */
  mailboxOf(address: string): LocalMailbox | undefined {
    const parsed = parseVirtualAddress(address);
    if (!parsed.ok || !this.#router) return undefined;
    const { kind, key } = parsed.value;
    return this.#kinds.get(kind)?.mailboxOf(this.#router.partitionOf(key), key);
  }

  /** Returns what the actors of each hosted type have done on this node. */
  statistics(): readonly VirtualActorStatistics[] {
    return this.#hosts().map((host) => host.statistics());
  }

  /**
   * Returns the reminders and durable messages on this node that keep failing.
   * @internal
   */
  failingRetries(): readonly (FailingRow & ReportedActor)[] {
    return this.#hosts().flatMap((host) => host.failingRetries());
  }

  /**
   * Returns the actors on this node that get more messages than they handle.
   * @internal
   */
  hotActors(): readonly HotActor[] {
    return this.#hosts().flatMap((host) => host.hotActors());
  }

  /**
   * Returns the usage in this node's partitions that the ledger may lack.
   * @internal
   */
  meterBatches(): Promise<MeterBatch | undefined>[] {
    return this.#hosts().flatMap((host) => host.meterBatches());
  }

  /** Re-evaluates placement after the candidate nodes have changed. */
  reconsider(): void {
    this.#router?.placement.reconsider();
    for (const host of this.#hosts()) host.reconsider();
  }

  /** Hands over every partition that another node can host. A draining node calls this. */
  async yieldAll(): Promise<void> {
    await Promise.all(this.#hosts().map((host) => host.yieldAll()));
  }

  /**
   * Stops all local activations immediately and returns their number. The `halted` option must
   * already return an error.
   */
  async halt(error: SkeinError): Promise<number> {
    const counts = await Promise.all(this.#hosts().map((host) => host.halt(error)));
    return counts.reduce((sum, count) => sum + count, 0);
  }

  /**
   * Drains the mailboxes of all local activations, releases their partitions and takes no new ones.
   * A stopping node calls this.
   */
  handOverAll(): Promise<void> {
    this.#isClosed = true;
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await this.#opening;
    this.#standalone?.close();
    await Promise.all([...this.#hosts().map((host) => host.close()), ...this.#leaving.values()]);
    this.#hasLeft = true;
    this.failureLog.flush();
    await this.#router?.placement.close();
  }

  #hosts(): readonly ActorTypeHost[] {
    return [...this.#kinds.values()].filter((host) => host !== undefined);
  }

  #hostFor(definition: AnyVirtualDefinition, access: TypeAccess, router: Router): ActorTypeHost {
    const sendDurable: SendDurable = async (message, once) => {
      const { sendToRuns } = this.#options;
      if (message.kind !== RUNS_KIND || !sendToRuns)
        return this.#route(router, { ...message, once, timeoutMs: DURABLE_MS });
      const sent = await sendToRuns(message.payload);
      return sent.ok ? { kind: 'answered', value: null } : notDelivered(sent.error);
    };
    const { placement } = router;
    return new ActorTypeHost(definition, {
      ...this.#options,
      placement,
      access,
      sendDurable,
      budget: this.#budget,
      recentTurns: this.#recentTurns,
      report: (report) => {
        this.failureLog.add(report);
        if (report.hasErased) this.#recentTurns.deleteActor(report.address);
        else this.#recentTurns.add(report);
        for (const listener of this.#turnListeners) listener(report);
      },
      onRefusal: (call) => {
        for (const listener of this.#refusalListeners) listener(call);
      },
    });
  }

  #route(router: Router, message: RoutedMessage): Promise<AskResult<unknown>> {
    const halted = this.#options.halted?.();
    return halted ? Promise.resolve(notDelivered(halted)) : router.ask(message);
  }

  async #opened(): Promise<Result<Router>> {
    if (this.#isClosed) return failure('SYSTEM_STOPPING', { thread: this.#options.system.thread });
    this.#opening ??= this.#open();
    const router = await this.#opening;
    if (!router.ok) this.#opening = undefined;
    return router;
  }

  async #open(): Promise<Result<Router>> {
    const { system, ports, log } = this.#options;
    const opened = await openPlacement({
      ...this.#options,
      ...VIRTUAL_CLAIM_DELAYS,
      ...claimDelaysOf(this.#options),
      terms: this.#terms,
      moving: () => this.#standalone?.moving ?? [],
    });
    if (!opened.ok) return opened;
    const { placement, standalone: table } = opened.value;
    const hostOf = (kind: string) => this.#kinds.get(kind);
    const router = new Router({ system, log, placement, hostOf, isClosed: () => this.#hasLeft });
    this.#router = router;
    if (table) {
      this.#standalone = new StandaloneActors({
        table,
        log,
        timers: ports.timers,
        onMoved: () => this.reconsider(),
        send: (kind, key, rows) =>
          router.request({ kind, key, timeoutMs: IMPORT_MS }, '$import', rows),
      });
      void this.#standalone.move();
      placement.reconsider();
    }
    return success(router);
  }

  #checkRegistration(definition: AnyVirtualDefinition): Result<never> | undefined {
    const { kind, receive, requiredLabels } = definition;
    const { system } = this.#options;
    const reserved = Object.keys(receive).find((type) => type.startsWith('$'));
    if (this.#isClosed) return failure('SYSTEM_STOPPING', { thread: system.thread });
    if (!isKind(kind))
      return invalid(
        'kind',
        kind,
        'at most 64 letters, digits, "-" or "_", starting with a letter',
      );
    if (reserved !== undefined)
      return invalid('receive', reserved, 'message types that do not start with $');
    const invalidLabels = checkRequiredLabels(requiredLabels ?? {});
    if (invalidLabels) return invalidLabels;
    if (this.#kinds.has(kind)) return failure('NAME_TAKEN', { actor: `skein://${kind}` });
    if (this.#kinds.size >= LIMITS.virtualKinds)
      return failure('OVERLOADED', {
        reason: `the limit of ${this.#kinds.size} registered actor types is reached`,
      });
    return undefined;
  }

  #handle(kind: string, key: string): VirtualHandle<VirtualProtocol> {
    const router = this.#kinds.has(kind) ? this.#router : undefined;
    if (!router) throw new SkeinException(skeinError('VIRTUAL_KIND_UNKNOWN', { kind }));
    const refused = checkAddress(kind, key);
    if (refused) throw new SkeinException(refused.error);
    const send = (message: RoutedMessage) => this.#route(router, message);
    return virtualHandle({ kind, key }, send, this.#options.log);
  }
}

const invalid = (argument: string, found: string, expected: string) =>
  failure('ARGUMENT_INVALID', { argument, found: String(found).slice(0, 100), expected });
