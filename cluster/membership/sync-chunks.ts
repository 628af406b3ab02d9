/**
 * Splits a sync into chunks that each fit in a packet. Claims about a member follow its own
 * statement.
 */
import { LIMITS } from '../../contracts/index.ts';
import type { Statement } from './statement.ts';

export const STATEMENTS_PER_SYNC = 200;
const CHUNK_BYTES = LIMITS.packetBytes / 2;

/** `all` has one group of statements per member. A group is never split. */
export function syncChunks(all: readonly (readonly Statement[])[]): readonly Statement[][] {
  const chunks: Statement[][] = [];
  let chunk: Statement[] = [];
  let chunkBytes = 0;
  for (const statements of all) {
    const sizeBytes = statements.reduce((sum, { bytes }) => sum + bytes.byteLength, 0);
    const isFull =
      chunk.length + statements.length > STATEMENTS_PER_SYNC ||
      chunkBytes + sizeBytes > CHUNK_BYTES;
    if (isFull && chunk.length > 0) {
      chunks.push(chunk);
      chunk = [];
      chunkBytes = 0;
    }
    chunk.push(...statements);
    chunkBytes += sizeBytes;
  }
  chunks.push(chunk);
  return chunks;
}
