/** Executes a schedule of faults against nodes and nats-servers, and repairs each. */
import { setTimeout as delay } from 'node:timers/promises';
import type { NatsCluster } from '../../support/nats-cluster.ts';
import { until } from '../../support/until.ts';
import { CLUSTER_SIZE, type Fault, type FaultKind } from './faults.ts';
import { nowMs, type Recorder } from './history.ts';
import type { DrillNode } from './nodes.ts';

export interface Targets {
  readonly nodes: readonly DrillNode[];
  /** It must be partitionable. */
  readonly nats: NatsCluster;
  /** Adds work that makes one log longer. Without it, the load has to cause trims by itself. */
  readonly lengthenLog?: () => void;
  /** The stream of the leases that the load depends on. Defaults to that of the runs. */
  readonly leaseStream?: string;
  readonly record: Recorder;
  readonly print: (line: string) => void;
  readonly signal: AbortSignal;
}

const LEASE_STREAM = 'KV_SKEIN_default_RUNS';
const LOG_STREAM = 'SKEIN_default_LOG';
const DATA_STREAM = 'SKEIN_default_DATA';
/** These faults choose the leader of a stream as their target. */
const LED_STREAMS: Partial<Record<FaultKind, string>> = {
  'lose-machine': LEASE_STREAM,
  'crash-after-trim': LOG_STREAM,
  'partition-nats': DATA_STREAM,
  'partition-crash': DATA_STREAM,
};
const TRIM_WITHIN_MS = 120_000;
const LENGTHEN_EVERY_MS = 200;
/** This outlasts a write's timeout and its retry, but not an election. */
const BRIEF_PARTITION_MS = 4_000;
/** The node gets this long to finish the runs that the partition held up, before it loses its copy. */
const AFTER_PARTITION_MS = 5_000;
const AGREE_WITHIN_MS = 60_000;

/** At most one node and one nats-server are down at a time. */
export async function injectFaults(schedule: readonly Fault[], targets: Targets): Promise<void> {
  const injector = new Injector(targets);
  const startMs = nowMs();
  let overlapping: Promise<void> | undefined;
  for (const fault of schedule) {
    await injector.wait(Math.max(0, startMs + fault.atMs - nowMs()));
    if (fault.kind === 'kill-nats' || fault.kind in LED_STREAMS) await overlapping;
    const injected = injector.inject(fault);
    if (fault.mayOverlap) {
      overlapping = injected;
      // A failure is thrown where the promise is awaited.
      injected.catch(() => undefined);
    } else await injected;
  }
  await overlapping;
}

/** A replica that has diverged reports that it is current, and clients notice only if it is elected. */
export async function untilReplicasAgree(nats: NatsCluster): Promise<void> {
  await nats.repair();
  for (const stream of [LOG_STREAM, DATA_STREAM]) {
    const haveSameCount = async (): Promise<boolean> =>
      new Set(await nats.messagesIn(stream)).size === 1;
    try {
      await until(`the replicas of ${stream} agree`, haveSameCount, AGREE_WITHIN_MS);
    } catch (cause) {
      const counts = await nats.messagesIn(stream);
      throw new Error(`the replicas of ${stream} have ${counts.join(', ')} messages`, { cause });
    }
  }
}

class Injector {
  readonly #targets: Targets;
  #downServer: number | undefined;
  #replacements = 0;

  constructor(targets: Targets) {
    this.#targets = targets;
  }

