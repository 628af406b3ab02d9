/**
 * Hosts durable actors: those of skill packages, in the sandbox, and the trusted ones that the
 * embedding program registers. A node can also call a kind that only another node has.
 */

import {
  type ActorCaller,
  type ActorMessage,
  type ActorName,
  type ApplicationFaults,
  actorName,
  adoptState,
  askWithFaults,
  type CallingRun,
  type DurableActorType,
  durableActorType,
  hasRichValues,
  type IsSharedKind,
  type KindDependencies,
  type KindOptions,
  namesOfStored,
  readActorMessage,
  type StateAdopter,
  stateAdoption,
  storedName,
  type TurnDependencies,
  type TurnRunner,
  type TurnServices,
  trustedAdopter,
  trustedTurns,
  turnMsOf,
  withTurnFaults,
} from '../../actors/index.ts';
import {
  type Exposure,
  formatVirtualAddress,
  PACKAGE_ACCESS,
  readAccess,
  type TypeAccess,
  type VirtualActors,
} from '../../cluster/index.ts';
import {
  type ActorClient,
  type AnyDurableActor,
  defineDurableActor,
} from '../../contracts/authoring/actor/index.ts';
import {
  assertKnownOptions,
  type CorrelationId,
  causedBy,
  failure,
  invariant,
  type Json,
  knownOptions,
  LIMITS,
  type Log,
  mayBeProcessed,
  type Result,
  reasonOf,
  type SkeinError,
  type SkillPackage,
  success,
  type TenantId,
  type TraceContext,
  unknownOption,
  unsafeToRepeat,
  withDetails,
} from '../../contracts/index.ts';
import { isHeldHere } from '../../contracts/schemas.ts';
import type { ActorRef, ActorSystem } from '../../kernel/index.ts';
import { refuseBeforeUpgrade } from '../../runs/index.ts';
import { manifestOfActor, packageOf, type SkillRegistry } from '../../skills/index.ts';
import type { TenantLimits } from '../config-files/tenants-file.ts';
import { asMissingActor, registeredSource } from '../deployments/actor-source.ts';
import { ActorVersions } from '../deployments/actor-versions.ts';
import type { DeployedLookup } from '../deployments/deployed-lookup.ts';
import { type RegisteredCode, registeredCodeOf } from '../deployments/registered-reports.ts';
import { type StoredActors, storedActors } from '../deployments/stored-actors.ts';
import type { NodeOptions } from '../node-options.ts';
import { refuseEarlyPublish } from '../triggers/run-events.ts';
import { actorClient } from './actor-client.ts';
import { ADDITIONS, additionIn, envelopeOf } from './actor-envelope.ts';
import { hasNoHost, type LocatedActor, type LocateOptions, locateActor } from './actor-locator.ts';

/** The options of `node.actors.register`. */
export interface TrustedActorOptions<Method extends string = string> {
  /**
   * Lets the HTTP API and the CLI use the actors: with `true`, every method and the events. Default
   * false, which leaves them to this program and to code with the `actor` capability.
   */
  readonly expose?: boolean | Exposure<Method>;
  /** Restricts the actors to nodes that have all of these labels. */
  readonly requiredLabels?: Readonly<Record<string, string>>;
  /**
   * Starts each turn while earlier ones are still being written. Set it only if the methods reach
   * the outside through `ctx` alone, which waits for those writes. Default false.
   */
  readonly pipelined?: boolean;
  /** The most messages that can be queued for one actor. */
  readonly mailboxCapacity?: number;
}

const TRUSTED_OPTIONS = knownOptions<TrustedActorOptions>({
  expose: true,
  requiredLabels: true,
  pipelined: true,
  mailboxCapacity: true,
});
const CLIENT_OPTIONS = knownOptions<{ readonly tenant?: string }>({ tenant: true });

/** A virtual actor that is active on this node. */
export interface ActiveActor {
  readonly skill: string;
  readonly tenant: string;
  readonly key: string;
}

/** An active actor of any type. Its tenant is null if the type has no tenants. */
export type LiveActor = Omit<ActiveActor, 'tenant'> & { readonly tenant: string | null };

interface Asker {
  /** The address of the actor that waits for the reply, if one does. */
  readonly from?: string | undefined;
  readonly trace?: TraceContext | undefined;
  /** The ID that the caller has been given. Default: that of `trace`, or a new one. */
  readonly correlationId?: CorrelationId | undefined;
  /** Whether the message came through the HTTP API or the CLI, which reach only exposed methods. */
  readonly isApi?: boolean;
  /** Whether the caller is a step of a run, which waits out an outage and so must tell it from a slow actor. */
  readonly isStep?: boolean;
  /** Default: a client. */
  readonly caller?: ActorCaller;
  /** Set if a workflow makes the call. */
  readonly run?: CallingRun | undefined;
}

