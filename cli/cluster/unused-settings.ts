/** Finds the typed settings that a node or a group would not use. */

import { flagOf, type SettingName, type Settings } from '../../contracts/index.ts';
import { membershipOf } from '../../runtime/index.ts';
import { settingFlags, settingsAmong } from '../shared/flags.ts';
import { warnIfTyped } from '../shared/unused-flags.ts';
import type { UpOptions } from './up-options.ts';

/** `--stream-storage` also limits the blob store of a node outside a cluster. */
const isForMembers = (name: SettingName, settings: Settings): boolean =>
  name !== 'streamStorageMiB' &&
  Object.values(membershipOf({ [name]: settings[name] })).some((value) => value !== undefined);

/** Returns a sentence for each. They do not fail the start, which would turn an upgrade into an outage. */
export function unusedSettings(options: UpOptions, isMember: boolean): readonly string[] {
  const settings = settingsAmong(options);
  const missingFor = (name: SettingName): string | undefined => {
    if (name === 'unsupervised') return '--nodes or --file';
    if (name === 'metricsHost' && settings.metricsPort === undefined) return '--metrics-port';
    return !isMember && isForMembers(name, settings) ? '--cluster, --nats or --nodes' : undefined;
  };
  const typed = (Object.keys(settings) as SettingName[]).filter((name) =>
    options.typed?.includes(name),
  );
  return typed.flatMap((name) => {
    const missing = missingFor(name);
    return missing === undefined ? [] : `${flagOf(name)} has no effect without ${missing}`;
  });
}

/** Warns of the typed settings that a member's way of joining its cluster does not use. */
export function warnOfJoinSettings(options: UpOptions, { nats, join }: Settings): void {
  if ((nats ?? join) !== undefined)
    warnIfTyped(options, settingFlags('natsSync'), 'on a NATS server that Skein does not start');
  if (join === undefined) warnIfTyped(options, settingFlags('shareDevice'), 'without --join');
}
