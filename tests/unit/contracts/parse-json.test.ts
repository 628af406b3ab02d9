import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseJson } from '../../../contracts/index.ts';
import { isExactNumber, parseKeepingDigits } from '../../../contracts/values/exact-number.ts';
import { stringifyJson } from '../../../contracts/values/stringify-json.ts';
import { fuzzRounds } from '../../support/rounds.ts';

const errorOf = (text: string) => {
  const parsed = parseJson(text);
  return parsed.ok ? undefined : parsed.error;
};

describe('a written number', () => {
  it.each([
    '9007199254740991',
    '9007199254740992',
    '1700000000000000000',
    '1e21',
    '1E+308',
    '5e-324',
    '0.1',
    '0.10000000000000001',
    '9.9999999999999992e+22',
    '2.50000000000000000000',
    '-0.0',
    '0e999',
  ])('%s is exact', (literal) => {
    expect(isExactNumber(literal)).toBe(true);
  });

  it.each([
    '9007199254740993',
    '-9007199254740993',
    '9007199254740993.0',
    '9.007199254740993e15',
    '1152921504606846976',
    '1234567890123456.7',
    '0.12345678901234567891',
    '1e400',
    '1e-400',
    '7e-324',
  ])('%s is not exact', (literal) => {
    expect(isExactNumber(literal)).toBe(false);
  });

  it('is exact if JavaScript wrote it', async () => {
    const doubles = fc.double({ noNaN: true, noDefaultInfinity: true });
    await fc.assert(fc.property(doubles, (value) => isExactNumber(JSON.stringify(value))));
  });

  it('is an exact integer only if the same digits are written back', async () => {
    await fc.assert(
      fc.property(fc.bigInt(-(2n ** 66n), 2n ** 66n), (id) => {
        expect(isExactNumber(String(id))).toBe(String(Number(id)) === String(id));
      }),
    );
  });

  it('in a response becomes a string if it would be rounded', () => {
    const json = '{"id":1234567890123456789,"n":[1.5,1e400],"text":"1234567890123456789"}';
    expect(parseKeepingDigits(json)).toEqual({
      id: '1234567890123456789',
      n: [1.5, '1e400'],
      text: '1234567890123456789',
    });
  });
});

describe('parseJson', () => {
  it('names the path of a number that would be rounded', () => {
    expect(errorOf('{"a/b":[0,\n {"id":9007199254740993}]}')).toEqual({
      pointer: '/a~1b/1/id',
      line: 2,
      column: 8,
      found: 'the number 9007199254740993, which would be rounded to 9007199254740992',
      expected: 'the number in quotes, as a string: "9007199254740993"',
      isSyntax: false,
    });
  });

  it('rejects a key that one object has twice, however it is spelled', () => {
    expect(errorOf('{"a":{"x":1,"y":2},"b":{"y":1,"x":2,"\\u0079":3}}')).toMatchObject({
      pointer: '/b/y',
      found: 'the key "y" twice',
    });
    expect(errorOf('[{"x":1,"y":{"x":1,"y":2}},{"y":1,"x":2}]')).toBeUndefined();
  });

  it.each([
    ['{\n  "name": "Ada",\n}', 2, 16, 'a comma before `}`'],
    ['{\r\n  // who\r\n  "name": 1}', 2, 3, 'a comment'],
    ["{'name': 1}", 1, 2, "`'`"],
    ['{name: 1}', 1, 2, '`name`'],
    ['{“name”: 1}', 1, 2, 'a typographic quote (U+201C)'],
    ['{"name":\u00a01}', 1, 9, 'a no-break space (U+00A0)'],
    ['["C:\\Users"]', 1, 5, 'an unknown escape in a string'],
    ['["a\nb"]', 1, 4, 'a line break in a string'],
    ['[01234]', 1, 2, 'a number with a leading zero'],
    ['Here it is:\n```json\n{}\n```', 2, 1, 'a Markdown code fence'],
    ['{\n<<<<<<< HEAD\n"a": 1', 2, 1, 'the marker of a merge conflict'],
    ['[NaN]', 1, 2, '`NaN`'],
    ['{"a":1 "b":2}', 1, 8, '`"`'],
    ['{"a":[1', 1, 8, 'the end of the text'],
    ['', 1, 1, 'the end of the text'],
  ])('locates the syntax error in %j', (text, line, column, found) => {
    expect(errorOf(text)).toMatchObject({ line, column, found, isSyntax: true });
  });

  it('handles a million levels and a string of ten million escapes and letters', () => {
    expect(errorOf('['.repeat(1e6))).toMatchObject({ found: 'the end of the text' });
    expect(errorOf(`"${'abcdefgh\\n'.repeat(1e6)}"`)).toBeUndefined();
  });

  it('judges a short text as it judges the same text with padding', async () => {
    const number = fc.oneof(fc.bigInt(-(2n ** 70n), 2n ** 70n), fc.double()).map(String);
    const key = fc.constantFrom('a', 'b', '1', '__proto__');
    const member = fc.tuple(key, fc.oneof(number, fc.json({ maxDepth: 1 })));
    await fc.assert(
      fc.property(fc.array(member, { maxLength: 3 }), (members) => {
        const text = `{${members.map(([name, value]) => `"${name}":${value}`).join()}}`;
        expect(JSON.stringify(parseJson(text))).toBe(JSON.stringify(parseJson(text.padEnd(2_000))));
      }),
    );
  });

  it('agrees with JSON.parse about the syntax of damaged documents', async () => {
    const piece = fc.constantFrom(...'{}[]",:\\ \n-+.eE01u', 'null', '');
    const edits = fc.array(fc.tuple(fc.nat(), fc.nat(2), piece), { maxLength: 3 });
    await fc.assert(
      fc.property(fc.json(), edits, (json, changes) => {
        const text = changes.reduce((each, [place, length, insert]) => {
          const at = place % (each.length + 1);
          return each.slice(0, at) + insert + each.slice(at + length);
        }, json);
        const parsed = parseJson(text);
        if (parsed.ok) expect(parsed.value).toEqual(JSON.parse(text));
        else if (parsed.error.isSyntax) expect(() => JSON.parse(text)).toThrow(SyntaxError);
        else expect(changes).not.toEqual([]);
      }),
      { numRuns: fuzzRounds(2_000) },
    );
  });
});

describe('stringifyJson', () => {
  const cyclic: unknown[] = [];
  cyclic.push({ back: cyclic });

  it.each([
    [Number.NaN, '', 'NaN'],
    [1n, '', 'a bigint'],
    [() => 1, '', 'a function'],
    [new Map([[1, 2]]), '', 'an instance of Map'],
    [new Uint8Array(1), '', 'an instance of Uint8Array'],
    [new Error('x'), '', 'an instance of Error'],
    [new Date(Number.NaN), '', 'an invalid Date'],
    [cyclic, '/0/back', 'a cycle'],
  ])('rejects %s with its path', (value, below, found) => {
    expect(stringifyJson({ first: [{}], input: [{ ok: {} }, { value }] })).toEqual({
      ok: false,
      pointer: `/input/1/value${below}`,
      found,
    });
  });

  it('writes dates, class instances and shared objects as JSON.stringify does', () => {
    const shared = new (class Order {
      id = 7;
    })();
    const value = { at: new Date(0), twice: [shared, shared], none: undefined };
    expect(stringifyJson(value)).toEqual({ ok: true, text: JSON.stringify(value) });
  });
});
