import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import {
  failureRules,
  readFailureRules,
  rulesInForce,
} from '../../../runs/engine/calls/failure-rules-file.ts';
import { recordingLog } from '../../support/systems.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-rules-'));
const file = join(folder, 'failure-rules.yaml');
afterAll(() => rmSync(folder, { recursive: true }));

const rule = (id: string, more = 'ask: true') =>
  `  - { id: ${id}, when: { code: HTTP_STATUS }, ${more} }\n`;
const idsOf = (rules: readonly { readonly id: string }[]) => rules.map(({ id }) => id);

it('the last valid rules apply while the file is invalid, also after a restart, and none apply without a file', () => {
  const live = failureRules(folder, () => undefined, recordingLog().log);
  expect(live()).toEqual([]);
  writeFileSync(file, `rules:\n${rule('a')}`);
  expect(idsOf(live())).toEqual(['a']);
  writeFileSync(file, `rules:\n${rule('b', 'asks: true')}`);
  expect(idsOf(live())).toEqual(['a']);
  expect(idsOf(failureRules(folder, () => undefined, recordingLog().log)())).toEqual(['a']);
  expect(rulesInForce(folder, undefined).problem).toMatchObject({ code: 'CONFIG_INVALID' });
  rmSync(file);
  expect([live(), rulesInForce(folder, undefined)]).toMatchObject([[], { rules: [] }]);
  writeFileSync(file, `rules:\n${rule('b', 'asks: true')}`);
  expect(live()).toEqual([]);
});

it.each([
  [rule('a').replace('STATUS', 'STATSU'), { found: 'HTTP_STATSU', expected: 'HTTP_STATUS' }],
  [
    rule('a').replace('HTTP_STATUS', 'HALTED'),
    { pointer: '/rules/0/when/code', found: 'HALTED, which is a failure of a run' },
  ],
  [`${rule('a')}${rule('a')}`, { pointer: '/rules/1/id' }],
  [rule('a', 'ask: true, value: 1'), { expected: 'one of them' }],
  [
    rule('a').replace('HTTP_STATUS', 'EGRESS_TIMEOUT, status: 503'),
    { pointer: '/rules/0/when/status' },
  ],
  [rule('a', 'ask: false'), { expected: 'retry, value or ask' }],
  [
    `${rule('a')}${rule('b').replace('STATUS', 'STATUS, skill: x, status: 503')}`,
    { pointer: '/rules/1' },
  ],
])('%s is rejected with the location of the problem', (text, details) => {
  writeFileSync(file, `rules:\n${text}`);
  expect(readFailureRules(file)).toMatchObject({ error: { code: 'CONFIG_INVALID', details } });
});

it('a specific rule may precede a more general one', () => {
  const finer = 'code: HTTP_STATUS, status: [429, 503], skill: "ask_*"';
  const rules = [
    finer,
    finer.replace('429', '500'),
    finer.replace('ask_', ''),
    'code: HTTP_STATUS',
  ];
  const text = rules.map((when, at) => `  - { id: r${at}, when: { ${when} }, ask: true }\n`);
  writeFileSync(file, `rules:\n${text.join('')}`);
  expect(readFailureRules(file)).toMatchObject({ ok: true });
});
