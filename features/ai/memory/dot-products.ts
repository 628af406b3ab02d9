/**
 * Computes dot products with WebAssembly SIMD instructions, which Node.js has on every platform.
 * A JavaScript loop is too slow for a scan of 100,000 vectors.
 */

/** The length of a row must be a multiple of this, because the inner loop takes as many bytes. */
export const STRIDE = 32;

/** The layout of the module's memory: the query, the results, and a copy of some rows. */
const PAGE = 65_536;
const [RESULTS_AT, ROWS_AT, ROWS_BYTES, PAGES] = [PAGE, 2 * PAGE, 2 * PAGE, 4];

// The encodings are those of https://webassembly.github.io/spec/core/binary/.
const [I32, V128] = [0x7f, 0x7b];
const get = (local: number): number[] => [0x20, local];
const set = (local: number): number[] => [0x21, local];
const tee = (local: number): number[] => [0x22, local];
/** The value must be below 64. */
const constant = (value: number): number[] => [0x41, value];
const loop = (...body: number[][]): number[] => [0x03, 0x40, ...body.flat(), 0x0b];
const lane = (at: number): number[] => [0xfd, 0x1b, at];
const load8Bytes = (offset: number): number[] => [0xfd, 0x01, 0, offset];
const load8Shorts = (offset: number): number[] => [0xfd, 0x00, 0, offset];
/** Prefixes the length, as two bytes of LEB128. */
const sized = (...content: number[]): number[] => [
  0x80 | (content.length & 0x7f),
  content.length >> 7,
  ...content,
];
const ADD = [0x6a];
const STORE = [0x36, 0, 0];
const REPEAT_IF_LESS = [0x49, 0x0d, 0];
const SPLAT = [0xfd, 0x11];
const DOT_PAIRS = [0xfd, 0xba, 0x01];
const ADD_LANES = [0xfd, 0xae, 0x01];

/** The function's four parameters and two local variables. */
const [ROW, END, WIDTH, RESULT, AT, SUM] = [0, 1, 2, 3, 4, 5];
const EACH_ROW = loop(
  [constant(0), tee(AT), SPLAT, set(SUM)].flat(),
  loop(
    ...[0, 8, 16, 24].flatMap((offset) => [
      [get(ROW), get(AT), ADD, load8Bytes(offset)].flat(),
      [get(AT), get(AT), ADD, load8Shorts(2 * offset), DOT_PAIRS].flat(),
    ]),
    [ADD_LANES, ADD_LANES, ADD_LANES, get(SUM), ADD_LANES, set(SUM)].flat(),
    [get(AT), constant(STRIDE), ADD, tee(AT), get(WIDTH), REPEAT_IF_LESS].flat(),
  ),
  [get(RESULT), ...[0, 1, 2, 3].flatMap((at) => [get(SUM), lane(at)]), ADD, ADD, ADD, STORE].flat(),
  [get(RESULT), constant(4), ADD, set(RESULT)].flat(),
  [get(ROW), get(WIDTH), ADD, tee(ROW), get(END), REPEAT_IF_LESS].flat(),
);
const named = (name: string): number[] => sized(...Buffer.from(name));
const MODULE = [
  [0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0],
  // The sections are types, functions, memories, exports and code.
  [1, ...sized(1, 0x60, ...sized(I32, I32, I32, I32), 0)],
  [3, ...sized(1, 0)],
  [5, ...sized(1, 0, PAGES)],
  [7, ...sized(2, ...named('scan'), 0, 0, ...named('memory'), 2, 0)],
  [10, ...sized(1, ...sized(2, 1, I32, 1, V128, ...EACH_ROW, 0x0b))],
].flat();

interface Kernel {
  readonly scan: (row: number, end: number, width: number, result: number) => void;
  readonly memory: { readonly buffer: ArrayBuffer };
}
/** Node's type declarations lack this global. */
declare const WebAssembly: {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: Kernel };
};
let kernel: Kernel | undefined;

/** Multiplies `query` with each row of its length in `rows`. Every product must fit in 32 bits. */
export function dotProducts(query: Int16Array, rows: Int8Array): Int32Array {
  kernel ??= new WebAssembly.Instance(new WebAssembly.Module(Uint8Array.from(MODULE))).exports;
  const { buffer } = kernel.memory;
  const width = query.length;
  new Int16Array(buffer, 0, RESULTS_AT / 2).set(query);
  const products = new Int32Array(rows.length / width);
  const atOnce = Math.floor(ROWS_BYTES / width);
  for (let first = 0; first < products.length; first += atOnce) {
    const some = rows.subarray(first * width, (first + atOnce) * width);
    new Int8Array(buffer, ROWS_AT).set(some);
    kernel.scan(ROWS_AT, ROWS_AT + some.length, width, RESULTS_AT);
    products.set(new Int32Array(buffer, RESULTS_AT, some.length / width), first);
  }
  return products;
}
