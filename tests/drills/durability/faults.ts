/** The seeded schedule of faults. */
import { seededRandom } from '../../../chaos/environment/index.ts';

/** Faults of one process. */
export const PROCESS_FAULTS = ['kill', 'wipe', 'pause', 'kill-nats'] as const;
export const LEADER_CRASHES = ['lose-machine', 'crash-after-trim'] as const;
export const LEADER_PARTITIONS = ['partition-nats', 'partition-crash'] as const;
/** Faults of the server that leads a stream. Each also costs the node on that server its disk. */
const STORAGE_FAULTS = [...LEADER_CRASHES, ...LEADER_PARTITIONS] as const;
export const FAULT_KINDS = [...PROCESS_FAULTS, ...STORAGE_FAULTS] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];

export interface Fault {
  readonly kind: FaultKind;
  /** The index of the node or the nats-server. A storage fault ignores it. */
  readonly target: number;
  /** The earliest start, from the start of the load. */
  readonly atMs: number;
  /** The time until the restart or SIGCONT. */
  readonly downMs: number;
  /** Whether the next fault may start during this one. */
  readonly mayOverlap: boolean;
}

export const CLUSTER_SIZE = 3;
/** The time that a schedule allows for a fault. A storage fault gets twice as much. */
const PERIOD_MS = 15_000;
/** A pause of this length outlasts a lease, so the node wakes up as a former owner. */
const LONG_PAUSE_MS = 8_000;
/** A storage fault outlasts an election, and the failover after it. */
const STORAGE_FAULT_MS = 15_000;

const isStorageFault = (kind: FaultKind): boolean => STORAGE_FAULTS.some((each) => each === kind);

/**
 * Returns rounds that each contain every kind once, in random order. The outages of the first round
 * are brief. In later rounds they vary more, and a node fault may start while a
 * nats-server is down.
 */
export function scheduleFaults(
  seed: string,
  forMs: number,
  kinds: readonly FaultKind[],
): readonly Fault[] {
  const { next } = seededRandom(`durability/${seed}/faults`);
  const roundMs = kinds.reduce((sum, kind) => sum + PERIOD_MS * (isStorageFault(kind) ? 2 : 1), 0);
  const count = kinds.length === 0 ? 0 : Math.floor(kinds.length * Math.max(1, forMs / roundMs));
  let round: FaultKind[] = [];
  return Array.from({ length: count }, (_, at) => {
    if (round.length === 0) round = [...kinds];
    const [kind] = round.splice(Math.floor(next() * round.length), 1) as [FaultKind];
    const isFirstRound = at < kinds.length;
    const briefMs = kind === 'pause' ? LONG_PAUSE_MS : 1_000 + next() * 2_000;
    const mayOverlap = !isFirstRound && kind === 'kill-nats' && next() < 0.5;
    const variedMs = (mayOverlap ? PERIOD_MS : 500) + next() * 12_000;
    const downMs = Math.round(isFirstRound ? briefMs : variedMs);
    return {
      kind,
      target: Math.floor(next() * CLUSTER_SIZE),
      atMs: Math.round(((at + 0.4) * forMs) / count),
      downMs: isStorageFault(kind) ? STORAGE_FAULT_MS : downMs,
      mayOverlap,
    };
  });
}
