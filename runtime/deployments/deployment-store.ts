/**
 * Stores deployments in the key-value store, which a cluster replicates and a backup includes. Each tenant
 * has namespaces of its own. Every method rejects with a `SkeinException` if the store fails.
 */
import { isDeepStrictEqual } from 'node:util';
import { type KeyValue, LIMITS, valueIn } from '../../contracts/index.ts';
import type { DefinedNames } from '../../skills/index.ts';
import { changeValue } from '../../store/index.ts';
import type { Catalog, Upload } from './catalog.ts';

/** Namespaces below `skill/` move with a node that joins a cluster, and no tenant's name starts with `_`. */
const ROOT = 'skill/_deployments';
const CHUNK_LENGTH = LIMITS.kvValueBytes - 2;

interface DeployedKind {
  readonly passivateAfterIdleMs?: number;
  /** Null once several tenants have deployed the kind. It is then never freed. */
  readonly onlyTenant: string | null;
  readonly deployedAtMs: number;
}

/** The actor kinds of all tenants, which every node hosts. */
export type DeployedKinds = Record<string, DeployedKind>;

const spaceOf = (tenant: string): string => `${ROOT}/${tenant}`;
const chunkKeysOf = ({ id, chunks }: Upload): string[] =>
  Array.from({ length: chunks }, (_, at) => `${id}.${at}`);
const emptyCatalog = (): Catalog => ({ deployments: [], garbage: [] });

export const chunksIn = (code: string): number => Math.ceil(code.length / CHUNK_LENGTH);

export class DeploymentStore {
  readonly #values: KeyValue;

  constructor(values: KeyValue) {
    this.#values = values;
  }

  async catalog(tenant: string): Promise<Catalog> {
    return (await this.#read<Catalog>(spaceOf(tenant), 'catalog')) ?? emptyCatalog();
  }

  /** `change` edits a copy, and is called again if another node has written meanwhile. */
  changeCatalog(tenant: string, change: (catalog: Catalog) => unknown): Promise<Catalog> {
    return this.#change(spaceOf(tenant), 'catalog', emptyCatalog(), change);
  }

  async kinds(): Promise<DeployedKinds> {
    return (await this.#read<DeployedKinds>(ROOT, 'kinds')) ?? {};
  }

  changeKinds(change: (kinds: DeployedKinds) => unknown): Promise<DeployedKinds> {
    return this.#change(ROOT, 'kinds', {}, change);
  }

  async writeCode(
    tenant: string,
    upload: Upload,
    code: string,
    names: DefinedNames,
  ): Promise<void> {
    await this.writeChunks(tenant, upload, { first: 0, count: upload.chunks }, code);
    valueIn(await this.#values.put(spaceOf(tenant), upload.id, names));
  }

  /** Spreads a text over some of an upload's chunks. Those that it does not reach are empty. */
  async writeChunks(
    tenant: string,
    upload: Upload,
    { first, count }: { readonly first: number; readonly count: number },
    text: string,
  ): Promise<void> {
    for (const [at, key] of chunkKeysOf(upload)
      .slice(first, first + count)
      .entries()) {
      const chunk = text.slice(at * CHUNK_LENGTH, (at + 1) * CHUNK_LENGTH);
      valueIn(await this.#values.put(spaceOf(tenant), key, chunk));
    }
  }

  /** Returns undefined if the code has been deleted. */
  async code(tenant: string, upload: Upload): Promise<string | undefined> {
    const reads = chunkKeysOf(upload).map((key) => this.#read<string>(spaceOf(tenant), key));
    const chunks = await Promise.all(reads);
    return chunks.includes(undefined) ? undefined : chunks.join('');
  }

  names(tenant: string, { id }: Upload): Promise<DefinedNames | undefined> {
    return this.#read(spaceOf(tenant), id);
  }

  /** Returns the fields that the state of an actor kind had in data format 5. */
  earlierFields(tenant: string, kind: string): Promise<readonly string[] | undefined> {
    return this.#read(spaceOf(tenant), `fields.${kind}`);
  }

  async writeEarlierFields(tenant: string, kind: string, fields: readonly string[]): Promise<void> {
    await changeValue<readonly string[] | undefined>(
      this.#values,
      { space: spaceOf(tenant), key: `fields.${kind}` },
      async (stored) => stored ?? fields,
    );
  }

  async deleteCode(tenant: string, upload: Upload): Promise<void> {
    for (const key of [upload.id, ...chunkKeysOf(upload)])
      valueIn(await this.#values.delete(spaceOf(tenant), key));
  }

  async #read<T>(space: string, key: string): Promise<T | undefined> {
    return valueIn(await this.#values.get(space, key))?.value as T | undefined;
  }

  async #change<T>(
    space: string,
    key: string,
    empty: T,
    change: (value: T) => unknown,
  ): Promise<T> {
    const changed = await changeValue<T | undefined>(
      this.#values,
      { space, key },
      async (stored) => {
        const value = stored ?? structuredClone(empty);
        await change(value);
        return !stored && isDeepStrictEqual(value, empty) ? undefined : value;
      },
    );
    return changed ?? empty;
  }
}
