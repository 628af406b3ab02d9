/** The recipes in the docs build, type-check and pass their own tests. */
import { cpSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { testSkillFolder } from '../../../../cli/authoring/index.ts';
import { findProgram } from '../../../../host/index.ts';
import { valueIn } from '../../../conformance/journal-suite.ts';
import { root } from '../../../support/skein-command.ts';

const recipes = join(root, 'examples/recipes');
const copy = mkdtempSync(join(tmpdir(), 'skein-recipes-'));
cpSync(recipes, copy, { recursive: true });
// A recipe may import from its neighbours, as a skill does in a user's project.
writeFileSync(join(copy, 'package.json'), '{ "type": "module" }');
vi.spyOn(process, 'cwd').mockReturnValue(copy);
afterAll(() => rmSync(copy, { recursive: true }));

const { ok: hasFfmpeg } = await findProgram({
  program: 'ffmpeg',
  debianPackage: 'ffmpeg',
  isFetched: false,
});

async function expectToPass(name: string): Promise<void> {
  const { cases, types, fault } = valueIn(await testSkillFolder(join(copy, name)));
  expect({ types, fault, failed: cases.filter(({ ok }) => !ok) }).toEqual({
    types: { kind: 'checked' },
    fault: null,
    failed: [],
  });
  // The runner reports a skipped case as ok. Only the examples of a manifest may be skipped, when they need a grant.
  const written = cases.filter((each) => !/^example \d+$/.test(each.name));
  expect(written.filter(({ isSkipped }) => isSkipped)).toEqual([]);
  expect(written.length).toBeGreaterThan(0);
}

it.each(readdirSync(recipes).filter((name) => name !== 'cut_film' && !name.endsWith('.test.ts')))(
  '%s',
  expectToPass,
);

it.skipIf(!hasFfmpeg)('cut_film, with the real ffmpeg', () => expectToPass('cut_film'));
