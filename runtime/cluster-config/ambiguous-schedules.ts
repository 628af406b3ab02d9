/** Refuses the operator's schedules whose times can be read in two ways, unless they are already in effect with those times. */
import { type Failure, failure } from '../../contracts/index.ts';
import { ambiguityOf, type Schedules } from '../../runs/index.ts';
import { groupDirOf, nodeDirsIn } from '../data-directory/index.ts';
import type { NodeOptions } from '../node-options.ts';
import { readCache } from './config-cache.ts';
import { type Items, itemsOfSchedules } from './config-files.ts';
import { idOf, sectionOf } from './entry.ts';

type Texts = readonly (string | null | undefined)[];

/** The item has been validated. */
function timesIn(text: string): { readonly cron: string; readonly timeZone: string } {
  const { cron, timeZone } = JSON.parse(text);
  return { cron, timeZone };
}

/** Fails with CONFIG_INVALID. `storedOf` returns the versions of an item that are in effect. */
export function refuseAmbiguous(
  items: Items,
  storedOf: (name: string) => Texts,
  file = 'schedules',
): Failure | undefined {
  for (const [name, { text }] of items) {
    if (sectionOf(name) !== 'schedules') continue;
    const times = timesIn(text);
    const ambiguity = ambiguityOf(times);
    if (!ambiguity) continue;
    const stored = storedOf(name).flatMap((each) => (each ? timesIn(each) : []));
    if (stored.some(({ cron, timeZone }) => cron === times.cron && timeZone === times.timeZone))
      continue;
    return failure('CONFIG_INVALID', {
      file,
      ...ambiguity,
      pointer: `/${idOf(name)}/${ambiguity.pointer}`,
    });
  }
  return undefined;
}

/** Compares the schedules of a starting node with those that it, or another node of its group, has stored. */
export function refuseAmbiguousAtStart(
  schedules: Schedules | undefined,
  { dataDir, schedulesFile, cluster }: Pick<NodeOptions, 'dataDir' | 'schedulesFile' | 'cluster'>,
): Failure | undefined {
  if (![...(schedules?.values() ?? [])].some(ambiguityOf)) return undefined;
  const folders = dataDir === 'memory' ? [] : nodeDirsIn(groupDirOf(dataDir) ?? dataDir);
  const caches = folders.map(readCache).flatMap((read) => (read.ok && read.value) || []);
  // A node that replaces another has the file of its cluster, but cannot yet know what that has stored.
  if (caches.length === 0 && cluster && 'join' in cluster && cluster.join) return undefined;
  const cached = caches.flatMap(({ items }) => items);
  const storedOf = (name: string): Texts =>
    cached.filter(({ entry }) => entry.name === name).map(({ text }) => text);
  return refuseAmbiguous(itemsOfSchedules(schedules ?? new Map()), storedOf, schedulesFile);
}
