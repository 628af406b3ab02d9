/** What all seeds of a scenario share: its built releases and their compiled code. */
import { type SkillPackage, valueIn } from '../../../../contracts/index.ts';
import { withoutMap } from '../../../../sandbox/index.ts';
import { loadBuiltIns, packagesOf } from '../../../../skills/index.ts';
import { buildReleases, placeIn, type Release } from '../releases.ts';
import type { Scenario } from '../types.ts';
import { LoadedCode } from './loaded-code.ts';

export interface PreparedScenario {
  readonly scenario: Scenario;
  readonly releases: readonly Release[];
  readonly code: LoadedCode;
  /** The kind of actor that each bundle serves, by its source text. */
  readonly actorKinds: ReadonlyMap<string, string>;
  readonly builtIns: readonly SkillPackage[];
}

/** @throws SkeinException as `buildReleases` does. */
export async function prepareScenario(scenario: Scenario): Promise<PreparedScenario> {
  const releases = await buildReleases(scenario);
  const code = new LoadedCode();
  const actorKinds = new Map<string, string>();
  for (const release of releases) {
    const origin = { folder: release.folder, shown: (at: string) => placeIn(release, at) };
    const packages = packagesOf({ ...release.upload, access: 'all' }, release.code);
    for (const { manifest, source } of packages.values()) {
      // This only creates the function around the module, which reports the script to a debugger.
      code
        .scriptOf({ source, entry: manifest.actor ? 'actor' : 'workflow' }, origin)
        ?.runInThisContext();
      if (manifest.actor) actorKinds.set(withoutMap(source), manifest.name);
    }
  }
  const builtIns = (await loadBuiltIns()).map((each) => valueIn(each));
  return { scenario, releases, code, actorKinds, builtIns };
}
