/**
 * A workflow's package includes the runtime, so an unchanged file gets another content hash with each
 * release that changes the runtime. Adding it again must not look like a version conflict.
 */
import { canonicalJson, type SkillManifest, type SkillPackage } from '../../contracts/index.ts';
import { moduleBeside, realTimers, type TaskPool, taskPool } from '../../host/index.ts';
import type { StoredBundle } from './first-runtime-thread.ts';

const THREAD_URL = moduleBeside(import.meta.url, 'first-runtime-thread');
const IDLE_MS = 10_000;
const PARSE_MS_MAX = 30_000;
const MAP_START = '//# sourceMappingURL=data:application/json;base64,';

let threads: TaskPool<StoredBundle, string> | undefined;

/** The manifests of the first runtime have no `members`, which follow from the code. */
const withoutRuntime = (manifest: SkillManifest): string =>
  canonicalJson({
    ...manifest,
    workflow: { ...manifest.workflow, runtime: undefined, members: undefined },
  });

/** Returns the `registered` package that was built from the same workflow code as `skill` with another runtime, or else `skill`. */
export async function earlierBuildOf(
  skill: SkillPackage,
  registered: readonly SkillPackage[],
): Promise<SkillPackage> {
  const { name, version, workflow } = skill.manifest;
  const earlier = registered.find(
    ({ manifest }) => manifest.name === name && manifest.version === version,
  );
  if (!workflow || !earlier || earlier.manifest.workflow?.runtime === workflow.runtime)
    return skill;
  if (withoutRuntime(earlier.manifest) !== withoutRuntime(skill.manifest)) return skill;
  try {
    return (await identityOf(earlier)) === (await identityOf(skill)) ? earlier : skill;
  } catch {
    // The bundler did not write one of the packages, so the registry reports their conflict.
    return skill;
  }
}

/** A package can claim any hash, but gains nothing by it, because the registered package is the one that stays. */
async function identityOf({ source }: SkillPackage): Promise<string> {
  const at = source.lastIndexOf(MAP_START);
  const map = Buffer.from(source.slice(at + MAP_START.length), 'base64').toString();
  const { x_skein_code: recorded, x_skein_lines: lines, mappings } = JSON.parse(map);
  return JSON.stringify([
    recorded ?? (await computedHash({ text: source.slice(0, at), mappings })),
    lines,
  ]);
}

function computedHash(bundle: StoredBundle): Promise<string> {
  threads ??= taskPool(THREAD_URL, 1, { idleMs: IDLE_MS });
  const late = new AbortController();
  const timer = realTimers.after(PARSE_MS_MAX, () => late.abort());
  return threads.run(bundle, late.signal).finally(() => timer.cancel());
}
