import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import {
  containsLine,
  loadRunbook,
  readRunbook,
  runbookNames,
} from '../../../cli/troubleshoot/runbook.ts';
import { root } from '../../support/skein-command.ts';

const PAGE = `# A disk is full

Alert: \`n2 takes no work: …\`

## Look

\`\`\`console
$ skein status
n2 … in trouble
its journal takes nothing
\`\`\`

## Mend

\`\`\`console
# Make room.
$ skein status --wait 2m
\`\`\`

## Practise

\`\`\`console
$ skein chaos run disk-full --yes &
\`\`\`
`;

describe('a runbook', () => {
  it('is a page whose commands are its steps', () => {
    expect(readRunbook(PAGE, 'a/full.md')).toMatchObject({
      value: {
        name: 'full',
        title: 'A disk is full',
        alert: 'n2 takes no work: …',
        Look: [
          { command: 'skein status', expected: ['n2 … in trouble', 'its journal takes nothing'] },
        ],
        Mend: [{ byHand: 'Make room.' }, { command: 'skein status --wait 2m', expected: [] }],
        Practise: [{ command: 'skein chaos run disk-full --yes &', expected: [] }],
      },
    });
  });

  it.each([
    ['# A disk', 'A disk', 'title'],
    ['Alert:', 'Alarm:', 'alert'],
    ['## Mend', '## Repair', '## Mend'],
    ['$ skein chaos', 'skein chaos', '## Practise'],
  ])('without %s is refused with the place', (there, instead, pointer) => {
    expect(readRunbook(PAGE.replace(there, instead), 'full.md')).toMatchObject({
      error: { code: 'CONFIG_INVALID', details: { file: 'full.md', pointer } },
    });
  });

  it('that there is not is refused with the one that was meant', () => {
    expect(loadRunbook('ful-disk')).toMatchObject({
      error: { details: { expected: 'full-disk' } },
    });
    expect(loadRunbook('no/such.md')).toMatchObject({ error: { code: 'FILE_UNREADABLE' } });
  });
});

it('finds the words of a line in what a command has printed, with anything where it says …', () => {
  const output =
    '  n1   n-1   ready\n  n2   n-2   in trouble  0.3 s\n  n2: its journal takes\n    nothing';
  expect(containsLine(output, 'n2 … in trouble')).toBe(true);
  expect(containsLine(output, 'its journal takes nothing')).toBe(true);
  expect(containsLine(output, 'n3 … in trouble')).toBe(false);
  expect(containsLine(output, 'n2 n-.')).toBe(false);
});

it('every runbook that comes with Skein can be followed, and every one that a message names is there', () => {
  for (const name of runbookNames()) expect(loadRunbook(name), name).toMatchObject({ ok: true });
  const texts = ['ops/alerts/alerts.ts', 'ops/doctor/node-checks.ts', 'docs/observing.md'];
  const named = texts
    .map((file) => readFileSync(path.join(root, file), 'utf8'))
    .flatMap((text) => [
      ...text.matchAll(/skein runbook ((?:[a-z]+-?)+(?:(?:, | or )[a-z]+-[a-z-]+)*)/g),
    ])
    .flatMap(([, names = '']) => names.split(/, | or /));
  expect(named.length).toBeGreaterThan(5);
  for (const name of named) expect(runbookNames()).toContain(name);
});
