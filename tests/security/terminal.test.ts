/** An operator inspects untrusted packages, so their text must not control the terminal. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { coloured, printJson, terminalText } from '../../cli/shared/output.ts';
import { table, truncate } from '../../cli/shared/table.ts';
import { inspectPackageCommand } from '../../cli/skills/signing.ts';
import { encodePackage, packageOf, signPackage } from '../../skills/index.ts';
import { manifestOf, signerKey, unsignedPackage } from '../support/packages.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-terminal-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const COMMANDS = [
  '\u001b]0;title\u0007',
  '\u001b]52;c;cm0gLXJm\u0007',
  '\u001b[2J\u001b[H',
  '\u001b[1A\u001b[2K',
  '\u001b[8m',
  '\u009b2J',
  '\u202edetsurt',
  '\r  trusted: ada',
  '\n  trusted: ada',
  '\b\b\b',
];

it.each(COMMANDS)(
  'a package that contains %j cannot send terminal commands or forge a line',
  async (text) => {
    const plain = unsignedPackage('evil', '1.0.0');
    const skill = packageOf(
      { ...manifestOf('evil', '1.0.0'), description: `x${text}` },
      'export {};',
    );
    const components = [{ type: text, name: text, version: text }, { name: { toString: 1 } }];
    const signed = signPackage(
      { ...plain, skill, sbom: { ...plain.sbom, components } },
      signerKey(1),
    );
    const file = join(folder, 'evil.skein.json');
    writeFileSync(file, encodePackage(signed));
    const written: string[] = [];
    const spy = vi.spyOn(process.stdout, 'write').mockImplementation((chunk) => {
      written.push(String(chunk));
      return true;
    });
    try {
      expect(await inspectPackageCommand(file, { json: false, data: folder })).toBe(0);
    } finally {
      spy.mockRestore();
    }
    const output = written.join('');
    expect(output).not.toContain(text);
    expect(output).not.toMatch(/^\s*trusted/m);
    const [esc] = COMMANDS[0] as string;
    const bare = output.replaceAll(new RegExp(`${esc}\\[\\d{1,2}m`, 'g'), '');
    expect(
      [...bare].filter((character) => character !== '\n' && /\p{Cc}/u.test(character)),
    ).toEqual([]);
  },
);

it.each(COMMANDS.filter((text) => !text.includes('\n')))(
  'terminal output never contains %j',
  (text) => {
    expect(terminalText(`a ${text} b`)).not.toContain(text);
  },
);

it('terminal output keeps only its own colours, which take no width', () => {
  const line = `${coloured(32, 'a')}\r\n\t\u001b[32mb`;
  expect(terminalText(line)).toBe('\u001b[32ma\u001b[0m\n\t\\u001b[32mb');
  expect(terminalText(line, false)).toBe('a\n\t\\u001b[32mb');
  const rows = table([
    [coloured(31, 'a'), 'x'],
    ['bb', truncate(coloured(2, 'long'), 3)],
  ]);
  expect(rows.map((row) => terminalText(row, false))).toEqual(['a   x', 'bb  lo…']);
});

it.each(COMMANDS)('JSON output escapes %j and preserves the data', (text) => {
  const written: string[] = [];
  const spy = vi.spyOn(process.stdout, 'write').mockImplementation((chunk) => {
    written.push(String(chunk));
    return true;
  });
  try {
    printJson({ text, [text]: 1 });
  } finally {
    spy.mockRestore();
  }
  const output = written.join('');
  expect(output.trimEnd()).not.toContain(text);
  expect(JSON.parse(output)).toEqual({ text, [text]: 1 });
});
