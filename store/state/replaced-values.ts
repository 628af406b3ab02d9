/**
 * Deletes the earlier values of a key. JetStream could do that itself, but does not record it: after
 * a crash it keeps the last message that it finds of each subject. Once a key's delete marker has been
 * removed, that is a value which the key once had. An explicit deletion survives a crash.
 */
import { type SequencedStream, sequenceOf } from '../jetstream/renumbering.ts';

export class ReplacedValues {
  readonly #entries: SequencedStream;
  /** The latest revision of each subject whose earlier values are being deleted. */
  readonly #latest = new Map<string, number>();

  constructor(entries: SequencedStream) {
    this.#entries = entries;
  }

  /** Deletes the values before a revision. Never rejects, because the next write of the key tries again. */
  async removeBefore(subject: string, revision: number): Promise<void> {
    const pending = this.#latest.get(subject);
    this.#latest.set(subject, Math.max(revision, pending ?? 0));
    if (pending !== undefined) return;
    for (let done = 0; done !== this.#latest.get(subject);) {
      done = this.#latest.get(subject) ?? revision;
      await this.removeUpTo(subject, done - 1).catch(() => undefined);
    }
    this.#latest.delete(subject);
  }

  /**
   * Deletes the oldest message first, so that no earlier value becomes the last.
   * @throws the error of the NATS client.
   */
  async removeUpTo(subject: string, revision: number): Promise<void> {
    const oldest = async (): Promise<number> => {
      const stored = await this.#entries.next(subject, 0);
      return stored ? sequenceOf(stored) : Number.POSITIVE_INFINITY;
    };
    for (let sequence = await oldest(); sequence <= revision; sequence = await oldest())
      await this.#entries.remove(subject, sequence).catch(async (thrown: unknown) => {
        // The deletion also fails if another writer was faster.
        if ((await oldest()) === sequence) throw thrown;
      });
  }
}
