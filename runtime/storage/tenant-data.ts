/** Knows where a tenant's data is stored besides its runs, and measures and deletes it there. */
import type { VirtualActors } from '../../cluster/index.ts';
import {
  invariant,
  type KeyValue,
  type KeyValueSpaces,
  type TenantId,
  valueIn,
} from '../../contracts/index.ts';
import type { NodeDeployments } from '../deployments/node-deployments.ts';
import type { Deleted } from '../erasure/erasure-job.ts';
import type { NodeHooks } from '../features/hooks.ts';

export interface TenantDataParts {
  readonly values: KeyValue;
  readonly deployments: NodeDeployments;
  readonly actors: () => VirtualActors['tenants'];
  readonly triggers: { readonly bytesOf: (tenant: string) => Promise<number> };
  /** Returns undefined on a node that cannot have any. */
  readonly memories: () => NodeHooks['tenantMemories'] | undefined;
  /** Returns the names of the registered skills. */
  readonly skills: () => readonly string[];
  /** Hosts the actor types that a node otherwise hosts on demand. */
  readonly hostActors: () => Promise<void>;
}

const deploymentsOf = (tenant: string): string => `skill/_deployments/${tenant}`;
const notesOf = (tenant: string): string => `skill/_calls/${tenant}`;
const systemSpacesOf = (tenant: string): readonly string[] => [
  deploymentsOf(tenant),
  notesOf(tenant),
  `skill/_webhooks/${tenant}`,
];
const LIST_MAX = 1_000;

function spacesIn({ spaces }: KeyValue): KeyValueSpaces {
  invariant(spaces, "a node's key-value store can work on whole namespaces");
  return spaces;
}

/** Every method rejects with a `SkeinException` if a store fails. */
export class TenantData {
  readonly #parts: TenantDataParts;

  constructor(parts: TenantDataParts) {
    this.#parts = parts;
  }

  async measure(
    tenant: string,
  ): Promise<Record<'kv' | 'actors' | 'memory' | 'deployments', number>> {
    const { values, actors, triggers, memories } = this.#parts;
    const { bytesOf } = spacesIn(values);
    let kv = 0;
    for (const space of await this.#spacesOf(tenant)) kv += valueIn(await bytesOf(space));
    const memory = await memories()?.bytesOf(tenant as TenantId);
    return {
      kv,
      actors: (await actors().bytesOf(tenant)) + (await triggers.bytesOf(tenant)),
      memory: memory ?? 0,
      deployments: valueIn(await bytesOf(deploymentsOf(tenant))),
    };
  }

  /** Actors go first, because their turns write to the other stores. */
  async *delete(tenant: string): AsyncGenerator<Deleted, void> {
    const { values, actors, memories, deployments, hostActors } = this.#parts;
    const { erase } = spacesIn(values);
    await hostActors();
    for await (const count of actors().erase(tenant)) yield ['actors', count];
    for (const space of await this.#spacesOf(tenant)) yield ['kvKeys', valueIn(await erase(space))];
    for await (const count of memories()?.erase(tenant as TenantId) ?? [])
      yield ['memories', count];
    const catalog = await deployments.lookup.refresh(tenant);
    for (const space of systemSpacesOf(tenant)) valueIn(await erase(space));
    valueIn(await values.delete('skill/_connected-tools', tenant));
    // The upkeep of deployments then frees the tenant's actor kinds.
    if (catalog.deployments.length > 0) deployments.changedTenants.add(tenant);
    yield ['deployments', catalog.deployments.length];
  }

  /** Deletes the notes that the open calls of some runs have left. */
  async deleteNotes(tenant: string, runs: readonly string[]): Promise<void> {
    const { values } = this.#parts;
    const list = async (prefix: string) =>
      valueIn(await values.list(notesOf(tenant), { prefix, limit: LIST_MAX }));
    const first = await list('');
    for (const prefix of runs.map((run) => `${run}/`))
      for (const { key } of first.length < LIST_MAX ? first : await list(prefix))
        if (key.startsWith(prefix)) valueIn(await values.delete(notesOf(tenant), key));
  }

  /** A cluster does not list a namespace that only an earlier release has written, so those of all skills are tried. */
  async #spacesOf(tenant: string): Promise<ReadonlySet<string>> {
    const { values, skills } = this.#parts;
    const listed = valueIn(await spacesIn(values).ofTenant(tenant));
    return new Set([...listed, ...skills().map((name) => `skill/${tenant}/${name}`)]);
  }
}

/** Deletes the tombstones that a node has kept of the values which it moved into its cluster. */
export async function eraseMovedValues(own: KeyValue, tenant: string): Promise<void> {
  const { ofTenant, erase } = spacesIn(own);
  for (const space of [...valueIn(await ofTenant(tenant)), ...systemSpacesOf(tenant)])
    valueIn(await erase(space));
}
