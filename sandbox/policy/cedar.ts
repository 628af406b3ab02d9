/**
 * Loads Cedar lazily, because its WebAssembly costs about 40 ms and 10 MiB and most commands never
 * need it. Loading is synchronous so that a decision in the simulator never waits for I/O.
 */
import { createRequire } from 'node:module';
import type * as Cedar from '@cedar-policy/cedar-wasm/nodejs';

let loaded: typeof Cedar | undefined;

/** @throws if the package is missing or damaged */
export function cedar(): typeof Cedar {
  loaded ??= createRequire(import.meta.url)('@cedar-policy/cedar-wasm/nodejs') as typeof Cedar;
  return loaded;
}
