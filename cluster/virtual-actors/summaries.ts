/** Reads the summaries of durable actors, which their records hold beside the state, and finds actors by them. */
import type { ActorListing } from '../../contracts/index.ts';
import { compareTexts, FIELD } from './storage/fields.ts';
import type { RowView } from './storage/row-view.ts';

/** Selects the actors of one type. Each of `labels` is `name=value`, and an actor must have them all. */
export interface ActorSearch {
  readonly prefix: string;
  readonly after: string;
  readonly limit: number;
  readonly labels: readonly string[];
}

export interface FoundActors {
  readonly actors: readonly ActorListing[];
  /** Set if the search has stopped at this key, and more actors may match after it. */
  readonly stoppedAt?: string | undefined;
}

/** A search reads the record of each actor. One request reads this many in a partition, so that it delays no turn for long. */
const SCANNED_MAX = 500;

export function summaryIn(view: RowView): ActorListing['summary'] {
  const record = view.get(FIELD.state);
  return record?.includes('"$summary"') ? JSON.parse(record).state.$summary : undefined;
}

function hasLabel(summary: ActorListing['summary'], label: string): boolean {
  const at = label.indexOf('=');
  return summary?.[label.slice(0, at)] === label.slice(at + 1);
}

/** Searches one partition, given its actors in the order of their keys. */
export function searchAmong(
  all: Iterable<ActorListing>,
  { labels, limit }: ActorSearch,
): FoundActors {
  const actors: ActorListing[] = [];
  let scanned = 0;
  for (const actor of all) {
    if (labels.every((label) => hasLabel(actor.summary, label))) actors.push(actor);
    if (++scanned === SCANNED_MAX || actors.length === limit)
      return { actors, stoppedAt: actor.key };
  }
  return { actors };
}

/** Merges the results of all partitions, up to the first key at which one has stopped. */
export function mergeFound(results: readonly FoundActors[], limit: number): FoundActors {
  const [stoppedAt] = results.flatMap((each) => each.stoppedAt ?? []).sort(compareTexts);
  const actors = results
    .flatMap((each) => each.actors)
    .filter(({ key }) => stoppedAt === undefined || compareTexts(key, stoppedAt) <= 0)
    .sort((a, b) => compareTexts(a.key, b.key));
  if (actors.length <= limit) return { actors, stoppedAt };
  return { actors: actors.slice(0, limit), stoppedAt: actors[limit - 1]?.key };
}
