/** `skein skills types` and `skein skills pack`. */

import { existsSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { type BuildSettings, counted, reasonOf, skeinError } from '../../contracts/index.ts';
import { makeFolder } from '../../host/index.ts';
import {
  DefinitionSandbox,
  isActorFile,
  namesIn,
  packageFileName,
  readManifest,
  readUpload,
  scanDeployment,
} from '../../skills/index.ts';
import { packSkill, TYPES_FILE, writeSkillTypes } from '../authoring/index.ts';
import {
  dim,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { writePackage } from './signing.ts';

export async function typesCommand(path: string, options: GlobalOptions): Promise<number> {
  const folder = resolve(path);
  if (isActorFile(folder)) {
    const facts = {
      found: path,
      expected: 'a skill folder, because the file of an actor or a workflow has its own types',
    };
    return reportError(
      skeinError('ARGUMENT_INVALID', { argument: 'folder', ...facts }),
      options.json,
    );
  }
  const manifest = await readManifest(folder);
  const written = manifest.ok ? await writeSkillTypes(folder, manifest.value) : manifest;
  if (!written.ok) return reportError(written.error, options.json);
  const file = join(folder, TYPES_FILE);
  if (options.json) printJson({ file, written: written.value });
  else printLine(written.value ? `${green('written')} ${file}` : `${file} is up to date`);
  return 0;
}

interface PackOptions extends GlobalOptions, BuildSettings {
  readonly out?: string;
}

export async function packCommand(path: string, options: PackOptions): Promise<number> {
  if (existsSync(`${path}/`) && !existsSync(join(path, 'skill.json')))
    return packDeployment(path, options);
  if (options.reuseContext) {
    const facts = {
      found: path,
      expected: 'a folder of workflows, because it applies to a deployment',
    };
    return reportError(
      skeinError('ARGUMENT_INVALID', { argument: '--reuse-context', ...facts }),
      options.json,
    );
  }
  const packed = await packSkill(resolve(path));
  if (!packed.ok) return reportError(packed.error, options.json);
  const { publishable, types, notes } = packed.value;
  const signed = await publishable();
  const file = resolve(options.out ?? packageFileName(signed));
  const written = writePackage(file, signed);
  if (!written.ok) return reportError(written.error, options.json);
  const { manifest, contentHash, source } = signed.skill;
  const { name, version } = manifest;
  if (options.json) {
    printJson({
      file,
      name,
      version,
      contentHash,
      types,
      notes,
      components: signed.sbom.components.length,
    });
    return 0;
  }
  for (const note of notes) printNote(`note: ${note}`);
  if (types.kind === 'unchecked') printNote(`warning: types were not checked: ${types.reason}`);
  printLine(`${green('packed')} ${name}@${version} into ${file}`);
  printLine(
    dim(
      `content ${contentHash}, ${Buffer.byteLength(source)} bytes from ${counted(signed.sbom.components.length, 'component')}`,
    ),
  );
  return 0;
}

async function packDeployment(
  folder: string,
  { out, json, reuseContext }: PackOptions,
): Promise<number> {
  const scanned = await scanDeployment(folder, { reuseContext });
  const built = scanned.ok ? await scanned.value.build({ onProgress: printNote }) : scanned;
  if (!built.ok) return reportError(built.error, json);
  // A mistake in a definition fails the build, and not only the start of the application.
  const code = await readUpload(built.value, new DefinitionSandbox());
  if (!code.ok) return reportError(code.error, json);
  const { name, version } = built.value;
  const file = resolve(out ?? `${name}.deployment.json`);
  try {
    makeFolder(dirname(file), 0o755);
    writeFileSync(file, `${JSON.stringify(built.value)}\n`);
  } catch (thrown) {
    return reportError(skeinError('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) }), json);
  }
  const { workflows, actors } = namesIn(code.value);
  const counts = `${counted(workflows.length, 'workflow')} and ${counted(actors.length, 'actor')}`;
  if (json) printJson({ file, name, version, workflows, actors });
  else printLine(`${green('packed')} ${name}@${version}, with ${counts}, into ${file}`);
  return 0;
}
