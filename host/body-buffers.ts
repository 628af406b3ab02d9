/**
 * Bounds the memory of the response bodies that one tenant is receiving. Beyond the limit, large bodies
 * wait in their connections, apart from the oldest, which frees memory when it ends.
 */
import { setTimeout as sleep } from 'node:timers/promises';

const MIB = 1024 * 1024;
const TOTAL_BYTES = 256 * MIB;
/** A body of this size never waits. */
const SMALL_BYTES = MIB / 2;
/** Recording a body takes the thread about this long, so large ones are handed over at this rate. */
const MS_PER_MIB = 25;

/** The share of one body. */
export interface BodyBuffer {
  /** Notes the size that the body has reached, and settles when it may be read further. */
  readonly grow: (bytes: number) => Promise<void>;
  /** Settles when the complete body may be handed over, without a burst that would stall other tenants. */
  readonly complete: () => Promise<unknown>;
  readonly release: () => void;
}

interface Body {
  bytes: number;
  resume?: () => void;
}

export class BodyBuffers {
  readonly #large = new Set<Body>();
  readonly #bytesMax: number;
  #bytes = 0;
  #handedOver: Promise<unknown> = Promise.resolve();

  constructor(bytesMax: number = TOTAL_BYTES) {
    this.#bytesMax = bytesMax;
  }

  /** The signal ends a wait. */
  open(signal: AbortSignal): BodyBuffer {
    const body: Body = { bytes: 0 };
    signal.addEventListener('abort', () => body.resume?.());
    const mustWait = (): boolean =>
      this.#bytes > this.#bytesMax && this.#large.values().next().value !== body && !signal.aborted;
    return {
      grow: async (bytes) => {
        if (bytes <= SMALL_BYTES) return;
        this.#large.add(body);
        this.#bytes += bytes - body.bytes;
        body.bytes = bytes;
        while (mustWait())
          await new Promise<void>((resume) => {
            body.resume = resume;
          });
      },
      complete: async () => {
        if (body.bytes === 0) return;
        const earlier = this.#handedOver;
        this.#handedOver = earlier.then(() => sleep((MS_PER_MIB * body.bytes) / MIB));
        await earlier;
      },
      release: () => {
        if (!this.#large.delete(body)) return;
        this.#bytes -= body.bytes;
        for (const { resume } of this.#large) resume?.();
      },
    };
  }
}
