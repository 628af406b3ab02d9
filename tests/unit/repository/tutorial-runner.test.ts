/** The tutorial test is only as strict as the code that reads pages and compares output. */
import { expect, it } from 'vitest';
import { actionsOf, matchOutput } from '../../support/tutorial.ts';

it('reads files and commands in order, and skips other blocks', () => {
  const page = [
    '`a.json`:\n\n```json\n{}\n```',
    '```sh\nnpm install\n```',
    '```console\n$ one\nfirst\n$ two\n```',
    '```ts\n// b.ts\nexport {};\n```',
  ].join('\n\n');
  expect(actionsOf(page)).toEqual([
    { kind: 'file', path: 'a.json', text: '{}\n' },
    { kind: 'command', command: 'one', expected: 'first\n' },
    { kind: 'command', command: 'two', expected: '' },
    { kind: 'file', path: 'b.ts', text: '// b.ts\nexport {};\n' },
  ]);
});

it('captures placeholders, and skips omitted text', () => {
  const output = 'node n-1  pid 42, up 3 s\nrun-7 waiting\n';
  expect(matchOutput(output, 'node … pid <pid>, up …\n<run> waiting')).toEqual({
    pid: '42',
    run: 'run-7',
  });
});

it.each([
  ['a missing line', 'charge\n', 'charge\nrefund'],
  ['lines in another order', 'release\nrefund\n', 'refund\nrelease'],
  ['a number with a leading digit', '170\n', '70'],
  ['a number with a trailing digit', '700\n', '70'],
  ['punctuation that is special in a pattern', 'a-b\n', 'a.b'],
])('rejects %s', (_difference, output, expected) => {
  expect(matchOutput(output, expected)).toBeUndefined();
});
