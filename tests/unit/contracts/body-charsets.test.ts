import { expect, it } from 'vitest';
import { parseBody, valueIn } from '../../../contracts/index.ts';

const FORM = 'application/x-www-form-urlencoded';

it.each([
  [`${FORM}; charset=windows-1252`, 'a=M%FCller+%26+S%F6hne', 'utf8', { a: 'Müller & Söhne' }],
  [`${FORM}; charset=Shift_JIS`, 'a=%83e%83X%83g', 'utf8', { a: 'テスト' }],
  [`${FORM}; charset=ISO-8859-1`, 'a=%C3%BC', 'utf8', { a: 'ü' }],
  ['application/json; charset="iso-8859-1"', '"ü"', 'latin1', 'ü'],
  ['application/json; charset=utf-16', '\ufeff"ü"', 'utf16le', 'ü'],
  ['application/json; charset=utf-16', '"ü"', 'utf8', 'ü'],
  ['text/plain; charset=utf-16le', 'hi', 'utf16le', 'hi'],
  ['text/plain; charset=iso-8859-1', 'ü', 'latin1', Uint8Array.of(0xfc)],
] as const)('reads a body of %s: %s in %s', (type, text, encoding, value) => {
  expect(valueIn(parseBody(Buffer.from(text, encoding), type, 'digits'))).toEqual(value);
});

it.each([FORM, `${FORM}; charset=unknown`])('refuses other bytes than UTF-8 in %s', (type) => {
  expect(parseBody(Buffer.from('a=%FC'), type, 'digits')).toMatchObject({
    error: { code: 'ARGUMENT_INVALID' },
  });
});
