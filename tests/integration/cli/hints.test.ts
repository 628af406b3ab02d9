/** Messages and hints name the actual cause of a problem, and the next step. */
import fs, { existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { requestOf } from '../../../cli/runs/run.ts';
import { counted, valueIn } from '../../../contracts/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { tempFolder } from '../../support/used-data-dir.ts';

const folder = await tempFolder();
afterAll(() => folder.remove());

function write(path: string, text: string): string {
  const file = join(folder.path, path);
  mkdirSync(join(file, '..'), { recursive: true });
  writeFileSync(file, text);
  return file;
}

/** Returns all output on one line. */
async function output(data: string, ...args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await skeinInProcess(args, join(folder.path, data));
  return `${stdout}${stderr}`.replaceAll(/\s+/g, ' ');
}

it('uses the singular for a count of one', () => {
  expect([0, 1].map((count) => counted(count, 'node'))).toEqual(['0 nodes', '1 node']);
  expect(counted(2, 'entry', 'entries')).toBe('2 entries');
});

it('advises another path when the target already exists', async () => {
  const tls = join(write('tls/ca.pem', ''), '..');
  expect(await output('data', 'keys', 'certs', tls)).toMatch(
    /already exists.* Choose another path, or move the existing file or folder away\. $/,
  );
});

it('blames the argument of `peers add`, not peers.yaml', async () => {
  await output('peers', 'peers', 'init', 'home');
  const text = await output('peers', 'peers', 'add', 'mill', 'abc');
  expect(text).toContain('CONFIG_INVALID: invalid argument KEY: found "abc"');
  expect(text).not.toMatch(/line \d/);
});

it('lists the missing fields of a manifest', async () => {
  write('bare/index.js', 'export default () => 1;');
  const manifest = write('bare/skill.json', '{"name":"bare","description":"x","version":"1.0.0"}');
  const text = await output('data', 'skills', 'pack', join(manifest, '..'));
  expect(text).toContain(
    'found no input or output field, expected the required fields input and output',
  );
  expect(text).not.toContain('/: ');
});

it("validates a group's node against the group's files and JetStream", async () => {
  write('group/last-start.json', '{"nodes":["n1"]}');
  write('group/cluster.json', '{}');
  write('group/trusted-signers.yaml', 'signers: []\n');
  mkdirSync(join(folder.path, 'group/nodes/n1'), { recursive: true });
  const text = await output('group', 'validate');
  expect(text).toContain("skip signers the group's trusted-signers.yaml applies");
  expect(text).toContain('skip memories a cluster keeps its agent memory in JetStream');
});

it('says when a bare name runs a folder, and how to name the registered skill', async () => {
  expect(existsSync('docs')).toBe(true);
  expect(await output('data', 'run', 'docs')).toContain(
    "Using the folder ./docs. For the registered skill, write 'docs@*'.",
  );
  expect(await output('data', 'run', './docs')).not.toContain('Using the folder');
  const request = valueIn(await requestOf('docs@*', [], undefined, folder.path));
  expect(request.target).toEqual({ kind: 'skill', skill: 'docs@*' });
});

it('`skills init` can be repeated after it has failed half-way', async () => {
  const skill = join(folder.path, 'greeter');
  mkdirSync(skill);
  symlinkSync('nowhere', join(skill, 'README.md'));
  expect(await output('data', 'skills', 'init', skill)).toContain('FILE_UNWRITABLE');
  rmSync(join(skill, 'README.md'));
  expect(await output('data', 'skills', 'init', skill)).toContain('created greeter');
});

it('`examples copy` can be repeated after it has failed half-way', async () => {
  const copy = join(folder.path, 'copied');
  const full = vi.spyOn(fs, 'writeFileSync').mockImplementation(() => {
    throw new Error('no space left on device');
  });
  const failed = await output('data', 'examples', 'copy', copy).finally(() => full.mockRestore());
  expect(failed).toContain('no space left');
  expect(await output('data', 'examples', 'copy', copy)).toContain('copied the examples');
});
