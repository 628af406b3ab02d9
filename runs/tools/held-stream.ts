/** A stream whose traffic can be held in both directions, as if the process at its other end were stopped. */
import type { ByteStream } from '../../contracts/index.ts';

export class HeldStream implements ByteStream {
  readonly #stream: ByteStream;
  #backlog: (() => void)[] | undefined;

  constructor(stream: ByteStream) {
    this.#stream = stream;
  }

  hold(): void {
    this.#backlog ??= [];
  }

  /** Passes on what was held, in order. */
  release(): void {
    // An action may add to the backlog, and those additions must not overtake the rest.
    for (const act of this.#backlog ?? []) act();
    this.#backlog = undefined;
  }

  readonly write: ByteStream['write'] = (bytes) => this.#pass(() => this.#stream.write(bytes));

  readonly onData: ByteStream['onData'] = (receive) =>
    this.#stream.onData((bytes) => this.#pass(() => receive(bytes)));

  /** A stopped process does not close its connection, so that is held too. */
  readonly onClose: ByteStream['onClose'] = (closed) =>
    this.#stream.onClose(() => this.#pass(closed));

  /** Drops what is held. */
  readonly close: ByteStream['close'] = () => {
    this.#backlog?.splice(0);
    this.#backlog = undefined;
    this.#stream.close();
  };

  #pass(act: () => void): void {
    if (this.#backlog) this.#backlog.push(act);
    else act();
  }
}
