/** An internal actor type with one actor for each tenant. Nodes host it only once the cluster has used it. */
import { moduleKey } from '../../actors/index.ts';
import {
  INTERNAL_ACCESS,
  type VirtualActorDefinition,
  type VirtualActors,
  type VirtualHandlers,
} from '../../cluster/index.ts';
import { failure, type KeyValue, type TenantId, valueIn } from '../../contracts/index.ts';

export interface TenantActorParts {
  readonly values: KeyValue;
  /** Returns undefined until the node has started. */
  readonly virtual: () => VirtualActors | undefined;
}

/** Has a key for each type that is in use. */
const SPACE = 'skill/_system-actors';
/** This covers the failover of the actor. */
const ASK_MS = 20_000;

const keyOf = (tenant: string): string => moduleKey(tenant as TenantId, 'all');

/** The `TenantActor` of a definition. */
export type TenantActorOf<Definition> =
  Definition extends VirtualActorDefinition<infer State, infer Handlers>
    ? TenantActor<State, Handlers>
    : never;

/** Its methods reject with a `SkeinException`. */
export class TenantActor<State, Handlers extends VirtualHandlers<State>> {
  readonly #definition: VirtualActorDefinition<State, Handlers>;
  readonly #parts: TenantActorParts;
  #hosting: Promise<VirtualActors> | undefined;

  constructor(definition: VirtualActorDefinition<State, Handlers>, parts: TenantActorParts) {
    this.#definition = definition;
    this.#parts = parts;
  }

  /** Whether this node has found the type to be in use. */
  get isHosted(): boolean {
    return this.#hosting !== undefined;
  }

  /** Hosts the type if any node has used it, so that its reminders fire. Returns whether it is in use. */
  async hostIfUsed(): Promise<boolean> {
    if (!this.#hosting && !(await this.#isMarked())) return false;
    await this.#host();
    return true;
  }

  async ask<Type extends keyof Handlers & string>(
    tenant: string,
    type: Type,
    payload: Parameters<Handlers[Type]>[1],
  ): Promise<Awaited<ReturnType<Handlers[Type]>>> {
    const virtual = await this.#host();
    const actor = virtual.get<State, VirtualHandlers<State>>(this.#definition, keyOf(tenant));
    const answer = await actor.ask(type as string, payload, { timeoutMs: ASK_MS });
    if (answer.kind === 'answered') return answer.value as Awaited<ReturnType<Handlers[Type]>>;
    // Every message is safe to repeat, so the caller need not know what became of the actor.
    const { error } = answer;
    const isOutage = /^(ASK_|LEASE_|VIRTUAL_UNREACHABLE|ACTOR_(?!FAILED|STORAGE))/.test(error.code);
    return valueIn<never>(
      isOutage ? failure('NODE_AWAY', { reason: error.message }) : { ok: false, error },
    );
  }

  /** Removes what a tenant's actor has deleted from the cluster's streams. */
  async purge(tenant: string): Promise<void> {
    await this.#atPartition('$purge', tenant);
  }

  async bytesOf(tenant: string): Promise<number> {
    return (await this.#atPartition('$measure', tenant)) ?? 0;
  }

  async #atPartition(type: '$measure' | '$purge', tenant: string): Promise<number | null> {
    if (!(await this.hostIfUsed())) return null;
    const address = { kind: this.#definition.kind, key: keyOf(tenant) };
    return (await this.#host()).tenants.atPartitionOf(address, type, tenant);
  }

  async #isMarked(): Promise<boolean> {
    return valueIn(await this.#parts.values.get(SPACE, this.#definition.kind)) !== undefined;
  }

  #host(): Promise<VirtualActors> {
    this.#hosting ??= this.#register().catch((thrown: unknown) => {
      this.#hosting = undefined;
      throw thrown;
    });
    return this.#hosting;
  }

  async #register(): Promise<VirtualActors> {
    const virtual =
      this.#parts.virtual() ??
      valueIn<never>(failure('OVERLOADED', { reason: 'the node is starting' }));
    if (!(await this.#isMarked()))
      valueIn(await this.#parts.values.put(SPACE, this.#definition.kind, true));
    valueIn(await virtual.registerAs(this.#definition, INTERNAL_ACCESS));
    return virtual;
  }
}
