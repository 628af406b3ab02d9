/** Decides how many inputs of workflows travel to the sandbox together. */
import type { Activation } from '../../contracts/index.ts';
import type { CallContract } from '../resources.ts';

const BATCH_BYTES_MAX = 4 * 1024 * 1024;
/** The timestamp and the punctuation around one input. */
const FRAMING_BYTES = 32;

/** Returns the size of one input within the JSON of a batch. */
export const bytesInBatch = ([, json]: Activation['inputs'][number]): number =>
  Buffer.byteLength(JSON.stringify(json)) + FRAMING_BYTES;

/**
 * Returns the size at which a batch is full. A batch is the input of one sandbox call, so it stays
 * well within `inputBytes`, which then limits only a single input.
 */
export const batchBytesOf = ({ resources }: CallContract): number =>
  Math.min(resources.inputBytes / 2, BATCH_BYTES_MAX);
