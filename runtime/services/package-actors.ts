/**
 * Hosts durable actors: those of skill packages, in the sandbox, and the trusted ones that the
 * embedding program registers. A node can also call a kind that only another node has.
 */
import { type ActorClient, type AnyDurableActor, defineDurableActor } from '../../actor.ts';
import {
  type ActorMessage,
  type KindDependencies,
  type ModuleKind,
  moduleKey,
  moduleKind,
  readActorMessage,
  sandboxedTurns,
  type TurnDependencies,
  type TurnServices,
  trustedTurns,
} from '../../actors/index.ts';
import { formatVirtualAddress, NO_HOST, type VirtualActors } from '../../cluster/index.ts';
import {
  assertKnownOptions,
  failure,
  type Json,
  knownOptions,
  type Log,
  type Result,
  reasonOf,
  SkeinException,
  type SkillPackage,
  type TraceContext,
  unknownOption,
} from '../../contracts/index.ts';
import { isHeldHere } from '../../contracts/schemas.ts';
import type { ActorRef, ActorSystem } from '../../kernel/index.ts';
import { manifestOfActor, packageOf, type SkillRegistry } from '../../skills/index.ts';
import type { TenantLimits } from '../config/tenants-file.ts';
import type { NodeOptions } from '../node-options.ts';
import { actorClient } from './actor-client.ts';

/** The options of `node.actors.register`. */
export interface TrustedActorOptions {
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

export interface NodeActorsParts {
  readonly system: ActorSystem;
  readonly registry: SkillRegistry;
  readonly virtual: VirtualActors;
  readonly pool: ActorRef;
  readonly terms: TurnDependencies['terms'];
  readonly halted?: TurnDependencies['halted'];
  readonly services?: TurnServices;
  readonly log: Log;
  /**
   * Whether the node is in no cluster, so that no other node can have a missing package. Default
   * false.
   */
  readonly isAlone?: boolean;
}

/**
 * Returns the grants and limits of a tenant's actors: the operator's, restricted by the tenant's
 * own.
 */
export const termsOfActors =
  (
    tenants: TenantLimits,
    { actorGrants, policy }: Pick<NodeOptions, 'actorGrants' | 'policy'>,
    hasPolicyFile: () => boolean,
  ): TurnDependencies['terms'] =>
  (tenant) => ({
    grants: actorGrants ?? (hasPolicyFile() ? 'to-policy' : { log: true }),
    ceilings: [...(policy ? [policy] : []), tenants.ceilingOf(tenant)],
  });

const PER_PACKAGE_ERRORS: ReadonlySet<string> = new Set(['NAME_TAKEN', 'OVERLOADED']);

export class NodeActors {
  readonly #parts: NodeActorsParts;
  readonly #world: KindDependencies;
  /** The registered actor types, and whether this node may host each. */
  readonly #kinds = new Map<string, { readonly kind: ModuleKind; readonly isHost: boolean }>();
  readonly #trusted = new Set<string>();
  /** The kind that `virtual` may already have, and `#kinds` does not have yet. */
  #registering: string | undefined;
  readonly #found = new Map<string, Result<SkillPackage>>();
  #turn: Promise<unknown> = Promise.resolve();

