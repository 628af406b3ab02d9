/** Which addresses a skill may write, and which of them an allow-list covers. */
import { expect, it } from 'vitest';
import { matchesPattern, parseMailbox } from '../../../sandbox/services/mail-address.ts';

it.each([
  ['ada@example.com', '', 'ada@example.com'],
  [' Ada.L+tag@EXAMPLE.com ', '', 'Ada.L+tag@example.com'],
  ["Zoë O'Neil <o'neil@bücher.example>", "Zoë O'Neil", "o'neil@xn--bcher-kva.example"],
  ['Lovelace, Ada <ada@example.com>', 'Lovelace, Ada', 'ada@example.com'],
  ['"a@b, \\"c\\"" <ada@example.com>', 'a@b, "c"', 'ada@example.com'],
  ['<root@localhost>', '', 'root@localhost'],
])('%s is one mailbox', (text, name, address) => {
  expect(parseMailbox(text)).toEqual({ name, address });
});

it.each([
  'ada',
  'ada@',
  'a..b@example.com',
  'ada@example.com.',
  'ada@example.com.\ufe0f',
  '=?utf-8?q?eve=40other=2Etest?=@example.com',
  'ada@example.com, eve@other.test',
  'eve@other.test, Ada <ada@example.com>',
  'Ada <ada@example.com>, Eve <eve@other.test>',
  'eve@other.test@example.com',
  '"eve@other.test"@example.com',
  'eve%other.test@example.com',
  'other.test!eve@example.com',
  '<@other.test:ada@example.com>',
  'ada@example.com (eve@other.test)',
  'ada@[127.0.0.1]',
  'ada@example%2ecom',
  'ada@example.com\r\nBcc: eve@other.test',
  `${'a'.repeat(250)}@example.com`,
])('%j is refused', (text) => {
  expect(parseMailbox(text)).toBeUndefined();
});

it.each([
  ['*', 'eve@other.test', true],
  ['*@example.com', 'Ada@Example.COM', true],
  ['*@example.com', 'ada@mail.example.com', false],
  ['*@example.com', 'ada@notexample.com', false],
  ['*@example.com', 'ada@example.com.other.test', false],
  ['*@*.example.com', 'ada@a.b.example.com', true],
  ['*@*.example.com', 'ada@example.com', false],
  ['*@*.example.com', 'ada@notexample.com', false],
  ['*@Bücher.example', 'ada@xn--bcher-kva.example', true],
  ['Kim@example.com', 'kim@EXAMPLE.com', true],
  ['kim@example.com', 'kim+tag@example.com', false],
  ['kim@example.com', '\u212aim@example.com', false],
])('the pattern %s and %s match: %s', (pattern, text, isMatch) => {
  const mailbox = parseMailbox(text);
  expect(mailbox && matchesPattern(mailbox, pattern)).toBe(isMatch);
});
