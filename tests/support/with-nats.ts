/**
 * NATS tests are skipped and listed if nats-server is missing and Debian's package tools cannot
 * fetch it.
 */
import { describe, it } from 'vitest';
import { findProgram } from '../../host/index.ts';

const { ok: hasNats } = await findProgram({
  program: 'nats-server',
  debianPackage: 'nats-server',
});

export const withNats = { describe: describe.skipIf(!hasNats), it: it.skipIf(!hasNats) };