  constructor(parts: NodeActorsParts) {
    this.#parts = parts;
    const { system, pool, terms, services, halted } = parts;
    this.#world = {
      system,
      pool,
      terms,
      services,
      halted,
      find: (skill) => this.#find(skill),
    };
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
        const opened = await this.#open(name, true);
        if (opened.ok) continue;
        if (name === wanted || !PER_PACKAGE_ERRORS.has(opened.error.code)) return opened;
        const { message: reason } = opened.error;
        this.#parts.log.error('cannot host the actors of a package', { skill: name, reason });
      }
      return { ok: true, value: undefined };
    });
  }

  /**
   * Hosts a definition in this process, without the sandbox. It takes the place of a package of the
   * same name on this node, and keeps its state. Never rejects. Fails with ARGUMENT_INVALID,
   * MANIFEST_INVALID, NAME_TAKEN or another error of `VirtualActors.register`.
   * @example
   * await node.actors.register(room, { requiredLabels: { zone: 'eu' } });
   */
  async register(
    definition: AnyDurableActor,
    options: TrustedActorOptions = {},
  ): Promise<Result<void>> {
    const refused =
      unknownOption('register', TRUSTED_OPTIONS, options) ?? checkDefinition(definition);
    if (refused) return refused;
    const manifest = manifestOfActor(definition);
    if (!manifest.ok) return manifest;
    const { kind: name, passivateAfterIdleMs } = definition;
    const run = trustedTurns(definition, packageOf(manifest.value, ''), this.#world);
    const kind = moduleKind(name, run, { ...options, passivateAfterIdleMs }, this.#isPlainKind);
    const { virtual } = this.#parts;
    return this.#serialised(async () => {
      if (this.#trusted.has(name)) return failure('NAME_TAKEN', { actor: name });
      const replaced = this.#kinds.get(name);
      if (this.#kinds.delete(name)) await virtual.unregister(name);
      const registered = await this.#register(kind, true);
      if (registered.ok) this.#trusted.add(name);
      else if (replaced?.isHost) await this.#open(name, true);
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
    return actorClient(target, (message) => this.ask(message), this.#parts.virtual.queries);
  }

  /**
   * Sends a message to an actor on any node and returns its reply. Never rejects.
   * Fails with ARGUMENT_INVALID; with the handler's error, which leaves the state unchanged; with
   * SKILL_NOT_FOUND when no node has the actor type; with VIRTUAL_UNREACHABLE when the message was
   * not handled; or with ASK_TIMEOUT or another error when it may have been. With an
   * `idempotencyKey`, a retry is safe in every case.
   */
  ask(message: ActorMessage, trace?: TraceContext): Promise<Result<Json>> {
    return this.askFrom(undefined, message, trace);
  }

  /**
   * Like `ask`. `from` is the address of the actor that waits for the reply, if one does.
   * @internal
   */
  async askFrom(
    from: string | undefined,
    message: ActorMessage,
    trace?: TraceContext,
  ): Promise<Result<Json>> {
    const read = readActorMessage(message);
    if (!read.ok) return read;
    const { skill, key, type, payload, tenant, timeoutMs, idempotencyKey, callerTrace } =
      read.value;
    const opened = await this.#serialised(() => this.#open(skill, false));
    if (!opened.ok) return opened;
    const isUnhosted = this.#parts.isAlone && this.#kinds.get(skill)?.isHost === false;
    const held = isUnhosted ? this.#parts.registry.find(skill) : undefined;
    if (held?.ok === false) {
      await this.#unregisterUnhosted(skill);
      return held;
    }
    try {
      const actor = this.#parts.virtual.get(opened.value, moduleKey(tenant, key));
      const traced = trace ? { trace } : {};
      const keyed = idempotencyKey === undefined ? {} : { idempotencyKey };
      const answer = await actor.ask(
        'message',
        { type, payload, ...keyed, ...(callerTrace && { callerTrace }), ...(from && { from }) },
        { timeoutMs, ...traced },
      );
      if (answer.kind === 'answered') return answer.value;
      if (answer.error.code === 'VIRTUAL_UNREACHABLE') {
        await this.#unregisterUnhosted(skill);
        const { reason } = answer.error.details as { readonly reason: string };
        const held = this.#parts.registry.find(skill);
        if (reason === NO_HOST && !held.ok && !this.#trusted.has(skill)) return held;
      }
      // The lost lease is final for the former owner, but the caller can repeat the call on the next.
      if (answer.kind === 'unknown' && answer.error.code === 'LEASE_LOST') {
        const peer = `the node of actor ${skill}/${key}`;
        return failure('PEER_LOST', { peer, reason: answer.error.message });
      }
      return { ok: false, error: answer.error };
    } catch (thrown) {
      if (thrown instanceof SkeinException) return { ok: false, error: thrown.error };
      throw thrown;
    }
  }

  /** All virtual actors, including the types that the embedding program has registered. */
  get virtual(): VirtualActors {
    return this.#parts.virtual;
  }

  /** Lists the actors that are active on this node. */
  active(): readonly ActiveActor[] {
    return [...this.#parts.virtual.live()].flatMap(([skill, keys]) =>
      this.#kinds.has(skill)
        ? keys.map((key) => {
            const at = key.indexOf('/');
            return { skill, tenant: key.slice(0, at), key: key.slice(at + 1) };
          })
        : [],
    );
  }

  /** Lists the actors that are active on this node, including those of types without tenants. */
  live(): readonly LiveActor[] {
    const others = [...this.#parts.virtual.live()].flatMap(([skill, keys]) =>
      this.#kinds.has(skill) ? [] : keys.map((key) => ({ skill, tenant: null, key })),
    );
    return [...this.active(), ...others];
  }

  /**
   * Returns whether the keys of a registered type start with a tenant. Null for a type that this
   * node has only called, because any caller can make up its name.
   */
  hasTenants(kind: string): boolean | null {
    const known = this.#kinds.get(kind);
    return known ? known.isHost || null : false;
  }

  /** Turns that start in one iteration of the event loop share a lookup, which reads the disk. */
  #find(skill: string): Result<SkillPackage> {
    if (this.#found.size === 0) this.#parts.system.timers.immediate(() => this.#found.clear());
    const found = this.#found.get(skill) ?? findLocal(this.#parts.registry, skill);
    this.#found.set(skill, found);
    return found;
  }

  async #open(skill: string, asHost: boolean): Promise<Result<ModuleKind>> {
    const known = this.#kinds.get(skill);
    if (known && (known.isHost || !asHost)) return { ok: true, value: known.kind };
    const { virtual, registry } = this.#parts;
    if (known) await virtual.unregister(skill);
    const held = findLocal(registry, skill);
    if (held.ok && !held.value.manifest.actor) {
      const reason = `${skill}@${held.value.manifest.version} has no actor`;
      return failure('SKILL_REFUSED', { skill, reason });
    }
    const idleMs = held.ok ? held.value.manifest.actor?.passivateAfterIdleMs : undefined;
    const kind = moduleKind(
      skill,
      sandboxedTurns(this.#world),
      {
        pipelined: true,
        passivateAfterIdleMs: idleMs,
      },
      this.#isPlainKind,
    );
    const registered = await this.#register(kind, held.ok);
    return registered.ok ? { ok: true, value: kind } : registered;
  }

  async #register(kind: ModuleKind, isHost: boolean): Promise<Result<void>> {
    if (!this.#isPlainKind(kind.kind)) this.#registering = kind.kind;
    try {
      const registered = await this.#parts.virtual.register(kind, { host: isHost });
      if (registered.ok) this.#kinds.set(kind.kind, { kind, isHost });
      return registered;
    } finally {
      this.#registering = undefined;
    }
  }

  /** Whether the embedding program has registered the kind with `node.virtual`. */
  readonly #isPlainKind = (kind: string): boolean =>
    !this.#kinds.has(kind) &&
    kind !== this.#registering &&
    this.#parts.virtual.at(formatVirtualAddress({ kind, key: 'any' })).ok;

  /**
   * Unregisters a type that no node hosts. Its name may be a typo, and must not hold a slot
   * forever.
   */
  #unregisterUnhosted(skill: string): Promise<void> {
    return this.#serialised(async () => {
      if (this.#kinds.get(skill)?.isHost !== false) return;
      this.#kinds.delete(skill);
      await this.#parts.virtual.unregister(skill);
    });
  }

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
