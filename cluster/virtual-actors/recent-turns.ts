/** Remembers the latest turns of the actors that were active most recently on this node. It is lost in a restart. */
import type { RecentTurn } from '../../contracts/index.ts';
import type { TurnReport } from './turn-report.ts';

export const RECENT_TURNS = 100;
/** Between this number of actors and twice as many are tracked. */
export const RECENT_ACTORS = 500;
const MESSAGE_LENGTH = 200;

interface Ring {
  readonly tenant: string | null;
  readonly turns: RecentTurn[];
  count: number;
}

/** A slice would keep the whole text in memory. */
const shortCopy = (text: string): string => Buffer.from(text.slice(0, MESSAGE_LENGTH)).toString();

export class RecentTurns {
  /** Two generations approximate a least-recently-used order, at the cost of one lookup for each turn. */
  #young = new Map<string, Ring>();
  #old = new Map<string, Ring>();

  add(report: TurnReport): void {
    const ring = this.#young.get(report.address) ?? this.#track(report);
    const { error } = report;
    ring.turns[ring.count++ % RECENT_TURNS] = {
      sequence: ring.count,
      method: report.method,
      trigger: report.cause,
      attempt: report.attempt,
      version: report.version ?? null,
      startedAtMs: Math.round(report.startedAtMs),
      elapsedMs: Math.round(report.elapsedMs * 100) / 100,
      correlationId: report.correlationId ?? null,
      error: error ? { code: error.code, message: shortCopy(error.message) } : null,
    };
  }

  /** Returns an actor's turns, oldest first. */
  of(address: string): readonly RecentTurn[] {
    const ring = this.#young.get(address) ?? this.#old.get(address);
    return ring?.turns.toSorted((a, b) => a.sequence - b.sequence) ?? [];
  }

  deleteActor(address: string): void {
    this.#young.delete(address);
    this.#old.delete(address);
  }

  deleteTenant(tenant: string): void {
    for (const rings of [this.#young, this.#old])
      for (const [address, ring] of rings) if (ring.tenant === tenant) rings.delete(address);
  }

  #track({ address, tenant }: TurnReport): Ring {
    const ring = this.#old.get(address) ?? { tenant, turns: [], count: 0 };
    if (this.#young.size >= RECENT_ACTORS) [this.#old, this.#young] = [this.#young, new Map()];
    this.#young.set(address, ring);
    return ring;
  }
}
