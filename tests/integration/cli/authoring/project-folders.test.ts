/** The commands of an author in a project whose workflows share code. */
import { spawnSync } from 'node:child_process';
import { chmodSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { watchFolder } from '../../../../cli/authoring/index.ts';
import { withFolderContents } from '../../../../cli/skills/folder-contents.ts';
import { realTimers, withWorkingDir } from '../../../../host/index.ts';
import { readManifest } from '../../../../skills/index.ts';
import { root } from '../../../support/skein-command.ts';
import { FULL } from '../../../support/tiers.ts';
import { until } from '../../../support/until.ts';
import { workflowFiles } from '../../../support/workflows.ts';

function project(word = "export const word = 'a';") {
  const files = workflowFiles();
  onTestFinished(files.remove);
  files.write('package.json', '{}');
  files.write('workflows/helper.ts', 'export const near = 1;');
  const flow = `import { workflow } from 'skein/workflow';
    import { word } from '../lib/word.ts';
    export default workflow('say', async () => word);`;
  const [say, lib] = [files.write('workflows/say.ts', flow), files.write('lib/word.ts', word)];
  return { ...files, say, lib, workflows: join(files.folder, 'workflows') };
}

it('a folder stands for its workflows, without their helpers', async () => {
  const { say, lib, workflows } = project();
  expect((await withFolderContents([workflows, lib, 'missing'])).value).toEqual([
    say,
    lib,
    'missing',
  ]);
  expect((await readManifest(workflows)).error.message).toContain('name its file');
});

for (const [word, tier] of [
  ["export const word = 'a';", FULL],
  ['export const word = ;', {}],
])
  it(
    `a watcher notices an edit of an imported file outside the folder, which had: ${word}`,
    tier,
    async () => {
      const { say, lib, folder } = project(word);
      const stop = new AbortController();
      const triggers = [];
      const round = async (_, changed) => void triggers.push(changed);
      const ended = withWorkingDir(folder, () =>
        watchFolder({ folder: say, timers: realTimers, signal: stop.signal, round }),
      );
      let edits = 0;
      const editing = setInterval(() => writeFileSync(lib, `${word} // ${++edits}`), 200);
      await until('a round starts', () => triggers.includes('word.ts')).finally(() => {
        clearInterval(editing);
        stop.abort();
      });
      expect(await ended).toMatchObject({ ok: true });
    },
  );

it('the scaffold has help, takes a folder that has only a repository, and can be repeated after a failure', () => {
  const { folder, write } = project();
  const create = (...args) =>
    // Until this PATH has an npm, the installation fails.
    spawnSync(process.execPath, [join(root, 'bin/create-skein'), ...args], {
      cwd: folder,
      env: { PATH: join(folder, 'programs') },
      encoding: 'utf8',
    });
  expect(create('--help')).toMatchObject({ status: 0, stdout: expect.stringContaining('Usage') });
  expect(create('lib').stderr).toContain('not an empty folder');
  write('app/.git/HEAD', '');
  for (const named of ['app', 'new']) {
    expect(create(named).stderr).toContain('run the same command again');
  }
  expect(readdirSync(join(folder, 'app'))).toEqual(['.git']);
  expect(readdirSync(folder)).not.toContain('new');
  chmodSync(write('programs/npm', '#!/bin/sh\n'), 0o755);
  expect(create('app').status).toBe(0);
  expect(readdirSync(join(folder, 'app'))).toEqual(expect.arrayContaining(['.git', 'app.ts']));
});
