/** The console's navigation: a few sections, and below them the pages of the current one. */
import { useState } from 'preact/hooks';
import type { SkeinClient } from 'skein/client';
import { useIsCustomer } from './customer.ts';
import { DRAFT_PLAN } from './plans-page.tsx';
import { useQuery } from './session.ts';

/** The titles of the pages, by the first segment of their routes. */
export const TITLES: Readonly<Record<string, string>> = {
  overview: 'Overview',
  runs: 'Runs',
  actors: 'Actors',
  failures: 'Failures',
  waiting: 'Approvals',
  workflows: 'Workflows',
  schedules: 'Schedules',
  skills: 'Skills',
  plans: 'Plan editor',
  nodes: 'Nodes',
  logs: 'Logs',
  chaos: 'Chaos',
};

export const FOR_OPERATORS: readonly string[] = ['nodes', 'logs', 'chaos'];

/** A section opens on its first page, which is never hidden. */
const SECTIONS: readonly { readonly title: string; readonly pages: readonly string[] }[] = [
  { title: 'Overview', pages: ['overview'] },
  { title: 'Work', pages: ['runs', 'actors', 'failures', 'waiting'] },
  { title: 'Code', pages: ['workflows', 'schedules', 'skills', 'plans'] },
  { title: 'Cluster', pages: FOR_OPERATORS },
];

const CONTENT_EVERY_MS = 30_000;
const APPROVALS_EVERY_MS = 10_000;

/** A page whose content cannot be read stays listed, because it shows the error. */
const hasAny = (items: Promise<readonly unknown[]>): Promise<boolean> =>
  items.then(
    ({ length }) => length > 0,
    () => true,
  );

interface NavigationProps {
  readonly client: SkeinClient;
  /** The first segment of the route. */
  readonly page: string;
  readonly isOperator: boolean;
}

/** Returns the pages that have nothing to show, and the number of pending approvals. */
function useContent({ client, page, isOperator }: NavigationProps) {
  const isCustomer = useIsCustomer();
  const approvals = useQuery(() => client.approvals(), APPROVALS_EVERY_MS, [page]);
  const { value } = useQuery(
    async () => {
      const [actors, schedules, skills, chaos] = await Promise.all([
        hasAny(client.actorTypes().then(({ types }) => types)),
        hasAny(client.schedules({ limit: 1 })),
        isCustomer && hasAny(client.skills()),
        isOperator && hasAny(client.experiments().then(({ experiments }) => experiments)),
      ]);
      return { actors, schedules, skills, chaos };
    },
    CONTENT_EVERY_MS,
    [page, isOperator, isCustomer],
  );
  const has = {
    actors: value?.actors,
    // A customer finds its failed runs in the list of runs, and needs this page only for the turns of actors.
    failures: !isCustomer || value?.actors,
    waiting: approvals.value ? approvals.value.length > 0 : approvals.problem !== undefined,
    schedules: value?.schedules,
    // Only a customer can be without the built-in skills.
    skills: !isCustomer || value?.skills,
    plans: !isCustomer && sessionStorage.getItem(DRAFT_PLAN) !== null,
    chaos: value?.chaos,
  };
  return {
    unused: Object.entries(has).flatMap(([name, hasContent]) => (hasContent ? [] : name)),
    pending: approvals.value?.filter(({ state }) => state === 'waiting').length ?? 0,
  };
}

export function Navigation(props: NavigationProps) {
  const { page, isOperator } = props;
  const { unused, pending } = useContent(props);
  const isCustomer = useIsCustomer();
  const [showsAll, setShowsAll] = useState(false);
  const sections = SECTIONS.filter(({ pages }) => isOperator || pages !== FOR_OPERATORS);
  // A trace has no tab, and is opened from a run or a failure.
  const current = sections.find(({ pages }) => pages.includes(page === 'traces' ? 'runs' : page));
  const { pages = [] } = current ?? {};
  const shown = pages.filter((name) => showsAll || name === page || !unused.includes(name));
  const count = pending > 0 && (
    <span class="count" title="Pending approvals">
      {pending}
    </span>
  );
  return (
    <>
      <nav class="sections" aria-label="Sections">
        {sections.map((section) => (
          <a
            key={section.title}
            href={`#/${section.pages[0]}`}
            aria-current={section === current ? 'true' : undefined}
          >
            {section.title}
            {section !== current && section.pages.includes('waiting') && count}
          </a>
        ))}
      </nav>
      {pages.length > 1 && (
        <nav class="pages" aria-label="Pages">
          {shown.map((name) => (
            <a key={name} href={`#/${name}`} aria-current={name === page ? 'page' : undefined}>
              {TITLES[name]}
              {name === 'waiting' && count}
            </a>
          ))}
          {/* The first experiment and the first plan start on a page that is still empty. */}
          {shown.length < pages.length && !isCustomer && (
            <button type="button" title="Show the unused pages" onClick={() => setShowsAll(true)}>
              More …
            </button>
          )}
        </nav>
      )}
    </>
  );
}
