/** Wires the parts of a node together. They do nothing until `NodeLifecycle.start`. */

import { join } from 'node:path';
import { VERIFIER_WORKER, verifierActor } from '../actors/index.ts';
import type { MemberReport } from '../cluster/index.ts';
import type { NodeId, Result, RunId } from '../contracts/index.ts';
import { success } from '../contracts/index.ts';
import { groupDirOf } from '../data-directory/index.ts';
import type { ActorRef } from '../kernel/index.ts';
import type { NodeApprovals, PrepareParts, ScheduledRuns } from '../runs/index.ts';
import {
  ClusterRuns,
  failureRules,
  NodeRuns,
  Retention,
  type RunControl,
  RunController,
  RunFailover,
  RunGate,
  RunIndex,
  StoredTraces,
  traceIn,
  ValueMover,
} from '../runs/index.ts';
import { Contents } from '../store/index.ts';
import { OWN_OPERATOR } from '../transport/index.ts';
import { NodeCluster } from './cluster/node-cluster.ts';
import type { NodeVirtual } from './cluster/node-virtual.ts';
import type { Cluster } from './cluster/open-cluster.ts';
import { WITNESS, witnessActor } from './cluster/witness-actor.ts';
import type { FeatureContext } from './features/feature.ts';
import { FeatureHost } from './features/feature-host.ts';
import { startTraces, type Trace } from './observability/node-traces.ts';
import { countRuns } from './observability/run-metrics.ts';
import { reconcileApprovals } from './policy/node-approvals.ts';
import { answerQuery } from './queries/answer-query.ts';
import type { Query, QueryAnswers } from './queries/query.ts';
import { NodeFaults } from './services/fault-injection.ts';
import { type NodeBase, type NodeServices, startServices } from './services/node-services.ts';
import type { NodeActors } from './services/package-actors.ts';
import { abandonCalls } from './services/sandbox-managers.ts';
import type { SkeinNode } from './skein-node.ts';

/** The run index. It is rebuilt from the journal when it is missing. */
const RUNS_FILE = 'runs.db';

const listOf = async <T>(found: Promise<Result<readonly T[]>>): Promise<readonly T[]> => {
  const list = await found;
  return list.ok ? list.value : [];
};

export class NodeParts {
  readonly base: NodeBase;
  readonly durability: 'memory' | 'fsynced';
  readonly services: NodeServices;
  readonly faults: NodeFaults;
  readonly admission: RunGate;
  readonly features: FeatureHost;
  /** Undefined for a node that is in no cluster, as are `clusterRuns` and `failover`. */
  readonly membership: NodeCluster | undefined;
  readonly index: RunIndex;
  readonly trace: Trace;
  readonly traces: StoredTraces;
  readonly runs: NodeRuns;
  readonly clusterRuns: ClusterRuns | undefined;
  /** Reaches the runs of the whole cluster, as does `approvals`. */
  readonly control: RunControl;
  readonly approvals: NodeApprovals;
  readonly retention: Retention;
  readonly failover: RunFailover | undefined;
  /** These three are set during startup. */
  virtual: NodeVirtual | undefined;
  actors: NodeActors | undefined;
  schedules: ScheduledRuns | undefined;
  /** Aborted as soon as the node begins to stop. */
  readonly stopping = new AbortController();
  readonly #node: SkeinNode;
  readonly #contents: Contents;
  readonly #prepare: PrepareParts;
  readonly #localControl: RunController;

