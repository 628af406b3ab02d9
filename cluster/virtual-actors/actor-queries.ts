/** Reads the stored data of virtual actors on any node, without activating them. */
import {
  type ActorEvent,
  type ActorEventPage,
  type ActorInspection,
  type ActorListing,
  type ActorTypeListing,
  type Failure,
  failure,
  type PolledPage,
  type Result,
  resultOf,
  sleep,
  type Timers,
  valueIn,
} from '../../contracts/index.ts';
import type { AskResult } from '../../kernel/index.ts';
import { LIST_MAX, type Requests } from './partition-requests.ts';
import type { Router } from './router.ts';
import { compareTexts } from './storage/fields.ts';
import { type ActorSearch, type FoundActors, mergeFound } from './summaries.ts';
import { invalid } from './turn-data.ts';
import { checkAddress, type VirtualAddress } from './virtual-address.ts';

/** Selects a page of the actors of one type. */
export interface ActorListOptions {
  /** Only keys that start with this. */
  readonly prefix?: string | undefined;
  /** Only keys after this one, which is usually the last of the previous page. */
  readonly after?: string | undefined;
  /** Up to 1,000. Default 100. */
  readonly limit?: number | undefined;
}

/**
 * Queries about virtual actors. The type need not be registered on this node. Each can fail with
 * ARGUMENT_INVALID, VIRTUAL_UNREACHABLE or an error from opening the store.
 */
export interface ActorQueries {
  readonly kinds: () => Promise<Result<readonly ActorTypeListing[]>>;
  /** Lists the actors that have stored something, ordered by key. */
  readonly list: (
    kind: string,
    options?: ActorListOptions,
  ) => Promise<Result<readonly ActorListing[]>>;
  readonly inspect: (kind: string, key: string) => Promise<Result<ActorInspection>>;
  /**
   * Returns the next events after a sequence, without waiting. Without `after` it returns only the
   * latest sequence. Fails with EVENTS_EXPIRED if the next event is no longer stored.
   */
  readonly events: (kind: string, key: string, after?: number) => Promise<Result<ActorEventPage>>;
  /**
   * Yields each event after a sequence once and in order, through passivation and failover, until
   * `signal` aborts. It fetches a page only when the previous one has been consumed.
   * @throws SkeinException with EVENTS_EXPIRED, ARGUMENT_INVALID or SYSTEM_STOPPING.
   */
  readonly subscribe: (
    kind: string,
    key: string,
    options: { readonly after: number; readonly signal?: AbortSignal | undefined },
  ) => AsyncGenerator<ActorEvent, void, undefined>;
}

export interface QueryParts {
  /** Opens the node's virtual actors, if no type has been registered yet. */
  readonly opened: () => Promise<Result<Router>>;
  readonly isClosed: () => boolean;
  readonly timers: Timers;
}

const LIST_DEFAULT = 100;
const QUERY_MS = 10_000;
/** How long the owner holds a subscriber's request while there is no event. */
const POLL_MS = 20_000;
const RETRY_MS = 250;
/** Errors that no later attempt can avoid. */
const FINAL_CODES: ReadonlySet<string> = new Set(['EVENTS_EXPIRED', 'JOURNAL_CORRUPT']);

export function actorQueries(parts: QueryParts): ActorQueries {
  const request = <T extends keyof Requests>(
    kind: string,
    key: string,
    type: T,
    payload: Requests[T][0],
  ) =>
    resultOf(async () => {
      const router = valueIn(checkAddress(kind, key) ?? (await parts.opened()));
      return replyIn(await router.request({ kind, key, timeoutMs: QUERY_MS }, type, payload));
    });
  return {
    kinds: () =>
      resultOf(async () => {
        const { placement } = valueIn(await parts.opened());
        for (let waitedMs = 0; !placement.isKnown() && waitedMs < QUERY_MS; waitedMs += RETRY_MS)
          await sleep(parts.timers, RETRY_MS);
        const kinds = Array.from(placement.hosts(), ([kind, hosts]) => ({
          kind,
          hosts: hosts.toSorted(),
        }));
        return kinds.sort((a, b) => compareTexts(a.kind, b.kind));
      }),
    list: (kind, options = {}) => resultOf(() => list(parts, kind, options)),
    inspect: (kind, key) => request(kind, key, '$inspect', null),
    events: async (kind, key, after) =>
      checkSequence(after ?? 0) ?? request(kind, key, '$events', { after, waitMs: 0 }),
    subscribe: (kind, key, options) => subscribe(parts, { kind, key }, options),
  };
}

export const replyIn = <T>(result: AskResult<T>): T =>
  result.kind === 'answered' ? result.value : valueIn({ ok: false, error: result.error });