export interface NodeActorsParts {
  readonly system: ActorSystem;
  readonly registry: SkillRegistry;
  readonly deployments?: Pick<
    DeployedLookup,
    'actorSource' | 'earlierFields' | 'kinds' | 'foreignKinds'
  >;
  readonly virtual: VirtualActors;
  readonly pool: ActorRef;
  readonly terms: TurnDependencies['terms'];
  readonly halted?: TurnDependencies['halted'];
  /** @internal */
  readonly affinity?: TurnDependencies['affinity'];
  /** Returns the kinds that a tenant has in the shared type. */
  readonly sharedKindsOf?: (tenant: string) => readonly string[];
  readonly refusalOf?: TenantLimits['refusal'];
  /** Returns the data format that the cluster writes. */
  readonly format?: () => number | undefined;
  readonly services?: TurnServices;
  /** @internal */
  readonly faults?: ApplicationFaults;
  readonly log: Log;
  /**
   * Whether the node is in no cluster, so that no other node can have a missing package. Default
   * false.
   */
  readonly isAlone?: boolean;
}

/**
 * Returns the grants and limits of a tenant's actors: the operator's, restricted by the tenant's
 * own. `actorGrants` is for the operator's code, so an upload does not get it.
 */
export const termsOfActors =
  (
    tenants: TenantLimits,
    { actorGrants, policy }: Pick<NodeOptions, 'actorGrants' | 'policy'>,
    hasPolicyFile: () => boolean,
  ): TurnDependencies['terms'] =>
  (tenant, { deployment } = {}) => ({
    grants:
      (deployment ? undefined : actorGrants) ??
      (hasPolicyFile() ? 'to-policy' : (deployment?.grants ?? { log: true })),
    ceilings: [...(policy ? [policy] : []), tenants.ceilingOf(tenant)],
    offers: tenants.offersOf(tenant),
  });

/** Tenants share a kind but not its limits. The sandbox enforces those of each turn. */
const DEPLOYED_TURN_MS = LIMITS.skillWallMsMax + LIMITS.skillCpuMsMax;
const PER_PACKAGE_ERRORS: ReadonlySet<string> = new Set(['NAME_TAKEN', 'OVERLOADED']);

export class NodeActors {
  /** @internal */
  readonly stored: StoredActors;
  readonly #versions: ActorVersions;
  readonly #parts: NodeActorsParts;
  readonly #world: KindDependencies;
  /** The durable actor types that this node hosts. */
  readonly #kinds = new Set<string>();
  readonly #trusted = new Set<string>();
  readonly #deployed = new Set<string>();
  readonly #found = new Map<string, Result<SkillPackage>>();
  #turn: Promise<unknown> = Promise.resolve();

