/** The secrets that tenants have stored. Like those of the cluster, they reach a node's threads in shared memory. */
import { crc32 } from 'node:zlib';
import type { NodeId } from '../../contracts/index.ts';
import { SharedValue } from '../../host/index.ts';
import type { Secret } from './secret.ts';

type Named = readonly (readonly [name: string, secret: Secret])[];
type Entries = readonly (readonly [tenant: string, secrets: Named])[];

/** A change makes each thread parse one shard again. */
const SHARDS = 32;

class Shard {
  readonly memory: SharedValue<Entries> | undefined;
  #tenants = new Map<string, Named>();
  #version = 0;
  #isChanged = false;

  constructor(memory: SharedValue<Entries> | undefined) {
    this.memory = memory;
  }

  of(tenant: string): Named {
    const version = this.memory?.version ?? 0;
    if (version !== this.#version) this.#tenants = new Map(this.memory?.read());
    this.#version = version;
    return this.#tenants.get(tenant) ?? [];
  }

  /** The changes of one tick are written together. */
  set(tenant: string, secrets: Named): void {
    if (secrets.length > 0) this.#tenants.set(tenant, secrets);
    else if (!this.#tenants.delete(tenant)) return;
    if (this.#isChanged) return;
    this.#isChanged = true;
    void Promise.resolve().then(() => {
      this.#isChanged = false;
      this.memory?.write([...this.#tenants]);
      this.#version = this.memory?.version ?? 0;
    });
  }
}

/** One thread's view of the secrets of all tenants. */
export class SharedTenantSecrets {
  readonly #shards: readonly Shard[];

  /** The writer must `create` the memory before the node starts its threads. */
  constructor(node: NodeId, open: 'create' | 'find') {
    this.#shards = Array.from(
      { length: SHARDS },
      (_, at) => new Shard(SharedValue[open]<Entries>(`skein tenant secrets ${node} ${at}`)),
    );
  }

  of(tenant: string): Named {
    return this.#shardOf(tenant)?.of(tenant) ?? [];
  }

  set(tenant: string, secrets: Named): void {
    this.#shardOf(tenant)?.set(tenant, secrets);
  }

  release(): void {
    for (const { memory } of this.#shards) memory?.release();
  }

  #shardOf(tenant: string): Shard | undefined {
    return this.#shards[crc32(tenant) % SHARDS];
  }
}
