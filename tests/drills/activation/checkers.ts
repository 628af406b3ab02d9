/**
 * Independent checks of single activation, from the store's writes, the actors' turn logs and the
 * replies that clients received.
 */
import { existsSync, readFileSync } from 'node:fs';
import type { StateChange } from '../../../contracts/index.ts';

interface Write {
  readonly holder: string;
  readonly nonce: string;
  readonly token: number;
  readonly version: number;
}

/** Checks every write that the store accepted, in order. */
export class StoreChecker {
  readonly violations: string[] = [];
  writes = 0;
  /**
   * The number of writes that were not observed, because a watch delivers only the last of several
   * rapid ones.
   */
  missed = 0;
  failOvers = 0;
  readonly #last = new Map<string, Write>();
  readonly #owners = new Map<string, string>();

  readonly hear = (change: StateChange): void => {
    if (change.kind !== 'entry') return;
    const { holder, token, version } = change.value as unknown as {
      readonly holder: string;
      readonly token: { readonly revision: number; readonly nonce: string };
      readonly version: number;
    };
    const write = { holder, nonce: token.nonce, token: token.revision, version };
    const last = this.#last.get(change.key);
    // After a NATS outage, the watch restarts and delivers entries again.
    if (last && last.token === token.revision && last.version === version) return;
    this.writes++;
    const epoch = `${change.key}@${write.token}`;
    const writer = `${holder}/${write.nonce}`;
    const owner = this.#owners.get(epoch) ?? writer;
    this.#owners.set(epoch, owner);
    if (owner !== writer) this.violations.push(`${epoch}: written by ${owner} and ${writer}`);
    this.#last.set(change.key, write);
    if (!last) return;
    if (write.token < last.token)
      this.violations.push(`${change.key}: token ${write.token} after ${last.token}`);
    if (write.holder !== last.holder) this.failOvers++;
    const isNewOwner = write.token !== last.token;
    const steps = write.version - last.version;
    if (steps < 0)
      this.violations.push(`${change.key}: version ${write.version} after ${last.version}`);
    this.missed += Math.max(0, steps - (isNewOwner ? 0 : 1));
  };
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
