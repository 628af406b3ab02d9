/**
 * A bounded table of the probes that this node runs for other members (SWIM's ping-req). An
 * unanswered one gets a Lifeguard nack.
 */
import type { NodeId } from '../../contracts/index.ts';

export interface IndirectProbe {
  /** The member that is probed on the requester's behalf. */
  readonly target: NodeId;
  readonly requester: NodeId;
  /** The sequence number of the requester's own probe. */
  readonly requesterSeq: number;
}

interface Running extends IndirectProbe {
  readonly nackAtMs: number;
  readonly endMs: number;
}

const PROBES_MAX = 256;

export class IndirectProbes {
  readonly #running = new Map<number, Running>();

  /** Registers a probe. Returns false if the table is full. */
  begin(
    seq: number,
    probe: IndirectProbe,
    times: { readonly nackAtMs: number; readonly endMs: number },
  ): boolean {
    if (this.#running.size >= PROBES_MAX) return false;
    this.#running.set(seq, { ...probe, ...times });
    return true;
  }

  /** Completes a probe. Only an ack from its target counts. */
  end(seq: number, from: NodeId): IndirectProbe | undefined {
    const probe = this.#running.get(seq);
    if (probe?.target !== from) return undefined;
    this.#running.delete(seq);
    return probe;
  }

  /** Removes expired probes, and returns those whose requester is now due a nack. */
  due(nowMs: number): readonly IndirectProbe[] {
    const late: IndirectProbe[] = [];
    for (const [seq, probe] of this.#running) {
      if (nowMs >= probe.nackAtMs) {
        this.#running.set(seq, { ...probe, nackAtMs: Number.POSITIVE_INFINITY });
        late.push(probe);
      }
      if (nowMs >= probe.endMs) this.#running.delete(seq);
    }
    return late;
  }

  get nextMs(): number {
    let next = Number.POSITIVE_INFINITY;
    for (const { nackAtMs, endMs } of this.#running.values())
      next = Math.min(next, nackAtMs, endMs);
    return next;
  }
}
