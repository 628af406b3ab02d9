/** Tries the migrations that a change of version needs, and their ways back, on a sample of the stored states. */
import type { StoredActorState } from '../../actors/index.ts';
import type { CensusGroup } from '../../cluster/index.ts';
import { counted, type DeploymentImpact, type TenantId } from '../../contracts/index.ts';
import type { KindFacts } from './impact.ts';
import { wayBack } from './routing.ts';
import {
  type ActorId,
  type DescribedVersion,
  type StateConversions,
  upTo,
} from './state-conversions.ts';
import type { StoredActors } from './stored-actors.ts';

type Facts = KindFacts<DescribedVersion> & { readonly target: DescribedVersion };

/** What has gone wrong with one state. */
interface Problem {
  readonly kind: 'fails' | 'failsBack' | 'losesData';
  readonly detail: string;
}

export async function tryMigrations(
  actors: StoredActors,
  tenant: TenantId,
  { target, ...facts }: KindFacts<DescribedVersion>,
): Promise<readonly DeploymentImpact[]> {
  if (!target) return [];
  const to = target.shape.stateVersion;
  const found: DeploymentImpact[] = [];
  for (const group of facts.census.filter(({ stateVersion }) => stateVersion !== to)) {
    const problems: Problem[] = [];
    for (const key of group.sample) {
      const state = await actors.record(tenant, facts.kind, key);
      // The actor may have migrated since the census.
      if (!state?.data || (state.stateVersion ?? 1) !== group.stateVersion) continue;
      const actor = { tenant, skill: facts.kind, key };
      const problem = await problemOf(actors.versions.conversions, actor, state, {
        ...facts,
        target,
      });
      if (problem) problems.push(problem);
    }
    for (const alike of Map.groupBy(problems, ({ kind }) => kind).values())
      found.push(findingOf(facts.kind, group, to, alike));
  }
  return found;
}

async function problemOf(
  conversions: StateConversions,
  actor: ActorId,
  state: StoredActorState,
  { target, stored }: Facts,
): Promise<Problem | undefined> {
  const [from, to] = [state.stateVersion ?? 1, target.shape.stateVersion];
  const writerId = state.$fields?.code;
  const steps = from < to ? [upTo(target)] : (wayBack(stored, from, to, writerId) ?? []);
  const converted = await conversions.through(actor, state, steps);
  if (!converted.ok) return { kind: 'fails', detail: `${actor.key}: ${converted.error.message}` };
  if (from < to) {
    const back = wayBack(stored, to, from, target.shape.writerId) ?? [];
    const undone = await conversions.through(actor, converted.value, back);
    return undone.ok
      ? undefined
      : { kind: 'failsBack', detail: `${actor.key}: ${undone.error.message}` };
  }
  const writer = stored.find(({ shape }) => shape.writerId === writerId);
  if (!writer || steps.length === 0) return undefined;
  const isLossless = await conversions.isLossless(actor, state, [...steps, upTo(writer)]);
  return isLossless.ok && !isLossless.value
    ? { kind: 'losesData', detail: `${actor.key}.` }
    : undefined;
}

function findingOf(
  name: string,
  { stateVersion: from, sample }: CensusGroup,
  to: number,
  problems: readonly Problem[],
): DeploymentImpact {
  const [{ kind, detail }] = problems as [Problem];
  const migration = `migration of ${name} from state version`;
  const what = {
    fails: `The ${migration} ${from} to ${to} fails`,
    failsBack: `A rollback would leave actors on this code, because the down ${migration} ${to} to ${from} fails`,
    losesData: `The down ${migration} ${from} to ${to} drops data`,
  }[kind];
  return {
    kind: 'migration',
    name,
    severity: kind === 'fails' ? 'error' : 'warning',
    count: problems.length,
    message: `${what} for ${problems.length} of ${counted(sample.length, 'sampled state')}, such as that of the key ${detail}`,
  };
}
