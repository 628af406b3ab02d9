/** A node of the simulation that tests Skein itself: it runs the built-in workloads, and reports facts to the checkers. */

import type { MemberReport } from '../../cluster/index.ts';
import {
  type Journal,
  LIMITS,
  type Log,
  type NodeId,
  type Ports,
  type Random,
  sleep,
  success,
} from '../../contracts/index.ts';
import type { HttpClient } from '../../host/index.ts';
import { OPERATIONS_FEATURE } from '../../ops/index.ts';
import type { Stores } from '../../runtime/data-directory/index.ts';
import { type NodePorts, type SkeinNode, startNodeWith } from '../../runtime/index.ts';
import { memoryKeyValue, watchJournal } from '../../store/index.ts';
import { KILLED_ON_PURPOSE, treeOf } from '../../supervisor/index.ts';
import { openSimulatedJournal, type SimulatedLife, simulatedHost } from '../environment/index.ts';
import type { Fact } from '../facts/fact.ts';
import type { PartitionStep } from '../facts/partition-facts.ts';
import type { ClusterContext } from '../workloads/cluster-context.ts';
import { delegatedImplementations } from '../workloads/delegated-skills.ts';
import { DelegationWorkload } from '../workloads/delegation.ts';
import { observedJournal, readBack } from '../workloads/observed-journal.ts';
import { RunWorkload } from '../workloads/runs.ts';
import { bankClient, SIMULATED_PACKAGES, SIMULATED_SKILLS } from '../workloads/skills.ts';
import { VirtualActorWorkload, virtualFactOf } from '../workloads/virtual-actors.ts';
import { ACTOR_PARTITIONS } from './actor-leases.ts';
import { CLUSTER, type Machine, NodeProcess } from './node-process.ts';

export interface SimulatedNodeOptions {
  /** Whether the run workload is enabled. */
  readonly hasRuns: boolean;
  /** Whether runs may sleep. With a wall clock that jumps, a sleep could last an hour. */
  readonly maySleep: boolean;
  /** Whether the virtual actor and delegation workloads are enabled. */
  readonly hasCluster: boolean;
  readonly cluster: ClusterContext;
  readonly emit: (fact: Fact) => void;
  readonly isQuiet: () => boolean;
  /** Once this returns true, the cluster workloads start no new work. */
  readonly isEnding: () => boolean;
  readonly log: (place: string) => Log;
}

const SLOTS_PER_THREAD = 3;
/** Sandbox hosts allowed beyond one per slot: a warm one and some that are exiting. */
const HOSTS_SPARE = 4;
const ASKS_MAX = 10_000;
/** A low limit on delegated tasks, so that it is reached and a leaked slot is noticed. */
const TASKS_MAX = 6;
/** Few partitions and a short log, so that every seed takes many snapshots. */
export const PARTITIONS = 8;
const SNAPSHOT_BYTES = 24 * 1024;
/** Must match the log message in `runs/cluster/run-ownership.ts`. */
const FAILOVER_MESSAGE = 'resuming the runs of a partition';
/** Must match the log messages in `cluster/partitions/partitions.ts` and `runs/cluster/run-restorer.ts`. */
const STEP_MESSAGES: Readonly<Record<string, PartitionStep>> = {
  'partition handed over': 'handover',
  'partition was claimed by another node, or its log lost records': 'fencing',
  'runs that the cluster lacked were copied from this node': 'restore',
};

/** Returns the labels of a node. */
const labelsOf = (node: NodeId): Readonly<Record<string, string>> => ({
  node,
  zone: Number(node.slice(2)) % 2 === 0 ? 'even' : 'odd',
});

export class SimulatedNode extends NodeProcess {
  runs: RunWorkload | undefined;
  delegation: DelegationWorkload | undefined;
  virtual: VirtualActorWorkload | undefined;
  readonly #options: SimulatedNodeOptions & Machine;
  readonly #statuses = new Map<NodeId, string>();
  #journal: Journal | undefined;

