import { EventEmitter } from 'node:events';
import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { decodeValue, encodeToolResult } from '../../../contracts/index.ts';

const stored = (value: unknown) => decodeValue(JSON.parse(JSON.stringify(encodeToolResult(value))));

class QueryResult {
  rows = [{ _meta: { at: new Date(1) }, bytes: Buffer.from([1]) }];
  _client = { password: 'secret' };
  _count = 1;
  parseRow = () => 0;
}
class Money {
  readonly #cents = 5n;
  get cents() {
    return this.#cents;
  }
  get rate() {
    throw new Error('not loaded');
  }
}
class Decimal {
  digits = [1, 5];
  toJSON = () => '1.5';
}
class Order {
  lines = [{ order: this }];
}
class Page {
  data = [1];
  hasMore = true;
  *[Symbol.iterator]() {
    yield* this.data;
  }
}
const shared = new Decimal();

it.each([
  [
    'the result of a query',
    new QueryResult(),
    {
      rows: [{ _meta: { at: new Date(1) }, bytes: new Uint8Array([1]) }],
      _client: '[not stored: a private field]',
      _count: 1,
    },
  ],
  ['getters', new Money(), { cents: 5n, rate: '[not stored: a property that threw]' }],
  [
    'toJSON',
    [shared, shared, new URL('file:///a'), { toJSON: () => 1 }],
    ['1.5', '1.5', 'file:///a', 1],
  ],
  ['a cycle', new Order(), { lines: [{ order: '[not stored: a cycle]' }] }],
  ['a page', new Page(), { data: [1], hasMore: true }],
  [
    'collections',
    [new Float32Array([0.5]), new Headers({ a: 'b' }), new Map([[1, new Set([shared])]])],
    [[0.5], [['a', 'b']], new Map([[1, new Set(['1.5'])]])],
  ],
  [
    'parts that are not data',
    [new WeakMap(), new EventEmitter(), Promise.resolve()],
    ['an instance of WeakMap', 'an instance of EventEmitter', 'a Promise that lacks an await'].map(
      (found) => `[not stored: ${found}]`,
    ),
  ],
  ['an error', new TypeError('no', { cause: shared }), new TypeError('no', { cause: '1.5' })],
])('stores %s', (_, value, expected) => {
  expect(stored(value)).toEqual(expected);
});

it('refuses a result that is not data at all', () => {
  for (const value of [() => 0, Readable.from([]), new Response('a').body, [1].values()])
    expect(() => encodeToolResult(value)).toThrow('cannot be stored');
});

it('gives up on a graph with too many paths', () => {
  const people = Array.from({ length: 30 }, () => ({ friends: [] as unknown[] }));
  for (const person of people) person.friends = [...people];
  expect(() => encodeToolResult(people)).toThrow('cycles');
});

it('keeps the status of a response, and says that its body is missing', () => {
  expect(encodeToolResult(new Response('a', { status: 201 }))).toEqual({
    ok: true,
    status: 201,
    statusText: '',
    body: '[not stored: the body of a Response]',
  });
});
