/** The operator's sandbox settings for a node. */

import type { SandboxLevelSetting, SkillManifest } from '../contracts/index.ts';

/**
 * How a host runs. `jitless` disables V8's compilers, for the least trusted skills. `plain` is
 * unsandboxed, for skills that an operator has allowed by name. `compact` is `jit` with a smaller
 * heap, for workflows. `shared` is `compact` with a compartment for each package of a deployment.
 */
export type Tier = 'jit' | 'compact' | 'shared' | 'jitless' | 'plain';

/** How strictly skills are confined. */
export interface SandboxSettings {
  /** Defaults to `best`, the strongest confinement that the machine supports. */
  readonly level?: SandboxLevelSetting;
  /** Names of the skills whose hosts run with `--jitless`; `*` means all. Default: none. */
  readonly jitless?: readonly string[];
}

/** Returns the tier in which a skill's process is started. */
export function tierOf(
  { name, sandbox }: SkillManifest,
  { jitless = [] }: SandboxSettings = {},
  isCompact = false,
): Tier {
  if (sandbox === false) return 'plain';
  if (jitless.includes('*') || jitless.includes(name)) return 'jitless';
  return isCompact ? 'compact' : 'jit';
}
