/** The names of the benchmark suites and their files. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Each of these suites is a folder of benchmark files. The suites in `SINGLE` are one file each. */
const FOLDERS = [
  'messaging',
  'threads',
  'remote',
  'scale',
  'codec',
  'cluster',
  'sandbox',
  'policy',
  'runs',
  'scheduling',
  'overload',
  'actors',
  'api',
  'agents',
  'accounts',
];
const SINGLE = ['journal'];

const filesOf = (folder: string): readonly string[] =>
  readdirSync(join(import.meta.dirname, '..', folder))
    .filter((name) => name.endsWith('.ts'))
    .map((name) => `${folder}/${name.slice(0, -3)}`);

/** Returns every benchmark as `SUITE/FILE`, or as `SUITE` if that is one file. */
export const benchmarkFiles = (): readonly string[] => [...FOLDERS.flatMap(filesOf), ...SINGLE];

/** Whether the file can measure the packed package. */
export const isPackable = (file: string): boolean => /^(runs|scheduling|overload)\//.test(file);

/** Whether the file runs its contestants in alternating rounds, which an earlier release can join. */
export const isContest = (file: string): boolean =>
  /\bawait (contest|messaging)\(/.test(
    readFileSync(join(import.meta.dirname, '..', `${file}.ts`), 'utf8'),
  );
