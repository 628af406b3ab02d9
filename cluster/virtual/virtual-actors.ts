/**
 * A node's virtual actors, modelled on Bykov et al., "Orleans: Cloud Computing for Everyone"
 * (2011). Each activation holds a lease, in place of an eventually consistent directory. `Lease`
 * states the conditions under which activations are exclusive.
 */

import {
  failure,
  knownOptions,
  LIMITS,
  type Log,
  type PlainCopy,
  type Ports,
  plainCopy,
  type Result,
  type SharedState,
  type SkeinError,
  SkeinException,
  skeinError,
  success,
  unknownOption,
} from '../../contracts/index.ts';
import {
  type ActorSystem,
  type AskResult,
  notDelivered,
  type ProtocolOf,
} from '../../kernel/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import { type ClaimDelays, DEFAULT_CLAIM_DELAYS } from '../ownership/claim.ts';
import { acceptTerms, type LeaseTerms } from '../ownership/lease-terms.ts';
import { claimDelaysOf } from '../ownership/ownership.ts';
import type { Candidate } from '../ownership/placement.ts';
import type { TurnObserver, VirtualActorStatistics } from './actor-statistics.ts';
import { ActorTypeHost } from './actor-type-host.ts';
import { AGENT_NAME, virtualAgent } from './agent.ts';
import { checkMigrations } from './migrations.ts';
import { Router } from './router.ts';
import type {
  AnyVirtualDefinition,
  VirtualActorDefinition,
  VirtualAskOptions,
  VirtualHandle,
  VirtualHandlers,
  VirtualProtocol,
} from './virtual-actor.ts';
import { formatVirtualAddress, isKey, isKind, parseVirtualAddress } from './virtual-address.ts';

/** The options and dependencies of `VirtualActors`. */
export interface VirtualActorsOptions extends Partial<ClaimDelays> {
  /** The actor system of the node's main thread, where virtual actors run. */
  readonly system: ActorSystem;
  /**
   * Opens a shared store dedicated to leases, actor records and the directory. The first `register`
   * calls it, and the next one retries if it failed.
   */
  readonly openState: () => Promise<Result<SharedState>>;
  readonly ports: Ports;
  readonly log: Log;
  /**
   * Returns the nodes believed to be alive, including this one. A weight of 0 means that a node
   * takes no more actors. Call `reconsider` when the result changes.
   */
  readonly candidates: () => readonly Candidate[];
  readonly terms?: Partial<LeaseTerms>;
  /** Returns an error while the node is halted. It then neither hosts nor calls virtual actors. */
  readonly halted?: () => SkeinError | undefined;
  /** Receives the duration of every turn, until its changes were durable. */
  readonly onTurn?: TurnObserver | undefined;
}

/** The options of `VirtualActors.register`. */
export interface RegisterOptions {
  /**
   * Whether this node may host actors of the type. Defaults to true. If false, the node only sends
   * to them.
   */
  readonly host?: boolean;
}

/**
 * The lease terms of virtual actors. They are short, because messages to a failed node's actors
 * wait for its leases to expire.
 */
export const VIRTUAL_TERMS: Pick<LeaseTerms, 'ttlMs' | 'stopMs'> = { ttlMs: 5_000, stopMs: 500 };
/**
 * A caller is waiting for the activation, so the second-ranked node waits only briefly for the
 * first.
 */
const VIRTUAL_CLAIM_DELAYS: ClaimDelays = { ...DEFAULT_CLAIM_DELAYS, patienceMs: 500 };
export const SINGLETON_KEY = 'singleton';

/** Finds an unknown option in lease terms. */
export const LEASE_TERM_OPTIONS = knownOptions<NonNullable<VirtualActorsOptions['terms']>>({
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
  patienceMs: true,
  handOverAfterMs: true,
});

const REGISTER_OPTIONS = knownOptions<RegisterOptions>({ host: true });
const ASK_OPTIONS = knownOptions<VirtualAskOptions>({ timeoutMs: true, trace: true });

