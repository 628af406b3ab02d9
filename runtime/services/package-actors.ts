/**
 * Hosts the actors of skill packages. Each package with an `actor` defines a virtual actor type
 * that is named after the skill. A node can also call a type whose package only another node has.
 */
import {
  type ActorMessage,
  type ModuleKind,
  moduleKey,
  moduleKind,
  readActorMessage,
  type TurnDependencies,
} from '../../actors/index.ts';
import { NO_HOST, type VirtualActors } from '../../cluster/index.ts';
import {
  failure,
  type Json,
  type Log,
  type Result,
  SkeinException,
  type SkillPackage,
  type TraceContext,
} from '../../contracts/index.ts';
import { isHeldHere } from '../../contracts/schemas.ts';
import type { ActorRef, ActorSystem } from '../../kernel/index.ts';
import type { SkillRegistry } from '../../skills/index.ts';
import type { TenantLimits } from '../config/tenants-file.ts';
import type { NodeOptions } from '../node-options.ts';

/** A virtual actor that is active on this node. */
export interface ActiveActor {
  readonly skill: string;
  readonly tenant: string;
  readonly key: string;
}

export interface NodeActorsParts {
  readonly system: ActorSystem;
  readonly registry: SkillRegistry;
  readonly virtual: VirtualActors;
  readonly pool: ActorRef;
  readonly terms: TurnDependencies['terms'];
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
  readonly #world: TurnDependencies;
  /** The registered actor types, and whether this node may host each. */
  readonly #kinds = new Map<string, { readonly kind: ModuleKind; readonly isHost: boolean }>();
  #turn: Promise<unknown> = Promise.resolve();

  constructor(parts: NodeActorsParts) {
    this.#parts = parts;
    const { system, pool, registry, terms } = parts;
    this.#world = { system, pool, terms, find: (skill) => findLocal(registry, skill) };
  }

  /**
   * Registers an actor type for each new package. A package whose name is taken, or that exceeds
   * the number of types, is skipped, because a publisher must not be able to stop a node. Those two
   * failures are returned only for the package `wanted`; other failures of `VirtualActors.register`
   * always are.
   */
  host(wanted?: string): Promise<Result<void>> {
    return this.#serialised(async () => {
      const packages = this.#parts.registry.list();
      const names = new Set(
        packages
          .filter((skill) => skill.manifest.actor && isHeldHere(skill))
          .map((skill) => skill.manifest.name),
      );
      for (const name of names) {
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
   * Sends a message to an actor on any node and returns its reply. Never rejects.
   * Fails with ARGUMENT_INVALID; with the handler's error, which leaves the state unchanged; with
   * SKILL_NOT_FOUND when no node has the actor type; with VIRTUAL_UNREACHABLE when the message was
   * not handled; or with ASK_TIMEOUT or another error when it may have been. With an
   * `idempotencyKey`, a retry is safe in every case.
   */
  async ask(message: ActorMessage, trace?: TraceContext): Promise<Result<Json>> {
    const read = readActorMessage(message);
    if (!read.ok) return read;
    const { skill, key, type, payload, tenant, timeoutMs, idempotencyKey } = read.value;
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
        { type, payload, ...keyed },
        { timeoutMs, ...traced },
      );
      if (answer.kind === 'answered') return answer.value;
      if (answer.error.code === 'VIRTUAL_UNREACHABLE') {
        await this.#unregisterUnhosted(skill);
        const { reason } = answer.error.details as { readonly reason: string };
        const held = this.#parts.registry.find(skill);
        if (reason === NO_HOST && !held.ok) return held;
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
    const kind = moduleKind(skill, idleMs, this.#world);
    const isHost = held.ok;
    const registered = await virtual.register(kind, { host: isHost });
    if (!registered.ok) return registered;
    this.#kinds.set(skill, { kind, isHost });
    return { ok: true, value: kind };
  }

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
