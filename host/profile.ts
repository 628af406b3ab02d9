/**
 * Writes CPU profiles and heap snapshots of the calling thread, in formats that browsers and
 * editors open.
 */
import { closeSync, openSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { writeHeapSnapshot } from 'node:v8';
import { sleep, type Timers } from '../contracts/index.ts';

/** `cpu` samples for `forMs`. `heap` takes a snapshot, which blocks the thread. */
export type ProfileKind =
  { readonly kind: 'cpu'; readonly forMs: number } | { readonly kind: 'heap' };

/**
 * Writes a profile that only its owner can read, because a heap contains the node's secrets.
 * @throws if the file exists or cannot be written
 */
export async function writeProfile(
  request: ProfileKind,
  file: string,
  timers: Timers,
): Promise<void> {
  closeSync(openSync(file, 'wx', 0o600));
  if (request.kind === 'heap') return void writeHeapSnapshot(file);
  const session = new Session();
  session.connect();
  try {
    await session.post('Profiler.enable');
    await session.post('Profiler.start');
    await sleep(timers, request.forMs);
    const { profile } = await session.post('Profiler.stop');
    writeFileSync(file, JSON.stringify(profile));
  } finally {
    session.disconnect();
  }
}
