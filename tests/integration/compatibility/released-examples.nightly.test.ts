/** The example programs of each release compile against today's types, generics included, and those of the first release still run. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, it } from 'vitest';
import { RELEASES, readBaseline } from '../../../dev/compatibility/baselines.ts';
import { VERSION } from '../../../host/index.ts';
import { readClusterFile } from '../../../ops/groups/cluster-file.ts';
import { ROOT } from '../../support/sources.ts';

const project = mkdtempSync(join(tmpdir(), 'skein-released-'));
afterAll(() => rmSync(project, { recursive: true, force: true }));

const write = (file: string, text: string): string => {
  mkdirSync(dirname(join(project, file)), { recursive: true });
  writeFileSync(join(project, file), text);
  return file;
};
write('package.json', '{ "type": "module" }');
// One example reports on these files of its repository.
write(`${RELEASES[0]}/package.json`, '{ "type": "module" }');
for (const file of ['tsconfig.json', 'biome.json']) write(`${RELEASES[0]}/${file}`, '{}');
mkdirSync(join(project, 'node_modules'));
symlinkSync(ROOT, join(project, 'node_modules/skein'));
symlinkSync(join(ROOT, 'node_modules/zod'), join(project, 'node_modules/zod'));
const programs = RELEASES.flatMap((release) =>
  Object.entries(readBaseline(release).examples)
    .map(([file, text]) => write(`${release}/examples/${file}`, text))
    .filter((file) => /examples\/\d/.test(file)),
);
const node = (...args: string[]) =>
  promisify(execFile)(process.execPath, args, { cwd: project }).catch((thrown) => thrown);

it('compiles them and the tests of the earlier forms, and reports a planted error', async () => {
  const planted = write(
    'planted.ts',
    "import { equalNodes } from 'skein';\nequalNodes(1, 'two');\n",
  );
  const tests = [
    'unit/compatibility/legacy-forms.test.ts',
    'integration/compatibility/first-release.full.test.ts',
  ].map((file) => join(ROOT, 'tests', file));
  const config = {
    extends: join(ROOT, 'tsconfig.json'),
    compilerOptions: { typeRoots: [join(ROOT, 'node_modules/@types')] },
    files: [...programs, ...tests, planted],
    include: [join(ROOT, 'skills/**/*.d.ts')],
    exclude: [],
  };
  write('tsconfig.json', JSON.stringify(config));
  const { stdout } = await node(join(ROOT, 'node_modules/typescript/bin/tsc'), '--pretty', 'false');
  expect(stdout.match(/^\S.*error TS.*/gm)).toEqual([expect.stringMatching(/^planted\.ts\(2,/)]);
}, 600_000);

it.each(programs.filter((file) => file.startsWith(RELEASES[0])))('runs %s', async (program) => {
  const { code = 0, stderr } = await node('--conditions=skein-source', program);
  expect(code, stderr).toBe(0);
});

it.each(RELEASES)('reads the cluster.yaml of %s', async (release) => {
  const file = join(project, release, 'examples/groups/cluster.yaml');
  expect(await readClusterFile(file, VERSION)).toMatchObject({ ok: true });
});
