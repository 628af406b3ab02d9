/** Starts, stops and kills the nodes of a scenario. */
import {
  SimulatedDisk,
  SimulatedLife,
  type SimulatedTime,
  simulatedBus,
  simulatedState,
} from '../../../chaos/environment/index.ts';
import {
  type KeyValue,
  type Log,
  type NodeId,
  type Random,
  sleep,
  valueIn,
} from '../../../contracts/index.ts';
import { NODE_FEATURES } from '../../../features/index.ts';
import type { Schedules } from '../../../runs/index.ts';
import {
  type NodeOptions,
  type NodePorts,
  type SkeinNode,
  startNodeWith,
} from '../../../runtime/index.ts';
import { memoryKeyValue, memoryObjects } from '../../../store/index.ts';
import type { Downtime, History } from './history.ts';
import { CLUSTER, type Machine, type Network, nodePortsOf } from './machine.ts';
import type { Releases } from './releases.ts';
import { type Deployment, SCHEDULE_PERIOD_MS, type Scenario } from './scenario.ts';
import type { Services } from './services.ts';
import { wallet } from './wallet.ts';

export type StartNode = (options: NodeOptions, ports: NodePorts) => Promise<SkeinNode>;
export const startNode: StartNode = async (options, ports) =>
  valueIn(await startNodeWith(NODE_FEATURES, options, ports));

export interface FleetParts {
  readonly time: SimulatedTime;
  readonly random: Random;
  readonly history: Pick<History, 'downtimes' | 'deployedAtMs' | 'invoiceSinceMs'> & {
    readonly scenario: Pick<Scenario, 'members'> & Partial<Scenario>;
  };
  readonly releases: Pick<Releases, 'packagesOf' | 'sandbox'> & Pick<Machine, 'hosted'>;
  readonly services: Pick<Services, 'toolsOf'> & Partial<Pick<Services, 'actorsOf'>>;
  readonly start: StartNode;
  readonly logOf: (node: string) => Log;
}

interface Replica {
  readonly id: NodeId;
  readonly disk: SimulatedDisk;
  readonly keyValue: KeyValue;
  incarnation: number;
  deployment: Deployment;
  life?: SimulatedLife;
  /** Undefined while the replica takes no requests. */
  node?: SkeinNode;
}

/** The state loses no writes, as with three replicas. Otherwise the first queued run would wait out a lease. */
const VIRTUAL = { partitions: 2, terms: { isStateForgetful: false } };

export const SCHEDULE = 'periodic';

function schedulesOf(ms: number): Schedules {
  const input = { id: SCHEDULE, key: '', isScheduled: true, rounds: [[{ kind: 'sleep', ms }]] };
  const request = { target: { kind: 'skill', skill: 'plain' }, input };
  const cron = `*/${SCHEDULE_PERIOD_MS / 60_000} * * * *`;
  return new Map([[SCHEDULE, { cron, timeZone: 'UTC', overlap: 'wait', catchUpMs: 0, request }]]);
}

export class Fleet {
  readonly replicas: readonly Replica[];
  /** Resolves when every replica is back. Only one is down at a time. */
  recovered: Promise<unknown>;
  readonly #parts: FleetParts;
  readonly #network: Network | undefined;
  #draining: SkeinNode | undefined;
  #replacedRelease: number | undefined;

