/**
 * One incarnation of a node process as its supervisor sees it: its messages, graceful stop and
 * kill.
 */
import type { ProcessExit, ProcessHandle, SkeinError, Timers } from '../../contracts/index.ts';
import { type FromNode, lineOf, readFromNode, type ToNode } from './node-protocol.ts';

export interface NodeProcessParts {
  readonly handle: ProcessHandle;
  readonly timers: Timers;
  readonly onMessage: (message: FromNode) => void;
}

export class NodeProcess {
  /** Resolves when the process has exited. */
  readonly exited: Promise<ProcessExit>;
  readonly #parts: NodeProcessParts;
  #error: SkeinError | undefined;
  #hasExited = false;

  constructor(parts: NodeProcessParts) {
    this.#parts = parts;
    const { handle, onMessage } = parts;
    const read = readFromNode((message) => {
      if (message.kind === 'failed') this.#error = message.error;
      onMessage(message);
    });
    handle.onData((bytes) => {
      // A process that violates the protocol is not a usable node.
      if (!read(bytes)) handle.kill();
    });
    this.exited = new Promise((resolve) =>
      handle.onExit((exit) => {
        this.#hasExited = true;
        resolve(exit);
      }),
    );
  }

  get pid(): number | undefined {
    return this.#hasExited ? undefined : this.#parts.handle.pid;
  }

  /** Sends a message. Returns false if the process has exited. */
  send(message: ToNode): boolean {
    return this.#parts.handle.write(lineOf(message));
  }

  /** The startup error that the process reported, if any. */
  get error(): SkeinError | undefined {
    return this.#error;
  }

  /** Requests a graceful stop, and kills the process after `deadlineMs`. */
  async stop(deadlineMs: number): Promise<ProcessExit> {
    const { handle, timers } = this.#parts;
    if (!this.send({ kind: 'stop' })) handle.kill();
    const deadline = timers.after(deadlineMs, () => handle.kill());
    const exit = await this.exited;
    deadline.cancel();
    return exit;
  }

  kill(): void {
    this.#parts.handle.kill();
  }
}
