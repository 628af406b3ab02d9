/** Finds files that an operator probably meant as configuration, and that would be ignored. */
import { lstatSync, readdirSync } from 'node:fs';
import { basename, join, parse } from 'node:path';
import { nearest } from '../../contracts/index.ts';
import { fileStamp } from '../../host/index.ts';
import { configFilesIn } from './config-files.ts';

/** A file that is not read, and why. */
export interface MisnamedFile {
  readonly file: string;
  readonly reason: string;
}

const CONFIG_EXTENSION = /\.(cedar|ya?ml|json)(\.txt)?$/i;

/** Returns the broken links, and the near misses of the configuration files that a folder lacks. */
export function misnamedFilesIn(folder: string): readonly MisnamedFile[] {
  const missing = Object.values(configFilesIn(folder)).filter((file) => !fileStamp(file));
  const broken = missing.filter((file) => lstatSync(file, { throwIfNoEntry: false }));
  const nameOf = new Map(missing.map((file) => [parse(file).name, basename(file)]));
  const nearMisses = readdirSync(folder).flatMap((name) => {
    // Skein's own file resembles api-keys.json.
    if (name === 'data-keys.json') return [];
    const stem = name.replace(CONFIG_EXTENSION, '');
    const meant =
      stem === name ? undefined : nameOf.get(nearest(stem.toLowerCase(), nameOf.keys()) ?? '');
    return meant && meant !== name
      ? {
          file: join(folder, name),
          reason: `it would be ignored; rename it to ${meant}, or move it away`,
        }
      : [];
  });
  return [...broken.map((file) => ({ file, reason: 'it is a link to nothing' })), ...nearMisses];
}
