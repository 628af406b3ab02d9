import { expect, it } from 'vitest';
import { afterReasoning, codeBlocksIn } from '../../../contracts/index.ts';

it.each([
  ['after prose on the same line', 'Here is the fix: ```js\ncode\n```', 'code\n'],
  [
    'after reasoning with a draft',
    '<think>try ```js\ndraft```</think>\n```js\ncode\n```',
    'code\n',
  ],
  ['around a shorter fence', '````md\n```js\ncode\n```\n````', '```js\ncode\n```\n'],
  ['with CRLF', '```js\r\ncode\r\n```\r\n', 'code\r\n'],
])('finds a code block %s', (_, reply, body) => {
  expect(codeBlocksIn(afterReasoning(reply))).toEqual([body]);
});