  constructor(machine: Machine, options: SimulatedNodeOptions) {
    const { emit, cluster, log } = options;
    const onReady = (node: SkeinNode): void => {
      this.#startWorkloads(node);
      machine.onReady(node);
    };
    super({ ...machine, onReady }, () => emit({ kind: 'node ended', node: this.name }));
    const { id, name } = this;
    this.#options = { ...machine, ...options };
    void this.boot({
      start: (ports) => this.#start(ports),
      packages: [...SIMULATED_PACKAGES, ...(cluster.skills.get(id) ?? [])],
      host: () =>
        simulatedHost(new Map([...SIMULATED_SKILLS, ...delegatedImplementations(name, emit)])),
      http: (life, random) => this.#httpFor(life, random),
      log: (thread) => log(`${id}/${thread}`),
      onMemberChange: (member) => this.#onMemberChange(member),
    });
  }

  /** Returns the members that the main thread knows, each with its status on the gossip thread. */
  view(): string {
    return this.members()
      .map((member) => `${member} ${this.#statuses.get(member)}`)
      .join(', ');
  }

  /** Returns the known members, sorted by name. */
  members(): readonly NodeId[] {
    return (this.node?.facts().members ?? []).toSorted() as NodeId[];
  }

  /** Describes each resource bound that is currently exceeded. */
  exceeded(): readonly string[] {
    const { system, id } = this;
    if (!system) return [];
    const hostsMax = SLOTS_PER_THREAD + HOSTS_SPARE;
    const found = this.places().map(
      (thread) =>
        [`sandbox hosts on ${id}/${thread}`, this.sandboxHosts(thread).length, hostsMax] as const,
    );
    const counts = [
      [`dead letters kept by ${id}`, system.deadLetters.list().length, LIMITS.deadLetters],
      [`pending asks on ${id}`, system.pendingAsks, ASKS_MAX],
      ...found,
    ] as const;
    return counts.flatMap(([what, count, max]) =>
      count > max ? [`${count} ${what}, expected at most ${max}`] : [],
    );
  }

  /** The system actors that failed although no fault killed them. A restart would otherwise hide the defect. */
  defects(): readonly string[] {
    if (!this.system || this.system.isStopping) return [];
    return treeOf(this.system)
      .report()
      .branches.flatMap(({ name: branch, actors }) =>
        // The actors of the other branches also fail when a fault ends their thread.
        actors.filter(
          ({ name }) => branch === 'services' || branch === 'peers' || name === 'gossip',
        ),
      )
      .flatMap(({ name, lastFailure }) =>
        lastFailure && !lastFailure.reason.includes(KILLED_ON_PURPOSE)
          ? [`${name} of ${this.name} failed: ${lastFailure.reason}`]
          : [],
      );
  }

  /** Emits the contents of the journal as facts. */
  async readBack(): Promise<void> {
    const { disk, emit } = this.#options;
    if (this.#journal) await readBack(this.name, this.#journal, disk, emit);
  }

  /** Returns the partitions that the node holds. */
  async partitions(): Promise<readonly number[]> {
    return (await this.node?.status())?.partitions?.owned ?? [];
  }

  /** Stops the workloads and shuts the node down gracefully. */
  override async stop(): Promise<void> {
    await this.delegation?.close();
    this.virtual?.close();
    await super.stop();
  }

  #start(ports: NodePorts): ReturnType<typeof startNodeWith> {
    const { cluster, threads } = this.#options;
    const { lease: terms, patienceMs, handOverAfterMs } = cluster;
    return startNodeWith(
      [OPERATIONS_FEATURE],
      {
        dataDir: 'memory',
        threads,
        warmHosts: 0,
        slotsPerThread: SLOTS_PER_THREAD,
        sandbox: { level: 'process' },
        log: { level: 'info', format: 'json' },
        cluster: { name: CLUSTER, labels: labelsOf(this.id) },
        virtual: { terms, patienceMs, handOverAfterMs, partitions: ACTOR_PARTITIONS },
      },
      {
        ...ports,
        openStores: () => this.#openStores(),
        createLog: (options) => this.#observedLog(ports.createLog(options)),
        tasksMax: TASKS_MAX,
        partitions: PARTITIONS,
        snapshotBytes: SNAPSHOT_BYTES,
      },
    );
  }

