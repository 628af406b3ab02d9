/** `skein examples`. The install tests run every example from the installed package. */
import fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { dataDir, skein } from '../../support/skein-command.ts';
import { FULL } from '../../support/tiers.ts';

const folder = dataDir();
afterAll(folder.remove);
const examples = (...args) => skeinInProcess(['examples', ...args, '--json'], folder.path);

it('lists the programs with their opening comments', async () => {
  const [first] = JSON.parse((await examples()).stdout).examples;
  expect(first).toEqual({
    file: '01-hello-actor.ts',
    summary:
      'An actor has state and one handler for each message. Sending an unknown or mistyped message is a compile error.',
  });
});

it('runs a program by its number, and refuses an unknown one', FULL, async () => {
  const { code, stdout } = await skein(['examples', 'run', '1', '--json'], folder.path);
  expect([code, JSON.parse(stdout)]).toEqual([0, { ok: true, file: '01-hello-actor.ts' }]);
  expect(await examples('run', '99')).toMatchObject({ code: 2 });
});

it('copies the examples as ES modules, but not over existing files', async () => {
  const copy = join(folder.path, 'examples');
  expect(await examples('copy', copy)).toMatchObject({ code: 0 });
  expect(JSON.parse(fs.readFileSync(join(copy, 'package.json'), 'utf8')).type).toBe('module');
  fs.writeFileSync(join(copy, '01-hello-actor.ts'), 'edited');
  expect((await examples('copy', copy)).stdout).toContain('the folder is not empty');
  expect(fs.readFileSync(join(copy, '01-hello-actor.ts'), 'utf8')).toBe('edited');
});