  constructor(parts: FleetParts) {
    const { time, random } = parts;
    const { members, hasInvoice } = parts.history.scenario;
    this.#parts = parts;
    if (members > 0)
      this.#network = {
        bus: simulatedBus(time, random.fork('bus')),
        state: simulatedState(time, random.fork('state')),
        objects: memoryObjects(),
      };
    this.replicas = Array.from({ length: Math.max(1, members) }, (_, at) => ({
      id: `n-${at + 1}` as NodeId,
      disk: new SimulatedDisk(),
      keyValue: memoryKeyValue(time.clock),
      incarnation: 0,
      deployment: { release: 1, hasInvoice },
    }));
    this.recovered = Promise.all(this.replicas.map((replica) => this.#start(replica)));
  }

  /** Returns a node that takes requests, as a load balancer does. */
  async anyNode(): Promise<SkeinNode> {
    for (;;) {
      const nodes = this.replicas.flatMap(({ node }) => node ?? []);
      if (nodes.length > 0) return nodes[Math.floor(this.#parts.random.next() * nodes.length)];
      await this.recovered;
    }
  }

  /** A node that drains still answers queries, and still deletes finished runs. */
  async anyReader(): Promise<SkeinNode> {
    return this.#draining ?? this.anyNode();
  }

  /** Resolves once the downtime has begun, so that later operations overlap with it. */
  async takeDown(at: number, kind: Downtime['kind'], ms: number, next?: Deployment): Promise<void> {
    await this.recovered;
    const replica = this.replicas[at % this.replicas.length];
    this.#replacedRelease = replica.deployment.release;
    replica.deployment = next ?? replica.deployment;
    this.recovered = this.#interrupt(replica, kind, ms);
    // The next operation that waits for the replica reports a failure.
    this.recovered.catch(() => undefined);
  }

  /** Leaves the cluster's streams without a leader. Resolves at once, like `takeDown`. */
  async holdElection(ms: number): Promise<void> {
    const { time, history } = this.#parts;
    await this.recovered;
    if (!this.#network) return;
    const fromMs = time.clock.wallMs();
    history.downtimes.push({ kind: 'election', fromMs, untilMs: fromMs + ms });
    const end = this.#network.state.loseQuorum('all');
    this.recovered = sleep(time.timers, ms).then(() => end('discard'));
  }

  deployedReleases(): number[] {
    return this.replicas
      .map(({ deployment }) => deployment.release)
      .concat(this.#replacedRelease ?? []);
  }

  killAll(): void {
    for (const { life } of this.replicas) life?.die();
  }

  async #interrupt(replica: Replica, kind: Downtime['kind'], ms: number): Promise<void> {
    const { time, history } = this.#parts;
    const { node, life } = replica;
    const downtime = { kind, fromMs: time.clock.wallMs(), untilMs: Number.POSITIVE_INFINITY };
    history.downtimes.push(downtime);
    replica.node = undefined;
    if (kind === 'drain') {
      this.#draining = node;
      await node.drain({ timeoutMs: 25_000 });
      await sleep(time.timers, ms);
      node.resume();
      this.#draining = undefined;
      replica.node = node;
    } else {
      if (kind === 'close') await node.close();
      life.die();
      await sleep(time.timers, ms);
      await this.#start(replica);
    }
    this.#replacedRelease = undefined;
    downtime.untilMs = time.clock.wallMs();
  }

  async #start(replica: Replica): Promise<void> {
    const { time, random, history, releases, services, start, logOf } = this.#parts;
    const { keep, scheduledRunMs } = history.scenario;
    const { id, disk, deployment } = replica;
    const incarnation = ++replica.incarnation;
    const life = new SimulatedLife();
    replica.life = life;
    if (!history.deployedAtMs.has(deployment.release))
      history.deployedAtMs.set(deployment.release, time.clock.wallMs());
    const options: NodeOptions = {
      dataDir: 'memory',
      threads: 1,
      warmHosts: 0,
      sandbox: { level: 'process' },
      keep,
      tools: services.toolsOf(deployment, life, history.scenario.limitsShip),
      ...(this.#network && { cluster: { name: CLUSTER }, virtual: VIRTUAL }),
      ...(scheduledRunMs && { schedules: schedulesOf(scheduledRunMs) }),
    };
    const ports = nodePortsOf({
      id,
      incarnation,
      life,
      time,
      disk,
      keyValue: replica.keyValue,
      random: random.fork(`${id}#${incarnation}`),
      network: this.#network,
      packages: releases.packagesOf(deployment.release),
      sandbox: releases.sandbox,
      hosted: releases.hosted,
      log: logOf(id),
    });
    const node = await start(options, ports);
    for (const actor of [wallet, ...(services.actorsOf?.(life) ?? [])])
      valueIn(await node.actors.register(actor));
    replica.node = node;
    if (deployment.hasInvoice)
      history.invoiceSinceMs = Math.min(history.invoiceSinceMs, time.clock.wallMs());
  }
}
