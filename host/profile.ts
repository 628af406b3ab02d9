/** Profiles of the thread that asks for them, as files that browsers and editors open. */
import { closeSync, openSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { writeHeapSnapshot } from 'node:v8';
import { sleep, type Timers } from '../contracts/index.ts';

/** `cpu`: where the time of `forMs` goes. `heap`: what is in memory now; the thread stands still meanwhile. */
export type ProfileKind =
  | { readonly kind: 'cpu'; readonly forMs: number }
  | { readonly kind: 'heap' };

/** For its owner alone: a heap has all that the node knows. @throws when the file is there already, or cannot be written */
export async function writeProfile(wish: ProfileKind, file: string, timers: Timers): Promise<void> {
  closeSync(openSync(file, 'wx', 0o600));
  if (wish.kind === 'heap') return void writeHeapSnapshot(file);
  const session = new Session();
  session.connect();
  try {
    await session.post('Profiler.enable');
    await session.post('Profiler.start');
    await sleep(timers, wish.forMs);
    const { profile } = await session.post('Profiler.stop');
    writeFileSync(file, JSON.stringify(profile));
  } finally {
    session.disconnect();
  }
}
