/**
 * Reports which sandbox layers are active on this machine, with the command that enables each
 * missing one. Operating system facts come from a host process's inspection of itself.
 */
import { failure, type Result, type SandboxLevelSetting } from '../../contracts/index.ts';
import { type LaunchOutcome, type OsLayers, operatingSystem } from '../../host/index.ts';
import type { ReadyFrame } from '../protocol/frames.ts';

/** The defences in force around every skill, for `skein status`. */
export interface SandboxLevel extends OsLayers {
  readonly wanted: SandboxLevelSetting;
  readonly isolatedVm: string;
  readonly node: string;
  /** Node's permission model: no network, no processes, no files, no addons once loaded. */
  readonly permissions: boolean;
}

const NO_PERMISSIONS = { layer: 'permissions', how: 'use Node 26 or later' };

export function levelOf(ready: ReadyFrame, outcome: LaunchOutcome): SandboxLevel {
  const layers = operatingSystem.launcher.layersOf(ready.os, outcome);
  const permissions = ready.missing.length === 0;
  return {
    wanted: outcome.wanted,
    isolatedVm: ready.isolatedVm,
    node: ready.node,
    permissions,
    ...layers,
    missing: permissions ? layers.missing : [NO_PERMISSIONS, ...layers.missing],
  };
}

/** Returns the warning with which a node starts on a system other than Linux. */
export const describePortableLevel = ({ missing }: SandboxLevel): string =>
  `without Linux, the sandbox lacks: ${missing.map(({ layer }) => layer).join(', ')}`;

/** Fails if level `strict` was requested and a layer that it requires is missing. */
export function refuseLevel({ wanted, missing }: SandboxLevel): Result<never> | undefined {
  const required = missing.filter(({ isOptional }) => !isOptional);
  const [first] = required;
  if (wanted !== 'strict' || first === undefined) return undefined;
  return failure('SANDBOX_LEVEL_UNREACHED', {
    missing: required.map(({ layer }) => layer),
    ...first,
  });
}
