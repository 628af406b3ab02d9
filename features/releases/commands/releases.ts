/**
 * `skein self verify` checks a release against its signature. `skein upgrade` moves a running group
 * to another release.
 */

import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { ControlClient } from '../../../api/control/client.ts';
import { clientWithFallback } from '../../../api/control/fallback-client.ts';
import * as installer from '../../../bin/install.mjs';
import {
  bold,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../../../cli/shared/output.ts';
import { onStopSignal } from '../../../cli/shared/stop-signals.ts';
import { Timeline } from '../../../cli/shared/timeline.ts';
import { warnIfTyped } from '../../../cli/shared/unused-flags.ts';
import { failure, type Result, reasonOf, sleep, success } from '../../../contracts/index.ts';
import { realPorts, runProgram } from '../../../host/index.ts';
import { packageFile, VERSION } from '../../../host/package-file.ts';
import type { GroupStatus } from '../../../ops/index.ts';

const POLL_MS = 100;
const START_MS = 60_000;

/** Fails with RELEASE_REFUSED, or UPGRADE_FAILED if the release could not be unpacked. */
function checked<T>(work: () => T): Result<T> {
  try {
    return success(work());
  } catch (thrown) {
    return thrown instanceof installer.Refused
      ? failure('RELEASE_REFUSED', { reason: thrown.message })
      : failure('UPGRADE_FAILED', {
          reason: `${reasonOf(thrown).replace(/^Error: /, '')}; nothing was changed`,
        });
  }
}

/** Locates the running installation. Fails with RELEASE_REFUSED. */
function ownInstallation() {
  const folder = packageFile('');
  const into = dirname(dirname(folder));
  const isInstalled = basename(dirname(folder)) === 'releases';
  const { key, ...versions } = installer.installation(into);
  if (isInstalled && key !== undefined) return success({ ...versions, key, folder, into });
  const reason = `${folder} was not installed from a signed release, so there is no trusted key`;
  return failure('RELEASE_REFUSED', { reason });
}

export interface SelfVerifyOptions extends GlobalOptions {
  readonly key?: string;
}

/** `release` is the directory of a downloaded release, and defaults to the running installation. */
export async function selfVerifyCommand(
  release: string | undefined,
  { key: given, json }: SelfVerifyOptions,
): Promise<number> {
  const own = ownInstallation();
  if (!own.ok && (release === undefined || given === undefined))
    return reportError(own.error, json);
  const key = given ?? (own.ok ? own.value.key : '');
  const found = checked(() =>
    release === undefined && own.ok
      ? installer.checkInstallation(own.value.into, key)
      : installer.checkRelease(release, { key, notOlderThan: VERSION }),
  );
  if (!found.ok) return reportError(found.error, json);
  const { version, commit, isTested, unchecked = [] } = found.value;
  if (json) printJson({ version, commit, isTested, key, unchecked });
  else
    for (const line of [
      green('The release is valid.'),
      ...installer.describeRelease(found.value),
      `key      ${key}`,
    ])
      printLine(line);
  return 0;
}

export interface UpgradeOptions extends GlobalOptions {
  /** An installed version, or true for the newest one that is older than the group's. */
  readonly rollback?: string | true;
  /** In milliseconds. */
  readonly timeout: number;
}

/** Every stage is idempotent, so an interrupted upgrade resumes when the command is repeated. */
export async function upgradeCommand(
  release: string | undefined,
  options: UpgradeOptions,
): Promise<number> {
  const { json, data } = options;
  const own = ownInstallation();
  if (!own.ok) return reportError(own.error, json);
  if (options.typed?.includes('data') && !existsSync(data)) {
    const missing = { file: data, reason: 'the directory does not exist; nothing was changed' };
    return reportError(failure('FILE_UNREADABLE', missing).error, json);
  }
  const locked = checked(() => installer.lock(own.value.into));
  if (!locked.ok) return reportError(locked.error, json);
  const running = await new ControlClient(data).get<Partial<GroupStatus>>('/v1/status');
  const isGroupAway = !running.ok && (await clientWithFallback(data).isAnswering());
  if (!running.ok && (isGroupAway || running.error.code !== 'NODE_UNREACHABLE'))
    return reportError(running.error, json);
  const before = running.ok ? running.value.release : undefined;
  if (!before) warnIfTyped(options, { timeout: '--timeout' }, 'without a running node group');
  const wanted = targetRelease(release, { ...own.value, now: before?.version ?? VERSION }, options);
  if (!wanted.ok) return reportError(wanted.error, json);
  const { version, folder } = wanted.value;
  const starts = await runProgram({
    file: process.execPath,
    args: [join(folder, 'bin/skein.js'), '--version'],
    cwd: folder,
    timeoutMs: START_MS,
  });
  if (starts.output.trim() !== version) {
    const reason = `${version} does not start on Node ${process.version}; nothing was changed`;
    return reportError(failure('UPGRADE_FAILED', { reason }).error, json);
  }
  const moved = before ? await moveGroup(folder, before, options) : success(undefined);
  if (!moved.ok) return reportError(moved.error, json);
  const used = checked(() => installer.use(own.value.into, version));
  if (!used.ok) return reportError(used.error, json);
  if (json) printJson({ version, isGroupMoved: before !== undefined });
  else
    printLine(bold(`skein is now ${version}${before ? `, and so is the group in ${data}` : ''}`));
  if (!running.ok)
    printNote(`No node is running on ${data}. To upgrade a group elsewhere, pass its --data.`);
  else if (!before)
    printNote(`The single node in ${data} keeps its version until it is restarted.`);
  return 0;
}

/**
 * Installs or locates the target release, and verifies it. Fails with ARGUMENT_INVALID,
 * RELEASE_REFUSED or UPGRADE_FAILED.
 */
function targetRelease(
  release: string | undefined,
  { into, key, versions, now }: { into: string; key: string; versions: string[]; now: string },
  { rollback: back }: UpgradeOptions,
): Result<{ readonly version: string; readonly folder: string }> {
  const wrong = (argument: string, found: string, expected: string) =>
    failure('ARGUMENT_INVALID', { argument, found, expected });
  if ((release === undefined) === (back === undefined))
    return wrong(
      'release',
      back ? 'both a release and --rollback' : 'none',
      'either a release directory or --rollback',
    );
  if (release !== undefined) {
    if (!existsSync(join(release, installer.STATEMENT)))
      return wrong('release', release, `a directory containing ${installer.STATEMENT}`);
    printNote('Verifying the release and fetching its dependencies.');
    return checked(() => installer.install(release, { into, key }));
  }
  const version = versions.findLast((each) =>
    back === true ? installer.compared(each, now) < 0 : each === back,
  );
  const found = back === true ? `no version older than ${now}` : `${back}`;
  if (version === undefined)
    return wrong('--rollback', found, `an installed version: ${versions.join(', ')}`);
  const folder = join(into, 'releases', version);
  return checked(() => ({ ...installer.checkInstalled(folder, key), folder }));
}

/** Rolls all nodes back if one does not start on the new release. Fails with UPGRADE_FAILED. */
async function moveGroup(
  folder: string,
  before: NonNullable<GroupStatus['release']>,
  options: UpgradeOptions,
): Promise<Result<void>> {
  const timeline = new Timeline('upgrade', options);
  onStopSignal(async () => {
    printNote('The upgrade is incomplete. Repeat the command to finish it,');
    printNote(`or roll back with: skein upgrade --rollback ${before.version}`);
    process.exit(130);
  });
  const moved = await moveTo(folder, timeline, options);
  // Nothing has changed if the group is busy with another operation or has no supervisor.
  const isUnmoved = !moved.ok && ['OVERLOADED', 'UPGRADE_FAILED'].includes(moved.error.code);
  const canRollBack = !moved.ok && !isUnmoved && existsSync(join(before.folder, 'bin/skein.js'));
  const back = canRollBack ? await moveTo(before.folder, timeline, options) : undefined;
  await timeline.report(moved.ok ? 'done' : 'failed', { from: before.version, to: folder });
  if (moved.ok || !back) return moved;
  const now = back.ok
    ? `the group was rolled back to ${before.version}`
    : `the rollback to ${before.version} also failed: ${back.error.message}`;
  return failure('UPGRADE_FAILED', { reason: `${moved.error.message}; ${now}` });
}

/** The supervisor re-executes itself from the release, and then replaces the nodes one by one. */
async function moveTo(
  folder: string,
  timeline: Timeline,
  { data, timeout: timeoutMs }: UpgradeOptions,
): Promise<Result<void>> {
  const { clock, timers } = realPorts;
  const release = realpathSync(folder);
  const status = () => new ControlClient(data).get<GroupStatus>('/v1/status');
  const first = await status();
  if (!first.ok) return first;
  if (first.value.release?.folder !== release) {
    const left = await new ControlClient(data).post('/v1/leave', { release });
    if (!left.ok) return left;
  }
  for (const untilMs = clock.monotonicMs() + Math.max(timeoutMs, START_MS); ;) {
    const now = await status();
    const isThere = now.ok && now.value.release?.folder === release;
    const isSettled = isThere && now.value.nodes.every(isSettledNode);
    if (isSettled || (isThere && clock.monotonicMs() > untilMs)) {
      timeline.note('supervisor', { detail: `${now.value.release?.version}, nodes still running` });
      break;
    }
    if (clock.monotonicMs() > untilMs) {
      const reason =
        'the supervisor did not restart; the nodes are still running, and `skein up` adopts them';
      return failure('UPGRADE_FAILED', { reason });
    }
    await sleep(timers, POLL_MS);
  }
  const done = await new ControlClient(data).redeploy({ timeoutMs }, ({ name, act, detail }) =>
    timeline.note(`${name} ${act}`, { ok: act !== 'failed' && act !== 'turn back', detail }),
  );
  return done.ok ? success(undefined) : done;
}

/**
 * An embedded nats-server restarts with the supervisor, and no node is replaced until it is back.
 */
const isSettledNode = ({ state, facts }: GroupStatus['nodes'][number]): boolean =>
  !['starting', 'joining'].includes(state) && !facts?.troubles.some((each) => /NATS/.test(each));
