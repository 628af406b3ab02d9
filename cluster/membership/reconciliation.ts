/**
 * Anti-entropy (Demers et al. 1987). A member whose digest shows that it is behind sends its member
 * hashes, four bytes each. It receives the statements that it is missing, and then sends those that
 * the other side is missing. Members with equal views send nothing. Syncs are paced, so they do not
 * dominate traffic when many nodes start together or update their metadata often.
 */
import type { NodeId } from '../../contracts/index.ts';
import { type Digest, memberHash, readHashes, writeHashes } from './digest.ts';
import { allOf } from './known-member.ts';
import { isGone } from './member.ts';
import type { Roster } from './roster.ts';
import type { SelfStatement, Statement } from './statement.ts';

/**
 * Without a larger member count, a sync starts after this many consecutive mismatches. Fewer may be
 * an update still in transit.
 */
const DIFFERENCES = 3;
/**
 * The wait for a sync reply grows with its expected size, and is capped because the digest may be
 * false.
 */
const ASK_MS = 400;
const ASK_MS_A_MISSING = 2;
const ASK_MS_MAX = 4_000;
/** Between members with equal counts, this limits hash lists to 1 kB a second. */
const ASK_MS_A_MEMBER = 4;
/**
 * The member asked last is skipped for this many waiting periods, so that others are asked
 * meanwhile.
 */
const SAME_AGAIN = 3;
/** These pace sync replies. A statement is about 200 bytes. */
const TELL_MS = 200;
const TELL_MS_A_MEMBER = 3;

export class Reconciliation {
  readonly #members: Roster;
  #differences = 0;
  #askAgainMs = Number.NEGATIVE_INFINITY;
  #sameAgainMs = Number.NEGATIVE_INFINITY;
  #asked: NodeId | undefined;
  #tellAgainMs = Number.NEGATIVE_INFINITY;

  constructor(members: Roster) {
    this.#members = members;
  }

  digest({ node, incarnation }: SelfStatement): Digest {
    const { livingCount, livingHash } = this.#members;
    return { count: livingCount + 1, hash: (livingHash ^ memberHash(node, incarnation)) >>> 0 };
  }

  /** Compares another member's digest with the local one, and returns whether to request a sync. */
  compare(from: NodeId, own: Digest, theirs: Digest, nowMs: number): 'same' | 'ask' | 'wait' {
    if (theirs.hash === own.hash && theirs.count === own.count) {
      this.#differences = 0;
      return 'same';
    }
    const missing = Math.max(0, theirs.count - own.count);
    if (missing === 0 && ++this.#differences < DIFFERENCES) return 'wait';
    if (nowMs < this.#askAgainMs) return 'wait';
    if (from === this.#asked && nowMs < this.#sameAgainMs) return 'wait';
    this.#differences = 0;
    const expectedMs = ASK_MS_A_MISSING * missing;
    const quietMs = missing === 0 ? ASK_MS_A_MEMBER * own.count : 0;
    const waitMs = Math.max(quietMs, Math.min(ASK_MS_MAX, ASK_MS + expectedMs));
    this.#asked = from;
    this.#askAgainMs = nowMs + waitMs;
    this.#sameAgainMs = nowMs + SAME_AGAIN * waitMs;
    return 'ask';
  }

  /** Returns the packed hashes of all live members, including this node. */
  known(own: SelfStatement): Uint8Array {
    const hashes = [memberHash(own.node, own.incarnation)];
    for (const { report, hash } of this.#members.all()) if (!isGone(report)) hashes.push(hash);
    return writeHashes(hashes);
  }

  /**
   * Returns the statements that the sender of `known` is missing, including departures. Returns
   * undefined while replies are rate limited.
   */
  lacking(
    known: Uint8Array,
    own: SelfStatement,
    nowMs: number,
  ): readonly (readonly Statement[])[] | undefined {
    if (nowMs < this.#tellAgainMs) return undefined;
    const theirs = readHashes(known);
    const all: (readonly Statement[])[] = [];
    if (!theirs.has(memberHash(own.node, own.incarnation))) all.push([own]);
    for (const member of this.#members.all()) {
      if (theirs.has(member.hash) === isGone(member.report)) all.push(allOf(member));
    }
    if (all.length > 1)
      this.#tellAgainMs = nowMs + Math.max(TELL_MS, TELL_MS_A_MEMBER * all.length);
    return all;
  }
}
