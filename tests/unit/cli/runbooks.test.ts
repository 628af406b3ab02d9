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

## Diagnose

\`\`\`console
$ skein status
n2 … in trouble
its journal takes nothing
\`\`\`

## Fix

\`\`\`console
# Make room.
$ skein status --wait 2m
\`\`\`

## Drill

\`\`\`console
$ skein chaos run disk-full --yes &
\`\`\`
`;

describe('a runbook', () => {
  it('is parsed into commands and manual steps', () => {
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

  it('accepts the former section headings', () => {
    const former = PAGE.replace('## Diagnose', '## Look')
      .replace('## Fix', '## Mend')
      .replace('## Drill', '## Practise');
    const { value } = readRunbook(PAGE, 'full.md') as { value: object };
    expect(readRunbook(former, 'full.md')).toEqual({ ok: true, value: { ...value, text: former } });
  });

  it.each([
    ['# A disk', 'A disk', 'title'],
    ['Alert:', 'Alarm:', 'alert'],
    ['## Fix', '## Repair', '## Fix'],
    ['$ skein chaos', 'skein chaos', '## Drill'],
  ])('is rejected without %s, naming the place', (there, instead, pointer) => {
    expect(readRunbook(PAGE.replace(there, instead), 'full.md')).toMatchObject({
      error: { code: 'CONFIG_INVALID', details: { file: 'full.md', pointer } },
    });
  });

  it('with an unknown name is rejected with a suggestion', () => {
    expect(loadRunbook('ful-disk')).toMatchObject({
      error: { details: { expected: 'full-disk' } },
    });
    expect(loadRunbook('no/such.md')).toMatchObject({ error: { code: 'FILE_UNREADABLE' } });
  });
});

it('matches a line against output, ignoring whitespace and with … as a wildcard', () => {
  const output =
    '  n1   n-1   ready\n  n2   n-2   in trouble  0.3 s\n  n2: its journal takes\n    nothing';
  expect(containsLine(output, 'n2 … in trouble')).toBe(true);
  expect(containsLine(output, 'its journal takes nothing')).toBe(true);
  expect(containsLine(output, 'n3 … in trouble')).toBe(false);
  expect(containsLine(output, 'n2 n-.')).toBe(false);
});

it('every built-in runbook is valid, and every runbook that a message names exists', () => {
  for (const name of runbookNames()) expect(loadRunbook(name), name).toMatchObject({ ok: true });
  const texts = [
    'ops/alerts/alert-rules.ts',
    'ops/alerts/prometheus-alerts.ts',
    'ops/alerts/prometheus-work-alerts.ts',
    'ops/alerts/work-alerts.ts',
    'ops/doctor/node-checks.ts',
    'docs/guides/sre.md',
  ];
  const named = texts
    .map((file) => readFileSync(path.join(root, file), 'utf8'))
    .flatMap((text) => [
      ...text.matchAll(/skein runbook ((?:[a-z]+-?)+(?:(?:, | or )[a-z]+-[a-z-]+)*)/g),
    ])
    .flatMap(([, names = '']) => names.split(/, | or /));
  expect(named.length).toBeGreaterThan(5);
  for (const name of named) expect(runbookNames()).toContain(name);
});
