/**
 * Exact nearest-neighbour search. A fast scan of vectors with one byte per component gives an upper
 * bound for each similarity, and only the vectors that could be among the best are compared in full.
 */
import { dotProducts, STRIDE } from './dot-products.ts';

interface Row {
  readonly id: string;
  /** The vector, unless quantising has left it unchanged. */
  readonly exact: Float32Array | undefined;
}

export interface Neighbour {
  readonly id: string;
  readonly score: number;
}

/** A query is scaled to this norm, so that its components fit in 16 bits and products in 32. */
const QUERY_NORM = 32_767;

/** Holds vectors of one length. */
export class VectorTable {
  readonly #width: number;
  readonly #rows: Row[] = [];
  readonly #places = new Map<string, number>();
  // The scan reads the next two for every row, which is faster from arrays of numbers.
  /** The norm of each quantised vector. */
  readonly #norms: number[] = [];
  /** The most by which quantising can have changed a cosine of each vector. */
  readonly #errors: number[] = [];
  #bytes = new Int8Array(0);

  constructor(dimensions: number) {
    this.#width = Math.ceil(dimensions / STRIDE) * STRIDE;
  }

  /** The ID must not be in the table. */
  add(id: string, vector: Int8Array | Float32Array): void {
    const at = this.#rows.length * this.#width;
    if (at === this.#bytes.length) {
      const larger = new Int8Array(2 * at || this.#width);
      larger.set(this.#bytes);
      this.#bytes = larger;
    }
    const exact = vector instanceof Float32Array ? vector : undefined;
    const packed = exact ? packedVector(exact) : vector;
    this.#bytes.fill(0, at, at + this.#width).set(packed, at);
    // This is the distance between the two vectors when both are scaled to a norm of 1.
    const error = exact ? Math.sqrt(Math.max(0, 2 - 2 * cosine(exact, packed))) : 0;
    this.#places.set(id, this.#rows.length);
    this.#rows.push({ id, exact });
    this.#norms.push(normOf(packed));
    this.#errors.push(error);
  }

  /** Moves the last row into the gap. */
  delete(id: string): void {
    const place = this.#places.get(id);
    if (place === undefined) return;
    this.#places.delete(id);
    const last = this.#rows.pop() as Row;
    const [norm = 1, error = 0] = [this.#norms.pop(), this.#errors.pop()];
    if (last.id === id) return;
    this.#bytes.set(this.#bytesAt(this.#rows.length), place * this.#width);
    this.#rows[place] = last;
    this.#norms[place] = norm;
    this.#errors[place] = error;
    this.#places.set(last.id, place);
  }

  /** Returns the accepted vectors by descending cosine similarity, and equal ones by ID. */
  nearest(query: ArrayLike<number>, limit: number, accepts: (id: string) => boolean): Neighbour[] {
    const scale = QUERY_NORM / normOf(query);
    const rounded = new Int16Array(this.#width);
    rounded.set(Array.from(query, (value) => Math.round(value * scale)));
    const queryError = Math.sqrt(this.#width) / QUERY_NORM;
    const products = dotProducts(rounded, this.#bytes.subarray(0, this.#rows.length * this.#width));
    // The lower bounds of the best rows so far, in descending order.
    const bounds: number[] = [];
    const candidates: { readonly place: number; readonly most: number }[] = [];
    let least = Number.NEGATIVE_INFINITY;
    for (let place = 0; place < products.length; place++) {
      const estimate = (products[place] as number) / ((this.#norms[place] as number) * QUERY_NORM);
      const error = (this.#errors[place] as number) + queryError;
      if (estimate + error < least || !accepts((this.#rows[place] as Row).id)) continue;
      candidates.push({ place, most: estimate + error });
      insertInOrder(bounds, estimate - error, limit);
      least = bounds[limit - 1] ?? least;
    }
    return candidates
      .filter(({ most }) => most >= least)
      .map(({ place }) => {
        const { id, exact } = this.#rows[place] as Row;
        return { id, score: cosine(query, exact ?? this.#bytesAt(place)) };
      })
      .sort((one, other) => other.score - one.score || (one.id < other.id ? -1 : 1))
      .slice(0, limit);
  }

  #bytesAt(place: number): Int8Array {
    return this.#bytes.subarray(place * this.#width, (place + 1) * this.#width);
  }
}

/** Keeps the `limit` largest numbers, in descending order. */
function insertInOrder(numbers: number[], value: number, limit: number): void {
  let at = numbers.length;
  for (; at > 0 && (numbers[at - 1] as number) < value; at--)
    if (at < limit) numbers[at] = numbers[at - 1] as number;
  if (at < limit) numbers[at] = value;
}

/** `other` may be longer if it is padded with zeros. */
export function cosine(one: ArrayLike<number>, other: ArrayLike<number>): number {
  let [product, left, right] = [0, 0, 0];
  for (let at = 0; at < one.length; at++) {
    const a = one[at] as number;
    const b = other[at] as number;
    product += a * b;
    left += a * a;
    right += b * b;
  }
  return product / (Math.sqrt(left * right) || 1);
}

/** Returns 1 for a vector of zeros, so that the result can be a divisor. */
function normOf(vector: ArrayLike<number>): number {
  let sum = 0;
  for (let at = 0; at < vector.length; at++) sum += (vector[at] as number) * (vector[at] as number);
  return Math.sqrt(sum) || 1;
}

/** Quantises a vector to one byte per component, and pads it to a multiple of four. */
export function packedVector(vector: ArrayLike<number>): Int8Array {
  const packed = new Int8Array(Math.ceil(vector.length / 4) * 4);
  let most = 0;
  for (let at = 0; at < vector.length; at++) most = Math.max(most, Math.abs(vector[at] as number));
  for (let at = 0; at < vector.length; at++)
    packed[at] = Math.round(((vector[at] as number) * 127) / (most || 1));
  return packed;
}
