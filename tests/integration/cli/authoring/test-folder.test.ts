import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import {
  type FolderReport,
  makeSkillFolder,
  testSkillFolder,
  watchFolder,
  writeSkillTypes,
} from '../../../../cli/authoring/index.ts';
import { realTimers } from '../../../../host/index.ts';
import { readManifest } from '../../../../skills/index.ts';
import { codeIn, valueIn } from '../../../conformance/journal-suite.ts';
import { refusingHost } from '../../../support/own-addresses.ts';
import { skillFolders } from '../../../support/skill-folder.ts';
import { FULL, NIGHTLY } from '../../../support/tiers.ts';
import { until } from '../../../support/until.ts';

const folders = skillFolders();
afterAll(() => folders.remove());
const init = async (name: string): Promise<string> =>
  valueIn(await makeSkillFolder(join(folders.root, name), name)).folder;
const edit = (folder: string, file: string, from: string, to: string): void => {
  const text = readFileSync(join(folder, file), 'utf8');
  if (!text.includes(from)) throw new Error(`${file} has no ${from}`);
  writeFileSync(join(folder, file), text.replace(from, to));
};
const shown = ({ cases }: FolderReport) =>
  cases.map(({ name, ok, file, line }) => [basename(name), ok, basename(file ?? ''), line]);

describe('a newly created skill folder', () => {
  it('type-checks, passes its example and tests, and records the example', FULL, async () => {
    const folder = await init('fresh-one');
    const report = valueIn(await testSkillFolder(folder, { isRecording: true }));
    expect(report).toMatchObject({ ok: true, fault: null, types: { kind: 'checked' } });
    const manifest = valueIn(await readManifest(folder));
    expect(
      valueIn(await writeSkillTypes(folder, manifest)),
      'the generated types are out of date',
    ).toBe(false);
    expect(report.cases.map(({ name }) => name).toSorted()).toEqual([
      'example 1',
      'greets by name, and logs it',
      'rejects an empty name',
    ]);
    expect(report.gave).toMatchObject([
      { name: 'example 1', output: '{"greeting":"Hello, Ada!"}' },
    ]);
    expect(existsSync(join(folder, 'tapes/example-1.json'))).toBe(true);
  });

  it(
    "runs examples with the skill platform's globals, and skips those that need a network",
    FULL,
    async () => {
      const folder = await init('platform');
      const uses = `new TextEncoder().encode(new URL('https://localhost/b').pathname).length + Buffer.from(btoa(name)).length + String(new Headers({ a: 'b' }).get('a')).length`;
      edit(folder, 'index.ts', 'Hello, ${name}!', `\${${uses}}`);
      edit(folder, 'skill.json', 'Hello, Ada!', '7');
      rmSync(join(folder, 'index.test.ts'));
      expect(valueIn(await testSkillFolder(folder)).cases).toMatchObject([{ ok: true }]);
      edit(
        folder,
        'skill.json',
        '"effects"',
        `"capabilities": { "http": { "hosts": ["${await refusingHost()}"] } },\n  "effects"`,
      );
      edit(
        folder,
        'index.ts',
        'ctx.log',
        `await ctx.http.request({ url: 'https://${await refusingHost()}/' });\n  ctx.log`,
      );
      const report = valueIn(await testSkillFolder(folder));
      expect(report).toMatchObject({ ok: true, cases: [{ isSkipped: true }] });
    },
  );

  it('instantiates WebAssembly immediately, as the sandbox does', FULL, async () => {
    const folder = await init('assembly');
    const module = 'Uint8Array.from([0, 0x61, 0x73, 0x6d, 1, 0, 0, 0])';
    const made = `await WebAssembly.instantiate(${module})`;
    edit(folder, 'index.ts', 'Hello, ${name}!', `\${name} \${Object.keys(${made}).join()}`);
    edit(folder, 'skill.json', 'Hello, Ada!', 'Ada module,instance');
    edit(folder, 'skill.json', '"effects"', '"webAssembly": true,\n  "effects"');
    rmSync(join(folder, 'index.test.ts'));
    const { cases } = valueIn(await testSkillFolder(folder));
    expect(cases).toMatchObject([{ name: 'example 1', ok: true }]);
  });

  it('reports which test, example and recording fail, and where', NIGHTLY, async () => {
    const folder = await init('broken');
    valueIn(await testSkillFolder(folder, { isRecording: true }));
    edit(folder, 'index.ts', 'Hello', 'Hi');
    writeFileSync(join(folder, 'odd.test.ts'), "throw new Error('no test at all');\n");
    const report = valueIn(await testSkillFolder(folder));
    expect(report.ok).toBe(false);
    expect(shown(report)).toEqual(
      expect.arrayContaining([
        ['greets by name, and logs it', false, 'index.test.ts', 9],
        ['rejects an empty name', true, 'index.test.ts', 13],
        ['example 1', false, expect.any(String), expect.anything()],
        ['tape example-1.json', false, expect.any(String), expect.anything()],
        ['odd.test.ts', false, 'odd.test.ts', expect.anything()],
      ]),
    );
    const messages = report.cases.map(({ message }) => message ?? '').join('\n');
    expect(messages).toContain('no test at all');
    expect(messages).toContain('the replay produced {"greeting":"Hi, Ada!"}');
  });

  it('reports an infinite loop in an example, and skips the tests', FULL, async () => {
    const folder = await init('endless');
    edit(folder, 'index.ts', 'return {', 'for (;;);\n  return {');
    const report = valueIn(await testSkillFolder(folder));
    expect(report.cases).toMatchObject([
      { name: 'example 1', ok: false, message: expect.stringContaining('SKILL_CPU_EXCEEDED') },
    ]);
    expect(report.fault).toMatch(/^your tests were skipped/);
  });

  it(
    'fails an example that exceeds a sandbox limit which the test kit does not enforce',
    FULL,
    async () => {
      const folder = await init('greedy');
      edit(
        folder,
        'index.ts',
        'return {',
        "if ('x'.repeat(1e8).split('').length < 0) throw 1;\n  return {",
      );
      edit(folder, 'skill.json', '"effects"', '"resources": { "memoryMiB": 16 },\n  "effects"');
      const { cases } = valueIn(await testSkillFolder(folder));
      expect(cases).toMatchObject([{ name: 'example 1', ok: false }]);
      expect(cases[0]?.message).toMatch(/failed with SKILL_\w+/);
    },
  );

  it('explains that a browser global is unavailable', async () => {
    const folder = await init('global');
    edit(folder, 'index.ts', 'return {', 'document.title;\n  return {');
    const tested = await testSkillFolder(folder);
    expect(JSON.stringify(tested)).toMatch(/Cannot find name 'document'\..*no browser/);
  });

  it('is not created over existing files or with an invalid name', async () => {
    const folder = join(folders.root, 'taken');
    mkdirSync(folder);
    writeFileSync(join(folder, 'README.md'), 'mine');
    expect(codeIn(await makeSkillFolder(folder, 'taken'))).toBe('FILE_UNWRITABLE');
    expect([
      readFileSync(join(folder, 'README.md'), 'utf8'),
      existsSync(join(folder, 'index.ts')),
    ]).toEqual(['mine', false]);
    expect(codeIn(await makeSkillFolder(join(folders.root, 'x'), 'No Name'))).toBe(
      'ARGUMENT_INVALID',
    );
  });
});

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

