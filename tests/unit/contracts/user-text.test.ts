/** Text as editors and shells save it, from its bytes to the value of a YAML document. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { decodeText } from '../../../contracts/index.ts';
import { readDocument } from '../../../contracts/schemas.ts';
import { linesOf } from '../../../host/index.ts';
import { fuzzRounds } from '../../support/rounds.ts';

const utf32 = (text: string): Buffer =>
  Buffer.from(Uint32Array.from(text, (character) => character.codePointAt(0) as number).buffer);
const ENCODERS: Record<string, (text: string) => Buffer> = {
  'UTF-8': (text) => Buffer.from(text),
  'UTF-16LE': (text) => Buffer.from(text, 'utf16le'),
  'UTF-16BE': (text) => Buffer.from(text, 'utf16le').swap16(),
  'UTF-32LE': utf32,
  'UTF-32BE': (text) => utf32(text).swap32(),
};
const saved = fc.tuple(fc.constantFrom(...Object.values(ENCODERS)), fc.constantFrom('', '\ufeff'));
const line = fc
  .string({ unit: 'binary' })
  .map((text) => `{"${text.replace(/[\n\0]/g, '')}\u0a00\u2028\u010a`);
const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');
const read = (text: string) => readDocument(text, (value) => ({ ok: true, value }));

describe('decodeText', () => {
  it('gives the same text in every Unicode encoding, with or without a byte order mark', async () => {
    await fc.assert(
      fc.property(line, saved, (text, [encode, mark]) => {
        expect(decodeText(encode(mark + text))).toEqual({ ok: true, text });
      }),
    );
  });

  it('never substitutes a character for bytes that it cannot decode', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 12 }), (bytes) => {
        const decoded = decodeText(bytes);
        if (!decoded.ok) return void expect(decoded.reason).toMatch(/UTF-/);
        const spellings = Object.values(ENCODERS).flatMap((encode) =>
          ['', '\ufeff'].map((mark) => encode(mark + decoded.text).toString('hex')),
        );
        expect(spellings).toContain(Buffer.from(bytes).toString('hex'));
      }),
      { numRuns: fuzzRounds(1_000) },
    );
  });

  it('does not take a workbook for text in a legacy encoding', () => {
    const reason = expect.stringContaining('an Office document');
    expect(decodeText(latin1('PK\x03\x04\x8d'))).toEqual({ ok: false, reason });
  });

  it('locates the first byte of a legacy encoding', () => {
    const bytes = Buffer.concat([Buffer.from('{\n"é": "Zo'), latin1('ë"}')]);
    expect(decodeText(bytes, 'input.json')).toEqual({
      ok: false,
      reason: expect.stringMatching(/^it is not UTF-8: line 2, column 9 has the byte 0xEB/),
    });
  });

  it.each([
    ['plan.yaml', "# Müller\nname: it's # für\nx: |\n  a\n# ü", true],
    ['index.ts', '/* ©\n Müller */ const a = "\'"; // für', true],
    ['policy.cedar', '// Müller', true],
    ['plan.yaml', 'name: a#ü', false],
    ['plan.yaml', 'name: "a # ü"', false],
    ['plan.yaml', "name: 'it''s\n # ü'", false],
    ['plan.yaml', 'text: |\r\n  a\r\n\r\n  # Müller', false],
    ['index.ts', 'const url = "http://müller.example";', false],
    ['index.ts', 'const text = `\n// ü`;', false],
  ])('accepts legacy bytes only in comments: %s with %j', (file, text, ok) => {
    expect(decodeText(latin1(text), file).ok).toBe(ok);
  });
});

describe('linesOf', () => {
  async function* inChunks(bytes: Buffer, size: number) {
    for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
  }

  it('gives the same lines in every Unicode encoding and for every chunk size', async () => {
    const lines = fc.array(line, { minLength: 1, maxLength: 4 });
    await fc.assert(
      fc.property(lines, saved, fc.integer({ min: 1, max: 40 }), async (all, how, size) => {
        const [encode, mark] = how;
        const found = await Array.fromAsync(linesOf(inChunks(encode(mark + all.join('\n')), size)));
        expect(found.map((each) => each.ok && each.text.replace(/\n$/, ''))).toEqual(all);
      }),
    );
  });

  it('rejects only the line that is not UTF-8', async () => {
    const found = await Array.fromAsync(linesOf(inChunks(latin1('1\n"ë"\n3'), 2)));
    expect(found.map((each) => each.ok && each.text)).toEqual(['1\n', false, '3']);
  });
});

