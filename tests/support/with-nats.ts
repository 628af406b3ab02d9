/**
 * NATS tests are skipped and listed if nats-server is missing and Debian's package tools cannot
 * fetch it.
 */
import { execFileSync } from 'node:child_process';
import { describe, it } from 'vitest';
import { NATS_VERSIONS } from '../../contracts/index.ts';
import { findProgram } from '../../host/index.ts';
import { isNatsOlder } from '../../transport/nats/versions.ts';

const found = await findProgram({
  program: 'nats-server',
  debianPackage: 'nats-server',
});

export const withNats = { describe: describe.skipIf(!found.ok), it: it.skipIf(!found.ok) };

/**
 * On an unsafe server, a leader that was partitioned keeps its uncommitted writes in the place of
 * acknowledged ones. No client can prevent that, so the tests of it are skipped there.
 */
export const isNatsUnsafe = (): boolean =>
  found.ok &&
  isNatsOlder(execFileSync(found.value, ['--version']).toString(), NATS_VERSIONS.atomicWrites);
