/** Writes versions of a registered actor for the tests of removals and yanks. */
import { join } from 'node:path';
import { ACTOR, folderWith } from './shop.ts';

const V2 = "packageVersion: '0.2.0', version: 2, state: () => ({ m: 0 }),";
const UP = 'migrations: { 2: (s) => ({ m: s.n }) },';
const ADD = "add: (s) => ['v2', ++s.m]";

const VERSIONS = {
  first: "packageVersion: '0.1.0', state: () => ({ n: 0 }), methods: { add: (s) => ['v1', ++s.n] }",
  reversible: `${V2} ${UP} downMigrations: { 2: (s) => ({ n: s.m }) }, methods: { ${ADD} }`,
  oneWay: `${V2} ${UP}
    methods: { ${ADD}, arm: (s, afterMs, ctx) => void ctx.remind('ring', { afterMs }) },
    reminders: { ring: (s) => { s.m += 100; } }`,
  renamed: `${V2} ${UP} methods: { put: (s) => ['v2', ++s.m] }`,
  brokenWayBack: `${V2} ${UP} downMigrations: { 2: () => { throw new Error('a bug'); } }, methods: { ${ADD} }`,
  wrong: `${V2} migrations: { 2: (s) => ({ m: s.n * 10 }) }, downMigrations: { 2: (s) => ({ n: Math.floor(s.m / 10) }) },
    methods: { ${ADD} }`,
} as const;

export type TallyVersion = keyof typeof VERSIONS;

export function tallyFile(kind: string, version: TallyVersion): string {
  const source = `${ACTOR}export default defineDurableActor({ kind: '${kind}', ${VERSIONS[version]} });`;
  return join(folderWith({ 'tally.ts': source }), 'tally.ts');
}
