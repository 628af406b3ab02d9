/** Lets planning use the running node, or else the data directory and temporary nodes. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { ControlRun } from '../../api/control/client.ts';
import {
  DEFAULT_TENANT,
  type Result,
  type SkillManifest,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { JournalQuery, RegistryReport } from '../../runtime/index.ts';
import { askJournals, askNode, retryWhileBusy } from '../shared/ask-node.ts';
import { remoteOf } from '../shared/remote.ts';
import { clientOf } from '../shared/running.ts';
import { findManifest } from '../skills/describe.ts';
import { execute } from './run.ts';
import type { RunOptions } from './run-options.ts';

type Resolver = (name: string) => Promise<Result<SkillManifest>>;

export const goalHostOf = (options: RunOptions) => ({
  clock: realPorts.clock,
  timers: realPorts.timers,
  skills: () => currentSkills(options.data),
  callable: (tenant: TenantId) => callableSkills(options.data, tenant),
  query: <Q extends JournalQuery>(query: Q) => askJournals(options.data, query),
  execute: async (request: ControlRun) => {
    const answer = await retryWhileBusy(options.data, () =>
      execute(request, { ...options, quiet: true }, () => undefined),
    );
    return answer.ok ? success(answer.value.outcome) : answer;
  },
});

/** Starts a temporary node only if the tenant may have limits. A remote API lists only what its caller may call. */
async function callableSkills(
  dataDir: string,
  tenant: TenantId,
): Promise<Result<readonly string[] | undefined>> {
  if (remoteOf()) return success(undefined);
  const request = { path: '/v1/queries', body: { kind: 'skills', tenant }, isReadOnly: true };
  const running = await clientOf(dataDir).post<readonly string[]>(request.path, request.body);
  if (running.ok || running.error.code !== 'NODE_UNREACHABLE') return running;
  const { TENANTS_FILE } = await import('../../runtime/index.ts');
  const mayHaveLimits = tenant !== DEFAULT_TENANT || existsSync(join(dataDir, TENANTS_FILE));
  return mayHaveLimits ? askNode(dataDir, request) : success(undefined);
}

async function currentSkills(dataDir: string): Promise<Result<readonly SkillManifest[]>> {
  const listed = await clientOf(dataDir).get<readonly SkillManifest[]>('/v1/skills');
  if (listed.ok) return resolved(listed.value, await resolverOf(listed.value, dataDir));
  if (remoteOf()) return listed;
  const registry = await (await import('../../runtime/index.ts')).openRegistry({ dataDir });
  if (!registry.ok) return registry;
  const held = registry.value.list().map(({ manifest }) => manifest);
  return resolved(held, async (name) => {
    const skill = registry.value.find(name);
    return skill.ok ? success(skill.value.manifest) : skill;
  });
}

/** Asks the node only about names with several versions or a yanked one, as there may be hundreds. */
async function resolverOf(versions: readonly SkillManifest[], dataDir: string): Promise<Resolver> {
  const report = await clientOf(dataDir).get<RegistryReport>('/v1/registry');
  const entries = Map.groupBy(report.ok ? report.value.entries : [], ({ name }) => name);
  return async (name) => {
    const [entry, other] = entries.get(name) ?? [];
    const only = entry?.yanked === null && !other && versions.find((each) => each.name === name);
    return only ? success(only) : findManifest(name, dataDir);
  };
}

/** The errors of a name whose versions are all yanked, or whose promoted version is. */
const UNRESOLVED: readonly string[] = ['SKILL_NOT_FOUND', 'LINEAGE_BROKEN'];

async function resolved(
  versions: readonly SkillManifest[],
  find: Resolver,
): Promise<Result<readonly SkillManifest[]>> {
  const current: SkillManifest[] = [];
  for (const name of new Set(versions.map((each) => each.name))) {
    const found = await find(name);
    if (found.ok) current.push(found.value);
    else if (!UNRESOLVED.includes(found.error.code)) return found;
  }
  return success(current);
}
