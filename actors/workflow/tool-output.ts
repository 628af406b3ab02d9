/** Holds what a tool reports while it executes. `skein/app` loads this module, so it must stay light. */
import { LIMITS } from '../../contracts/limits.ts';
import { TOOL_PROTOCOL, type ToolProgress } from '../../contracts/runs/tool-protocol.ts';
import { encodeToolResult } from '../../contracts/runs/tool-results.ts';
import { SplitCharacters } from '../../contracts/values/split-characters.ts';
import { PendingItems } from './pending-items.ts';

/** `emit` makes a tool wait beyond the first of these sizes, and throws beyond the second. */
const BACKPRESSURE_BYTES = 256 * 1024;
const PENDING_BYTES_MAX = 32 * 1024 * 1024;
const ACCEPTED = Promise.resolve();

export interface OutputListener {
  /** Called once for the items that were emitted together. */
  readonly onItems: () => void;
  readonly onHeartbeat: (progress: ToolProgress | undefined) => void;
}

export class ToolOutput {
  readonly pending: PendingItems = new PendingItems();
  readonly #listener: OutputListener;
  readonly #characters = new SplitCharacters();
  #drained: PromiseWithResolvers<void> | undefined;
  #isAnnounced = false;
  #isClosed = false;

  constructor(listener: OutputListener) {
    this.#listener = listener;
  }

  readonly emit = (value: unknown): Promise<void> => {
    if (this.#isClosed) return ACCEPTED;
    const item = this.#characters.join(value);
    const { json, bytes } = encode(item, 'an item of ctx.emit', LIMITS.streamItemBytes);
    if (this.pending.bytes > PENDING_BYTES_MAX)
      throw new RangeError(
        `over ${PENDING_BYTES_MAX} bytes of items are not recorded yet; await ctx.emit to slow the tool down`,
      );
    this.pending.push(json, bytes);
    // A tool that computes gives microtasks no turn, but is alive.
    if (this.#isAnnounced) this.#listener.onHeartbeat(undefined);
    else queueMicrotask(this.#announce);
    this.#isAnnounced = true;
    if (this.pending.bytes < BACKPRESSURE_BYTES) return ACCEPTED;
    this.#drained ??= Promise.withResolvers();
    return this.#drained.promise;
  };

  readonly heartbeat = (progress?: unknown): void => {
    if (this.#isClosed) return;
    if (progress === undefined) return this.#listener.onHeartbeat(undefined);
    const { json } = encode(progress, 'the progress of ctx.heartbeat', TOOL_PROTOCOL.progressBytes);
    this.#listener.onHeartbeat({ progress: json, emitted: this.pending.count });
  };

  /** Drops the first `count` items of the attempt, which its run has recorded. */
  confirm(count: number): void {
    this.pending.confirm(count);
    if (this.pending.bytes >= BACKPRESSURE_BYTES) return;
    this.#drained?.resolve();
    this.#drained = undefined;
  }

  /** Ignores whatever the tool reports from now on. The pending items stay. */
  close(): void {
    this.#isClosed = true;
    this.#drained?.resolve();
  }

  readonly #announce = (): void => {
    this.#isAnnounced = false;
    this.#listener.onItems();
  };
}

function encode(value: unknown, what: string, bytesMax: number) {
  const json = encodeToolResult(value);
  const bytes = Buffer.byteLength(JSON.stringify(json));
  if (bytes <= bytesMax) return { json, bytes };
  throw new RangeError(`${what} has ${bytes} bytes as JSON, and the limit is ${bytesMax}`);
}
