/** Checks every Markdown file of the repository against the source. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { describe, expect, it } from 'vitest';
import { buildProgram } from '../../../cli/commands.ts';
import { ERROR_TABLE } from '../../../contracts/index.ts';
import { GENERATED_PAGES, markdownFiles, withFiles } from '../../../dev/pages.ts';
import { root } from '../../../dev/run.ts';
import { WIRE_VERSIONS } from '../../../transport/index.ts';
import { PACKET_VERSION } from '../../../transport/sessions/packet.ts';
import { brokenLinks, missingPaths, unknownCommands } from './markdown-checks.ts';

const read = (file: string): string => readFileSync(join(root, file), 'utf8');
const program = await buildProgram();
const pages = markdownFiles();
const problemsOf = (check: (text: string, page: string) => readonly string[]): readonly string[] =>
  pages.flatMap((page) => check(read(page), page).map((problem) => `${page}: ${problem}`));

describe('generated text (`npm run docs` updates it)', () => {
  it.each(Object.entries(GENERATED_PAGES))('%s is current', async (page, generate) => {
    expect(read(page)).toBe(await generate());
  });

  it('every included file is current', () => {
    const including = pages.filter((page) => /^<!-- file examples\//m.test(read(page)));
    expect(including).toEqual(
      expect.arrayContaining([
        'README.md',
        'docs/guides/agents.md',
        'docs/guides/testing.md',
        'docs/reference/accounts.md',
      ]),
    );
    for (const page of pages) expect(read(page), page).toBe(withFiles(read(page), read));
  });
});

describe('every Markdown file', () => {
  it('is found', () => {
    expect(pages).toEqual(
      expect.arrayContaining([
        'README.md',
        'docs/reference/api/skein.md',
        'docs/runbooks/partition.md',
      ]),
    );
  });

  it('links only to files and headings that exist', () => {
    expect(problemsOf(brokenLinks)).toEqual([]);
  });

  it('names only source paths that exist', () => {
    expect(problemsOf(missingPaths)).toEqual([]);
  });

  it('shows only commands and flags that the CLI has', () => {
    expect(problemsOf((text) => unknownCommands(text, program))).toEqual([]);
  });
});

describe('the Markdown checks', () => {
  it('report a missing file or heading, and ignore code', () => {
    const text = [
      '# A `title`',
      '[a](#a-title) [b](#other) [c](runs.md#schedules) [d](runs.md#nothing) [e](nothing.md)',
      '`[f](code.md)` [g](https://example.com/#x) <img src="nothing.png">',
    ].join('\n');
    expect(brokenLinks(text, 'docs/reference/new.md')).toEqual([
      '#other',
      'runs.md#nothing',
      'nothing.md',
      'nothing.png',
    ]);
  });

  it('report a missing source path, and ignore placeholders and data files', () => {
    const text =
      '`kernel/actor.ts` `kernel/nothing.ts` `runs/nothing/` `nowhere/a.ts` `skills/NAME/` `out/a.txt`';
    expect(missingPaths(text, 'README.md')).toEqual([
      'kernel/nothing.ts',
      'runs/nothing/',
      'nowhere/a.ts',
    ]);
  });

  it('report an unknown command, subcommand or flag', () => {
    const text = [
      '```sh',
      'npx skein --data d run hello --input \'{"a":"--b"}\' --json | jq --raw-output . # --c',
      'skein rnu hello',
      'A=$(skein skills nothing)',
      'skein runs retry ID \\',
      '  --nothing',
      '```',
      'Prose has `skein up --nodez 3`, and skein is a word.',
    ].join('\n');
    expect(unknownCommands(text, program)).toEqual([
      'skein rnu',
      'skein skills nothing',
      'skein runs retry --nothing',
      'skein up --nodez',
    ]);
  });
});

describe('documents', () => {
  it('names a test that exists for each implemented row of docs/status.md', () => {
    const rows = read('docs/status.md')
      .split('\n')
      .filter((line) => /\| *Implemented *\|/.test(line));
    expect(rows.length).toBeGreaterThan(5);
    const broken = rows.filter((row) => {
      const tests = Array.from(
        row.matchAll(/(tests\/[\w./-]+|examples\/[\w./-]+)/g),
        (match) => match[1] ?? '',
      );
      return tests.length === 0 || tests.some((file) => !existsSync(join(root, file)));
    });
    expect(broken).toEqual([]);
  });

  it('security.md names a test for each rule of trust and consent, and only flags that exist', () => {
    const flagsOf = (command: Command): readonly string[] => [
      ...command.options.map(({ long = '' }) => long),
      ...command.commands.flatMap(flagsOf),
    ];
    const known = flagsOf(program);
    const [, section = ''] = read('docs/internals/security.md').split('\n## Trust and consent\n');
    const rules = Array.from(section.matchAll(/^\| (?!Rule )[A-Z`[].* \| (.*) \|$/gm));
    expect(rules.length).toBeGreaterThan(20);
    for (const [rule, evidence = ''] of rules) {
      expect(evidence, rule).toMatch(/`tests\/.*\.test\.ts`/);
      for (const [flag] of evidence.matchAll(/--[\w-]+/g)) expect(known, rule).toContain(flag);
    }
  });

  it('states the supported protocol versions in docs/internals/wire.md', () => {
    const [min, max] = WIRE_VERSIONS;
    const supported = min === max ? `version is ${max}.` : `versions are ${min} to ${max}.`;
    expect(read('docs/internals/wire.md').replace(/\s+/g, ' ')).toContain(
      `The packet version is ${PACKET_VERSION}, and the supported wire ${supported}`,
    );
  });
});

describe('the error table', () => {
  it.each(Object.entries(ERROR_TABLE))('gives advice for %s in a whole sentence', (_code, row) => {
    expect(row.advice).toMatch(/[.]$/);
    expect(row.httpStatus).toBeGreaterThanOrEqual(400);
  });
});
