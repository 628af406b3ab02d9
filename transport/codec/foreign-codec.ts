/**
 * The msgpack codec for other nodes: core types only, with no extensions or shared shapes. Decoding
 * validates every element.
 */
import { Packr } from 'msgpackr';
import { ForeignReader } from './foreign-reader.ts';

/**
 * `variableMapSize` gives the shortest headers. Disabling records and `moreTypes` restricts the
 * output to core msgpack. Only plain data is encoded, in which `toJSON` is an ordinary key.
 */
export const foreignPackr = new Packr({
  useRecords: false,
  moreTypes: false,
  variableMapSize: true,
  useToJSON: false,
});

const reader = new ForeignReader();

/** Encodes a value that is already portable (see `toPortable`). */
export const encodeForeign = (value: unknown): Buffer => foreignPackr.pack(value);

/**
 * Decodes the bytes from `start` to `end`.
 * @throws unless they hold exactly one allowed value.
 */
export const decodeForeign = (bytes: Uint8Array, start = 0, end = bytes.byteLength): unknown =>
  reader.read(bytes, start, end);
