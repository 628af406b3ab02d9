/** Wires the parts of a node together. They do nothing until `NodeLifecycle.start`. */

import { join } from 'node:path';
import {
  type RunMessage,
  type TenantAffinity,
  VERIFIER_WORKER,
  verifierActor,
} from '../actors/index.ts';
import type { MemberReport, NameRegistry } from '../cluster/index.ts';
import { isFailureNotice, isInCluster } from '../cluster/index.ts';
import {
  DATA_FORMAT,
  failure,
  type Journal,
  LIMITS,
  type Result,
  type RunId,
  success,
  type TenantId,
} from '../contracts/index.ts';
import type { ActorRef } from '../kernel/index.ts';
import {
  type ClusterRuns,
  type ConnectedTools,
  currentWaitsOf,
  deliverFromActor,
  deliverWaitNotice,
  FlowControl,
  failureRules,
  isWaitNotice,
  type NodeApprovals,
  NodeGuards,
  NodeRuns,
  PartitionedRuns,
  type PrepareParts,
  Retention,
  type RunControl,
  RunController,
  RunGate,
  RunIndex,
  type RunTable,
  type ScheduledRuns,
  type StoredTraces,
  ValueMover,
  type WorkflowParts,
} from '../runs/index.ts';
import { Contents } from '../store/index.ts';
import { OWN_OPERATOR } from '../transport/index.ts';
import { Sessions } from './access/sessions.ts';
import { openAffinity } from './cluster/node-affinity.ts';
import { NodeCluster } from './cluster/node-cluster.ts';
import { openNodeNames } from './cluster/node-names.ts';
import type { NodeVirtual } from './cluster/node-virtual.ts';
import { ISOLATED_ERROR } from './cluster/node-virtual.ts';
import type { Cluster } from './cluster/open-cluster.ts';
import { WITNESS, witnessActor } from './cluster/witness-actor.ts';
import { NodeConfig } from './cluster-config/node-config.ts';
import { RegistryItems } from './cluster-config/registry-items.ts';
import { openSecretCipher, type SecretCipher } from './cluster-config/secret-cipher.ts';
import { groupDirOf } from './data-directory/index.ts';
import type { NodeDeployments } from './deployments/node-deployments.ts';
import { openDeployments } from './deployments/open-deployments.ts';
import type { DeploymentUpkeep } from './deployments/upkeep.ts';
import { seedFor } from './erasure/erased-ids.ts';
import type { NodeErasures } from './erasure/node-erasures.ts';
import { openErasures } from './erasure/open-erasures.ts';
import type { FeatureContext } from './features/feature.ts';
import { FeatureHost } from './features/feature-host.ts';
import { joinGuardReader } from './features/standalone-hooks.ts';
import { openRunJobs } from './jobs/open-jobs.ts';
import type { RunJobs } from './jobs/run-jobs.ts';
import { type NodeEndpoints, publicUrlOf } from './node-endpoints.ts';
import { NodeHealth } from './node-health.ts';
import { poolCounts } from './observability/node-activity.ts';
import { type NodeTracing, openTracing } from './observability/node-tracing.ts';
import { NodeWork } from './observability/node-work.ts';
import { countRuns } from './observability/run-metrics.ts';
import { ruleSourcesOf } from './policy/access-rules.ts';
import { auditTo } from './policy/audit-operator.ts';
import { delegationPolicy, isDecidedHere } from './policy/delegation-policy.ts';
import type { ActorBrowser } from './queries/actor-browser.ts';
import { answerQuery } from './queries/answer-query.ts';
import type { Query, QueryAnswers } from './queries/query.ts';
import type { ActorRepairs } from './services/actor-repairs.ts';
import { type NodeCallLimits, openCallLimits } from './services/call-limits.ts';
import { type NodeActors, termsOfActors } from './services/durable-actors.ts';
import { NodeFaults } from './services/fault-injection.ts';
import { FaultRelay } from './services/fault-relay.ts';
import { NodeCleanup } from './services/node-cleanup.ts';
import { type NodeBase, type NodeServices, startServices } from './services/node-services.ts';
import { abandonCalls, probeSandboxes, sandboxStatusOf } from './services/sandbox-managers.ts';
import { openConnectedTools, openWorkflows } from './services/workflow-services.ts';
import type { SkeinNode } from './skein-node.ts';
import { openStorage } from './storage/open-storage.ts';
import type { TenantStorage } from './storage/tenant-storage.ts';
import { NodeTenants } from './tenants/node-tenants.ts';
import { TenantSecrets } from './tenants/tenant-secret-encryption.ts';
import type { NodeTriggers } from './triggers/node-triggers.ts';
import { openTriggers } from './triggers/open-triggers.ts';
import { RollingUpgrade } from './upgrade/rolling-upgrade.ts';
import type { NodeUsage } from './usage/node-usage.ts';
import { openUsage } from './usage/open-usage.ts';