/**
 * Registers virtual actor types and returns handles to their actors anywhere in the cluster. A node
 * provides it as `node.virtual`.
 *
 * At most one activation of a key acts at any moment. Every write carries a fencing token and is
 * rejected once a later owner has taken over. An ask that changes the state is answered only after
 * the change is durable. Each state change and each lease renewal costs a write, so it suits
 * thousands of active keys, not millions.
 *
 * @example
 * await node.virtual.register(cart);
 * const handle = node.virtual.get(cart, 'customer/7');
 * const result = await handle.ask('add', 'tea', { timeoutMs: 10_000 });
 * if (result.kind === 'answered') console.log(result.value);
 */
export class VirtualActors {
  readonly #options: VirtualActorsOptions;
  readonly #hosts = new Map<string, ActorTypeHost>();
  readonly #router: Router;
  readonly #terms: LeaseTerms;
  #state: Promise<Result<SharedState>> | undefined;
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
    const actors = new VirtualActors(options, terms.value);
    try {
      const hostOf = (kind: string): ActorTypeHost | undefined => actors.#hosts.get(kind);
      treeOf(options.system).start('peers', AGENT_NAME, virtualAgent, { hostOf });
      return success(actors);
    } catch (thrown) {
      if (thrown instanceof SkeinException) return { ok: false, error: thrown.error };
      throw thrown;
    }
  }

  private constructor(options: VirtualActorsOptions, terms: LeaseTerms) {
    this.#options = options;
    this.#terms = terms;
    this.#router = new Router(options.system, options.log);
  }

  /**
   * Registers an actor type. Every node that hosts or calls the type must register it first. Fails
   * with ARGUMENT_INVALID, NAME_TAKEN, OVERLOADED, SYSTEM_STOPPING, STATE_UNAVAILABLE, or an error
   * from opening the store, such as NATS_FAILED if JetStream is disabled.
   */
  async register<S, H extends VirtualHandlers<S>>(
    definition: VirtualActorDefinition<S, H>,
    options: RegisterOptions = {},
  ): Promise<Result<void>> {
    const { host: isHost = true } = options;
    const { kind } = definition;
    const refused =
      unknownOption('register', REGISTER_OPTIONS, options) ??
      checkMigrations(definition) ??
      this.#checkRegistration(definition);
    if (refused) return refused;
    const state = await this.#openedState();
    if (!state.ok) return state;
    const refusedMeanwhile = this.#checkRegistration(definition);
    if (refusedMeanwhile) return refusedMeanwhile;
    const { patienceMs, handOverAfterMs } = {
      ...VIRTUAL_CLAIM_DELAYS,
      ...claimDelaysOf(this.#options),
    };
    const { system, ports, log, candidates, halted, onTurn } = this.#options;
    const opened = ActorTypeHost.open(definition, isHost, {
      system,
      ports,
      log,
      candidates,
      halted,
      onTurn,
      state: state.value,
      terms: this.#terms,
      patienceMs,
      handOverAfterMs,
    });
    if (!opened.ok) return opened;
    this.#hosts.set(kind, opened.value);
    const announced = await opened.value.announce();
    if (announced.ok) return announced;
    this.#hosts.delete(kind);
    await opened.value.close();
    return announced;
  }

  /**
   * Unregisters an actor type. Its local activations are handed over, and later messages go to
   * other nodes. Stored state is kept.
   */
  async unregister(kind: string): Promise<void> {
    const host = this.#hosts.get(kind);
    this.#hosts.delete(kind);
    await host?.close();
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
    if (!this.#hosts.has(kind)) return failure('VIRTUAL_KIND_UNKNOWN', { kind });
    return success(this.#handle(kind, key));
  }

  /** Returns the keys that are active on this node, by actor type. */
  live(): ReadonlyMap<string, readonly string[]> {
    return new Map([...this.#hosts].map(([kind, host]) => [kind, host.liveKeys]));
  }

  /** Returns what the actors of each registered type have done on this node. */
  statistics(): readonly VirtualActorStatistics[] {
    return [...this.#hosts.values()].map((host) => host.statistics());
  }

  /** Re-evaluates placement after the candidate nodes have changed. */
  reconsider(): void {
    for (const host of this.#hosts.values()) host.reconsider();
  }

  /** Hands over every local activation that another node can host. A draining node calls this. */
  async yieldAll(): Promise<void> {
    await Promise.all([...this.#hosts.values()].map((host) => host.yieldAll()));
  }

  /**
   * Stops all local activations immediately and returns their number. The `halted` option must
   * already return an error.
   */
  async halt(error: SkeinError): Promise<number> {
    const counts = await Promise.all([...this.#hosts.values()].map((host) => host.halt(error)));
    return counts.reduce((sum, count) => sum + count, 0);
  }

  /**
   * Drains the mailboxes of all local activations, releases their leases and accepts no new ones. A
   * stopping node calls this.
   */
  async handOverAll(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#hosts.values()].map((host) => host.close()));
  }

  async #openedState(): Promise<Result<SharedState>> {
    this.#state ??= this.#options.openState();
    const state = await this.#state;
    if (!state.ok) this.#state = undefined;
    return state;
  }

  #checkRegistration({ kind, receive }: AnyVirtualDefinition): Result<never> | undefined {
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
    if (this.#hosts.has(kind)) return failure('NAME_TAKEN', { actor: `skein://${kind}` });
    if (this.#hosts.size >= LIMITS.virtualKinds)
      return failure('OVERLOADED', {
        reason: `the limit of ${this.#hosts.size} registered actor types is reached`,
      });
    return undefined;
  }

  #handle(kind: string, key: string): VirtualHandle<VirtualProtocol> {
    const host = this.#hosts.get(kind);
    if (!host) throw new SkeinException(skeinError('VIRTUAL_KIND_UNKNOWN', { kind }));
    if (typeof key !== 'string' || !isKey(kind, key)) {
      const expected =
        '1 to about 240 characters of well-formed Unicode (fewer if they need encoding)';
      throw new SkeinException(invalid('key', JSON.stringify(key).slice(0, 100), expected).error);
    }
    const address = formatVirtualAddress({ kind, key });
    const ask = (
      type: string,
      given?: unknown,
      options: VirtualAskOptions = {},
    ): Promise<AskResult<unknown>> => {
      const unknown = unknownOption('ask', ASK_OPTIONS, options);
      if (unknown) return Promise.resolve(notDelivered(unknown.error));
      const { timeoutMs = LIMITS.askTimeoutMs, trace } = options;
      const halted = this.#options.halted?.();
      if (halted) return Promise.resolve(notDelivered(halted));
      const payload = plainCopy(given);
      const isReserved = type.startsWith('$');
      if (payload.ok && !isReserved)
        return this.#router.ask(host, { key, type, payload: payload.value, timeoutMs, trace });
      const reason = payload.ok
        ? 'message types that start with $ are reserved'
        : describeMismatch(payload);
      const error = skeinError('MESSAGE_INVALID', { actor: address, type, reason });
      return Promise.resolve(notDelivered(error));
    };
    const tell = (type: string, payload?: unknown, options?: VirtualAskOptions): void =>
      void ask(type, payload, options).then((result) => {
        if (result.kind === 'answered') return;
        const { code } = result.error;
        this.#options.log.warn('message to a virtual actor failed', {
          actor: address,
          type,
          code,
        });
      });
    return { kind, key, address, ask, tell } as VirtualHandle<VirtualProtocol>;
  }
}

const describeMismatch = ({ mismatch }: Extract<PlainCopy, { ok: false }>): string =>
  `${mismatch.pointer ?? '/'} is ${mismatch.found}`;

const invalid = (argument: string, found: string, expected: string) =>
  failure('ARGUMENT_INVALID', { argument, found: String(found).slice(0, 100), expected });
