/** The operator's view of the simulated nodes: which of them take requests, what each has deployed, and when each was down. */
import type { ApplicationHit } from '../../../actors/index.ts';
import type { FaultEvent, FaultRunner, NodeProcess } from '../../../chaos/index.ts';
import { type NodeId, sleep } from '../../../contracts/index.ts';
import type { Program } from '../../../entry/test-kit/scenarios/simulation/cluster.ts';
import type { Simulation } from '../../../entry/test-kit/scenarios/simulation/simulation.ts';
import type { Schedules } from '../../../runs/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import type { Downtime, History } from './history.ts';
import { drillProgram, type ProgramParts, type StartNode } from './program.ts';
import type { Releases } from './releases.ts';
import { type Deployment, SCHEDULE_PERIOD_MS, type Scenario } from './scenario.ts';
import type { Services } from './services.ts';
import { wallet } from './wallet.ts';

export interface FleetParts {
  readonly history: Pick<History, 'downtimes' | 'deployedAtMs' | 'invoiceSinceMs'> & {
    readonly scenario: Pick<Scenario, 'members'> & Partial<Scenario>;
  };
  readonly releases: Pick<Releases, 'packagesOf' | 'sandbox'> &
    Partial<Pick<ProgramParts, 'hosted'>>;
  readonly services: Pick<Services, 'toolsOf'> & Partial<Pick<Services, 'actorsOf' | 'modelOf'>>;
  readonly start: StartNode;
  readonly onHit?: (hit: ApplicationHit) => void;
}

interface Replica {
  readonly id: NodeId;
  deployment: Deployment;
  /** Undefined while the replica takes no requests. */
  node?: SkeinNode;
  onReady?: () => void;
}

export const SCHEDULE = 'periodic';

function schedulesOf(ms: number): Schedules {
  const input = { id: SCHEDULE, key: '', isScheduled: true, rounds: [[{ kind: 'sleep', ms }]] };
  const request = { target: { kind: 'skill', skill: 'plain' }, input };
  const cron = `*/${SCHEDULE_PERIOD_MS / 60_000} * * * *`;
  return new Map([[SCHEDULE, { cron, timeZone: 'UTC', overlap: 'wait', catchUpMs: 0, request }]]);
}

const nextReady = (replica: Replica): Promise<void> =>
  new Promise((resolve) => {
    replica.onReady = resolve;
  });

export class Fleet {
  readonly replicas: readonly Replica[];
  /** Resolves when every replica is back. Only one is down at a time. */
  recovered: Promise<unknown>;
  readonly #simulation: Simulation;
  readonly #parts: FleetParts;
  #draining: SkeinNode | undefined;
  #replacedRelease: number | undefined;

  constructor(simulation: Simulation, parts: FleetParts) {
    const { hasInvoice } = parts.history.scenario;
    this.#simulation = simulation;
    this.#parts = parts;
    this.replicas = simulation.nodeIds.map((id) => ({
      id,
      deployment: { release: 1, hasInvoice },
    }));
    this.recovered = Promise.all(this.replicas.map(nextReady));
  }

  start(): void {
    for (const { id } of this.replicas) this.#simulation.fleet.start(id);
  }

  /** Returns the program of the deployment with which a node starts. */
  programOf({ id, life, ports }: NodeProcess): Program {
    const { history, releases, services, start } = this.#parts;
    const { keep, scheduledRunMs, limitsShip } = history.scenario;
    // Only such a scenario declares guards, because some others run in a data format that has none.
    const asksModel = JSON.stringify(history.scenario).includes('"consult"');
    const { deployment } = this.#replicaOf(id);
    history.deployedAtMs.getOrInsert(deployment.release, ports.clock.wallMs());
    return drillProgram({
      start,
      options: {
        keep,
        tools: services.toolsOf(deployment, life, limitsShip),
        ...(scheduledRunMs && { schedules: schedulesOf(scheduledRunMs) }),
      },
      actors: [wallet, ...(services.actorsOf?.(life) ?? [])],
      packages: releases.packagesOf(deployment.release, asksModel),
      sandbox: releases.sandbox,
      hosted: releases.hosted,
      http: services.modelOf?.(life),
    });
  }

  onReady({ id, node, ports }: NodeProcess): void {
    const { history, onHit } = this.#parts;
    if (onHit) node.faults.application.onHit(onHit);
    const replica = this.#replicaOf(id);
    replica.node = node;
    if (replica.deployment.hasInvoice)
      history.invoiceSinceMs = Math.min(history.invoiceSinceMs, ports.clock.wallMs());
    replica.onReady?.();
  }

  /** Returns a node that takes requests, as a load balancer does. */
  async anyNode(): Promise<SkeinNode> {
    for (;;) {
      const nodes = this.replicas.flatMap(({ node }) => node ?? []);
      if (nodes.length > 0) return nodes[Math.floor(this.#simulation.random.next() * nodes.length)];
      await this.recovered;
    }
  }

  /** Returns the randomness of one client's connection, and the nodes for its sockets, which may be down. */
  forConnections(name: string) {
    const { fleet } = this.#simulation;
    const random = this.#simulation.random.fork(name);
    const nextNode = (): NodeProcess =>
      [...fleet.nodes.values()][Math.floor(random.next() * fleet.nodes.size)];
    return { random, nextNode };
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
  async holdElection(forMs: number): Promise<void> {
    const { history } = this.#parts;
    const { clock, timers } = this.#simulation.own.time;
    await this.recovered;
    if (history.scenario.members === 0) return;
    const fromMs = clock.wallMs();
    history.downtimes.push({ kind: 'election', fromMs, untilMs: fromMs + forMs });
    const attributes = { allStreams: 1, commits: 0 };
    const { heal } = this.inject({ fault: 'lose-quorum', target: 'cluster', attributes, forMs });
    this.recovered = sleep(timers, forMs).then(heal);
  }

  /** Starts a fault of the simulator's table before any time passes. */
  inject(event: Omit<FaultEvent, 'atMs'>): FaultRunner {
    return this.#simulation.inject([{ ...event, atMs: 0 }]);
  }

  deployedReleases(): number[] {
    return this.replicas
      .map(({ deployment }) => deployment.release)
      .concat(this.#replacedRelease ?? []);
  }

  async #interrupt(replica: Replica, kind: Downtime['kind'], ms: number): Promise<void> {
    const { clock } = this.#simulation.own.time;
    const downtime = { kind, fromMs: clock.wallMs(), untilMs: Number.POSITIVE_INFINITY };
    this.#parts.history.downtimes.push(downtime);
    const { node } = replica;
    replica.node = undefined;
    if (kind === 'drain') {
      await this.#drain(node, ms);
      replica.node = node;
    } else {
      // The fault `stop-node` would kill a node that needs longer than `ms` to close.
      if (kind === 'close') await node.close();
      this.inject({ fault: 'crash-node', target: replica.id, attributes: {}, forMs: ms });
      await nextReady(replica);
    }
    this.#replacedRelease = undefined;
    downtime.untilMs = clock.wallMs();
  }

  async #drain(node: SkeinNode, ms: number): Promise<void> {
    this.#draining = node;
    await node.drain({ timeoutMs: 25_000 });
    await sleep(this.#simulation.own.time.timers, ms);
    node.resume();
    this.#draining = undefined;
  }

  #replicaOf(id: NodeId): Replica {
    return this.replicas.find((replica) => replica.id === id);
  }
}