  constructor(parts: NodeActorsParts) {
    this.#parts = parts;
    const { system, pool, terms, services, halted, affinity } = parts;
    this.#world = {
      system,
      pool,
      terms,
      services,
      halted,
      affinity,
      find: (skill, turn) => {
        const deployed = turn?.deployed?.get(skill);
        return deployed ? success(deployed) : this.#find(skill);
      },
    };
    this.#versions = new ActorVersions(this.#world);
    this.stored = storedActors({
      versions: this.#versions,
      virtual: parts.virtual,
      hostDeployed: () => this.hostDeployed(),
      isHostedHere: (type) => this.#kinds.has(type),
      isSharedKind: this.isSharedKind,
    });
  }

  /**
   * Registers an actor type for each new package. A package whose name is taken, or that exceeds
   * the number of types, is skipped, because a publisher must not be able to stop a node. Those two
   * failures are returned only for the package `wanted`; other failures of `VirtualActors.register`
   * always are.
   */
  host(wanted?: string): Promise<Result<void>> {
    this.#found.clear();
    return this.#serialised(async () => {
      const packages = this.#parts.registry.list();
      const names = new Set(
        packages
          .filter((skill) => skill.manifest.actor && isHeldHere(skill))
          .map((skill) => skill.manifest.name),
      );
      for (const name of names) {
        const isShadowed = this.#trusted.has(name);
        if (isShadowed && name === wanted) return failure('NAME_TAKEN', { actor: name });
        const opened = await this.#hostPackage(name);
        if (opened.ok) continue;
        if (name === wanted || !PER_PACKAGE_ERRORS.has(opened.error.code)) return opened;
        const { message: reason } = opened.error;
        this.#parts.log.error('cannot host the actors of a package', { skill: name, reason });
      }
      return { ok: true, value: undefined };
    });
  }

  /**
   * Hosts the kinds that any tenant has deployed, without loading their code.
   * @internal
   */
  async hostDeployed(): Promise<Result<void>> {
    const { deployments, virtual } = this.#parts;
    const hostedBefore = [...this.#deployed];
    const kinds = await deployments?.kinds();
    if (!kinds?.ok) return kinds ?? success(undefined);
    return this.#serialised(async () => {
      for (const kind of hostedBefore) {
        if (Object.hasOwn(kinds.value, kind) || !this.#deployed.delete(kind)) continue;
        if (!this.#isOperators(kind) && this.#kinds.delete(kind)) await virtual.unregister(kind);
      }
      for (const [kind, { passivateAfterIdleMs }] of Object.entries(kinds.value)) {
        if (this.#kinds.has(kind) || this.#isPlainKind(kind)) continue;
        const hosted = await this.#hostSandboxed(kind, passivateAfterIdleMs);
        if (hosted.ok) this.#deployed.add(kind);
        else if (!PER_PACKAGE_ERRORS.has(hosted.error.code)) return hosted;
      }
      return success(undefined);
    });
  }

  /**
   * Returns the kinds that a tenant must not see, because only others have deployed them.
   * @internal
   */
  async hiddenKinds(tenant: string): Promise<Result<readonly string[]>> {
    const foreign = (await this.#parts.deployments?.foreignKinds(tenant)) ?? success([]);
    return foreign.ok ? success(foreign.value.filter((kind) => !this.#isOperators(kind))) : foreign;
  }

  /**
   * Returns the registered versions of a kind, of which a trusted actor uses none.
   * @internal
   */
  async registeredCode(kind: string): Promise<RegisteredCode> {
    const { registry } = this.#parts;
    return this.#trusted.has(kind)
      ? { servingId: undefined, stored: [] }
      : registeredCodeOf(registeredSource(registry, kind, findLocal(registry, kind)));
  }

  /**
   * Returns whether a kind has the operator's code, and not that of a tenant's deployment.
   * @internal
   */
  isOperatorsKind(kind: string): boolean {
    return this.#isOperators(kind) || this.isProgramKind(kind);
  }

  #isOperators(kind: string): boolean {
    return this.#trusted.has(kind) || this.#parts.registry.find(kind).ok;
  }

  /**
   * Returns whether this program, or that of another node, has registered a kind. Call `hostDeployed` first.
   * @internal
   */
  isProgramKind(kind: string): boolean {
    const isHosted = this.#parts.virtual.accessOf(kind).length > 0;
    return (
      this.#trusted.has(kind) ||
      this.#isPlainKind(kind) ||
      (isHosted && !this.#deployed.has(kind) && !this.#kinds.has(kind))
    );
  }

  /**
   * Hosts a definition in this process, without the sandbox. It takes the place of a package of the
   * same name on this node, and keeps its state. Never rejects. Fails with ARGUMENT_INVALID,
   * MANIFEST_INVALID, NAME_TAKEN or another error of `VirtualActors.register`.
   * @example
   * await node.actors.register(room, { expose: { methods: ['say'] } });
   */
  async register<Actor extends AnyDurableActor>(
    definition: Actor,
    options: TrustedActorOptions<keyof Actor['methods'] & string> = {},
  ): Promise<Result<void>> {
    const refused =
      unknownOption('register', TRUSTED_OPTIONS, options) ?? checkDefinition(definition);
    if (refused) return refused;
    const manifest = manifestOfActor(definition);
    if (!manifest.ok) return manifest;
    const { expose, ...placement } = options;
    const { kind: name, methods, passivateAfterIdleMs } = definition;
    const access = readAccess('durable', expose, Object.keys(methods));
    if (!access.ok) return access;
    const skill = packageOf(manifest.value, '');
    const kind = this.#define(name, trustedTurns(definition, skill, this.#world), {
      ...placement,
      passivateAfterIdleMs,
      adoptState: stateAdoption(name, trustedAdopter(definition, skill)),
    });
    const { virtual } = this.#parts;
    return this.#serialised(async () => {
      if (this.#trusted.has(name)) return failure('NAME_TAKEN', { actor: name });
      const replaces = this.#kinds.delete(name);
      if (replaces) await virtual.unregister(name);
      const registered = await this.#register(kind, access.value);
      if (registered.ok) this.#trusted.add(name);
      else if (replaces) await this.#hostPackage(name);
      return registered;
    });
  }

  /**
   * Returns the typed client of an actor, whether it is sandboxed or trusted. Its calls reject with
   * a `SkeinException`.
   * @throws SkeinException with ARGUMENT_INVALID.
   * @example
   * const count = await node.actors.actor<typeof room>('room', 'lobby').call.say({ text: 'hi' });
   */
  actor<Actor extends AnyDurableActor>(
    kind: Actor['kind'],
    key: string,
    options: { readonly tenant?: string } = {},
  ): ActorClient<Actor> {
    assertKnownOptions('actor', CLIENT_OPTIONS, options);
    const target = { skill: kind, key, ...options };
    return actorClient(target, this);
  }

  /**
   * Sends a message to an actor on any node and returns its reply. Never rejects.
   * Fails with ARGUMENT_INVALID; with the handler's error, which leaves the state unchanged; with
   * SKILL_NOT_FOUND when no node has the actor type; with VIRTUAL_UNREACHABLE when the message was
   * not handled; or with ASK_TIMEOUT or another error when it may have been. With an
   * `idempotencyKey`, a retry is safe in every case. Without one, such an error is not `retryable`.
   */
  async ask(message: ActorMessage, trace?: TraceContext): Promise<Result<Json>> {
    const reply = await this.askAs({ trace }, message);
    const isUnsafe =
      !reply.ok && mayBeProcessed(reply.error) && message.idempotencyKey === undefined;
    return isUnsafe ? unsafeToRepeat(reply.error) : reply;
  }

  /**
   * Like `ask`, on behalf of a caller.
   * @internal
   */
  async askAs(
    { from, trace, correlationId = trace?.correlationId, isApi, isStep, caller, run }: Asker,
    message: ActorMessage,
  ): Promise<Result<Json>> {
    const read = readActorMessage(message);
    if (!read.ok) return read;
    const { skill: kind, key, type, payload, tenant, idempotencyKey } = read.value;
    const { system, virtual } = this.#parts;
    // Work that began before a suspension may finish.
    const suspended = isStep || from ? undefined : this.#parts.refusalOf?.(tenant);
    if (suspended) return suspended;
    const addition = additionIn(read.value);
    const early = addition && refuseBeforeUpgrade(addition, this.#parts.format?.());
    if (early) return early;
    const startMs = system.clock.monotonicMs();
    const use = read.value.opening ? ({ events: true } as const) : { method: type };
    const api = isApi ? use : undefined;
    const actor = await this.locate(
      { kind, tenant, key },
      { timeoutMs: read.value.timeoutMs, api },
    );
    if (!actor.ok) return actor;
    const { isDurable, refuse } = actor.value;
    if (!isDurable && addition && addition !== 'context') {
      const expected = `none, because ${kind} is no durable actor`;
      return failure('ARGUMENT_INVALID', {
        argument: addition,
        found: ADDITIONS[addition],
        expected,
      });
    }
    // The turn of a durable actor checks this itself. Any other does not know its caller's tenant.
    const halted = isDurable ? undefined : this.#parts.halted?.({ skill: kind, tenant });
    if (halted) return { ok: false, error: halted };
    if (read.value.opening) {
      const route = {
        kind: actor.value.kind,
        key: actor.value.key,
        timeoutMs: read.value.timeoutMs,
      };
      const resumed = await virtual.gatewayRequests.resume(route, read.value.opening);
      if (resumed) return success(resumed as unknown as Json);
    }
    const timeoutMs = Math.max(
      1,
      Math.ceil(read.value.timeoutMs - (system.clock.monotonicMs() - startMs)),
    );
    const callerTrace = read.value.callerTrace ?? (trace && causedBy(trace, undefined));
    const send = (leftMs: number, sender = caller) =>
      virtual.send({
        kind: actor.value.kind,
        key: actor.value.key,
        type: isDurable ? 'message' : type,
        payload: isDurable
          ? envelopeOf(read.value, { from, caller: sender }, system.clock.wallMs())
          : (payload ?? null),
        idempotencyKey: isDurable ? undefined : idempotencyKey,
        timeoutMs: leftMs,
        trace,
        origin: { correlationId, callerTrace, ...(isStep && trace && { isStep }) },
        refuse,
      });
    const { faults } = this.#parts;
    const answer = await (isDurable && faults?.active.length
      ? askWithFaults(faults, { kind, key, method: type, tenant, timeoutMs, run }, (leftMs) =>
          send(leftMs, run ? { ...caller, kind: 'code', run } : caller),
        )
      : send(timeoutMs));
    if (answer.kind === 'answered')
      return isDurable ? (answer.value as Result<Json>) : success((answer.value ?? null) as Json);
    const { error } = answer;
    const isLate = isStep && (error.code === 'ASK_TIMEOUT' || error.code === 'DEADLINE_EXPIRED');
    if (isLate && (await virtual.isServed(actor.value.kind, actor.value.key)))
      return withDetails(error, { isUnanswered: true });
    // The lost lease is final for the former owner, but the caller can repeat the call on the next.
    if (isLate || (answer.kind === 'unknown' && error.code === 'LEASE_LOST')) {
      const peer = `the node of actor ${kind}/${key}`;
      return failure('PEER_LOST', { peer, reason: error.message });
    }
    if (error.code === 'ACTOR_PAUSED') return failure(error.code, { actor: actorName(kind, key) });
    return this.#explain(kind, error);
  }

  /** @internal */
  isHalted(kind: string, tenant: TenantId): boolean {
    return this.#parts.halted?.({ skill: kind, tenant }) !== undefined;
  }

  /**
   * Finds out how an actor is addressed. Fails with SKILL_REFUSED, or as `locateActor` and
   * `VirtualActors.awaitHosts` do.
   * @internal
   */
  async locate(named: ActorName, options: LocateOptions): Promise<Result<LocatedActor>> {
    const actor = storedName(named, this.isSharedKind);
    // A registration that has been started comes first.
    await this.#turn;
    const known = this.#parts.virtual.accessOf(actor.kind);
    const hosts = known.length > 0 ? success(known) : await this.#awaitHosts(actor, options);
    return hosts.ok ? locateActor(hosts.value, actor, options.api) : hosts;
  }

  async #awaitHosts(
    { kind, key }: ActorName,
    options: LocateOptions,
  ): Promise<Result<readonly TypeAccess[]>> {
    const { virtual, isAlone } = this.#parts;
    const { timeoutMs, hostWaitMs = isAlone ? 0 : undefined } = options;
    // Another process may have added the package to the registry.
    const hosted = await this.#serialised(() => this.#hostPackage(kind));
    if (!hosted.ok) return hosted;
    const deployed = this.#kinds.has(kind) ? hosted : await this.hostDeployed();
    const hosts = await virtual.awaitHosts({ kind, key, timeoutMs }, hostWaitMs);
    if (!hosts.ok && hasNoHost(hosts.error) && !deployed.ok) return deployed;
    return hosts.ok ? hosts : this.#explain(kind, hosts.error);
  }

  /** All virtual actors, including the types that the embedding program has registered. */
  get virtual(): VirtualActors {
    return this.#parts.virtual;
  }

  /** Lists the actors that are active on this node. */
  active(): readonly ActiveActor[] {
    return [...this.#parts.virtual.live()].flatMap(([skill, keys]) =>
      this.#kinds.has(skill) ? keys.map((key) => namesOfStored(skill, key)) : [],
    );
  }

  /** Lists the actors that are active on this node, including those of types without tenants. */
  live(): readonly LiveActor[] {
    const others = [...this.#parts.virtual.live()].flatMap(([skill, keys]) =>
      this.#kinds.has(skill) ? [] : keys.map((key) => ({ skill, tenant: null, key })),
    );
    return [...this.active(), ...others];
  }

  /** Reports a type that no node hosts as a missing package, with the nearest name. */
  #explain(kind: string, error: SkeinError): Result<never> {
    const held = hasNoHost(error) && this.#parts.registry.find(kind);
    return held && !held.ok ? asMissingActor(held) : { ok: false, error };
  }

  /** Turns that start in one iteration of the event loop share a lookup, which reads the disk. */
  #find(skill: string): Result<SkillPackage> {
    if (this.#found.size === 0) this.#parts.system.timers.immediate(() => this.#found.clear());
    const found = this.#found.get(skill) ?? findLocal(this.#parts.registry, skill);
    this.#found.set(skill, found);
    return found;
  }

  /** Hosts the actor of a package, if this node has the package. */
  async #hostPackage(skill: string): Promise<Result<void>> {
    const held = this.#kinds.has(skill) ? undefined : findLocal(this.#parts.registry, skill);
    if (!held?.ok) return success(undefined);
    const { actor, version } = held.value.manifest;
    if (!actor)
      return failure('SKILL_REFUSED', { skill, reason: `${skill}@${version} has no actor` });
    return this.#hostSandboxed(skill, actor.passivateAfterIdleMs);
  }

  /** Each turn executes the registered package of the kind, or else the one that its tenant has deployed. */
  #hostSandboxed(skill: string, passivateAfterIdleMs: number | undefined): Promise<Result<void>> {
    const { deployments, registry } = this.#parts;
    const run: TurnRunner = (turn, state, ctx) => {
      const registered = this.#find(skill);
      return registered.ok || !deployments
        ? this.#versions.run(registeredSource(registry, skill, registered), turn, state, ctx)
        : this.#versions.runDeployed(deployments, turn, state, ctx);
    };
    const turnMs = (): number => {
      const current = this.#find(skill);
      return current.ok ? turnMsOf(current.value) : DEPLOYED_TURN_MS;
    };
    const adopt: StateAdopter = async ({ skill: kind, tenant, key }, data) => {
      const registered = this.#find(skill);
      const { preferred } =
        registered.ok || !deployments
          ? registeredSource(registry, skill, registered)
          : await deployments.actorSource(tenant, kind, key);
      if (!preferred.ok) return asMissingActor(preferred);
      const code = preferred.value.packages.get(kind);
      invariant(code, 'the serving version has the actor');
      return adoptState({ tenant, skill: code }, key, data, this.#world);
    };
    const kind = this.#define(skill, run, {
      pipelined: true,
      turnMs,
      passivateAfterIdleMs,
      adoptState: stateAdoption(skill, adopt),
    });
    return this.#register(kind, PACKAGE_ACCESS);
  }

  /** The reminders and durable messages of a suspended tenant fail, and so are retried until it is resumed. */
  #define(name: string, run: TurnRunner, options: KindOptions): DurableActorType {
    const { faults } = this.#parts;
    const faultable = faults ? withTurnFaults(faults, run) : run;
    const guarded: TurnRunner = (turn, state, ctx) => {
      const hasCaller = turn.message !== undefined && ctx.messageId === undefined;
      const refused = hasCaller ? undefined : this.#parts.refusalOf?.(turn.tenant);
      if (refused) return Promise.resolve(refused);
      const early = refuseBeforeUpgrade('a value such as a Date', this.#parts.format?.());
      const ended = faultable(turn, state, ctx);
      if (!early) return ended;
      return ended.then((each) => {
        if (!each.ok) return each;
        if (hasRichValues(each.value)) return early;
        return refuseEarlyPublish(each.value, this.#parts.format?.()) ?? each;
      });
    };
    return durableActorType(name, guarded, options, this.#isPlainKind, this.isSharedKind);
  }

  /** @internal */
  readonly isSharedKind: IsSharedKind = (tenant, kind) =>
    this.#parts.sharedKindsOf?.(tenant).includes(kind) === true;

  async #register(kind: DurableActorType, access: TypeAccess): Promise<Result<void>> {
    const registered = await this.#parts.virtual.registerAs(kind, access);
    if (registered.ok) this.#kinds.add(kind.kind);
    return registered;
  }

  /** Whether the kind is a type of `node.virtual`. While it has no host, only a registration here shows that. */
  readonly #isPlainKind = (kind: string): boolean => {
    const { virtual } = this.#parts;
    const [host] = virtual.accessOf(kind);
    return host
      ? host.form === 'virtual'
      : virtual.at(formatVirtualAddress({ kind, key: 'any' })).ok;
  };

  /** Serialises registrations, which would otherwise conflict. */
  #serialised<T>(act: () => Promise<T>): Promise<T> {
    const done = this.#turn.then(act);
    this.#turn = done.catch(() => undefined);
    return done;
  }
}

/** Returns the newest version of a skill that this node can run. */
function findLocal(registry: SkillRegistry, skill: string): Result<SkillPackage> {
  const found = registry.find(skill);
  return found.ok && !isHeldHere(found.value)
    ? failure('SKILL_NOT_FOUND', { skill, nearest: `${skill}, on other nodes` })
    : found;
}

function checkDefinition(definition: AnyDurableActor): Result<never> | undefined {
  try {
    defineDurableActor(definition as never);
    return undefined;
  } catch (thrown) {
    const found = `an invalid definition (${reasonOf(thrown)})`;
    const expected = 'a result of defineDurableActor';
    return failure('ARGUMENT_INVALID', { argument: 'definition', found, expected });
  }
}
