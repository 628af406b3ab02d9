/** The seeded fault schedule, and its execution against nodes and nats-servers. */
import { setTimeout as delay } from 'node:timers/promises';
import { seededRandom } from '../../../chaos/environment/index.ts';
import type { NatsCluster } from '../../support/nats-cluster.ts';
import { nowMs, type Recorder } from './history.ts';
import type { DrillNode } from './nodes.ts';

export const FAULT_KINDS = ['kill', 'wipe', 'pause', 'kill-nats'] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];

export interface Fault {
  readonly kind: FaultKind;
  /** The index of the node or the nats-server. */
  readonly target: number;
  /** The earliest start, from the start of the load. */
  readonly atMs: number;
  /** The time until the restart or SIGCONT. */
  readonly downMs: number;
  /** Whether the next fault may start during this one. */
  readonly mayOverlap: boolean;
}

export const CLUSTER_SIZE = 3;
const PERIOD_MS = 15_000;
/** A pause of this length outlasts a lease, so the node wakes up as a former owner. */
const LONG_PAUSE_MS = 8_000;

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
  const count = kinds.length === 0 ? 0 : Math.max(kinds.length, Math.floor(forMs / PERIOD_MS));
  let round: FaultKind[] = [];
  return Array.from({ length: count }, (_, at) => {
    if (round.length === 0) round = [...kinds];
    const [kind] = round.splice(Math.floor(next() * round.length), 1) as [FaultKind];
    const isFirstRound = at < kinds.length;
    const briefMs = kind === 'pause' ? LONG_PAUSE_MS : 1_000 + next() * 2_000;
    const mayOverlap = !isFirstRound && kind === 'kill-nats' && next() < 0.5;
    const variedMs = (mayOverlap ? PERIOD_MS : 500) + next() * 12_000;
    return {
      kind,
      target: Math.floor(next() * CLUSTER_SIZE),
      atMs: Math.round(((at + 0.4) * forMs) / count),
      downMs: Math.round(isFirstRound ? briefMs : variedMs),
      mayOverlap,
    };
  });
}

export interface Targets {
  readonly nodes: readonly DrillNode[];
  readonly nats: NatsCluster;
  readonly record: Recorder;
  readonly print: (line: string) => void;
  readonly signal: AbortSignal;
}

/** Injects the faults and repairs each. At most one node and one nats-server are down at a time. */
export async function injectFaults(schedule: readonly Fault[], targets: Targets): Promise<void> {
  const { nodes, nats, record, print, signal } = targets;
  const wait = (ms: number): Promise<void> => delay(ms, undefined, { signal });
  const startMs = nowMs();
  let downServer: number | undefined;
  let replacements = 0;
  /** Each node has its own nats-server, and needs a live one to start. */
  const urlFor = (at: number): string =>
    nats.urls[at === downServer ? (at + 1) % CLUSTER_SIZE : at] as string;

  const inject = async ({ kind, target, downMs }: Fault): Promise<void> => {
    const node = nodes[target] as DrillNode;
    const name = kind === 'kill-nats' ? `s${target + 1}` : node.name;
    record({ type: 'fault', atMs: nowMs(), kind, target: name });
    print(`${kind} ${name} for ${downMs} ms`);
    if (kind === 'kill-nats') {
      downServer = target;
      await nats.kill(target);
      await wait(downMs);
      await nats.restart(target);
      downServer = undefined;
    } else if (kind === 'pause') {
      node.signal('SIGSTOP');
      await wait(downMs);
      node.signal('SIGCONT');
    } else if (kind === 'kill') {
      await node.kill();
      await wait(downMs);
      await node.start(urlFor(target));
    } else {
      await node.wipe();
      const survivor = nodes[(target + 1) % CLUSTER_SIZE] as DrillNode;
      const inviting = survivor.invite(`${name}-replacement-${++replacements}`);
      const [invitation] = await Promise.all([inviting, node.provision(), wait(downMs)]);
      await node.start(urlFor(target), invitation);
    }
    print(`${name} is back`);
  };

  let overlapping: Promise<void> | undefined;
  for (const fault of schedule) {
    await wait(Math.max(0, startMs + fault.atMs - nowMs()));
    if (fault.kind === 'kill-nats') await overlapping;
    const injected = inject(fault);
    if (fault.mayOverlap) {
      overlapping = injected;
      // A failure is thrown where the promise is awaited.
      injected.catch(() => undefined);
    } else await injected;
  }
  await overlapping;
}
