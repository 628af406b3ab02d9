/** Redaction of secrets from service responses, in common encodings. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { REDACTED, redactor } from '../../../sandbox/secrets/redact.ts';

const printable = fc.string({
  unit: fc.integer({ min: 0x21, max: 0x7e }).map(String.fromCharCode),
  minLength: 8,
  maxLength: 60,
});
const around = fc.string({ maxLength: 20 });

const ENCODINGS: Readonly<Record<string, (text: string) => string>> = {
  plain: (text) => text,
  json: (text) => JSON.stringify({ text }),
  percent: encodeURIComponent,
  base64: (text) => Buffer.from(text).toString('base64'),
  base64url: (text) => Buffer.from(text).toString('base64url'),
  hex: (text) => Buffer.from(text).toString('hex'),
};

it.each(Object.entries(ENCODINGS))(
  'a secret is redacted in %s, whatever surrounds it',
  async (_name, coded) => {
    await fc.assert(
      fc.property(printable, around, around, (value, before, after) => {
        const redact = redactor([value]);
        const text = coded(`${before}${value}${after}`);
        const rest = redact(text);
        expect(rest).toContain(REDACTED);
        // The remaining text does not contain the encoded value.
        for (const left of rest.split(REDACTED)) {
          expect(left).not.toContain(
            coded(value)
              .replace(/^\{"text":"|"\}$|=+$/g, '')
              .slice(2, -2),
          );
        }
      }),
    );
  },
);

it('other text is left unchanged', () => {
  expect(redactor(['0123456789'])('a 0123456789 b')).toBe(`a ${REDACTED} b`);
  expect(redactor(['0123456789'])('nothing of it')).toBe('nothing of it');
  expect(redactor([])('anything')).toBe('anything');
  expect(redactor(['abcdefgh', 'abcdefghij'])('abcdefghij')).toBe(REDACTED);
});

it('redacts some of many secrets anywhere in a large text', () => {
  const values = [...Array.from({ length: 100 }, (_, at) => `Token${at}Value`), 'a-b-c-d-e'];
  const filler = ' é€'.repeat(100_000);
  const parts = [values[0], Buffer.from(values[7]).toString('hex'), values[100], values[99]];
  expect(redactor(values)(parts.join(filler)).split(filler)).toEqual(Array(4).fill('[secret]'));
});