  #startWorkloads(node: SkeinNode): void {
    const { name, life } = this;
    const {
      hasRuns,
      maySleep,
      hasCluster,
      cluster: terms,
      emit,
      isQuiet,
      isEnding,
    } = this.#options;
    const portsFor = (part: string): Ports => ({ ...this.ports, random: this.randomFor(part) });
    const journal = this.#journal;
    if (hasRuns && journal)
      this.runs = new RunWorkload({
        name,
        node,
        life,
        emit,
        journal,
        ports: portsFor('runs'),
        isQuiet,
        maySleep,
        hasLargeValues: !terms.lease.isStateForgetful,
      });
    if (!hasCluster) return;
    const { isTroubled } = terms;
    this.delegation = new DelegationWorkload({
      name,
      node,
      life,
      emit,
      ports: portsFor('delegation'),
      isTroubled,
    });
    this.virtual = new VirtualActorWorkload({
      name,
      life,
      emit,
      actors: node.virtual,
      terms: terms.virtual,
      ports: portsFor('virtual'),
      isQuiet: isEnding,
    });
  }

  async #openStores(): ReturnType<NodePorts['openStores']> {
    const { name, life } = this;
    const { disk, emit } = this.#options;
    const { clock, timers } = this.ports;
    const opened = await openSimulatedJournal({ disk, clock, timers, onDamage: 'keep-prefix' });
    if (!opened.ok) {
      const { code } = opened.error;
      if (life.isAlive) emit({ kind: 'journal unreadable', node: name, stream: '', reason: code });
      return opened;
    }
    const { journal, damage } = opened.value;
    if (life.isAlive) emit({ kind: 'journal opened', node: name, damagedAt: damage?.sequence });
    this.#journal = journal;
    // The node may crash, and its disk be wiped, before the whole journal has been read.
    if (life.isAlive) await readBack(name, journal, disk, (fact) => life.isAlive && emit(fact));
    const observed = observedJournal(journal, { name, emit, life });
    const { journal: watched, problem } = watchJournal(observed, { clock, timers });
    this.#journal = watched;
    const stores: Stores = {
      journal: watched,
      keyValue: memoryKeyValue(clock),
      journalProblem: problem,
      recovered: damage ? [damage.reason] : [],
    };
    return success(stores);
  }

  #onMemberChange({ node, status, incarnation }: MemberReport): void {
    const { emit } = this.#options;
    this.#statuses.set(node, status);
    emit({ kind: 'member seen', by: this.name, node, status, incarnation });
  }

  #httpFor(life: SimulatedLife, random: Random): HttpClient {
    const { time, emit, cluster } = this.#options;
    const bank = bankClient({
      uniform: random.fork('bank').next,
      sleep: (ms) => sleep(time.timers, ms),
      paid: (key) => emit({ kind: 'effect', key }),
    });
    return cluster.ledger.client(this.name, life, bank);
  }

  #observedLog(log: Log): Log {
    const noteStep = (message: string): void => {
      const step = STEP_MESSAGES[message];
      if (step) this.#options.emit({ kind: 'partition step', step, node: this.id });
    };
    const noteActors = (message: string, fields: Readonly<Record<string, unknown>>): void => {
      const fact = virtualFactOf(this.name, message, fields);
      if (fact) this.#options.emit(fact);
    };
    return {
      ...log,
      error: (message, fields = {}) => {
        noteActors(message, fields);
        log.error(message, fields);
      },
      warn: (message, fields) => {
        noteStep(message);
        log.warn(message, fields);
      },
      info: (message, fields = {}) => {
        if (message === FAILOVER_MESSAGE)
          this.#options.emit({ kind: 'runs adopted', node: this.name });
        log.info(message, fields);
      },
      debug: (message, fields = {}) => {
        noteStep(message);
        noteActors(message, fields);
        log.debug(message, fields);
      },
    };
  }
}
