/** Finds an application's actors by their keys and summaries. */
import { invalidArgument } from '../client/http-error.ts';
import { queryOf } from '../client/request-parts.ts';
import type { ActorPageView } from '../http/actor-inspection.ts';
import { checkFields, checkText } from './options.ts';
import type { Requests } from './requests.ts';
import { labelsOf, type RunListOptions } from './run-search.ts';

/** Selects actors. An actor must match every field that is set, and `labels` are those of its `summary`. */
export interface ActorFilter {
  readonly labels?: Readonly<Record<string, string | number | boolean>> | undefined;
  /** The start of the key. */
  readonly prefix?: string | undefined;
}

/** A tenant's stored actors. */
export interface TenantActors {
  /**
   * Returns a page of the actors of a kind, ordered by key, without activating them. A page has 100 actors by default,
   * and at most 500. `next` is null on the last page.
   * @example
   * const { actors } = await app.actors.list('ticket', { labels: { status: 'open' } });
   */
  list(
    kind: string,
    filter?: ActorFilter,
    options?: Pick<RunListOptions, 'cursor'> & { readonly limit?: number },
  ): Promise<ActorPageView>;
}

const PAGE_DEFAULT = 100;

export const actorsApi = (requests: Pick<Requests, 'send'>): TenantActors => ({
  async list(kind, filter = {}, options = {}) {
    checkText('kind', kind);
    checkFields('a filter', filter, ['labels', 'prefix']);
    checkFields('list', options, ['limit', 'cursor']);
    // A null would vanish from the query, which would then select every actor.
    if (filter.prefix === null)
      throw invalidArgument('prefix', 'null', 'a text, or undefined for any');
    const labels =
      filter.labels === undefined
        ? undefined
        : labelsOf(filter.labels, ['string', 'number', 'boolean']);
    const { limit = PAGE_DEFAULT } = options;
    const actors: ActorPageView['actors'] = [];
    // A node ends a long search early, but a caller expects a full page.
    for (let after = options.cursor; ;) {
      const query = queryOf({
        prefix: filter.prefix,
        labels,
        after,
        limit: actors.length > 0 ? limit - actors.length : limit,
      });
      const path = `/v1/actor-types/${encodeURIComponent(kind)}/actors?${query}`;
      const page = await requests.send<ActorPageView>({ path });
      actors.push(...page.actors);
      if (page.next === null || actors.length >= limit) return { actors, next: page.next };
      after = page.next;
    }
  },
});
