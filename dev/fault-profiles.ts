/** Divides the built-in fault profiles by what they need: Skein's own workloads, or a scenario. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { applicationFaultIn, profileNames } from '../chaos/index.ts';
import { root } from './run.ts';

const FOLDER = join(root, 'chaos/profiles');

export const builtInProfiles = (): Partial<Record<'cluster' | 'application', string[]>> =>
  Object.groupBy(profileNames(), (name) =>
    applicationFaultIn(parse(readFileSync(join(FOLDER, `${name}.yaml`), 'utf8')))
      ? 'application'
      : 'cluster',
  );
