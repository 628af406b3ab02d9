import { hash } from 'node:crypto';

/** Returns text that takes its full length in a journal. The same seed gives the same text. */
export const incompressible = (length: number, seed = ''): string =>
  hash('shake256', seed, { outputEncoding: 'base64', outputLength: length }).slice(0, length);
