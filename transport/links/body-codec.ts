/**
 * The two encodings of message bodies. Threads of one process trust each other and share record
 * shapes. Nodes do not trust each other and validate everything they read.
 */
import { Packr, REUSE_BUFFER_MODE, Unpackr } from 'msgpackr';
import { LIMITS } from '../../contracts/index.ts';
import { decodeForeign, encodeForeign, foreignPackr } from '../codec/foreign-codec.ts';
import { fromPortable, type RefText, toPortable } from '../codec/foreign-value.ts';
import { calledData, escapeFragileText, isFragileKey, mayHoldFragileText } from './exact-text.ts';

/** A range of the writer's buffer. It is valid until the next write. */
export interface Written {
  bytes: Uint8Array;
  start: number;
  end: number;
  /** Whether the body contains actor refs that the reader must restore. */
  hasRefs: boolean;
}

export interface BodyWriter {
  readonly messageBytesMax: number;
  /** Whether frames leave the process. If so, they must contain no uninitialised memory. */
  readonly isForeign: boolean;
  /**
   * Encodes a value, reusing the same result object on every call.
   * @throws if the value cannot be serialised.
   */
  readonly write: (value: unknown) => Written;
  /** Returns the new record shapes that the reader needs for the last write, if there are any. */
  readonly newShapes: () => readonly (readonly string[])[] | undefined;
  /** Encodes a value without shared shapes, for the link's own control messages. */
  readonly writePlain: (value: unknown) => Written;
  /** Allows the writer to reuse the memory of a body that has been copied. */
  readonly release?: (body: Written) => void;
}

export interface BodyReader {
  /** Whether decoded values share no memory with the bytes that they were read from. */
  readonly copies?: boolean;
  /** @throws if the bytes are malformed or contain a forbidden value. */
  readonly read: (bytes: Uint8Array, start: number, end: number, hasRefs: boolean) => unknown;
  readonly readPlain: (bytes: Uint8Array, start: number, end: number) => unknown;
  readonly addShapes: (shapes: readonly (readonly string[])[]) => void;
}

/** Creates a writer and a reader for each link, because record shapes are per link. */
export interface BodyCodec {
  readonly writer: () => BodyWriter;
  readonly reader: () => BodyReader;
}

/** The most record shapes that a link shares. A body of any further shape carries it inline. */
const SHAPES_MAX = 256;

const functionRefused = {
  writeFunction: () => {
    throw new TypeError('a function cannot be sent to another thread');
  },
};
const plainPackr = Object.assign(
  new Packr({ useRecords: false, moreTypes: true }),
  functionRefused,
);
const plainUnpackr = new Unpackr({ useRecords: false, moreTypes: true, copyBuffers: true });

type Packed = Buffer & { readonly start?: number; readonly end?: number };
type Shapes = readonly (readonly string[])[] & { readonly sharedLength?: number };

type ShapeTable = { readonly _mergeStructures: (shapes: string[][]) => void };

const NO_BODY: Packed = Buffer.alloc(0);
const emptyRange = (): Written => ({ bytes: new Uint8Array(0), start: 0, end: 0, hasRefs: false });

function fill(written: Written, packed: Packed, hasRefs: boolean): Written {
  const { start = 0, end = packed.byteLength } = packed;
  written.bytes = packed;
  written.start = start;
  written.end = end;
  written.hasRefs = hasRefs;
  return written;
}

/**
 * All packers of a thread append to one buffer, and replace it when it is full. Only the last body
 * in it can be overwritten.
 */
function rewind(packr: Packr, { start, end }: Written): void {
  if (packr.position === end) packr.position = start;
}

class ThreadWriter implements BodyWriter {
  readonly messageBytesMax = LIMITS.messageBytes;
  readonly isForeign = false;
  readonly #packr: Packr;
  readonly #written = emptyRange();
  readonly #plain = emptyRange();
  #shapesSent = 0;
  #shapesChecked = 0;
  #sharesFragileKey = false;

  constructor() {
    const options = {
      useRecords: true,
      moreTypes: true,
      structures: [],
      maxSharedStructures: SHAPES_MAX,
      saveStructures: () => undefined,
    };
    this.#packr = Object.assign(new Packr(options), functionRefused);
  }