describe('a YAML document', () => {
  it.each([
    ['9007199254740993', 'would be rounded to 9007199254740992'],
    ['0x20000000000001', 'would be rounded'],
    ['0.12345678901234567891', 'would be rounded'],
    ['1e400', 'is out of range'],
    ['.inf', 'is out of range'],
    ['.nan', 'is out of range'],
    ['01234', 'would become the number 1234'],
    ['+4930123456', 'would become the number 4930123456'],
  ])('is rejected with the path of %s', (literal, effect) => {
    expect(read(`steps:\n  - a\n  - id: ${literal}`)).toMatchObject({
      error: {
        pointer: '/steps/1/id',
        line: 3,
        column: 9,
        found: expect.stringContaining(effect),
        expected: expect.stringContaining(`"${literal}"`),
      },
    });
  });

  it('keeps the spelling of keys, ordinary numbers and tagged text', () => {
    expect(read('1.10: [09, 0x1F, +5, 1., .5]\n007: !!binary aGk=\nnull: 2027-01-05')).toEqual({
      ok: true,
      value: { '1.10': [9, 31, 5, 1, 0.5], '007': 'aGk=', null: '2027-01-05' },
    });
  });

  it.each([
    ['a:\n\u00a0\u00a0b: 1', 2, 1],
    ['a:\u00a01\nb: 2', 1, 3],
    ['a:\n  -\u00a0b', 2, 4],
    ['a:\n  - b:\u00a0c', 2, 7],
    ['a\u00a0: 1', 1, 2],
  ])('names the no-break space in %j', (text, line, column) => {
    expect(read(text)).toMatchObject({
      error: { line, column, found: 'a no-break space (U+00A0)', expected: 'an ordinary space' },
    });
  });

  it.each([
    ['a: 1\n---\na: 2', 2, 'A second document'],
    ['a: 1\n---\n---\na: 2', 2, 'A second document'],
    ['a: &d {x: 1}\nb:\n  <<: *d', 3, 'a merge key'],
    ['a: 1\nb: !Ref c', 2, 'the tag !Ref'],
    ['password: !secret', 1, 'the tag !secret'],
    ['a: !Join [b]', 1, 'the tag !Join'],
    ['a: !If {b: 1}', 1, 'the tag !If'],
    ['a: {name:\u00a0Ada}', 1, 'a no-break space'],
    ['```yaml\na: 1\n```', 1, 'a Markdown code fence'],
  ])('rejects %j instead of ignoring a part', (text, line, found) => {
    expect(read(text)).toMatchObject({ error: { line, found: expect.stringContaining(found) } });
  });

  it.each([
    ['The plan:\n\n  ```yaml\n  a: 1\n  ```', 3, 'a Markdown code fence'],
    ['~~~yaml\na: 1\n~~~', 1, 'a Markdown code fence'],
    ['a: |\n  ```\nb: [', 3, 'a syntax error'],
    ['a: 1\n<<<<<<< HEAD\nb: 1\n=======\nb: 2\n>>>>>>> main', 2, 'a merge conflict'],
    ['{\\rtf1\\ansi\n{\\fonttbl}\na: 1\\\n}', 1, 'rich text'],
    ['<!DOCTYPE html>\n<p>a: 1\n<p>', 1, 'a web page'],
    ['a: 1\nb: "C:\\Users"', 2, 'a Windows path in single quotes'],
    ['a: 1\nb: Re: tea', 2, 'contains ": " in quotes'],
  ])('names the cause of the syntax error in %j', (text, line, found) => {
    expect(read(text)).toMatchObject({ error: { line, found: expect.stringContaining(found) } });
  });

  it('accepts document markers without a second document, and quoted special keys', () => {
    expect(read('---\n"<<": {a: "!b"}\n---\n# end\n\n')).toEqual({
      ok: true,
      value: { '<<': { a: '!b' } },
    });
  });

  it('keeps no-break spaces in text', () => {
    expect(read('a: 10\u00a0€\nb: "\u00a0x"\nc: |\n  Prix:\u00a010\n  \u00a0y')).toEqual({
      ok: true,
      value: { a: '10\u00a0€', b: '\u00a0x', c: 'Prix:\u00a010\n\u00a0y\n' },
    });
  });

  it.each(['\n', '\r\n', '\r'])('gives the same value with the line ending %j', (ending) => {
    const value = { a: { text: 'one\ntwo\n' }, b: [1] };
    expect(read(stringify(value).replaceAll('\n', ending))).toEqual({ ok: true, value });
  });

  it('gives the value of any JSON text, and an error or a value for any other text', async () => {
    const pieces = fc.constantFrom(...':-#|>"\'[]{},&*!?\n\t \u00a0a1', '\n  ', ': ', '- ');
    await fc.assert(
      fc.property(fc.json({ stringUnit: 'binary' }), fc.array(pieces), (json, junk) => {
        expect(read(json)).toEqual({ ok: true, value: JSON.parse(json) });
        const damaged = read(junk.join(''));
        if (!damaged.ok) expect(damaged.error.found).not.toMatch(/undefined|Cannot read/);
      }),
      { numRuns: fuzzRounds(300) },
    );
  });
});
