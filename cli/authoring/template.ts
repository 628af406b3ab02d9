/**
 * `skein skills init`: scaffolds a working skill with tests and types. It never overwrites a file.
 */

import { existsSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  failure,
  type Result,
  reasonOf,
  type SkillManifest,
  success,
} from '../../contracts/index.ts';
import { checkManifest } from '../../contracts/schemas.ts';
import { makeFolder } from '../../host/index.ts';
import { skillTypes, TYPES_FILE } from './skill-types.ts';
import { entryPointTypes } from './type-check.ts';

const ENTRY_FILE = 'index.ts';

export interface SkillFolder {
  readonly folder: string;
  readonly name: string;
  /** Paths relative to the folder. */
  readonly files: readonly string[];
}

/**
 * Fails with ARGUMENT_INVALID for an invalid skill name, or FILE_UNWRITABLE (also if a file already
 * exists).
 */
export async function makeSkillFolder(path: string, name: string): Promise<Result<SkillFolder>> {
  const folder = resolve(path);
  const manifest = checkManifest(manifestOf(name));
  if (!manifest.ok) {
    const expected =
      'a lower-case letter followed by up to 63 lower-case letters, digits, "-" or "_"';
    const found = `${JSON.stringify(name)}, which would become the skill name`;
    return failure('ARGUMENT_INVALID', { argument: 'folder', found, expected });
  }
  const files = filesOf(manifest.value, folder);
  const taken = Object.keys(files).find((file) => existsSync(join(folder, file)));
  if (taken !== undefined) {
    const reason = 'the file already exists and will not be overwritten';
    return failure('FILE_UNWRITABLE', { file: join(folder, taken), reason });
  }
  const written: string[] = [];
  try {
    makeFolder(folder, 0o777);
    for (const [file, text] of Object.entries(files)) {
      await using handle = await open(join(folder, file), 'wx');
      written.push(file);
      await handle.writeFile(text);
    }
    return success({ folder, name, files: Object.keys(files) });
  } catch (thrown) {
    // The next attempt would refuse to overwrite these files.
    await Promise.allSettled(written.map((file) => rm(join(folder, file))));
    return failure('FILE_UNWRITABLE', { file: folder, reason: reasonOf(thrown) });
  }
}

const manifestOf = (name: string): object => ({
  name,
  version: '0.1.0',
  description: 'Greets a person by name.',
  input: {
    type: 'object',
    properties: { name: { type: 'string', minLength: 1, maxLength: 200 } },
    required: ['name'],
    additionalProperties: false,
  },
  output: {
    type: 'object',
    properties: { greeting: { type: 'string' } },
    required: ['greeting'],
    additionalProperties: false,
  },
  effects: 'none',
  examples: [{ input: { name: 'Ada' }, output: { greeting: 'Hello, Ada!' } }],
});

function filesOf(manifest: SkillManifest, folder: string): Readonly<Record<string, string>> {
  const { name } = manifest;
  const handler = name.replace(/[-_]+(.?)/g, (_, next: string) => next.toUpperCase());
  return {
    'skill.json': `${JSON.stringify(manifest, null, 2)}\n`,
    [ENTRY_FILE]: `import type { Handler } from './${TYPES_FILE}';

const ${handler}Skill: Handler = async ({ name }, ctx) => {
  ctx.log.info('greeting', { name });
  return { greeting: \`Hello, \${name}!\` };
};

export default ${handler}Skill;
`,
    'index.test.ts': `import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testSkill } from 'skein/testing';
import skill from './${ENTRY_FILE}';
import manifest from './skill.json' with { type: 'json' };

test('greets by name, and logs it', async () => {
  const { result, lines } = await testSkill({ skill, manifest, input: { name: 'Ada' } });
  assert.deepEqual(result, { ok: true, value: { greeting: 'Hello, Ada!' } });
  assert.equal(lines.length, 1);
});

test('rejects an empty name', async () => {
  const { result } = await testSkill({ skill, manifest, input: { name: '' } });
  assert.equal(result.ok, false);
});
`,
    // A skill is an ES module, whatever the surrounding project is.
    'package.json': `${JSON.stringify({ name, private: true, type: 'module' }, null, 2)}\n`,
    [TYPES_FILE]: skillTypes(manifest),
    'tsconfig.json': tsconfigOf(folder),
    'README.md': `# ${name}

${manifest.description}

    npx skein dev                     # run and test it on every save
    npx skein skills test             # types, examples, recordings and *.test.ts
    npx skein run ./ --input '{"name":"Ada"}'
    npx skein skills pack             # ${name}-${manifest.version}.skein.json

\`skill.json\` declares the skill's input, output and capabilities. \`${TYPES_FILE}\` is generated from it.
`,
    '.gitignore': 'node_modules/\n.skein/\n.dev.secrets\n*.skein.json\n*.key\n',
  };
}

/**
 * The file is for editors. If Skein is not installed in the project, it points at the types of
 * the running installation.
 */
function tsconfigOf(folder: string): string {
  const own = {
    types: [dirname(fileURLToPath(import.meta.resolve('@types/node/package.json')))],
  };
  const paths = {
    'skein/actor': [entryPointTypes('actor')],
    'skein/skill': [entryPointTypes('skill')],
    'skein/testing': [entryPointTypes('testing')],
  };
  const places = isInstalled(folder) ? { types: ['node'] } : { ...own, paths };
  const compilerOptions = {
    target: 'es2024',
    lib: ['es2024'],
    module: 'nodenext',
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    allowImportingTsExtensions: true,
    resolveJsonModule: true,
    ...places,
  };
  return `${JSON.stringify({ compilerOptions }, null, 2)}\n`;
}

/** Follows Node's module resolution. */
function isInstalled(folder: string): boolean {
  for (let at = folder; ; at = dirname(at)) {
    if (existsSync(join(at, 'node_modules/skein/package.json'))) return true;
    if (dirname(at) === at) return false;
  }
}
