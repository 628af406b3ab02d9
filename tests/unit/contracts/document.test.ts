import { expect, it } from 'vitest';
import { readDocument } from '../../../contracts/schemas.ts';
import { FULL } from '../../support/tiers.ts';

const any = (value: unknown) => ({ ok: true, value }) as const;

it('nesting that would stall the parser is rejected before parsing', () => {
  for (const text of ['['.repeat(1_000_000), '{"a":'.repeat(200_000)])
    expect(readDocument(text, any)).toMatchObject({
      ok: false,
      error: { found: expect.stringContaining('nested') },
    });
});

it('closed brackets do not count towards the depth', () => {
  const text = `[${'[],'.repeat(2_000)}[]]`;
  expect(readDocument(text, any)).toMatchObject({ ok: true });
});

it('a duplicate key is rejected with its line, however it is spelled', () => {
  for (const text of ['a: 1\nb: 2\na: 3', '{"a":1,\n"b":2,\n"\\u0061":3}', 'b:\n  x: 1\n  "x": 2'])
    expect(readDocument(text, any)).toMatchObject({
      ok: false,
      error: { line: 3, expected: 'unique keys' },
    });
  expect(readDocument('a: { x: 1 }\nb: { x: 1 }', any)).toMatchObject({ ok: true });
});

it('100,000 keys are parsed in linear time', FULL, () => {
  const text = `{${Array.from({ length: 100_000 }, (_, at) => `"k${at}":${at}`).join()}}`;
  expect(readDocument(text, any)).toMatchObject({ ok: true });
});

it('at most 100 aliases are resolved', () => {
  const of = (count: number) => `a: &a x\nb:\n${'  - *a\n'.repeat(count)}`;
  expect(readDocument(of(99), any)).toMatchObject({ ok: true });
  expect(readDocument(of(101), any)).toMatchObject({
    ok: false,
    error: { line: 103, expected: 'at most 100' },
  });
});