const checkSequence = (after: number): Failure | undefined =>
  Number.isSafeInteger(after) && after >= 0
    ? undefined
    : failure('ARGUMENT_INVALID', {
        argument: 'after',
        found: String(after),
        expected: 'an integer of at least 0',
      });

async function list(
  { opened }: QueryParts,
  kind: string,
  { prefix = '', after = '', limit = LIST_DEFAULT }: ActorListOptions,
): Promise<readonly ActorListing[]> {
  if (!Number.isInteger(limit) || limit < 1 || limit > LIST_MAX)
    throw invalid('limit', String(limit), `an integer from 1 to ${LIST_MAX}`);
  const refused = checkAddress(kind, prefix || '-') ?? checkAddress(kind, after || '-');
  const router = valueIn(refused ?? (await opened()));
  const pages = Array.from({ length: router.placement.count }, (_, partition) =>
    router.request({ kind, key: '', partition, timeoutMs: QUERY_MS }, '$list', {
      prefix,
      after,
      limit,
    }),
  );
  const listed = (await Promise.all(pages)).flatMap(replyIn);
  return listed.sort((a, b) => compareTexts(a.key, b.key)).slice(0, limit);
}

/**
 * Finds durable actors by their summaries. It reads a limited number of them, so it can stop without a match.
 * @throws SkeinException with ARGUMENT_INVALID or VIRTUAL_UNREACHABLE.
 */
export async function searchActors(
  { opened }: QueryParts,
  kind: string,
  search: ActorSearch,
): Promise<FoundActors> {
  const refused =
    checkAddress(kind, search.prefix || '-') ?? checkAddress(kind, search.after || '-');
  const router = valueIn(refused ?? (await opened()));
  const results = Array.from({ length: router.placement.count }, (_, partition) =>
    router.request({ kind, key: '', partition, timeoutMs: QUERY_MS }, '$search', search),
  );
  return mergeFound((await Promise.all(results)).map(replyIn), search.limit);
}

/** Each request names the last event that was received, so it can be repeated anywhere at any time. */
async function* subscribe(
  parts: QueryParts,
  address: VirtualAddress,
  { after: start, signal }: Parameters<ActorQueries['subscribe']>[2],
): AsyncGenerator<ActorEvent, void, undefined> {
  valueIn(
    checkAddress(address.kind, address.key) ?? checkSequence(start) ?? (await parts.opened()),
  );
  for (let after = start; !signal?.aborted;)
    for (const event of (await awaitEvents(parts, address, { after }, signal))?.events ?? []) {
      if (signal?.aborted) return;
      after = event.sequence;
      yield event;
    }
}

/** Where a reader continues: after a durable event, and for a connection also after a transient one. */
export interface EventPosition {
  readonly after: number;
  readonly since?: number | undefined;
}

/**
 * Waits for the next page through a failover. It may be empty, and is undefined once `signal` has aborted.
 * @throws SkeinException with EVENTS_EXPIRED or SYSTEM_STOPPING.
 */
export async function awaitEvents(
  { opened, isClosed, timers }: QueryParts,
  address: VirtualAddress,
  position: EventPosition,
  signal: AbortSignal | undefined,
): Promise<PolledPage | undefined> {
  const router = valueIn(await opened());
  while (!signal?.aborted) {
    if (isClosed()) valueIn(await opened());
    const result = await nextPage(router, address, position, signal);
    if (result?.kind === 'answered' || (result && FINAL_CODES.has(result.error.code)))
      return replyIn(result);
    // After the node has closed, nothing keeps the process alive until a timer fires.
    if (result && !isClosed()) await sleep(timers, RETRY_MS);
  }
  return undefined;
}

/** Returns undefined if `signal` aborts or the owner changes, since a dead owner never replies. */
async function nextPage(
  router: Router,
  address: VirtualAddress,
  position: EventPosition,
  signal: AbortSignal | undefined,
): Promise<AskResult<PolledPage> | undefined> {
  const { promise, resolve } = Promise.withResolvers<AskResult<PolledPage> | undefined>();
  const interrupt = (): void => resolve(undefined);
  const owner = router.ownerOf(address);
  const stopListening = router.placement.onChange(() => {
    if (router.ownerOf(address) !== owner) interrupt();
  });
  signal?.addEventListener('abort', interrupt);
  const route = { ...address, timeoutMs: POLL_MS + QUERY_MS };
  void router.request(route, '$events', { ...position, waitMs: POLL_MS }).then(resolve);
  const result = await promise;
  signal?.removeEventListener('abort', interrupt);
  stopListening();
  return result;
}
