/**
 * Independent checks of single activation, from the store's writes, the actors' turn logs and the
 * replies that clients received.
 */
import { existsSync, readFileSync } from 'node:fs';

/** A record of a partition's log, as far as it is checked. */
export interface LoggedWrite {
  /** `<writer>.<count>`. Each period of ownership has its own writer. */
  readonly id: string;
  readonly position: number;
  readonly previous: number;
  readonly isClaim?: true;
  readonly owner: { readonly node: string };
}

const writerOf = ({ id }: LoggedWrite): string => id.slice(0, id.lastIndexOf('.'));

/** Checks every record that the partitions' logs accepted, in order. */
export class StoreChecker {
  readonly violations: string[] = [];
  writes = 0;
  /** How often records were trimmed before they were read. */
  missed = 0;
  failOvers = 0;
  readonly #last = new Map<string, LoggedWrite>();

  hear(log: string, write: LoggedWrite): void {
    const last = this.#last.get(log);
    this.writes++;
    this.#last.set(log, write);
    if (!last) return;
    if (write.owner.node !== last.owner.node) this.failOvers++;
    if (write.position <= last.position || write.previous < last.position)
      this.violations.push(`${log}: position ${write.position} does not follow ${last.position}`);
    else if (write.previous > last.position) this.missed++;
    else if (!write.isClaim && writerOf(write) !== writerOf(last))
      this.violations.push(
        `${log}: written by ${last.owner.node} and ${write.owner.node} without a claim`,
      );
  }
}

interface ActivationSpan {
  readonly epoch: string;
  firstNs: bigint;
  lastNs: bigint;
}

/** Reads the nodes' turn logs and finds activations of one key that overlap in time. */
export function overlaps(files: readonly string[]): {
  readonly turns: number;
  readonly activations: number;
  readonly violations: readonly string[];
} {
  const spans = new Map<string, Map<string, ActivationSpan>>();
  let turns = 0;
  for (const file of files) {
    const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
    // A killed process may leave an incomplete last line.
    for (const line of text.slice(0, text.lastIndexOf('\n') + 1).split('\n')) {
      const [key, token, nonce, at] = line.split(' ');
      if (!key || !at) continue;
      turns++;
      const atNs = BigInt(at);
      const ofKey = spans.get(key) ?? new Map<string, ActivationSpan>();
      spans.set(key, ofKey);
      const epoch = `${token}/${nonce}`;
      const span = ofKey.get(epoch) ?? { epoch, firstNs: atNs, lastNs: atNs };
      ofKey.set(epoch, span);
      if (atNs < span.firstNs) span.firstNs = atNs;
      if (atNs > span.lastNs) span.lastNs = atNs;
    }
  }
  const violations: string[] = [];
  let activations = 0;
  for (const [key, ofKey] of spans) {
    const sorted = [...ofKey.values()].sort((a, b) => (a.firstNs < b.firstNs ? -1 : 1));
    activations += sorted.length;
    for (const [at, span] of sorted.entries()) {
      const before = sorted[at - 1];
      if (before && before.lastNs >= span.firstNs)
        violations.push(`${key}: activations ${before.epoch} and ${span.epoch} overlap`);
    }
  }
  return { turns, activations, violations };
}

/** Records, per key, the acknowledged counts and the increments whose outcome is unknown. */
export class AckLog {
  readonly #acked = new Map<string, Set<number>>();
  readonly #unknown = new Map<string, number>();
  readonly violations: string[] = [];
  acknowledged = 0;
  unknown = 0;
  notDelivered = 0;

  answered(key: string, count: number): void {
    this.acknowledged++;
    const counts = this.#acked.get(key) ?? new Set();
    this.#acked.set(key, counts);
    if (counts.has(count)) this.violations.push(`${key}: ${count} was acknowledged twice`);
    counts.add(count);
  }

  mayHaveCounted(key: string): void {
    this.unknown++;
    this.#unknown.set(key, (this.#unknown.get(key) ?? 0) + 1);
  }

  /** @returns the number of acknowledged increments that are missing from the final count */
  settle(key: string, count: number): number {
    const acked = this.#acked.get(key) ?? new Set<number>();
    const most = acked.size + (this.#unknown.get(key) ?? 0);
    if (count > most)
      this.violations.push(
        `${key} has the count ${count}, but at most ${most} increments were sent`,
      );
    const beyond = [...acked].filter((each) => each > count).length;
    return Math.max(beyond, acked.size - count, 0);
  }
}
