/** Polls single files, which a watcher would lose when an editor replaces them. */
import { unwatchFile, watchFile } from 'node:fs';

export class WatchedFiles {
  readonly #listeners = new Map<string, () => void>();
  readonly #pollMs: number;
  readonly #onChange: (file: string) => void;
  #isClosed = false;

  constructor(pollMs: number, onChange: (file: string) => void) {
    this.#pollMs = pollMs;
    this.#onChange = onChange;
  }

  add(file: string): void {
    if (this.#isClosed || this.#listeners.has(file)) return;
    const listener = (): void => this.#onChange(file);
    this.#listeners.set(file, listener);
    watchFile(file, { interval: this.#pollMs }, listener);
  }

  close(): void {
    this.#isClosed = true;
    for (const [file, listener] of this.#listeners) unwatchFile(file, listener);
  }
}
