/** Carries a worker's byte stream over a WebSocket, which proxies and load balancers can forward. */
import { type Duplex, Transform } from 'node:stream';

/** No side has to buffer more than this of a message that it has not asked for. */
export const CHUNK_BYTES = 64 * 1024;

/** Returns a stream that splits what is written to it into chunks that fit into one WebSocket message. */
export const chunked = (): Duplex =>
  new Transform({
    readableObjectMode: true,
    transform(bytes: Buffer, _encoding, done) {
      for (let at = 0; at < bytes.byteLength; at += CHUNK_BYTES)
        this.push(bytes.subarray(at, at + CHUNK_BYTES));
      done();
    },
  });
