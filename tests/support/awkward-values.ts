/** The source text of values that are hard to print, and how each is printed. */

const CYCLE = '(() => { const a = { id: 1 }; a.self = a; return a; })()';
const REVOKED =
  '(() => { const made = Proxy.revocable({}, {}); made.revoke(); return made.proxy; })()';

/** Each value as a field of a log line. */
export const LOGGED: readonly (readonly [source: string, printed: unknown])[] = [
  ['2n ** 64n', '18446744073709551616'],
  [CYCLE, { id: 1, self: '[Circular]' }],
  ["[Symbol('s'), NaN, undefined, function f() {}]", ['Symbol(s)', 'NaN', null, '[Function f]']],
  ['({ get a() { throw 1; } })', { a: '[Getter]' }],
  ['({ toJSON() { throw 1; } })', '[Unreadable]'],
  ['new Proxy({}, { ownKeys() { throw 1; } })', '[Unreadable]'],
  [REVOKED, '[Unreadable]'],
  ["[new Date(0), new Map([['a', new Set([1])]])]", ['1970-01-01T00:00:00.000Z', [['a', [1]]]]],
  ['new Uint8Array(1e6)', '[1000000 bytes]'],
  ["'x'.repeat(1e6)", `${'x'.repeat(1_900)}… (1000000 characters)`],
  ["({ '\\ud800': 'a\\udfff' })", { '\ufffd': 'a\ufffd' }],
  [`JSON.parse('{"__proto__":1}')`, { '[__proto__]': 1 }],
  ["new Error('a', { cause: 1n })", { name: 'Error', message: 'a', cause: '1' }],
];

/** Each value as it follows `threw` in an error message. */
export const THROWN: readonly (readonly [source: string, printed: string])[] = [
  [
    "new Error('a', { cause: new TypeError('b', { cause: 'c' }) })",
    'Error: a; caused by TypeError: b; caused by c',
  ],
  [
    "new AggregateError([Object.assign(new Error('a'), { code: 'E1' }), 2n], 'all')",
    'AggregateError: all [Error: a {"code":"E1"}; 2]',
  ],
  [
    "(() => { const e = new Error('a'); e.cause = e; return e; })()",
    'Error: a; caused by [Circular]',
  ],
  [
    "Object.assign(new Error('a'), { headers: { Authorization: 'Bearer x' }, _header: 'x' })",
    'Error: a {"headers":{"Authorization":"[secret]"}}',
  ],
  ["Object.defineProperty(new Error('a'), 'cause', { get() { throw 1; } })", 'Error: a'],
  ["{ message: 'no row', code: 42n }", 'object: no row {"code":"42"}'],
  [CYCLE, 'object: {"id":1,"self":"[Circular]"}'],
  [REVOKED, 'object: [Proxy]'],
  ['[1, 2]', 'object: [1,2]'],
  ['{}', 'object: {}'],
  ['null', 'object: null'],
  ['undefined', 'undefined: undefined'],
  ["Symbol('s')", 'symbol: Symbol(s)'],
];
