/** Erases lines of log files in place, so that the threads which append and the cursors of readers are unaffected. */
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { filesIn, parsed } from './log-files.ts';
import type { LogLine } from './log-line.ts';

type Matches = (line: LogLine & Readonly<Record<string, unknown>>) => boolean;

const CHUNK_BYTES = 262_144;

/**
 * Overwrites the matching lines with spaces, which readers skip.
 * @throws file system errors
 */
export async function eraseLogLines(folder: string, matches: Matches): Promise<void> {
  for (const name of filesIn(folder)) await eraseIn(join(folder, name), matches);
}

async function eraseIn(path: string, matches: Matches): Promise<void> {
  await using file = await open(path, 'r+');
  const { size } = await file.stat();
  for (let offset = 0, length = CHUNK_BYTES; offset < size;) {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, offset);
    const lines = buffer.subarray(0, buffer.lastIndexOf('\n') + 1);
    if (blank(lines, matches)) {
      await file.write(lines, 0, lines.length, offset);
      await file.datasync();
    }
    if (bytesRead < length) return;
    offset += lines.length;
    if (lines.length === 0) length *= 2;
  }
}

/** Returns whether any line has matched. */
function blank(lines: Buffer, matches: Matches): boolean {
  let hasMatched = false;
  for (let start = 0; start < lines.length;) {
    const end = lines.indexOf('\n', start);
    const text = lines.toString('utf8', start, end);
    const line = text.startsWith('{') && parsed(text);
    if (line && matches(line)) {
      lines.fill(' ', start, end);
      hasMatched = true;
    }
    start = end + 1;
  }
  return hasMatched;
}
