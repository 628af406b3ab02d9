/** Keeps an old nats-server away from JetStream files that it would corrupt. */
// A named import of `globSync` would fail on Node 20 before `bin/check-node.js` could explain why.
import fs from 'node:fs';
import { type Failure, failure, NATS_VERSIONS } from '../../contracts/index.ts';
import { runProgram } from '../../host/index.ts';
import { isNatsOlder } from './versions.ts';

/** Only nats-server 2.10 and newer write this file. */
const NEWER_STORAGE = 'jetstream/jetstream/*/streams/*/msgs/index.db';
const VERSION_MS = 10_000;

/** Returns the version of a nats-server executable, or an empty string if it does not tell. */
export async function natsVersionOf(program: string): Promise<string> {
  const run = { file: program, args: ['--version'], cwd: '.', timeoutMs: VERSION_MS };
  return /\d+\.\d+\.\d+/.exec((await runProgram(run)).output)?.[0] ?? '';
}

/**
 * Returns NATS_FAILED if `program` is too old for the files in `dataDir`. That happens unnoticed
 * when another `PATH` finds another server.
 */
export async function refuseDowngrade(
  program: string,
  dataDir: string,
): Promise<Failure | undefined> {
  if (fs.globSync(NEWER_STORAGE, { cwd: dataDir }).length === 0) return undefined;
  const version = await natsVersionOf(program);
  if (!isNatsOlder(version, NATS_VERSIONS.readsNewerStorage)) return undefined;
  const reason = `${program} is version ${version}, which would corrupt the data that a newer nats-server has written to ${dataDir}; put that server first on the PATH`;
  return failure('NATS_FAILED', { reason });
}
