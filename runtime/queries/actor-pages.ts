/** Reads one page of the stored actors of a kind, optionally only those whose summaries have some labels. */
import type { ActorListOptions, VirtualActors } from '../../cluster/index.ts';
import { type ActorListing, valueIn } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';

/** A page of the stored actors of one type. */
export interface ActorPage {
  readonly actors: readonly ActorListing[];
  /** The `after` of the next page, or null on the last page. */
  readonly next: string | null;
}

/** Selects a page of the stored actors of one type. */
export interface ActorPageOptions extends ActorListOptions {
  /** The labels that an actor's summary must have, each as `name=value`. */
  readonly labels?: readonly string[] | undefined;
}

interface PageParts {
  readonly system: Pick<ActorSystem, 'clock'>;
  readonly virtual: VirtualActors;
}

const PAGE_DEFAULT = 100;
/** After this time a search returns what it has found, and its caller continues it. */
const SEARCH_MS = 3_000;

/**
 * `place` has the type that stores the kind, and the start of its keys there.
 * @throws SkeinException as `ActorQueries` fails.
 */
export async function actorPageOf(
  { system: { clock }, virtual }: PageParts,
  place: { readonly type: string; readonly prefix: string },
  { prefix: ownPrefix = '', after: ownAfter, limit = PAGE_DEFAULT, labels = [] }: ActorPageOptions,
): Promise<ActorPage> {
  const prefix = place.prefix + ownPrefix;
  let after = ownAfter === undefined ? undefined : place.prefix + ownAfter;
  const ownKey = (key: string): string => key.slice(place.prefix.length);
  // One more actor shows whether this is the last page.
  const wanted = limit + 1;
  const found: ActorListing[] = [];
  if (labels.length === 0) {
    found.push(
      ...valueIn(await virtual.queries.list(place.type, { prefix, after, limit: wanted })),
    );
    after = undefined;
  } else {
    const untilMs = clock.monotonicMs() + SEARCH_MS;
    do {
      const search = { prefix, after: after ?? '', limit: wanted - found.length, labels };
      const { actors, stoppedAt } = await virtual.search(place.type, search);
      found.push(...actors);
      after = stoppedAt;
    } while (after !== undefined && found.length < wanted && clock.monotonicMs() < untilMs);
  }
  const last = found.length > limit ? found[limit - 1]?.key : after;
  const actors = found.slice(0, limit).map((actor) => ({ ...actor, key: ownKey(actor.key) }));
  return { actors, next: last === undefined ? null : ownKey(last) };
}
