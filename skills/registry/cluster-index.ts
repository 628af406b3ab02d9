/**
 * The cluster-wide index of published skills. Each name is one shared state entry, so a single
 * compare-and-set resolves conflicts, downgrades and yanks between publishers. The packages are
 * stored as objects named by their file hash.
 */

import Type, { type Static } from 'typebox';
import {
  checker,
  closed,
  failure,
  type Json,
  LIMITS,
  type Result,
  success,
} from '../../contracts/index.ts';
import { VersionSchema } from '../../contracts/schemas.ts';
import { checkPublishable, type PublishOptions } from './publication.ts';

const hash = Type.String({ pattern: '^[0-9a-f]{64}$' });

const IndexedSchema = Type.Object(
  {
    contentHash: hash,
    /** The SHA-256 of the package file, which covers content and signatures. */
    file: hash,
    yanked: Type.Optional(Type.String({ minLength: 1, maxLength: 200 })),
  },
  closed,
);
const EntrySchema = Type.Object(
  { versions: Type.Record(VersionSchema, IndexedSchema, closed) },
  closed,
);

export type IndexedVersion = Static<typeof IndexedSchema>;
export type IndexEntry = Static<typeof EntrySchema>;

export const INDEX_PREFIX = 'skill.';
export const indexKey = (name: string): string => `${INDEX_PREFIX}${name}`;

export const EMPTY_ENTRY: IndexEntry = { versions: {} };

const check = checker(EntrySchema);

/**
 * Parses an index entry, or returns undefined if its format is unknown. A null value failed
 * authentication and counts as empty.
 */
export function readIndexEntry(value: Json | undefined): IndexEntry | undefined {
  if (value === undefined || value === null) return EMPTY_ENTRY;
  const checked = check(value);
  return checked.ok ? checked.value : undefined;
}

export interface Offered {
  readonly name: string;
  readonly version: string;
  readonly contentHash: string;
  readonly file: string;
}

/** Returns the entry with the version added. Fails with VERSION_REFUSED. */
export function withVersion(
  entry: IndexEntry,
  { name, version, contentHash, file }: Offered,
  options: PublishOptions,
): Result<IndexEntry> {
  const published = Object.entries(entry.versions).map(([each, indexed]) => ({
    version: each,
    contentHash: indexed.contentHash,
  }));
  const refusal = checkPublishable(name, { version, contentHash }, published, options);
  if (refusal) return refusal;
  const { yanked } = entry.versions[version] ?? {};
  const indexed = { contentHash, file, yanked };
  return bounded(name, version, { versions: { ...entry.versions, [version]: indexed } });
}

/**
 * Returns the entry with the version yanked, or restored if `reason` is undefined. Fails with
 * SKILL_NOT_FOUND or VERSION_REFUSED.
 */
export function withYanked(
  entry: IndexEntry,
  { name, version }: { readonly name: string; readonly version: string },
  reason: string | undefined,
): Result<IndexEntry> {
  const before = Object.hasOwn(entry.versions, version) ? entry.versions[version] : undefined;
  if (!before) return failure('SKILL_NOT_FOUND', { skill: `${name}@${version}` });
  const { contentHash, file } = before;
  const indexed = { contentHash, file, yanked: reason };
  return bounded(name, version, { versions: { ...entry.versions, [version]: indexed } });
}

function bounded(skill: string, version: string, entry: IndexEntry): Result<IndexEntry> {
  if (Buffer.byteLength(JSON.stringify(entry)) <= LIMITS.stateValueBytes) return success(entry);
  const count = Object.keys(entry.versions).length;
  const reason = `the skill's ${count} versions exceed the limit of ${LIMITS.stateValueBytes} bytes for an index entry`;
  return failure('VERSION_REFUSED', { skill, version, reason });
}
