/**
 * Nodes compress deployments on the thread pool, which would finish at a different virtual time in each
 * execution. Every seed converts the same few deployments, so the results are also remembered.
 */
import { hash } from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import zlib, { type BrotliOptions } from 'node:zlib';
import { keepNewest } from '../../contracts/index.ts';

const RESULTS_MAX = 100;

function withCallback(convert: typeof zlib.brotliCompressSync) {
  const results = new Map<string, Buffer>();
  return (
    input: string | Buffer,
    options: BrotliOptions,
    done: (error: null, output: Buffer) => void,
  ): void => {
    const key = hash('sha1', input);
    const output = results.get(key) ?? convert(input, options);
    keepNewest(results, key, output, RESULTS_MAX);
    done(null, output);
  };
}

const SYNCHRONOUS = {
  brotliCompress: withCallback(zlib.brotliCompressSync),
  brotliDecompress: withCallback(zlib.brotliDecompressSync),
};

/** Replaces the two functions until the returned object is disposed of. */
export function installSynchronousBrotli(): Disposable {
  const { brotliCompress, brotliDecompress } = zlib;
  const install = (functions: object): void => {
    Object.assign(zlib, functions);
    syncBuiltinESMExports();
  };
  install(SYNCHRONOUS);
  return { [Symbol.dispose]: () => install({ brotliCompress, brotliDecompress }) };
}