/** The run index. It is rebuilt from the journal when it is missing. */
const RUNS_FILE = 'runs.db';

/** The catalog of the runs in a clustered node's partitions. It is rebuilt from the cluster when it is missing. */
const CATALOG_FILE = 'partitions.db';

export class NodeParts {
  readonly base: NodeBase;
  readonly durability: 'memory' | 'fsynced';
  readonly config: NodeConfig;
  readonly cipher: SecretCipher;
  readonly tenants: NodeTenants;
  readonly sessions: Sessions;
  readonly services: NodeServices;
  readonly health: NodeHealth;
  readonly work: NodeWork;
  readonly upgrade: RollingUpgrade;
  readonly faults: NodeFaults;
  readonly faultRelay: FaultRelay;
  readonly admission: RunGate;
  readonly features: FeatureHost;
  /** Undefined for a node that is in no cluster, as are `affinity`, `partitioned` and `clusterRuns`. */
  readonly membership: NodeCluster | undefined;
  readonly affinity: TenantAffinity | undefined;
  /** The index of the node's own journal, which in a cluster is only a cache. */
  readonly localIndex: RunIndex;
  /** The runs that this node is responsible for, and the journal through which it reads and writes them. */
  readonly index: RunTable;
  readonly journal: Journal;
  readonly tracing: NodeTracing;
  readonly traces: StoredTraces;
  readonly flow: FlowControl;
  readonly triggers: NodeTriggers;
  readonly usage: NodeUsage;
  readonly deployments: NodeDeployments;
  readonly workflows: WorkflowParts;
  readonly runs: NodeRuns;
  readonly clusterRuns: ClusterRuns | undefined;
  /** Reaches the runs of the whole cluster, as does `approvals`. */
  readonly control: RunControl;
  readonly approvals: NodeApprovals;
  readonly retention: Retention;
  readonly erasures: NodeErasures;
  readonly jobs: RunJobs;
  readonly storage: TenantStorage;
  readonly cleanup: NodeCleanup;
  readonly names: NameRegistry;
  readonly limits: NodeCallLimits;
  readonly connected: ConnectedTools;
  readonly partitioned: PartitionedRuns | undefined;
  /** These four are set during startup. */
  endpoints: NodeEndpoints | undefined;
  virtual: NodeVirtual | undefined;
  actors: NodeActors | undefined;
  actorBrowser: ActorBrowser | undefined;
  actorRepairs: ActorRepairs | undefined;
  schedules: ScheduledRuns | undefined;
  hasResumedRuns = false;
  /** Aborted as soon as the node begins to stop. */
  readonly stopping = new AbortController();
  readonly #node: SkeinNode;
  readonly #contents: Contents;
  readonly #guards: NodeGuards;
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
    this.work = this.#openWork();
    this.durability = dataDir === 'memory' ? 'memory' : 'fsynced';
    this.features = new FeatureHost({
      features: opened.features,
      options,
      journal,
      context: () => this.#featureContext(),
    });
    this.cipher = openSecretCipher(dataDir, opened.secret.seed, opened.cluster, system.random);
    this.config = this.#openConfig();
    this.sessions = new Sessions({
      values: opened.values,
      clock: ports.clock,
      audit: auditTo(journal, system.log),
      findTenant: (tenant) => this.tenants.find(tenant),
    });
    this.tenants = new NodeTenants({
      sessions: this.sessions,
      values: opened.values,
      ports,
      log: system.log,
      secrets: new TenantSecrets(this.cipher, base.main.tenantSecrets),
      audit: auditTo(journal, system.log),
      announce: opened.cluster && (() => this.config.announceTenants()),
      onState: (tenant) => this.runs.reconsider(tenant as TenantId),
    });
    this.storage = openStorage(this);
    this.services = startServices(base, {
      storage: this.storage,
      config: this.config,
      tenants: this.tenants,
      features: this.features,
      members,
      actors: () => this.actors,
      runs: () => this.localIndex,
      hosts: () => this.limits.hosts,
      guardsOf: (caller, trace) => this.#guards.linkOf(caller, trace),
      hear: (run, line) => this.runs.handles.publish(run, line),
      onSandboxUnavailable: () => void this.health.suspectSandbox(),
      onApproval: (event) => this.runs.approvals.changed(event),
    });
    const { rules } = this.services;
    this.health = this.#openHealth();
    const { cluster, stores } = opened;
    this.upgrade = new RollingUpgrade({
      cluster,
      stores,
      node: system.node,
      isMember: dataDir !== 'memory' && isInCluster(groupDirOf(dataDir) ?? dataDir),
      halts: this.services.halts,
      timers,
      log: system.log,
    });
    this.faults = new NodeFaults(dataDir, system, journal, rules.refs);
    this.faultRelay = new FaultRelay({
      self: system.node,
      life: opened.cluster?.options.life ?? 0,
      threads: base.main.names,
      faults: this.faults,
      operatorOf: (other) => opened.cluster?.operatorOf(other),
    });
    this.admission = new RunGate({
      node: system.node,
      clock,
      timers,
      onWork: () => this.advertise(),
      // A recovery counts at once.
      outage: () => (this.health.fault && this.health.check()) ?? this.partitioned?.fullStorage(),
    });
    this.affinity =
      cluster &&
      openAffinity(base, this.services, {
        operatorOf: cluster.operatorOf,
        members,
        takesWork: () => this.membership?.takesWork === true,
      });
    this.membership = cluster && this.affinity && this.#openMembership(cluster, this.affinity);
    this.localIndex = new RunIndex(journal, timers, this.#fileOf(RUNS_FILE));
    this.partitioned = opened.cluster && this.#openPartitioned(opened.cluster);
    const history = this.partitioned?.history;
    this.index = this.partitioned?.catalog ?? this.localIndex;
    this.journal = history?.journal ?? journal;
    this.#contents = history?.contents ?? new Contents(journal, clock);
    this.tracing = openTracing(base, {
      members,
      journal: this.journal,
      index: this.index,
      shared: history,
      searchRuns: (filter) => node.query({ kind: 'runs', ...filter }),
    });
    this.traces = this.tracing.runs;
    const { deployments, upkeep } = openDeployments(base, this.services, {
      actors: () => this.actors,
      stopping: this.stopping.signal,
      tenants: this.tenants,
      replicas: () => this.connected.versions(),
      deliveriesOf: (tenant) => this.triggers.events.waitingDeliveries(tenant),
      subscribe: (tenant, code) => this.triggers.failures.subscribe(tenant, code),
      schedulesOf: (tenant) => this.triggers.schedules.starts(tenant),
      sandbox: () => this.workflows.sandbox,
      searchRuns: (filter) => node.query({ kind: 'runs', ...filter }),
      outcomes: {
        runTotals: (query) => node.query({ kind: 'run-statistics', ...query }),
        turnsOf: async (tenant) => (await this.actorBrowser?.turnsOf(tenant)) ?? [],
      },
    });
    this.deployments = deployments;
    this.#prepare = {
      deployments: this.deployments.lookup,
      registry: opened.skills.registry,
      policy: options.policy,
      hasPolicyFile: () => rules.hasFile,
      findElsewhere: this.membership?.delegation.find,
      peers: () => this.features.configured('remoteSteps'),
    };
    this.flow = new FlowControl({
      acceptance: () => this.runs.acceptance,
      ports,
      virtual: () => this.virtual?.actors,
      control: () => this.clusterRuns ?? this.#localControl,
      search: (filter) => node.query({ kind: 'runs', ...filter }),
      index: this.index,
      resumesRuns: options.resumesRuns,
    });
    this.limits = openCallLimits(
      base,
      this,
      (tenant) => this.#stopped({ tenant: tenant as TenantId }) !== undefined,
    );
    this.connected = openConnectedTools(base, this);
    this.triggers = openTriggers(this, node, (filter) => node.query({ kind: 'runs', ...filter }));
    this.workflows = {
      ...openWorkflows(
        base,
        { ...this.services, affinity: this.affinity },
        () => this.actors,
        this.stopping.signal,
        this.faults.application,
      ),
      // No replica can reach a temporary node outside a cluster.
      connected: options.resumesRuns === false && !opened.cluster ? undefined : this.connected,
      flow: this.flow,
      limiter: this.limits.limiter,
      deliveries: () => this.clusterRuns ?? this.#localControl,
      publicUrl: () => publicUrlOf(base.options, this.endpoints),
      events: this.triggers.forRuns,
    };
    const { tenants: limits } = this.services.effects;
    this.#guards = new NodeGuards({
      system,
      pool: this.membership?.delegation.delegator ?? this.services.pool,
      workflows: this.workflows,
      lookup: this.#prepare,
      limitsOf: (tenant) => [...(options.policy ? [options.policy] : []), limits.ceilingOf(tenant)],
      offersOf: (tenant) => limits.offersOf(tenant),
    });
    this.usage = openUsage(this);
    this.runs = this.#openRuns();
    this.#localControl = this.#openControl();
    const { eraser, erasures } = openErasures(this, (filter) =>
      node.query({ kind: 'runs', ...filter }),
    );
    this.erasures = erasures;
    this.jobs = openRunJobs(this, (query) => node.query(query));
    const whole = this.partitioned?.attach({
      eraser,
      dropErased: () => erasures.dropErased(),
      runs: this.runs,
      control: this.#localControl,
      prepare: this.#prepare,
      traces: this.traces,
      approvals: rules.approvals,
      approvalsRef: rules.refs.approvals,
      tools: { ...this.connected.methods, dependencies: this.limits.control.serve },
      query: (query) => this.answer(query as Query),
      onAcquired: () => {
        void this.flow.hostIfNeeded();
        this.features.runsAcquired();
      },
    });
    this.clusterRuns = whole?.runs;
    this.control = whole?.runs ?? this.#localControl;
    this.approvals = whole?.approvals ?? rules.approvals;
    const receipts = () => this.features.load('receipts');
    base.main.tree.start('peers', WITNESS, witnessActor, { receipts });
    this.names = openNodeNames(system, opened.cluster, this.membership);
    this.retention = this.#openRetention();
    this.cleanup = this.#openCleanup(upkeep);
  }

  readonly members = (): readonly MemberReport[] => this.membership?.members() ?? [];

  /** Tells the other nodes whether this one takes work. */
  advertise(): void {
    this.membership?.describe(this.#takesWork() ? 'ready' : 'draining');
    this.partitioned?.reconsider();
  }

  /** Delivers a message for a run from the outbox of an actor. */
  readonly sendToRuns = async (message: unknown): Promise<Result<void>> => {
    if (!this.hasResumedRuns) return failure('OVERLOADED', { reason: 'the node is starting' });
    if (isFailureNotice(message)) return this.triggers.failures.actorFailing(message);
    if (isWaitNotice(message))
      return deliverWaitNotice(message, {
        deliver: (delivery) => this.workflows.deliveries().deliver(delivery),
        release: this.workflows.events.release,
      });
    const { options, opened, main } = this.base;
    const { effects, rules } = this.services;
    return deliverFromActor(message as RunMessage, {
      system: main.system,
      workflows: this.workflows,
      registry: opened.skills.registry,
      deployments: this.deployments.lookup,
      terms: termsOfActors(effects.tenants, options, () => rules.hasFile),
      stopping: this.stopping.signal,
      onRefused: (refusal) => this.virtual?.actors.failureLog.add(refusal),
    });
  };

  /** Runs do not execute under a halt order, or while their tenant is suspended. */
  readonly #stopped: NodeServices['halts']['judge'] = (subject) =>
    this.services.halts.judge(subject) ??
    this.services.effects.tenants.refusal(subject.tenant ?? '')?.error;

  #takesWork(): boolean {
    return this.admission.work === 'ready' && !this.services.halts.whole() && !this.health.fault;
  }

  #openWork(): NodeWork {
    const { ports, opened, main } = this.base;
    const { system, group, names, dispatches } = main;
    return new NodeWork({
      clock: ports.clock,
      startedMs: opened.startedMs,
      system,
      group,
      names,
      dispatches,
      sandboxOf: (thread, timeoutMs) =>
        sandboxStatusOf(system, this.services.keepers, thread, timeoutMs),
      delegations: async () => this.membership?.delegation.status(),
      index: () => this.index,
      runs: () => this.runs,
      actors: () => this.virtual?.actors,
      isSuspended: (tenant) =>
        this.services.effects.tenants.refusal(tenant)?.error.code === 'TENANT_SUSPENDED',
    });
  }

  #openHealth(): NodeHealth {
    const { ports, opened, main } = this.base;
    const { rules, keepers } = this.services;
    return new NodeHealth({
      timers: ports.timers,
      log: main.system.log,
      stopping: this.stopping.signal,
      storageProblem: () => opened.stores.journalProblem() ?? rules.auditProblem,
      probeSandbox: () => probeSandboxes(main.system, keepers, main.names),
      onChange: () => {
        this.advertise();
        this.virtual?.actors.reconsider();
        if (this.health.fault || !this.hasResumedRuns || this.runs.isTemporary) return;
        this.runs.resume([]);
        void this.runs.wakeDue();
      },
    });
  }

  #fileOf(name: string): string | undefined {
    const { dataDir } = this.base.options;
    return dataDir === 'memory' ? undefined : join(dataDir, name);
  }

  /** Answers a query from this node's own data. */
  readonly answer = <Q extends Query>(query: Q): Promise<Result<QueryAnswers[Q['kind']]>> => {
    const { options, opened } = this.base;
    const { journal } = this;
    const { rules } = this.services;
    return answerQuery(query, {
      dataDir: options.dataDir,
      policy: options.policy,
      journal,
      nodeLog: opened.nodeLog,
      keyValue: opened.values,
      currentWaits: currentWaitsOf(this.limits.limiter, this.connected),
      rules,
      tenants: this.services.effects.tenants,
      node: this.#node,
      runs: this.index,
      simulated: {
        ...this.#prepare,
        rules,
        options,
        query: this.#node.query,
        queryHere: this.answer,
      },
      features: this.features,
      awaitsNats: (run: RunId) =>
        this.partitioned?.outage() !== undefined && this.partitioned.history.isBehind(run),
    });
  };

  #openConfig(): NodeConfig {
    const { options, opened, main } = this.base;
    return new NodeConfig({
      system: main.system,
      options,
      cluster: opened.cluster,
      cache: opened.configCache,
      journal: opened.stores.journal,
      registry: new RegistryItems(opened.skills.registry, async (name) => this.actors?.host(name)),
      secrets: {
        cipher: this.cipher,
        own: () => this.services.effects.secrets.own(),
        shared: main.secrets,
      },
      membership: () => this.membership,
      rateOf: (tenant) => {
        const limits = this.services.effects.tenants.of(tenant);
        return limits.ok ? limits.value.runsPerSecond : undefined;
      },
      syncTenants: () => this.tenants.sync(),
      install: () => this.#installConfig(),
    });
  }

  /** Tenants and approvers need no installation, because each use reads them. */
  async #installConfig(): Promise<void> {
    const { config, services } = this;
    const { skills, log } = this.base.opened;
    if (config.isPolicyUnknown) await services.rules.awaitCluster();
    else await services.rules.follow(config.document('policy'));
    skills.followSigners(config.document('signers'));
    const replaced = await this.schedules?.replace(config.schedules);
    if (replaced?.ok === false)
      log.error('cannot start the schedules', { reason: replaced.error.message });
  }

  #openMembership(cluster: Cluster, { executor }: TenantAffinity): NodeCluster {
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
      workers: {
        active: () => this.features.active('workers'),
        load: () => this.features.load('workers'),
      },
      executor,
      whyNotAllowed: delegationPolicy(this.services.rules, (node) =>
        this.partitioned?.policyMismatch(node),
      ),
      key: opened.secret.key,
      operatorOf: cluster.operatorOf,
      activeRuns: () => this.admission.active,
      onChange: () => {
        this.virtual?.actors.reconsider();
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
      journal: this.journal,
      nodeLog: opened.nodeLog,
      values: opened.values,
      registry: opened.skills.registry,
      metrics: opened.metrics,
      cluster: opened.cluster,
      membership: this.membership,
      pool,
      runIndex: this.index,
      local: { journal: opened.stores.journal, runs: this.localIndex },
      runControl: this.clusterRuns ?? this.#localControl,
      halted: halts.judge,
      activeFormat: () => opened.stores.activeFormat?.(),
      isAssembled: () => this.schedules !== undefined,
      policy: rules,
      isDecidedHere: (invocation) => isDecidedHere(rules, invocation),
      delegationGuard: () => this.features.load('delegationGuard'),
      readJoinGuard: joinGuardReader(opened.features),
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
    const { rules, effects, keepers } = this.services;
    const pool = this.membership?.delegation.delegator ?? this.services.pool;
    return new NodeRuns({
      ...this.#prepare,
      system,
      pool,
      verifier: this.#startVerifiers(pool),
      workflows: this.workflows,
      startRules: {
        format: () => opened.stores.activeFormat?.() ?? DATA_FORMAT,
        sortsKeys: options.legacy?.includes('sorted-keys') === true,
        seedFor: (runId) => seedFor(opened.stores.keyValue, runId),
      },
      approvals: rules.refs.approvals,
      effects: effects.poolArgs.effects,
      peers: () => this.features.configured('remoteSteps'),
      journal: this.journal,
      contents: this.#contents,
      index: this.index,
      gate: this.admission,
      traces: this.traces,
      onFailure: (record) => this.triggers.failures.runFailed(record),
      halted: this.#stopped,
      work: this.work.counter,
      counter: opened.metrics && countRuns(opened.metrics, ports.clock),
      placement: this.partitioned?.placement,
      // A node that was started for one command reports a fault instead of waiting.
      fault: () => (options.resumesRuns === false ? undefined : this.health.fault),
      giveUpCalls: (run) => abandonCalls(system, keepers, names, run),
      resumes: options.resumesRuns ?? true,
      failureRules: failureRules(options.dataDir, () => groupDirOf(options.dataDir), system.log),
      ceilingOf: (tenant) => effects.tenants.ceilingOf(tenant),
      offersOf: (tenant) => effects.tenants.offersOf(tenant),
      weightOf: (tenant) => effects.tenants.weightOf(tenant, system.clock.monotonicMs()),
      waitingCalls: async () => (await poolCounts(system, this.services.pool))?.waiting ?? 0,
      quotas: {
        of: (tenant) => {
          const limits = effects.tenants.of(tenant);
          return limits.ok ? limits.value : {};
        },
        acquire: (tenant) => this.config.acquire(tenant),
        admitStorage: (tenant) => this.storage.admit(tenant, 'runs', 0),
        search: (filter) => this.#node.query({ kind: 'runs', ...filter }),
      },
    });
  }

  #openControl(): RunController {
    const { main } = this.base;
    return new RunController({
      ...this.#prepare,
      system: main.system,
      journal: this.journal,
      contents: this.#contents,
      index: this.index,
      halted: this.#stopped,
      runs: this.runs,
      workflows: this.workflows,
      accounts: {
        wrongStepsOf: async (run, payers) => {
          const { features } = this;
          const accounts =
            payers.length > 0 ? features.load('accounts') : features.active('accounts');
          return accounts?.wrongStepsOf(run, payers) ?? success([]);
        },
      },
      findOnNode: this.partitioned?.findOnNode,
      durability: this.partitioned ? 'replicated' : this.durability,
    });
  }

  #openCleanup(deployments: DeploymentUpkeep): NodeCleanup {
    const { options, ports, opened, main } = this.base;
    const { isGuest } = this.config;
    const others = () => this.partitioned?.runningNodes();
    return new NodeCleanup({
      options,
      opened,
      ports,
      log: main.system.log,
      isGuest,
      triggers: this.triggers,
      usage: this.usage,
      others,
      deployments,
      actors: () => this.actors,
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
      index: this.localIndex,
      store: onlyReads ? undefined : journal.store,
      clock: ports.clock,
      random: ports.random,
      log: main.system.log,
    });
    return new Retention({
      journal: this.journal,
      contents: this.#contents,
      index: this.localIndex,
      isRetried: (runId) => this.#localControl.retries.isUnderWay(runId),
      beforeDeleting: this.partitioned ? undefined : (runs) => this.usage.beforeDeleting(runs),
      mover,
      keep: options.keep,
      clock: ports.clock,
      timers: ports.timers,
      log: main.system.log,
    });
  }

  #openPartitioned({
    openState,
    openLogs,
    operatorOf,
    membership,
  }: Cluster): PartitionedRuns | undefined {
    if (!openLogs) return undefined;
    const { options, ports, opened, main } = this.base;
    const { system } = main;
    const isTemporary = options.resumesRuns === false;
    const partitioned = new PartitionedRuns({
      system,
      ports,
      storage: {
        openState: () => openState('runs', system.log),
        openLogs: () => openLogs(system.log),
        partitions: ports.partitions ?? LIMITS.partitions,
      },
      local: opened.stores.journal,
      localIndex: this.localIndex,
      audit: this.services.rules.auditSink(opened.nodeLog),
      format: () => opened.stores.activeFormat?.() ?? DATA_FORMAT,
      catalogFile: this.#fileOf(CATALOG_FILE),
      keep: isTemporary ? undefined : (options.keep ?? {}),
      state: () => {
        if (this.stopping.signal.aborted) return 'stopping';
        return !isTemporary && this.#takesWork() ? 'ready' : 'standby';
      },
      others: () =>
        this.members().flatMap(({ node, status }) =>
          node !== system.node && (status === 'alive' || status === 'suspect') ? node : [],
        ),
      standingOf: (node) =>
        node === system.node && membership?.().refusal
          ? 'evicted'
          : (this.membership?.standingOf(node) ?? 'unreachable'),
      isOwn: (node) => operatorOf(node) === OWN_OPERATOR,
      rules: ruleSourcesOf(this.services, options.policy, () => this.#node.members),
      onJobStored: () => this.jobs.lead(),
      onIsolated: () => void this.virtual?.actors.halt(ISOLATED_ERROR),
    });
    this.admission.onDrain(() => partitioned.handedOver());
    return partitioned;
  }
}
