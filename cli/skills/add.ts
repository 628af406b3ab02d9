/**
 * `skein skills add` registers skills. `skein skills contract` shows the limits and grants of a
 * call.
 */

import { resolve } from 'node:path';
import type { CallContract } from '../../actors/index.ts';
import type { ResourceLimits, Result } from '../../contracts/index.ts';
import { readCeiling } from '../../runtime/index.ts';
import { askNode } from '../shared/ask-node.ts';
import {
  bold,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { shareChange } from '../shared/reach.ts';
import { printTable } from '../shared/table.ts';
import { userName } from '../shared/user-name.ts';
import { withFolderContents } from './folder-contents.ts';
import { type AddedSkill, warnIfShadowed } from './shadowed-version.ts';

/**
 * Adds the folders in order.
 * @returns the exit code of the first failure, or 0
 */
export async function addSkillsCommand(
  paths: readonly string[],
  options: GlobalOptions,
): Promise<number> {
  const files = await withFolderContents(paths);
  if (!files.ok) return reportError(files.error, options.json);
  let code = 0;
  for (const path of files.value) {
    const ofOne = await addSkill(path, options);
    code ||= ofOne;
  }
  return code;
}

async function addSkill(path: string, options: GlobalOptions): Promise<number> {
  const folder = resolve(path);
  const request = { path: '/v1/skills', body: { folder, by: userName() } };
  const added = await askNode<AddedSkill>(options.data, request);
  if (!added.ok) return reportError(added.error, options.json);
  const { manifest, contentHash } = added.value;
  if (options.json) printJson({ name: manifest.name, version: manifest.version, contentHash });
  else
    printLine(
      `${green('added')} ${manifest.name}@${manifest.version}, content ${contentHash.slice(0, 12)}`,
    );
  await shareChange(options.data, `skills/${manifest.name}@${manifest.version}`);
  warnIfShadowed(added.value);
  if (manifest.sandbox === false)
    printNote(
      'This skill needs to run without the sandbox, which requires a trusted signer. Check with: skein skills ls',
    );
  return 0;
}

export async function contractCommand(
  skill: string,
  options: GlobalOptions & { readonly profile?: string },
): Promise<number> {
  const profile = await profileOf(options.profile);
  if (!profile.ok) return reportError(profile.error, options.json);
  const terms = profile.value ? { profile: profile.value } : {};
  const wanted = skill.includes('/') ? resolve(skill) : skill;
  const request = {
    path: '/v1/contracts',
    body: { skill: wanted, ...terms },
    isReadOnly: true,
  } as const;
  const contract: Result<CallContract> = await askNode(options.data, request);
  if (!contract.ok) return reportError(contract.error, options.json);
  if (options.json) printJson(contract.value);
  else {
    const { resources, grants } = contract.value;
    printLine(bold(`Limits and grants for a call of ${skill}`));
    const limits = Object.entries(resources).map(([name, value]) => [name, String(value)]);
    printTable([...limits, ['grants', JSON.stringify(grants)]], { indent: 2 });
  }
  return 0;
}

export async function profileOf(
  file: string | undefined,
): Promise<Result<ResourceLimits | undefined>> {
  return file === undefined ? { ok: true, value: undefined } : readCeiling(file);
}
