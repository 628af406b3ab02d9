/** Measures, counts and erases a tenant's actors, over all types whose keys start with a tenant. */

import { failure, type Result, SkeinException, valueIn } from '../../contracts/index.ts';
import type { ActorQueries } from './actor-queries.ts';
import { type Census, type CensusPage, mergeCensus } from './census.ts';
import type { LabelledStarts } from './outbox.ts';
import type { Requests } from './partition-requests.ts';
import type { Route, Router } from './router.ts';
import { formOf } from './type-access.ts';
import type { VirtualAddress } from './virtual-address.ts';

/** The rewrite of a large partition takes a while. */
const REQUEST_MS = 50_000;
const CENSUS_PAGE_MS = 10_000;

/** Its methods work on one partition at a time, and reject with a `SkeinException` if one is unavailable. */
export class TenantActors {
  readonly #opened: () => Promise<Result<Router>>;
  readonly #kinds: ActorQueries['kinds'];

  constructor(opened: () => Promise<Result<Router>>, kinds: ActorQueries['kinds']) {
    this.#kinds = kinds;
    this.#opened = opened;
  }

  async bytesOf(tenant: string): Promise<number> {
    let bytes = 0;
    for (const route of await this.#routes(['durable']))
      bytes += await this.#request(route, '$measure', tenant);
    return bytes;
  }

  /** Counts the actors of a type whose keys start with a prefix, by their state version. */
  async census(kind: string, prefix: string, handlers: readonly string[]): Promise<Census> {
    const router = valueIn(await this.#opened());
    const pages: Census[] = [];
    const count = async (partition: number): Promise<void> => {
      const route = { kind, key: '', partition, timeoutMs: CENSUS_PAGE_MS };
      for (let after: string | null = ''; after !== null;) {
        const page: CensusPage = await this.#request(route, '$census', { prefix, after, handlers });
        pages.push(page.groups);
        after = page.next;
      }
    };
    await Promise.all(Array.from({ length: router.placement.count }, (_, at) => count(at)));
    return mergeCensus(pages.flat());
  }

  /** Yields the number of durable actors in each batch that it has deleted. */
  async *erase(tenant: string): AsyncGenerator<number> {
    for (const form of ['internal', 'durable'])
      for (const route of await this.#routes([form])) {
        const next = () => this.#request(route, '$erase', tenant);
        for (let actors = await next(); actors !== null; actors = await next())
          yield form === 'durable' ? actors : 0;
      }
  }

  /** Deletes the selected starts of runs that are still in the actors' outboxes, and returns their number. */
  async withdrawStarts(starts: LabelledStarts): Promise<number> {
    let count = 0;
    for (const route of await this.#routes(['durable']))
      count += await this.#request(route, '$withdraw', starts);
    return count;
  }

  /** Removes the erased actors from the cluster's streams. */
  async purge(tenant: string): Promise<void> {
    for (const route of await this.#routes(['durable', 'internal']))
      await this.#request(route, '$purge', tenant);
  }

  /** Measures or purges only the partition of one actor. */
  atPartitionOf<T extends '$measure' | '$purge'>(
    address: VirtualAddress,
    type: T,
    tenant: string,
  ): Promise<Requests[T][1]> {
    return this.#request({ ...address, timeoutMs: REQUEST_MS }, type, tenant);
  }

  /** Removes the purged actors from this node's cache, of one type or of all. */
  async dropCopies(tenant: string, kind?: string): Promise<void> {
    await valueIn(await this.#opened()).placement.dropCopies(tenant, kind);
  }

  /** Returns whether a type has stored data, whether or not a node hosts it. */
  async isStored(kind: string): Promise<boolean> {
    return (await valueIn(await this.#opened()).placement.storedKinds()).includes(kind);
  }

  /** Returns the types that `erase` leaves out: no node hosts them, or their keys have no tenant. */
  async skippedKinds(): Promise<readonly string[]> {
    const { placement } = valueIn(await this.#opened());
    const kinds = await placement.storedKinds();
    return kinds.filter((kind) => (formOf(placement.accessOf(kind)) ?? 'virtual') === 'virtual');
  }

  async #routes(forms: readonly unknown[]): Promise<readonly Route[]> {
    const { placement } = valueIn(await this.#opened());
    const hosted = valueIn(await this.#kinds());
    if (!placement.isKnown())
      valueIn(failure('CLUSTER_UNAVAILABLE', { reason: 'the hosts of actors are not known' }));
    const kinds = hosted
      .map(({ kind }) => kind)
      .filter((kind) => forms.includes(formOf(placement.accessOf(kind))));
    return kinds.flatMap((kind) =>
      Array.from({ length: placement.count }, (_, partition) => ({
        kind,
        key: '',
        partition,
        timeoutMs: REQUEST_MS,
      })),
    );
  }

  async #request<T extends '$census' | '$measure' | '$erase' | '$withdraw' | '$purge'>(
    route: Route,
    type: T,
    payload: Requests[T][0],
  ): Promise<Requests[T][1]> {
    const answer = await valueIn(await this.#opened()).request(route, type, payload);
    if (answer.kind === 'answered') return answer.value;
    throw new SkeinException(answer.error);
  }
}
