/**
 * Anti-entropy (Demers et al. 1987). A member whose digest shows that it is behind sends its member
 * hashes, four bytes each. It receives the statements that it is missing, and then sends those that
 * the other side is missing. Members with equal views send nothing. Syncs are paced, so they do not
 * dominate traffic when many nodes start together or update their metadata often.
 */
import type { NodeId } from '../../contracts/index.ts';
import { type Digest, memberHash, readHashes, writeHashes } from './digest.ts';
import { statementsOf } from './known-member.ts';
import { isGone } from './member.ts';
import type { MemberTable } from './member-table.ts';
import type { SelfStatement, Statement } from './statement.ts';

/**
 * Without a larger member count, a sync starts after this many consecutive mismatches. Fewer may be
 * an update still in transit.
 */
const MISMATCHES_BEFORE_SYNC = 3;
/**
 * The wait for a sync reply grows with its expected size, and is capped because the digest may be
 * false.
 */
const REQUEST_MS = 400;
const REQUEST_MS_PER_MISSING = 2;
const REQUEST_MS_MAX = 4_000;
/** Between members with equal counts, this limits hash lists to 1 kB a second. */
const REQUEST_MS_PER_MEMBER = 4;
/**
 * The member asked last is skipped for this many waiting periods, so that others are asked
 * meanwhile.
 */
const SAME_MEMBER_PERIODS = 3;
/** These pace sync replies. A statement is about 200 bytes. */
const REPLY_MS = 200;
const REPLY_MS_PER_MEMBER = 3;

export class Reconciliation {
  readonly #members: MemberTable;
  #differences = 0;
  #nextRequestMs = Number.NEGATIVE_INFINITY;
  #nextSameMemberMs = Number.NEGATIVE_INFINITY;
  #lastAsked: NodeId | undefined;
  #nextReplyMs = Number.NEGATIVE_INFINITY;

  constructor(members: MemberTable) {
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
    if (missing === 0 && ++this.#differences < MISMATCHES_BEFORE_SYNC) return 'wait';
    if (nowMs < this.#nextRequestMs) return 'wait';
    if (from === this.#lastAsked && nowMs < this.#nextSameMemberMs) return 'wait';
    this.#differences = 0;
    const expectedMs = REQUEST_MS_PER_MISSING * missing;
    const quietMs = missing === 0 ? REQUEST_MS_PER_MEMBER * own.count : 0;
    const waitMs = Math.max(quietMs, Math.min(REQUEST_MS_MAX, REQUEST_MS + expectedMs));
    this.#lastAsked = from;
    this.#nextRequestMs = nowMs + waitMs;
    this.#nextSameMemberMs = nowMs + SAME_MEMBER_PERIODS * waitMs;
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
    if (nowMs < this.#nextReplyMs) return undefined;
    const theirs = readHashes(known);
    const all: (readonly Statement[])[] = [];
    if (!theirs.has(memberHash(own.node, own.incarnation))) all.push([own]);
    for (const member of this.#members.all()) {
      if (theirs.has(member.hash) === isGone(member.report)) all.push(statementsOf(member));
    }
    if (all.length > 1)
      this.#nextReplyMs = nowMs + Math.max(REPLY_MS, REPLY_MS_PER_MEMBER * all.length);
    return all;
  }
}
