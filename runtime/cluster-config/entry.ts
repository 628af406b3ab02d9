/**
 * The cluster's configuration is a set of named items: `policy`, `tenants`, `approvers`, `signers`,
 * `schedules/NAME`, `keys/ID`, `secrets/NAME`, `skills/NAME@VERSION`,
 * `removed-skills/NAME@VERSION` and `promotions/NAME`. An item's content is text, and an entry
 * describes its latest version.
 */
import { hash } from 'node:crypto';
import Type, { type Static } from 'typebox';
import { canonicalJson } from '../../contracts/index.ts';

/** The sections that consist of one file. */
export const DOCUMENTS = ['policy', 'tenants', 'approvers', 'signers'] as const;
export type DocumentName = (typeof DOCUMENTS)[number];
/** Nodes of earlier releases ignore `removed-skills`, as they do any unknown section. */
export const REGISTRY_SECTIONS = ['skills', 'removed-skills', 'promotions'] as const;
export type Section =
  DocumentName | 'schedules' | 'keys' | 'secrets' | (typeof REGISTRY_SECTIONS)[number];

export const NAME_MAX = 300;
const PREVIOUS_MAX = 50;
/** The hash of an empty file. */
export const EMPTY_HASH = hash('sha256', '');

const Hash = Type.String({ pattern: '^[0-9a-f]{64}$' });
export const EntrySchema = Type.Object({
  name: Type.String({ minLength: 1, maxLength: NAME_MAX }),
  /** Follows the clock, so that it keeps increasing after the shared state has lost writes. */
  version: Type.Integer({ minimum: 0, maximum: 2 ** 52 }),
  /** Null if the item was removed. */
  hash: Type.Union([Hash, Type.Null()]),
  /** The hashes of earlier versions, by which a node recognises an outdated copy. */
  previous: Type.Array(Hash),
  /** The data directory whose file this version came from. Null if a command set it. */
  origin: Type.Union([Type.String(), Type.Null()]),
  isFromGuest: Type.Boolean(),
  by: Type.String(),
  atMs: Type.Number(),
});
export type Entry = Static<typeof EntrySchema>;

/** The content of an item, with its hash. */
export interface Item {
  readonly hash: string;
  readonly text: string;
}

/** The last version at which a node's own copy of an item was equal to the cluster's. */
export type Base = Pick<Entry, 'version' | 'hash'>;

export const sectionOf = (name: string): Section => name.split('/', 1)[0] as Section;
/** Returns the part of a name after its section. */
export const idOf = (name: string): string => name.slice(name.indexOf('/') + 1);
export const isDocument = (name: string): name is DocumentName =>
  DOCUMENTS.includes(name as DocumentName);
export const isSecret = (name: string): boolean => sectionOf(name) === 'secrets';
/** These items are installed in the node's registry, which also stores their content. */
export const isInRegistry = (name: string): boolean =>
  REGISTRY_SECTIONS.some((section) => section === sectionOf(name));

/** The first half of a secret's hash identifies its value, and the second its restrictions. */
const HALF = 32;
export const hasSameValue = (one: string, other: string): boolean =>
  one.slice(0, -HALF) === other.slice(0, -HALF);
export const hasSameRestrictions = (one: string, other: string): boolean =>
  one.slice(-HALF) === other.slice(-HALF);

/** Hashes valid content. The layout of JSON does not count. */
export function itemOf(name: string, text: string): Item {
  if (isDocument(name)) return { hash: hash('sha256', text), text };
  const value = JSON.parse(text);
  const formatted = JSON.stringify(value, null, 2);
  // Machines keep the same plan in different folders.
  if (sectionOf(name) === 'schedules') delete value.request.target.folder;
  if (isSecret(name)) {
    // Each encryption of a secret differs, and its `digest` does not.
    const { encrypted: _, digest, ...restrictions } = value;
    const halves = [digest, restrictions].map((each) => hash('sha256', canonicalJson(each)));
    return { hash: halves.map((each) => each.slice(0, HALF)).join(''), text: formatted };
  }
  return { hash: hash('sha256', canonicalJson(value)), text: formatted };
}

/** Returns the entry that follows `before`. */
export function nextEntry(
  before: Entry | undefined,
  change: Omit<Entry, 'version' | 'previous'>,
): Entry {
  const previous = [...(before?.previous ?? []), ...(before?.hash ? [before.hash] : [])];
  return {
    ...change,
    version: Math.max((before?.version ?? 0) + 1, change.atMs),
    previous: previous.slice(-PREVIOUS_MAX),
  };
}
