/** Reads and writes the keys of replicated event histories in the shared state. run-replication.ts describes the keys. */

import {
  canonicalJson,
  type Journal,
  type Json,
  type NodeId,
  type SharedState,
  sleep,
  type Timers,
} from '../../contracts/index.ts';
import { type Contents, loadValue, partsOf } from '../../store/index.ts';
import { type Entry, type LogFacts, logPrefix } from './owner-logs.ts';
import type { Frame } from './run-frames.ts';

/**
 * The maximum text length of one entry. A character takes up to 3 bytes, and a value in the shared
 * state is limited to 64 KiB.
 */
export const PART_LENGTH = 16_000;
const RETRY_MS = 500;

interface PackagePart {
  readonly text: string;
  readonly parts: number;
}

interface ReplicaStoreParts {
  readonly state: SharedState;
  readonly journal: Journal;
  readonly contents: Contents;
  readonly timers: Timers;
}

export class ReplicaStore {
  readonly #parts: ReplicaStoreParts;
  /**
   * For each key, the revision that this node last wrote and the number of the log that it belongs
   * to.
   */
  readonly #revisions = new Map<string, { readonly revision: number; readonly number: number }>();
  /** The hashes of the packages that are already replicated. */
  readonly #packages = new Set<string>();
  #isClosed = false;

  constructor(parts: ReplicaStoreParts) {
    this.#parts = parts;
  }

  /**
   * Retries until the write succeeds or loses a race, and rereads the key after a lost response. A
   * log entry (`own`) may overwrite an entry of an earlier log, but never one of the same log or of
   * a later one. Returns false if another node wrote first.
   */
  async write(key: string, value: Json, own?: Entry): Promise<boolean> {
    const { state, timers } = this.#parts;
    while (!this.#isClosed) {
      const last = this.#revisions.get(key);
      let revision = own && last && last.number < own.number ? last.revision : undefined;
      if (own && revision === undefined) {
        const found = await state.get(key);
        const entry = found.ok ? (found.value?.value as Entry | null | undefined) : undefined;
        if (entry?.log === own.log) return canonicalJson(entry) === canonicalJson(value);
        if (entry && entry.number > own.number) return false;
        if (found.ok) revision = found.value?.revision ?? 0;
      }
      const written =
        own === undefined
          ? await state.put(key, value)
          : revision === undefined
            ? undefined
            : await (revision === 0
                ? state.create(key, value)
                : state.update(key, value, revision));
      if (written?.ok) {
        if (own) this.#revisions.set(key, { revision: written.value.revision, number: own.number });
        return true;
      }
      // The response may be lost, or the cached revision stale. The entry that is stored now
      // decides.
      this.#revisions.delete(key);
      if (written?.error.code === 'JOURNAL_CONFLICT') continue;
      await sleep(timers, RETRY_MS);
    }
    // The run's owner is unknown, so the caller stays blocked until this node stops.
    return new Promise(() => undefined);
  }

  /**
   * Reads a log. Returns undefined if it cannot be read now, or if another log has taken its slot.
   */
  async readFrames(
    owner: NodeId,
    { slot, log, length }: LogFacts,
  ): Promise<readonly Frame[] | undefined> {
    const frames: Frame[] = [];
    let text = '';
    for (let at = 0; at < length; at++) {
      const found = await this.#parts.state.get(`${logPrefix(owner)}${slot}.${at}`);
      const entry = found.ok ? (found.value?.value as Entry | null | undefined) : undefined;
      if (entry?.log !== log) return undefined;
      // A writer may have died between the parts of a frame. The next frame then starts again at
      // part 0.
      text = entry.part === 0 ? entry.text : text + entry.text;
      if (!entry.isCut) frames.push(JSON.parse(text) as Frame);
    }
    return frames;
  }

  async replicatePackage(hash: string): Promise<void> {
    if (this.#packages.has(hash)) return;
    const value = await loadValue({ hash, bytes: 0 }, this.#parts.journal);
    if (!value.ok) return;
    const parts = partsOf(JSON.stringify(value.value), PART_LENGTH);
    // The first part is written last, so a reader that finds it finds all parts.
    for (const [at, text] of [...parts.entries()].reverse())
      await this.write(`package.${hash}.${at}`, { text, parts: parts.length });
    this.#packages.add(hash);
  }

  /** Copies a package into the local journal. Returns false if it cannot be read now. */
  async fetchPackage(hash: string): Promise<boolean> {
    const texts: string[] = [];
    for (let parts = 1; texts.length < parts; ) {
      const found = await this.#parts.state.get(`package.${hash}.${texts.length}`);
      if (!found.ok) return false;
      const part = found.value?.value as PackagePart | null | undefined;
      // The package is missing everywhere. Loading the run will report that.
      if (!part) return true;
      texts.push(part.text);
      parts = part.parts;
    }
    await this.#parts.contents.store(JSON.parse(texts.join('')) as Json).written;
    return true;
  }

  /** Drops the cached revisions, which are wrong if the shared state has lost writes. */
  clearRevisions(): void {
    this.#revisions.clear();
  }

  /** Rewrites the packages that the shared state has lost. */
  async restorePackages(): Promise<void> {
    const { state } = this.#parts;
    for (const hash of [...this.#packages]) {
      const found = await state.get(`package.${hash}.0`);
      if (!found.ok || found.value) continue;
      this.#packages.delete(hash);
      await this.replicatePackage(hash);
    }
  }

  close(): void {
    this.#isClosed = true;
  }
}
