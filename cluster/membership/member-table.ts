/**
 * The table of other members. Those with a pending deadline are indexed separately, to avoid a full
 * scan.
 */
import type { NodeId } from '../../contracts/index.ts';
import type { KnownMember } from './known-member.ts';
import { isGone, type MemberReport } from './member.ts';

export class MemberTable {
  readonly #members = new Map<NodeId, KnownMember>();
  /** The members that are suspect, dead or left. */
  readonly #watched = new Map<NodeId, KnownMember>();
  #livingCount = 0;
  #livingHash = 0;

  /** The number of members that are not dead or left. `livingHash` is the XOR of their hashes. */
  get livingCount(): number {
    return this.#livingCount;
  }

  get livingHash(): number {
    return this.#livingHash;
  }

  get(node: NodeId): KnownMember | undefined {
    return this.#members.get(node);
  }

  set(member: KnownMember): void {
    const { node, status } = member.report;
    this.#count(this.#members.get(node), -1);
    this.#count(member, 1);
    this.#members.set(node, member);
    if (status === 'alive') this.#watched.delete(node);
    else this.#watched.set(node, member);
  }

  delete(node: NodeId): void {
    this.#count(this.#members.get(node), -1);
    this.#members.delete(node);
    this.#watched.delete(node);
  }

  /** The number of entries, including dead and left members that are still remembered. */
  get size(): number {
    return this.#members.size;
  }

  names(): Iterable<NodeId> {
    return this.#members.keys();
  }

  all(): Iterable<KnownMember> {
    return this.#members.values();
  }

  watched(): readonly KnownMember[] {
    return [...this.#watched.values()];
  }

  /** Returns the number of live members, including this node. */
  sizeWithSelf(): number {
    return 1 + this.#livingCount;
  }

  living(): readonly MemberReport[] {
    const reports = Array.from(this.#members.values(), ({ report }) => report);
    return reports.filter((report) => !isGone(report));
  }

  hasDeadMember(): boolean {
    return this.watched().some(({ report }) => report.status === 'dead');
  }

  /** Returns the next suspicion timeout or probe of a suspect, or Infinity if there is none. */
  nextDeadlineMs(): number {
    let next = Number.POSITIVE_INFINITY;
    for (const { suspicion } of this.#watched.values()) {
      if (suspicion) next = Math.min(next, suspicion.deadlineMs, suspicion.probeAtMs);
    }
    return next;
  }

  postponeSuspicions(byMs: number): void {
    for (const { suspicion } of this.#watched.values()) suspicion?.postpone(byMs);
  }

  #count(member: KnownMember | undefined, by: 1 | -1): void {
    if (!member || isGone(member.report)) return;
    this.#livingCount += by;
    this.#livingHash ^= member.hash;
  }
}