  write(value: unknown): Written {
    let written: Written;
    try {
      written = this.#pack(value);
    } catch (thrown) {
      if (!calledData(thrown)) throw thrown;
      return this.#pack(escapeFragileText(value));
    }
    const { bytes, start, end } = written;
    if (!this.#hasFragileShape() && !mayHoldFragileText(bytes as Buffer, start, end))
      return written;
    const escaped = escapeFragileText(value);
    return Object.is(escaped, value) ? written : this.#pack(escaped);
  }

  #pack(value: unknown): Written {
    return fill(this.#written, this.#packr.pack(value, REUSE_BUFFER_MODE) as Packed, false);
  }

  get #shapes(): Shapes {
    return (this.#packr as unknown as { readonly structures: Shapes }).structures;
  }

  /** The keys of a shared shape are not in the bytes of the bodies that use it. */
  #hasFragileShape(): boolean {
    const shapes = this.#shapes;
    for (; this.#shapesChecked < (shapes.sharedLength ?? 0); this.#shapesChecked++)
      this.#sharesFragileKey ||= shapes[this.#shapesChecked]?.some(isFragileKey) ?? false;
    return this.#sharesFragileKey;
  }

  newShapes(): readonly (readonly string[])[] | undefined {
    const shapes = this.#shapes;
    const known = shapes.sharedLength ?? 0;
    if (known <= this.#shapesSent) return undefined;
    const sent = this.#shapesSent;
    this.#shapesSent = known;
    return Array.from(shapes.slice(sent, known), (keys) => [...keys]);
  }

  writePlain(value: unknown): Written {
    return fill(this.#plain, plainPackr.pack(value) as Packed, false);
  }

  release(body: Written): void {
    rewind(this.#packr, body);
  }
}

class ThreadReader implements BodyReader {
  readonly copies = true;
  readonly #shapes: string[][] = [];
  readonly #unpackr = new Unpackr({
    useRecords: true,
    moreTypes: true,
    copyBuffers: true,
    structures: [],
  });
  readonly #place = { start: 0, end: 0 };

  read(bytes: Uint8Array, start: number, end: number): unknown {
    this.#place.start = start;
    this.#place.end = end;
    return this.#unpackr.unpack(bytes, this.#place);
  }

  readPlain(bytes: Uint8Array, start: number, end: number): unknown {
    return plainUnpackr.unpack(bytes, { start, end });
  }

  /**
   * msgpackr could ask for a shape when it meets one. It would then read the rest of the body from a
   * copy, and return its Buffers as plain Uint8Arrays.
   */
  addShapes(shapes: readonly (readonly string[])[]): void {
    this.#shapes.push(...shapes.map((keys) => [...keys]));
    (this.#unpackr as unknown as ShapeTable)._mergeStructures([...this.#shapes]);
  }
}

export const betweenThreads: BodyCodec = {
  writer: () => new ThreadWriter(),
  reader: () => new ThreadReader(),
};

class ForeignWriter implements BodyWriter {
  readonly messageBytesMax = LIMITS.peerMessageBytes;
  readonly isForeign = true;
  readonly #refs: RefText;
  readonly #written = emptyRange();
  readonly #plain = emptyRange();

  constructor(refs: RefText) {
    this.#refs = refs;
  }

  /** A message without a payload has an empty body. */
  write(value: unknown): Written {
    if (value === undefined) return fill(this.#written, NO_BODY, false);
    const portable = toPortable(value, this.#refs);
    const packed = foreignPackr.pack(portable.value, REUSE_BUFFER_MODE) as Packed;
    return fill(this.#written, packed, portable.hasRefs);
  }

  newShapes(): undefined {
    return undefined;
  }

  writePlain(value: unknown): Written {
    const portable = toPortable(value, this.#refs);
    return fill(this.#plain, encodeForeign(portable.value ?? null) as Packed, portable.hasRefs);
  }

  release(body: Written): void {
    if (body.bytes !== NO_BODY) rewind(foreignPackr, body);
  }
}

class ForeignReader implements BodyReader {
  readonly #refs: RefText;

  constructor(refs: RefText) {
    this.#refs = refs;
  }

  read(bytes: Uint8Array, start: number, end: number, hasRefs: boolean): unknown {
    if (start === end) return undefined;
    const value = decodeForeign(bytes, start, end);
    return hasRefs ? fromPortable(value, this.#refs) : value;
  }

  readPlain(bytes: Uint8Array, start: number, end: number): unknown {
    return fromPortable(decodeForeign(bytes, start, end), this.#refs);
  }

  addShapes(): void {
    throw new Error('shared record shapes are not allowed between nodes');
  }
}

/** The encoding for links to other nodes, which may be hostile. */
export const betweenNodes = (refs: RefText): BodyCodec => ({
  writer: () => new ForeignWriter(refs),
  reader: () => new ForeignReader(refs),
});
