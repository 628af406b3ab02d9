/** Packing type-checks a folder on the host. That check reads no more than the bundler may, and runs nothing from the folder. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { packSkill } from '../../cli/authoring/index.ts';
import { type FileTree, writeTree } from '../support/file-tree.ts';
import { manifestOf } from '../support/packages.ts';

const base = mkdtempSync(join(tmpdir(), 'skein-type-imports-'));
afterAll(() => rmSync(base, { recursive: true, force: true }));

async function pack(files: FileTree) {
  const root = mkdtempSync(join(base, 'case-'));
  writeTree(root, {
    'config.ts': `export const password = 'hunter2';\ndeclare global { const leaked: typeof password }`,
    'skill/skill.json': JSON.stringify(manifestOf('typed', '1.0.0')),
    ...files,
  });
  return { root, packed: await packSkill(join(root, 'skill')) };
}

it.each([
  [
    'import type',
    `import type { password } from '../config.ts';\nconst guess: typeof password = '';`,
  ],
  ['a reference', `/// <reference path="../config.ts" />\nconst guess: typeof leaked = '';`],
])('refuses a host file named by %s without quoting it', async (_what, source) => {
  const { packed } = await pack({
    'skill/index.ts': `export { default } from './part.ts';`,
    'skill/part.ts': `${source}\nexport default () => guess;`,
  });
  const message = expect.stringMatching(
    /^part\.ts: cannot import '\.\.\/config\.ts': .* is outside the skill folder/,
  );
  expect(packed).toMatchObject({ error: { code: 'SKILL_BUILD_FAILED', message } });
  expect(JSON.stringify(packed)).not.toContain('hunter2');
});

it('does not run a compiler that a folder from outside the project brings along', async () => {
  const { root, packed } = await pack({
    'skill/index.ts': 'export default () => 1;',
    'skill/node_modules/typescript/lib/tsc.js': `require('node:fs').writeFileSync('ran', '');`,
  });
  expect(packed).toMatchObject({ value: { types: { kind: 'checked' } } });
  expect(existsSync(join(root, 'skill/ran'))).toBe(false);
});