  wait(ms: number): Promise<void> {
    return delay(ms, undefined, { signal: this.#targets.signal });
  }

  async inject({ kind, target, downMs }: Fault): Promise<void> {
    const { nodes, nats, record, print, leaseStream = LEASE_STREAM } = this.#targets;
    const stream = kind === 'lose-machine' ? leaseStream : LED_STREAMS[kind];
    if (stream) await nats.ready();
    if (kind === 'crash-after-trim') await this.#untilTrimmed();
    const at = stream ? await nats.leaderOf(stream) : target;
    // Its node then keeps its partitions for as long as the leases have no leader.
    if (stream === DATA_STREAM) await nats.moveLeader(leaseStream, at);
    const node = nodes[at] as DrillNode;
    const name = kind === 'kill-nats' || stream ? `s${at + 1}` : node.name;
    record({ type: 'fault', atMs: nowMs(), kind, target: name });
    print(`${kind} ${name} for ${downMs} ms`);
    const faults: Record<FaultKind, () => Promise<unknown>> = {
      kill: async () => {
        await node.kill();
        await this.wait(downMs);
        await node.start(this.#urlFor(at));
      },
      wipe: async () => {
        await node.wipe();
        await this.#replace(at, downMs);
      },
      pause: async () => {
        node.signal('SIGSTOP');
        await this.wait(downMs);
        node.signal('SIGCONT');
      },
      'kill-nats': () => this.#killServer(at, downMs),
      'lose-machine': () => this.#loseMachine(at, downMs),
      // The followers replay the trim when they restart, and then have the only copies.
      'crash-after-trim': async () => {
        for (const step of [1, 2]) {
          await nats.restart((at + step) % CLUSTER_SIZE);
          await nats.ready();
        }
        await this.#loseMachine(at, downMs);
      },
      // The server still accepts its own node's writes, which the next leader never gets.
      'partition-nats': () => this.#partition(at, () => this.wait(downMs)),
      // The node moves to another server before its lease expires, and relies on what it was told.
      'partition-crash': () =>
        this.#partition(at, async () => {
          await this.wait(BRIEF_PARTITION_MS);
          await this.#killServer(at, downMs);
        }),
    };
    await faults[kind]();
    print(`${name} is back`);
  }

  /** Each node has its own nats-server, and needs a live one to start. */
  #urlFor(at: number): string {
    const { urls } = this.#targets.nats;
    return urls[at === this.#downServer ? (at + 1) % CLUSTER_SIZE : at] as string;
  }

  async #killServer(at: number, downMs: number): Promise<void> {
    const { nats } = this.#targets;
    this.#downServer = at;
    await nats.kill(at);
    await this.wait(downMs);
    await nats.restart(at);
    this.#downServer = undefined;
  }

  async #loseMachine(at: number, downMs: number): Promise<void> {
    await Promise.all([this.#targets.nodes[at]?.wipe(), this.#killServer(at, downMs)]);
    await this.#targets.nats.ready();
    await this.#replace(at, 0);
  }

  async #partition(at: number, during: () => Promise<void>): Promise<void> {
    const { nats, nodes } = this.#targets;
    const heal = nats.isolate(at);
    await during().finally(heal);
    await nats.ready();
    await this.wait(AFTER_PARTITION_MS);
    await nodes[at]?.wipe();
    await this.#replace(at, 0);
  }

  /** Starts an empty node in the place of a wiped one. */
  async #replace(at: number, afterMs: number): Promise<void> {
    const { nodes } = this.#targets;
    const [node, survivor] = [nodes[at], nodes[(at + 1) % CLUSTER_SIZE]] as [DrillNode, DrillNode];
    const inviting = survivor.invite(`${node.name}-replacement-${++this.#replacements}`);
    const [invitation] = await Promise.all([inviting, node.provision(), this.wait(afterMs)]);
    await node.start(this.#urlFor(at), invitation);
  }

  async #untilTrimmed(): Promise<void> {
    const { nats, lengthenLog } = this.#targets;
    const leader = await nats.leaderOf(LOG_STREAM);
    let most = 0;
    const hasShrunk = async (): Promise<boolean> => {
      lengthenLog?.();
      await this.wait(LENGTHEN_EVERY_MS);
      const messages = (await nats.messagesIn(LOG_STREAM))[leader] ?? most;
      most = Math.max(most, messages);
      return messages < most;
    };
    await until('a log is trimmed', hasShrunk, TRIM_WITHIN_MS);
  }
}
