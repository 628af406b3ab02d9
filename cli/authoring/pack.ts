/**
 * Builds a package from a folder: generates and checks types, bundles the sources and writes the
 * SBOM. A skill's code is never executed, and an actor's file only in the sandbox.
 */
import { dirname, resolve } from 'node:path';
import { type Result, type SkillManifest, success } from '../../contracts/index.ts';
import { insteadOf, MISSING_GLOBALS } from '../../sandbox/index.ts';
import {
  bundleFolder,
  globalsIn,
  isActorFile,
  packageOf,
  readManifest,
  type SignedPackage,
  withLegacyBuild,
} from '../../skills/index.ts';
import { sbomOf } from './sbom.ts';
import { writeSkillTypes } from './skill-types.ts';
import { checkTypes, type TypeCheck } from './type-check.ts';

export interface Packed {
  /** The package, not yet signed. */
  readonly signed: SignedPackage;
  /** Returns the package in the form to publish, which takes a second build. */
  readonly publishable: () => Promise<SignedPackage>;
  readonly types: TypeCheck;
  readonly notes: readonly string[];
}

/** Fails with FILE_UNREADABLE, FILE_UNWRITABLE, MANIFEST_INVALID or SKILL_BUILD_FAILED. */
export async function packSkill(path: string, signal?: AbortSignal): Promise<Result<Packed>> {
  const given = resolve(path);
  const folder = isActorFile(given) ? dirname(given) : given;
  if (folder === given) {
    const read = await readManifest(folder);
    const written = read.ok ? await writeSkillTypes(folder, read.value) : read;
    if (!written.ok) return written;
  }
  const bundled = await bundleFolder(given);
  if (!bundled.ok) return bundled;
  const { manifest, entry, source, inputs, notes, origin } = bundled.value;
  const types = await checkTypes(folder === given ? folder : entry, entry, manifest, signal);
  if (!types.ok) return types;
  const sbom = await sbomOf(folder, manifest, inputs);
  if (!sbom.ok) return sbom;
  const skill = packageOf(manifest, source);
  const signed = { skill, sbom: sbom.value, signatures: [] };
  const missing = manifest.sandbox === false ? [] : await missingGlobals(source, manifest);
  const publishable = async (): Promise<SignedPackage> => ({
    ...signed,
    sbom: withLegacyBuild(sbom.value, await origin.legacyBuild()),
  });
  return success({ signed, publishable, types: types.value, notes: [...notes, ...missing] });
}

/**
 * Lists globals that bundled packages use but the sandbox lacks. These are only warnings, because
 * many packages test for a global first. The type check covers the skill's own code.
 */
async function missingGlobals(
  source: string,
  { webAssembly }: SkillManifest,
): Promise<readonly string[]> {
  const names = MISSING_GLOBALS.filter((name) => name !== 'WebAssembly' || !webAssembly);
  const used = await globalsIn(source, names);
  return [...used].map(
    ([name, file]) => `${file} uses ${name}, which is not available in a skill: ${insteadOf(name)}`,
  );
}