describe('watching a folder', () => {
  it('tests again on every save, and stops on request even if a test hangs', NIGHTLY, async () => {
    const folder = await init('dev');
    const rounds: string[] = [];
    const stop = new AbortController();
    const ended = watchFolder({
      folder,
      timers: realTimers,
      signal: stop.signal,
      round: async (signal) => {
        const result = await testSkillFolder(folder, { signal });
        if (!signal.aborted) rounds.push(result.ok ? String(result.value.ok) : result.error.code);
      },
    });
    const saw = (what: string) => until(what, () => rounds.at(-1) === what, 60_000);
    await saw('true');
    edit(folder, 'index.ts', 'greeting:', 'greetings:');
    await saw('SKILL_BUILD_FAILED');
    edit(folder, 'index.ts', 'greetings:', 'greeting:');
    await saw('true');
    const alive = join(folder, 'alive.txt');
    const endless = `import { writeFileSync } from 'node:fs';\nwriteFileSync(${JSON.stringify(alive)}, String(process.pid));\nfor (;;);\n`;
    writeFileSync(join(folder, 'endless.test.ts'), endless);
    const pid = Number(
      await until(
        'the endless test runs',
        () => existsSync(alive) && readFileSync(alive, 'utf8'),
        60_000,
      ),
    );
    stop.abort();
    valueIn(await ended);
    await until('the test process has exited', () => !isAlive(pid));
  });
});
