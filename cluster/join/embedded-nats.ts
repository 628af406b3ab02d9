/**
 * The managed nats-server of a node or group that has no NATS URL configured. It exits with the
 * process that started it, or after the last of its `dependents`.
 */

import { statfs } from 'node:fs/promises';
import { resolve } from 'node:path';
import {
  BUCKETS,
  failure,
  type Log,
  NATS_VERSIONS,
  PACKAGES_BUCKET,
  type Result,
  success,
} from '../../contracts/index.ts';
import { findProgram, readGreeting, realPorts, realProcesses } from '../../host/index.ts';
import {
  applyStorageBudget,
  liftHistoryLimits,
  openJetStreamObjects,
  openJetStreamState,
} from '../../store/index.ts';
import {
  adminSeedOf,
  dialNats,
  isNatsOlder,
  type NatsServer,
  natsVersionOf,
  type ServerAccess,
  startNatsServer,
} from '../../transport/index.ts';
import { openLogStreams } from './cluster-logs.ts';
import { chosenLimits, type StorageSizes } from './storage-settings.ts';

const ENSURE_INTERVAL_MS = 10_000;
const FREE_BYTES_MIN = 1024 * 1024;

/** The settings of the managed server. */
export interface EmbeddedNatsOptions extends StorageSizes {
  readonly natsSync?: 'always' | 'periodic' | undefined;
  /** Returns whether the previous release may still return. */
  readonly isUpgrading?: () => boolean;
  readonly dependents?: (() => readonly number[]) | undefined;
}

/**
 * Starts a server that admits only the members in `access`, and creates the shared buckets, which
 * members cannot create themselves. Fails with PROGRAM_MISSING, NATS_FAILED or FILE_UNWRITABLE.
 */
export async function startEmbeddedNats(
  dataDir: string,
  access: ServerAccess,
  log: Log,
  options: EmbeddedNatsOptions = {},
): Promise<Result<NatsServer>> {
  const found = await findProgram({ program: 'nats-server', debianPackage: 'nats-server' });
  if (!found.ok) return found;
  const syncsAlways = await canSync(found.value, options, log);
  if (!syncsAlways.ok) return syncsAlways;
  const isAlive = async (host: string, port: number): Promise<boolean> => {
    const greeting = await readGreeting({ host, port });
    return greeting.ok && greeting.value.line !== undefined;
  };
  const { clock, timers, random } = realPorts;
  const server = await startNatsServer({
    clock,
    timers,
    random,
    processes: realProcesses,
    program: found.value,
    dataDir: resolve(dataDir, 'nats'),
    access,
    log,
    isAlive,
    syncsAlways: syncsAlways.value,
    dependents: options.dependents,
  });
  if (!server.ok) return server;
  let isClosed = false;
  let hasSucceeded = false;
  let failures = 0;
  /**
   * Runs periodically, because a full disk may have space later, and a compromised member may find
   * a way to delete a bucket.
   */
  const ensureBuckets = async (): Promise<void> => {
    const made = await createBuckets(server.value.url, access, log, options);
    hasSucceeded ||= made.ok;
    failures = made.ok ? 0 : failures + 1;
    if (!made.ok && failures === 1 && !isClosed)
      log.warn('shared buckets could not be created; will retry', { error: made.error });
    // Once its disk has been full, the server rejects writes until it restarts, even if space is
    // freed.
    if (failures >= 2 && hasSucceeded && !isClosed && (await hasFreeSpace(dataDir))) {
      log.error('nats-server rejects writes despite free disk space; restarting it');
      hasSucceeded = false;
      server.value.restart();
    }
    if (!isClosed) timers.after(ENSURE_INTERVAL_MS, ensureBuckets);
  };
  await ensureBuckets();
  return success({
    ...server.value,
    close: () => {
      isClosed = true;
      return server.value.close();
    },
  });
}

/** A server that is too old is refused only if the operator has asked for syncing. */
async function canSync(
  program: string,
  { natsSync }: EmbeddedNatsOptions,
  log: Log,
): Promise<Result<boolean>> {
  if (natsSync === 'periodic') return success(false);
  const version = await natsVersionOf(program);
  if (!isNatsOlder(version, NATS_VERSIONS.syncInterval)) return success(true);
  const reason = `nats-server ${version} cannot sync before it acknowledges, so a power loss can lose 2 minutes of writes. Install ${NATS_VERSIONS.supported} or newer, or accept that with --nats-sync periodic`;
  if (natsSync === 'always') return failure('NATS_FAILED', { reason });
  log.warn(reason);
  return success(false);
}

const hasFreeSpace = async (folder: string): Promise<boolean> => {
  const disk = await statfs(folder).catch(() => undefined);
  return disk !== undefined && disk.bavail * disk.bsize >= FREE_BYTES_MIN;
};

async function createBuckets(
  url: string,
  access: ServerAccess,
  log: Log,
  options: EmbeddedNatsOptions,
): Promise<Result<unknown>> {
  const { cluster } = access;
  const keySeed = adminSeedOf(access);
  const nats = await dialNats({ url, keySeed, name: 'keeper', log, isSecond: true });
  if (!nats.ok) return nats;
  const { timers } = realPorts;
  const opening = { nats: nats.value, timers, log, cluster };
  const budget = await applyStorageBudget({ ...opening, chosen: chosenLimits(options) });
  const made: Result<unknown>[] = await Promise.all([
    ...Object.values(BUCKETS).map((name) => openJetStreamState({ ...opening, name })),
    openJetStreamObjects({ ...opening, name: PACKAGES_BUCKET }),
    openLogStreams(opening),
  ]);
  if (!options.isUpgrading?.()) made.push(await liftHistoryLimits(nats.value, cluster));
  await nats.value.close();
  return made.find(({ ok }) => !ok) ?? budget;
}
