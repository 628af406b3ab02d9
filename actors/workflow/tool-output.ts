/** Holds what a tool reports while it executes. `skein/app` loads this module, so it must stay light. */

import type { TimerHandle, Timers } from '../../contracts/index.ts';
import { LIMITS } from '../../contracts/limits.ts';
import { TOOL_PROTOCOL, type ToolProgress } from '../../contracts/runs/tool-protocol.ts';
import { encodeToolResult } from '../../contracts/runs/tool-results.ts';
import { HeldItems } from './held-items.ts';
import { PendingItems } from './pending-items.ts';

/** `emit` makes a tool wait beyond the first of these sizes, and throws beyond the second. */
const BACKPRESSURE_BYTES = 256 * 1024;
const PENDING_BYTES_MAX = 32 * 1024 * 1024;
/** Items wait at most this long for the second half of a character. */
const HOLD_MS = 2_000;
const ACCEPTED = Promise.resolve();

export interface OutputListener {
  /** Called once for the items that were emitted together. */
  readonly onItems: () => void;
  readonly onHeartbeat: (progress: ToolProgress | undefined) => void;
}

export class ToolOutput {
  readonly pending: PendingItems = new PendingItems();
  readonly #listener: OutputListener;
  readonly #timers: Pick<Timers, 'after'>;
  readonly #held = new HeldItems();
  #holding: TimerHandle | undefined;
  #drained: PromiseWithResolvers<void> | undefined;
  #isAnnounced = false;
  #isClosed = false;

  constructor(listener: OutputListener, timers: Pick<Timers, 'after'>) {
    this.#timers = timers;
    this.#listener = listener;
  }

  readonly emit = (value: unknown): Promise<void> => {
    if (this.#isClosed) return ACCEPTED;
    if (this.pending.bytes > PENDING_BYTES_MAX)
      throw new RangeError(
        `over ${PENDING_BYTES_MAX} bytes of items are not recorded yet; await ctx.emit to slow the tool down`,
      );
    this.#held.add(value, encodeItem);
    this.#release(false);
    if (this.#held.bytes >= BACKPRESSURE_BYTES) this.#release(true);
    if (this.#held.count > 0) this.#holding ??= this.#timers.after(HOLD_MS, this.#stopHolding);
    // A tool that computes gives microtasks no turn, but is alive.
    if (this.#isAnnounced || this.#held.count > 0) this.#listener.onHeartbeat(undefined);
    if (!this.#isAnnounced) queueMicrotask(this.#announce);
    this.#isAnnounced = true;
    if (this.pending.bytes < BACKPRESSURE_BYTES) return ACCEPTED;
    this.#drained ??= Promise.withResolvers();
    return this.#drained.promise;
  };

  readonly heartbeat = (progress?: unknown): void => {
    if (this.#isClosed) return;
    if (progress === undefined) return this.#listener.onHeartbeat(undefined);
    const { json } = encode(progress, 'the progress of ctx.heartbeat', TOOL_PROTOCOL.progressBytes);
    this.#listener.onHeartbeat({ progress: json, emitted: this.pending.count + this.#held.count });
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
    this.#release(true);
    this.#drained?.resolve();
  }

  #release(isFinal: boolean): void {
    const items = this.#held.release(isFinal);
    for (const { json, bytes } of items) this.pending.push(json, bytes);
    if (items.length === 0) return;
    this.#holding?.cancel();
    this.#holding = undefined;
  }

  readonly #stopHolding = (): void => {
    this.#release(true);
    this.#listener.onItems();
  };

  readonly #announce = (): void => {
    this.#isAnnounced = false;
    this.#listener.onItems();
  };
}

const encodeItem = (item: unknown) => encode(item, 'an item of ctx.emit', LIMITS.streamItemBytes);

function encode(value: unknown, what: string, bytesMax: number) {
  const json = encodeToolResult(value);
  const bytes = Buffer.byteLength(JSON.stringify(json));
  if (bytes <= bytesMax) return { json, bytes };
  throw new RangeError(`${what} has ${bytes} bytes as JSON, and the limit is ${bytesMax}`);
}
