/** Text that users wrote stays text in the documents that Skein writes. */
import { expect, test } from 'vitest';
import { pictureOf } from '../../../cli/runs/picture.ts';
import { markdownText } from '../../../contracts/index.ts';
import mergeCounts from '../../../examples/skills/merge_counts/index.ts';
import { describeOrder } from '../../../features/accounts/commands/balances.ts';
import { markdownOf } from '../../../ops/operator-report.ts';

test.each([
  ['<img src=x> &amp; a & b', '\\<img src=x> \\&amp; a & b'],
  ['![a](b) *c* _d_ `e`', '!\\[a\\](b) \\*c\\* \\_d\\_ \\`e\\`'],
  ['a |\r\n| b\\', 'a \\| \\| b\\\\'],
  ['# title', '\\# title'],
  ['1. item', '1\\. item'],
  ['a\u001b\u202e', 'a\\\\u001b\\\\u202e'],
  ['SKILL_THREW after 1.5 s', 'SKILL_THREW after 1.5 s'],
])('Markdown shows %j as text', (text, escaped) => {
  expect(markdownText(text)).toBe(escaped);
});

test('an SVG holds no character that XML forbids, and no half of an emoji', () => {
  const about = `${'a'.repeat(27)}😀😀😀`;
  const svg = pictureOf('a\0\u001b\uffff<', [{ id: 's', needs: [], about, colour: 'plain' }]);
  expect(svg).toContain('>a\\u0000\\u001b\\uffff&lt;</text>');
  expect(svg).toContain('a😀…</text>');
});

test('an operator report escapes the details of its phases', () => {
  const phases = [{ name: 'start', elapsedMs: 1, ok: false, detail: '<b>|[x](y)' }];
  const report = { command: 'up', startedAtMs: 0, elapsedMs: 1, phases, facts: null };
  expect(markdownOf({ ...report, outcome: 'failed' })).toContain('| \\<b>\\|\\[x\\](y) |');
});

test('the note of a transfer cannot add a posting to an hledger journal', () => {
  const order = { kind: 'transfer', id: 'a', from: 'b', to: 'c', amount: 1, note: 'x\n  c  9' };
  expect(describeOrder(order as never)).toBe('transfer a: x\\u000a  c  9');
});

test('the example report escapes file names', () => {
  const piece = { name: '<b>|a_b\n.txt', lines: 1, words: 0, bytes: 1, columns: 0, top: [] };
  expect(mergeCounts({ pieces: [piece] })).toContain('| \\<b>\\|a_b .txt | 1 |');
});
