/** Decides between a node's own copy of an item and the cluster's. These are pure functions. */
import {
  type Base,
  EMPTY_HASH,
  type Entry,
  hasSameRestrictions,
  hasSameValue,
  isDocument,
  isSecret,
  sectionOf,
} from './entry.ts';

/** A guest has joined by invitation. It reads the cluster's configuration and does not change it. */
export type ConfigRole = 'standalone' | 'member' | 'guest';

export interface ItemFacts {
  readonly name: string;
  readonly role: ConfigRole;
  /** Identifies the node's data directory, or that of its group. */
  readonly origin: string;
  readonly entry: Entry | undefined;
  readonly base: Base | undefined;
  /** The hash of the node's own copy. Null if it has none, and undefined if its file is invalid. */
  readonly local: string | null | undefined;
  /** Whether the node has the file of the item's section. */
  readonly hasFile: boolean;
  /** Whether the node's files are still as it found them at startup. */
  readonly isStarting: boolean;
  /** Whether the node joined with a join secret. Such a node may lose its files at any restart. */
  readonly hasJoinSecret: boolean;
}

/** Whether an item is a key that a command has revoked. Nothing brings such a key back. */
export const isRevoked = (entry: Entry | undefined): boolean =>
  entry?.hash === null && entry.origin === null && sectionOf(entry.name) === 'keys';

/**
 * Whether the node's own copy is a change that the cluster should take. It is if the cluster has no
 * such item, or if the copy was equal to the cluster's current version before it was edited.
 */
export function isLocalEdit(facts: ItemFacts): boolean {
  const { role, entry, base, local } = facts;
  if (local === undefined || local === (entry?.hash ?? null)) return false;
  if (!mayPublish(facts) || isRevoked(entry)) return false;
  if (!entry) return true;
  if (isSecret(facts.name)) return isSecretEdit(facts, entry);
  if (local === null) return base?.version === entry.version && mayRemove(facts);
  if (role === 'standalone') return base?.hash !== local;
  if (isTruncatedPolicy(facts)) return false;
  return base?.version === entry.version || (entry.isFromGuest && role === 'member');
}

/**
 * Operators rotate a secret by replacing nodes, so a value that the cluster has never had is an edit
 * even on an empty disk, if it keeps the restrictions. When a node withdraws its secret, another
 * node that has the same one provides it.
 */
function isSecretEdit({ base, local, origin }: ItemFacts, entry: Entry): boolean {
  const wasEqual = base?.version === entry.version;
  if (!local) return wasEqual && entry.origin === origin;
  if (wasEqual) return true;
  const isFromNode = entry.origin !== null;
  const isNew = base?.hash !== local && !entry.previous.some((old) => hasSameValue(old, local));
  if (entry.hash === null) return isNew || (isFromNode && entry.previous.at(-1) === local);
  return isNew && isFromNode && hasSameRestrictions(entry.hash, local);
}

/** An empty file is valid, but is more often a failed write than a wish to lift every rule of a cluster. */
const isTruncatedPolicy = ({ name, local }: ItemFacts): boolean =>
  name === 'policy' && local === EMPTY_HASH;

const liftsLimits = (name: string): boolean => name === 'policy' || name === 'tenants';

/**
 * Whether a new member's file and the cluster's version cannot replace each other without widening
 * somebody's permissions. Keys are limited by the file that they were created under. Without keys,
 * the node's file yields to a version that has replaced it, or that a command has set.
 */
export function contradicts(facts: ItemFacts, hasNewKeys: boolean): boolean {
  const { name, entry, local, origin, hasJoinSecret } = facts;
  if (local === undefined) return liftsLimits(name) && (hasJoinSecret || entry !== undefined);
  if (local === null || !entry || local === entry.hash || entry.origin === origin) return false;
  return hasNewKeys || (entry.origin !== null && !entry.previous.includes(local));
}

/** Whether a guest keeps a policy or tenants of its own, under which the cluster's keys could do more. */
export const replacesLimits = (facts: ItemFacts, followed: boolean): boolean =>
  facts.role === 'guest' && liftsLimits(facts.name) && Boolean(facts.entry?.hash) && !followed;

/** A schedule fires on any node, so a guest must share its own. It cannot replace another's. */
const mayPublish = ({ name, role, entry, origin }: ItemFacts): boolean =>
  role !== 'guest' || (sectionOf(name) === 'schedules' && (!entry || entry.origin === origin));

/** A missing file removes only what came from that file, because a node needs no files at all. */
function mayRemove(facts: ItemFacts): boolean {
  const { name, entry, origin, hasFile, isStarting, hasJoinSecret } = facts;
  if (hasFile) return true;
  // Such nodes are replicas of each other, so one that lacks --schedules speaks for none of the others.
  if (hasJoinSecret && sectionOf(name) === 'schedules') return false;
  // An editor may be about to write the file again, and meanwhile its limits must hold.
  return entry?.origin === origin && (!liftsLimits(name) || (isStarting && !hasJoinSecret));
}

/** Whether the cluster's version is in effect on the node, instead of its own copy. */
export function isFollowed(facts: ItemFacts, wasFollowed: boolean): boolean {
  const { name, role, entry, local } = facts;
  if (!entry || isLocalEdit(facts)) return false;
  if (role === 'standalone') return entry.origin === null;
  if (role === 'member' || !isDocument(name)) return true;
  // A guest's operator protects its machine with files that the cluster has never had.
  if (local === undefined) return wasFollowed;
  return local === null || local === entry.hash || entry.previous.includes(local);
}

/** Describes how the node's own copy differs from the cluster's, if it does. */
export function driftOf(facts: ItemFacts, followed: boolean): string | undefined {
  const { name, role, entry, local, origin } = facts;
  if (local === undefined || local === (entry?.hash ?? null) || isLocalEdit(facts))
    return undefined;
  if (role === 'standalone' && !followed) return undefined;
  if (local === null) {
    if (facts.base?.version !== entry?.version) return undefined;
    if (facts.hasFile) return "it was deleted here, and the cluster's version stays in effect";
    return entry?.origin === origin && !facts.hasJoinSecret
      ? 'it was deleted here, and the whole cluster loses it when this node restarts'
      : undefined;
  }
  if (followed && isTruncatedPolicy(facts))
    return 'the file is empty, and is ignored; `skein apply` applies it';
  if (isSecret(name))
    return "the node's own secret differs from the cluster's, and is in effect here";
  // A guest may have keys of its own, and a revoked key in a file is harmless.
  if (sectionOf(name) === 'keys' && !entry?.hash) return undefined;
  return followed
    ? 'the file differs from the applied configuration, and is ignored'
    : "the file differs from the cluster's configuration, and is in effect on this guest only";
}
