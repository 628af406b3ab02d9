/** Reports what a removal, a yank or its undoing means for the actors of a registered package, in all tenants. */
import { namesOfStored } from '../../actors/index.ts';
import type { Census, VirtualActors } from '../../cluster/index.ts';
import type { DeploymentImpact, TenantId } from '../../contracts/index.ts';
import { DEFAULT_TENANT } from '../../contracts/index.ts';
import type { ActorSource, StoredActorCode } from './actor-source.ts';
import { impactOnActors, needsCensus } from './impact.ts';
import { impactOfRemovedKind } from './removal-impact.ts';
import { tryMigrations } from './sampled-migrations.ts';
import type { StoredActors } from './stored-actors.ts';

/** The code of an actor kind at one moment. */
export interface RegisteredCode {
  /** The `codeId` of the version that gets new work, if there is one. */
  readonly servingId: string | undefined;
  readonly stored: readonly StoredActorCode[];
}

export const registeredCodeOf = async ({
  preferred,
  stored,
}: ActorSource): Promise<RegisteredCode> => ({
  servingId: preferred.ok ? preferred.value.codeId : undefined,
  stored: await stored(),
});

/** Rejects if a partition does not answer. */
export async function impactOnRegistered(
  actors: { readonly stored: StoredActors; readonly virtual: VirtualActors },
  kind: string,
  before: RegisteredCode,
  after: RegisteredCode,
): Promise<readonly DeploymentImpact[]> {
  if (before.stored.length === 0 || before.servingId === after.servingId) return [];
  const isServed = after.stored.some(({ codeId }) => codeId === after.servingId);
  const code = isServed ? after.stored : before.stored;
  const stored = await actors.stored.versions.describe(DEFAULT_TENANT, kind, code);
  const [target, replaced] = [after, before].map(({ servingId }) =>
    stored.find(({ codeId }) => codeId === servingId),
  );
  if (target && !needsCensus({ kind, target, stored })) return [];
  const handlers = [...new Set(stored.flatMap(({ shape }) => shape.reminders))];
  const census = await actors.virtual.tenants.census(kind, '', handlers);
  if (!target) return impactOfRemovedKind(kind, census);
  const facts = { kind, target, stored, census };
  const found = [...impactOnActors(facts, replaced, new Map())];
  for (const [tenant, own] of samplesByTenant(kind, census))
    found.push(...(await tryMigrations(actors.stored, tenant, { ...facts, census: own })));
  return found;
}

/** A migration is tried with the limits of the state's own tenant. */
function samplesByTenant(kind: string, census: Census): ReadonlyMap<TenantId, Census> {
  const samples = new Map<TenantId, Census>();
  for (const group of census) {
    const named = group.sample.map((stored) => namesOfStored(kind, stored));
    for (const [tenant, own] of Map.groupBy(named, (each) => each.tenant)) {
      const sample = own.map(({ key }) => key);
      samples.set(tenant, [...(samples.get(tenant) ?? []), { ...group, sample }]);
    }
  }
  return samples;
}
