/** Nodes compress deployments on the thread pool, which would finish at a different virtual time in each execution. */
import { syncBuiltinESMExports } from 'node:module';
import zlib, { type BrotliOptions, type InputType } from 'node:zlib';

const withCallback =
  (convert: typeof zlib.brotliCompressSync) =>
  (input: InputType, options: BrotliOptions, done: (error: null, output: Buffer) => void): void =>
    done(null, convert(input, options));

export async function withSynchronousBrotli<T>(act: () => Promise<T>): Promise<T> {
  const { brotliCompress, brotliDecompress } = zlib;
  const install = (functions: object): void => {
    Object.assign(zlib, functions);
    syncBuiltinESMExports();
  };
  install({
    brotliCompress: withCallback(zlib.brotliCompressSync),
    brotliDecompress: withCallback(zlib.brotliDecompressSync),
  });
  try {
    return await act();
  } finally {
    install({ brotliCompress, brotliDecompress });
  }
}
