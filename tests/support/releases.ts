/** Runs nodes of different releases on the same data directories. */
import fs from 'node:fs';
import { join } from 'node:path';
import { checkoutOf, installRelease } from '../../dev/bench/harness/earlier-release.ts';
import { finished, startSkein } from './skein-command.ts';
import { until } from './until.ts';

export const PREVIOUS = '454d930a';
export const START_MS = 150_000;

/** SKEIN_PREVIOUS_RELEASE names an installed checkout of that release. Without it, one is installed in the cache folder. */
export function previousRelease(): string {
  const given = process.env.SKEIN_PREVIOUS_RELEASE;
  if (given) return given;
  installRelease(PREVIOUS, () => undefined);
  return checkoutOf(PREVIOUS);
}

/** A data directory on which any release runs, as a pod's volume is. `releases` has the folder of each by its data format. */
export function machineAt(
  data: string,
  start: readonly string[],
  releases: Readonly<Record<number, string>>,
) {
  let running: { child; ended; release: number } | undefined;
  const run = (release: number, ...args: string[]) =>
    finished(startSkein(args, data, releases[release]));
  const stop = async () => {
    running?.child.kill('SIGTERM');
    await running?.ended;
  };
  return {
    data,
    stop,
    run,
    kill: (signal) => running?.child.kill(signal),
    skein: (...args: string[]) => run(running.release, ...args),
    /** Resolves once the node is ready, or with its output if it exits. */
    async switchTo(release: number) {
      await stop();
      const child = startSkein(start, data, releases[release]);
      running = { child, ended: finished(child), release };
      const isReady = async () => (await run(release, 'status', '--wait', '5s')).code === 0;
      await until(`${data} is ready`, async () => child.exitCode !== null || isReady(), START_MS);
      return child.exitCode === null ? undefined : running.ended;
    },
    format: () => JSON.parse(fs.readFileSync(join(data, 'format.json'), 'utf8')).format,
  };
}
