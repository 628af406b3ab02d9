/** The type check of submitted code works with the older releases of TypeScript that users have. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, expect, it } from 'vitest';
import { findCompiler } from '../../runs/code/type-check.ts';
import { skillFolders } from '../support/skill-folder.ts';
import { expectTypeChecks } from '../support/typed-code.ts';

const folders = skillFolders();
afterAll(folders.remove);

it.each(['5.0.4', '6.0.3'])(
  'checks code with TypeScript %s',
  async (version) => {
    const cwd = folders.make({}, { 'package.json': '{}' });
    const flags = ['--ignore-scripts', '--no-audit', '--no-fund', '--prefer-offline'];
    await promisify(execFile)('npm', ['install', ...flags, `typescript@${version}`], { cwd });
    const compiler = findCompiler([cwd]) as string;
    expect(compiler).toContain(cwd);
    await expectTypeChecks(compiler);
  },
  180_000,
);