  constructor(base: NodeBase, node: SkeinNode) {
    const { options, ports, opened } = base;
    const { system } = base.main;
    const { dataDir } = options;
    const { journal } = opened.stores;
    const { clock, timers } = ports;
    const { members } = this;
    this.base = base;
    this.#node = node;
    this.durability = dataDir === 'memory' ? 'memory' : 'fsynced';
    this.features = new FeatureHost({
      features: opened.features,
      options,
      journal,
      context: () => this.#featureContext(),
    });
    this.services = startServices(base, {
      features: this.features,
      members,
      actors: () => this.actors,
      runs: () => this.index,
      hear: (run, line) => this.runs.publish(run, line),
      onApproval: (event) => this.runs.approvalChanged(event),
    });
    const { rules } = this.services;
    this.faults = new NodeFaults(dataDir, system, journal, rules.refs);
    this.admission = new RunGate({
      node: system.node,
      clock,
      timers,
      onWork: () => {
        this.advertise();
        this.failover?.yieldIfReplaced();
      },
      hasRoom: () => this.failover?.hasRoom() ?? true,
    });
    this.membership = opened.cluster && this.#openMembership(opened.cluster);
    const file = dataDir === 'memory' ? undefined : join(dataDir, RUNS_FILE);
    this.index = new RunIndex(journal, timers, file);
    this.#contents = new Contents(journal, clock);
    const stored = (id: string) => traceIn(journal, this.index, id, clock.wallMs());
    const { trace, collect } = startTraces({
      system,
      members,
      live: base.main.spans,
      kept: stored,
    });
    this.trace = trace;
    this.traces = new StoredTraces({ journal, timers, log: system.log, collect });
    this.#prepare = {
      registry: opened.skills.registry,
      policy: options.policy,
      hasPolicyFile: () => rules.hasFile,
      findElsewhere: this.membership?.delegation.find,
      peers: () => this.features.configured('remoteSteps'),
    };
    this.runs = this.#openRuns();
    this.#localControl = this.#openControl();
    this.clusterRuns = opened.cluster && this.#openClusterRuns(opened.cluster);
    this.control = this.clusterRuns ?? this.#localControl;
    this.approvals = this.clusterRuns?.approvals ?? rules.approvals;
    const receipts = () => this.features.load('receipts');
    base.main.tree.start('peers', WITNESS, witnessActor, { receipts });
    this.retention = this.#openRetention();
    this.failover = opened.cluster && this.#openFailover(opened.cluster);
  }

  readonly members = (): readonly MemberReport[] => this.membership?.members() ?? [];

  /** Tells the other nodes whether this one takes work. */
  advertise(): void {
    const takesWork = this.admission.work === 'ready' && !this.services.halts.whole();
    this.membership?.describe(takesWork ? 'ready' : 'draining');
  }

  /** Answers a query from this node's own data. */
  readonly answer = <Q extends Query>(query: Q): Promise<Result<QueryAnswers[Q['kind']]>> => {
    const { options, opened } = this.base;
    const { journal } = opened.stores;
    const { rules } = this.services;
    return answerQuery(query, {
      dataDir: options.dataDir,
      policy: options.policy,
      journal,
      nodeLog: opened.nodeLog,
      keyValue: opened.values,
      rules,
      node: this.#node,
      runs: this.index,
      simulated: { ...this.#prepare, journal, rules, runs: this.index, options },
      features: this.features,
      awaitsNats: (run: RunId) =>
        this.membership?.isConnected() === false && this.failover?.shared()?.isBehind(run) === true,
    });
  };

  #openMembership(cluster: Cluster): NodeCluster {
    const { options, ports, opened, main } = this.base;
    const { pool, kv, capacity } = this.services;
    const membership = new NodeCluster(cluster, {
      system: main.system,
      group: main.group,
      pool,
      kv,
      capacity,
      registry: opened.skills.registry,
      policy: options.policy,
      logging: opened.logging,
      threads: ports.threads,
      timers: ports.timers,
      tasksMax: ports.tasksMax,
      labels: options.cluster?.labels ?? {},
      guards: {
        active: () => this.features.active('delegationGuard'),
        load: () => this.features.load('delegationGuard'),
      },
      key: opened.secret.key,
      operatorOf: cluster.operatorOf,
      activeRuns: () => this.admission.active,
      onChange: () => {
        this.virtual?.actors.reconsider();
        this.failover?.reconsider();
      },
    });
    this.admission.onDrain(membership.delegation.idle);
    return membership;
  }

  #featureContext(): FeatureContext {
    const { options, ports, opened } = this.base;
    const { pool, halts, rules, effects } = this.services;
    return {
      node: this.#node,
      options,
      ports,
      key: opened.secret.key,
      stopping: this.stopping.signal,
      journal: opened.stores.journal,
      nodeLog: opened.nodeLog,
      values: opened.values,
      registry: opened.skills.registry,
      metrics: opened.metrics,
      cluster: opened.cluster,
      membership: this.membership,
      pool,
      runIndex: this.index,
      runControl: this.#localControl,
      halted: halts.judge,
      policy: rules,
      tenants: effects.tenants,
      secrets: effects.secrets,
      notify: effects.notify,
    };
  }

  #startVerifiers(pool: ActorRef): ActorRef {
    const { tree, names } = this.base.main;
    const workers = names.map((thread) =>
      tree.startOn('verifiers', 'verifier', { module: VERIFIER_WORKER, thread }),
    );
    return tree.start('services', 'verifier', verifierActor, { pool, workers });
  }

  #openRuns(): NodeRuns {
    const { options, ports, opened } = this.base;
    const { system, names } = this.base.main;
    const { halts, rules, effects, keepers } = this.services;
    const pool = this.membership?.delegation.delegator ?? this.services.pool;
    return new NodeRuns({
      ...this.#prepare,
      system,
      pool,
      verifier: this.#startVerifiers(pool),
      approvals: rules.refs.approvals,
      effects: effects.poolArgs.effects,
      peers: () => this.features.configured('remoteSteps'),
      journal: opened.stores.journal,
      contents: this.#contents,
      index: this.index,
      gate: this.admission,
      traces: this.traces,
      halted: halts.judge,
      counter: opened.metrics && countRuns(opened.metrics, ports.clock),
      shared: () => this.failover?.shared(),
      knowsOthers: () => !this.failover || this.failover.shared() !== undefined,
      giveUpCalls: (run) => abandonCalls(system, keepers, names, run),
      resumes: options.resumesRuns ?? true,
      failureRules: failureRules(options.dataDir, () => groupDirOf(options.dataDir), system.log),
      ceilingOf: (tenant) => effects.tenants.ceilingOf(tenant),
    });
  }

  #openControl(): RunController {
    const { options, opened, main } = this.base;
    return new RunController({
      ...this.#prepare,
      system: main.system,
      journal: opened.stores.journal,
      contents: this.#contents,
      index: this.index,
      halted: this.services.halts.judge,
      runs: this.runs,
      accounts: {
        wrongStepsOf: async (run) =>
          this.features.active('accounts')?.wrongStepsOf(run) ?? success([]),
      },
      durability: this.durability,
      resumesRuns: options.resumesRuns,
    });
  }

  #openClusterRuns(cluster: Cluster): ClusterRuns {
    return new ClusterRuns({
      system: this.base.main.system,
      members: this.members,
      control: this.#localControl,
      query: this.answer,
      approvals: this.services.rules.approvals,
      keepsRuns: () => this.admission.work === 'ready',
      isOwn: (node: NodeId) => cluster.operatorOf(node) === OWN_OPERATOR,
    });
  }

  #openRetention(): Retention {
    const { options, ports, opened, main } = this.base;
    const { journal } = opened.stores;
    // A temporary or in-memory node only reads from the blob store.
    const onlyReads = this.durability === 'memory' || options.resumesRuns === false;
    const mover = new ValueMover({
      node: main.system.node,
      journal,
      contents: this.#contents,
      index: this.index,
      store: onlyReads ? undefined : journal.store,
      clock: ports.clock,
      random: ports.random,
      log: main.system.log,
    });
    return new Retention({
      journal,
      contents: this.#contents,
      index: this.index,
      mover,
      keep: options.keep,
      clock: ports.clock,
      timers: ports.timers,
      log: main.system.log,
    });
  }

  #openFailover(cluster: Cluster): RunFailover {
    const { system } = this.base.main;
    const { journal } = this.base.opened.stores;
    const { approvals } = this.services.rules.refs;
    return new RunFailover({
      system,
      ports: this.base.ports,
      journal,
      contents: this.#contents,
      hearApprovals: () => reconcileApprovals({ system, approvals, index: this.index, journal }),
      members: this.members,
      runs: () => this.runs,
      open: () => listOf(this.index.open()),
      unfinished: () => listOf(this.index.unfinished()),
      control: () => this.control,
      openState: () => cluster.openState('runs', system.log),
      takesWork: () => this.admission.work === 'ready' && !this.stopping.signal.aborted,
      // A node already declared dead is not probed: that would delay failover of its runs.
      answers: async (node) =>
        !this.membership?.dead().includes(node) &&
        ((await this.clusterRuns?.answers(node)) ?? false),
    });
  }
}
