/**
 * Implements `SkeinNode`. `node-parts.ts` wires the parts, `node-lifecycle.ts` starts and stops
 * them, and `node-status.ts` reports on them.
 */

import { contractOf } from '../actors/index.ts';
import type { VirtualActors } from '../cluster/index.ts';
import {
  invariant,
  type NodeId,
  type Result,
  reasonOf,
  unknownOption,
} from '../contracts/index.ts';
import { bindContext, inEmptyContext, isContained } from '../host/index.ts';
import type { ActorSystem, SystemEnd } from '../kernel/index.ts';
import {
  finalOutcome,
  type ScheduledRuns,
  withIdempotencyKeys,
  withQuotaWaits,
} from '../runs/index.ts';
import { loadPackageIn } from '../skills/index.ts';
import { isDataLost } from '../store/index.ts';
import type { ThreadGroup } from '../supervisor/index.ts';
import { CredentialRecords } from './access/credential-records.ts';
import { bindFollowers, executeForCaller } from './caller-context.ts';
import { graceMsIn } from './close-options.ts';
import { CloseGuard } from './closed-node.ts';
import { cannotInvite } from './cluster/open-cluster.ts';
import { startMainThread } from './main-thread.ts';
import { ClusterNodes } from './members/cluster-nodes.ts';
import type { OpenEndpoints } from './node-endpoints.ts';
import { NodeLifecycle } from './node-lifecycle.ts';
import {
  CONTRACT_OPTIONS,
  DRAIN_OPTIONS,
  PUBLISH_OPTIONS,
  QUERY_OPTIONS,
  YANK_OPTIONS,
} from './node-option-names.ts';
import type { NodeOptions } from './node-options.ts';
import { NodeParts } from './node-parts.ts';
import type { NodePorts } from './node-ports.ts';
import { degradedBy, factsOf, readinessOf, statusOf } from './node-status.ts';
import { supervisorReportOf } from './node-threads.ts';
import { ClusterWork } from './observability/cluster-work.ts';
import { activityOf, profileThread } from './observability/node-activity.ts';
import { observeNode } from './observability/node-metrics.ts';
import { observeWork } from './observability/work-metrics.ts';
import type { OpenedNode } from './opened-node.ts';
import { auditTo } from './policy/audit-operator.ts';
import type { ActorBrowser } from './queries/actor-browser.ts';
import { isClusterQuery, type Query, type QueryAnswers } from './queries/query.ts';
import { refuseNewFilters } from './queries/run-queries.ts';
import { starting } from './readiness.ts';
import { acceptNewCode } from './run-aliases.ts';
import type { ActorRepairs } from './services/actor-repairs.ts';
import type { NodeActors } from './services/durable-actors.ts';
import { GatewaySupport, tokenKeyFrom } from './services/gateway-support.ts';
import { NodeCode } from './services/node-code.ts';
import { RegistryCommands } from './services/registry-commands.ts';
import { runStreams } from './services/run-streams.ts';
import { warnOfBareSignals } from './signal-warning.ts';
import type { SkeinNode } from './skein-node.ts';

export class RunningNode implements SkeinNode {
  readonly id: NodeId;
  readonly system: ActorSystem;
  readonly threads: ThreadGroup;
  readonly recovered: readonly string[];
  readonly metricsUrl: string | undefined;
  readonly ended: Promise<SystemEnd>;
  readonly approvals: SkeinNode['approvals'];
  readonly names: SkeinNode['names'];
  readonly #execute: ReturnType<typeof withIdempotencyKeys>;
  readonly #executeWhenAdmitted: ReturnType<typeof withQuotaWaits>;
  readonly halts: SkeinNode['halts'];
  readonly trace: SkeinNode['trace'];
  readonly tracing: NonNullable<SkeinNode['tracing']>;
  readonly runs: SkeinNode['runs'];
  readonly faults: SkeinNode['faults'];
  readonly deployments: SkeinNode['deployments'];
  readonly erasures: SkeinNode['erasures'];
  readonly jobs: SkeinNode['jobs'];
  readonly storage: SkeinNode['storage'];
  readonly tenants: SkeinNode['tenants'];
  readonly gateway: GatewaySupport;
  readonly sessions: SkeinNode['sessions'];
  readonly credentials: CredentialRecords;
  readonly config: SkeinNode['config'];
  readonly members: ClusterNodes;
  readonly work: ClusterWork;
  readonly finalizeUpgrade: SkeinNode['finalizeUpgrade'];
  readonly #registry: RegistryCommands;
  #isStarted = false;
  readonly #options: NodeOptions;
  readonly #opened: OpenedNode;
  readonly #parts: NodeParts;
  readonly #lifecycle: NodeLifecycle;
  readonly #code: NodeCode;
  readonly #closeGuard: CloseGuard;
  #closing: Promise<void> | undefined;

  /** Spawns the node's actors. They do nothing before `begin`. */
  constructor(options: NodeOptions, ports: NodePorts, opened: OpenedNode) {
    const main = startMainThread(options, ports, opened);
    this.id = main.system.node;
    this.system = main.system;
    this.#closeGuard = new CloseGuard(main.system);
    this.#execute = withIdempotencyKeys({
      execute: (request, onEvent, detach) =>
        executeForCaller(this.#parts, request, onEvent, detach),
      find: (run) => this.query({ kind: 'run', run }),
      follow: (run, onEvent, detach) => this.runs.follow(run, onEvent, detach),
      ports: this.system,
    });
    this.#executeWhenAdmitted = withQuotaWaits({
      // This refuses the starts that still wait when the node has closed.
      execute: (request, onEvent, left) =>
        this.execute(request, onEvent, left, { failsAtQuota: true }),
      hasQuota: (tenant) => this.#parts.runs.related.hasQuota(tenant),
      isInTool: isContained,
      timers: ports.timers,
      log: this.system.log,
    });
    this.threads = main.group;
    this.recovered = opened.stores.recovered;
    this.metricsUrl = opened.metrics?.url;
    this.ended = main.system.terminated;
    void this.ended.then(ports.keepAlive?.());
    this.#options = options;
    this.#opened = opened;
    const parts = new NodeParts({ options, ports, opened, main }, this);
    this.#parts = parts;
    this.#lifecycle = new NodeLifecycle(parts);
    this.config = parts.config;
    this.finalizeUpgrade = () => parts.upgrade.finalize();
    this.#registry = new RegistryCommands(parts);
    this.approvals = parts.approvals;
    this.names = parts.names;
    this.halts = parts.services.halts;
    this.trace = parts.tracing.trace;
    this.tracing = parts.tracing;
    const readStream = parts.clusterRuns?.readStream ?? parts.runs.streams.read;
    const isClosing = (): boolean => this.#closing !== undefined;
    this.runs = Object.assign(parts.control, runStreams(readStream, main.system, isClosing));
    bindFollowers(this.runs);
    acceptNewCode(this.runs);
    warnOfBareSignals(this.runs, main.system.log);
    this.faults = {
      application: parts.faults.application,
      turns: parts.faults.turns,
      inject: (request) => parts.faults.inject(request),
      reach: (nodes, timeoutMs) => parts.faults.reach(nodes, timeoutMs),
      holdRestartsWith: (hold) => parts.faults.holdRestartsWith(bindContext(hold, inEmptyContext)),
      relay: (to, request, timeoutMs) => parts.faultRelay.send(to, request, timeoutMs),
    };
    this.#code = new NodeCode({
      node: this,
      tools: parts.workflows.tools,
      registry: opened.skills.registry,
      newRunId: () => parts.runs.newRunId(),
      isInCluster: opened.cluster !== undefined,
    });
    this.deployments = parts.deployments;
    this.erasures = parts.erasures;
    this.jobs = parts.jobs;
    this.storage = parts.storage;
    this.tenants = parts.tenants;
    this.sessions = parts.sessions;
    this.credentials = new CredentialRecords(
      opened.values,
      this.system.log,
      auditTo(opened.stores.journal, this.system.log),
    );
    const tokenKey = opened.cluster?.tokenKey ?? tokenKeyFrom(opened.secret.seed);
    const tokenKeys = opened.cluster?.tokenKeys ?? (() => [tokenKey]);
    this.gateway = new GatewaySupport(tokenKeys, () => this.actors, this.system, {
      readStream,
      reserveRunId: () => parts.runs.reserveRunId(),
      deliver: (delivery) => parts.workflows.deliveries().deliver(delivery),
    });
    this.members = new ClusterNodes({
      system: main.system,
      cluster: opened.cluster,
      membership: parts.membership,
      target: {
        node: this,
        work: (request) => parts.work.answer(request),
        alerts: async (isCached) =>
          parts.schedules ? parts.features.load('alerts').ofNode?.(isCached) : [],
        uptimeMs: () => ports.clock.monotonicMs() - opened.startedMs,
        restarts: async () =>
          (await supervisorReportOf(main.system, main.supervisor))?.totalRestarts ?? 0,
      },
    });
    this.work = new ClusterWork({
      self: this.id,
      local: parts.work,
      members: this.members,
      monotonicMs: () => ports.clock.monotonicMs(),
    });
    this.#observe();
  }

  /** Starts everything that the first run needs, or returns why the node cannot work. */
  async begin(phase: (name: string) => void, openEndpoints?: OpenEndpoints): Promise<Result<void>> {
    const started = await this.#lifecycle.start(this, phase);
    if (!started.ok) return started;
    this.#closeGuard.guardNode(this);
    const endpoints = await openEndpoints?.(this);
    if (endpoints?.ok === false) return endpoints;
    this.#parts.endpoints = endpoints?.value;
    this.#isStarted = true;
    void this.#closeAfterFailure();
    return started;
  }

  get httpUrl(): string | undefined {
    return this.#parts.endpoints?.httpUrl;
  }

  get accounts(): SkeinNode['accounts'] {
    return this.#closeGuard.guardFeature(this.#parts.features.load('accounts'), ['wrongStepsOf']);
  }

  get callLimits(): NonNullable<SkeinNode['callLimits']> {
    return this.#parts.limits;
  }

  get replicas(): SkeinNode['replicas'] {
    return this.#parts.connected;
  }

  get triggers(): SkeinNode['triggers'] {
    return this.#parts.triggers;
  }

  get usage(): SkeinNode['usage'] {
    return this.#parts.usage;
  }

  get workers(): SkeinNode['workers'] {
    return this.#parts.features.load('workers');
  }

  get memories(): SkeinNode['memories'] {
    const memories = this.#parts.features.load('memories');
    return this.#closeGuard.guardFeature(memories, [
      'remember',
      'recall',
      'forget',
      'agents',
      'index',
      'search',
      'unindex',
      'documents',
      'indexes',
    ]);
  }

  get alerts(): SkeinNode['alerts'] {
    return this.#closeGuard.guardFeature(this.#parts.features.load('alerts'), ['test']);
  }

  get virtual(): VirtualActors {
    invariant(this.#parts.virtual, 'the node has started');
    return this.#parts.virtual.actors;
  }

  /** @internal */
  get actorActivity(): ActorBrowser {
    return this.actorBrowser;
  }

  get actorRepairs(): ActorRepairs {
    invariant(this.#parts.actorRepairs, 'the node has started');
    return this.#parts.actorRepairs;
  }

  get actorBrowser(): ActorBrowser {
    invariant(this.#parts.actorBrowser, 'the node has started');
    return this.#parts.actorBrowser;
  }

  get schedules(): ScheduledRuns {
    invariant(this.#parts.schedules, 'the node has started');
    return this.#parts.schedules;
  }

  get actors(): NodeActors {
    invariant(this.#parts.actors, 'the node has started');
    return this.#parts.actors;
  }

  readonly askExposed: SkeinNode['askExposed'] = (message, trace, correlationId) =>
    this.actors.askAs({ isApi: true, trace, correlationId }, message);

  readonly execute: SkeinNode['execute'] = (
    request,
    onEvent = () => undefined,
    detach = undefined,
    options = undefined,
  ) => {
    const execute = options?.failsAtQuota ? this.#execute : this.#executeWhenAdmitted;
    return execute(request, onEvent, detach).then((outcome) =>
      finalOutcome(outcome, this.runs.follow, onEvent, detach),
    );
  };

  readonly runCode: SkeinNode['runCode'] = (source, options = {}) =>
    this.#code.run(source, options);
  readonly describeTools: SkeinNode['describeTools'] = (tools) => this.#code.describe(tools);
  readonly publicTools: SkeinNode['publicTools'] = () => this.#code.publicTools();

  readonly describe: SkeinNode['describe'] = async (skill) =>
    skill.includes('/')
      ? loadPackageIn(this.#opened.skills.definitions, skill)
      : this.#opened.skills.registry.find(skill);

  readonly register: SkeinNode['register'] = (skill, options) =>
    this.#registry.register(skill, options?.by);
  readonly publish: SkeinNode['publish'] = async (text, options) =>
    unknownOption('publish', PUBLISH_OPTIONS, options) ?? this.#registry.publish(text, options);
  readonly remove: SkeinNode['remove'] = (name, version, options) =>
    this.#registry.remove(name, version, options);
  readonly yank: SkeinNode['yank'] = async (name, version, reason, options) =>
    unknownOption('yank', YANK_OPTIONS, options) ??
    this.#registry.yank(name, version, reason, options);
  readonly promote: SkeinNode['promote'] = (promotion) => this.#registry.promote(promotion);
  readonly countRefusedPromotion: SkeinNode['countRefusedPromotion'] = () =>
    this.#registry.countPromotion('refused');
  readonly registry: SkeinNode['registry'] = () => this.#opened.skills.report();
  readonly skills: SkeinNode['skills'] = () => this.#opened.skills.registry.list();

  readonly resourceContract: SkeinNode['resourceContract'] = async (skill, terms = {}) => {
    const found =
      unknownOption('resourceContract', CONTRACT_OPTIONS, terms) ?? (await this.describe(skill));
    if (!found.ok) return found;
    const ceilings = [this.#options.policy, terms.profile].filter((each) => each !== undefined);
    const detach = this.#parts.services.rules.hasFile ? 'to-policy' : {};
    return contractOf(found.value.manifest, { grants: terms.grants ?? detach, ceilings });
  };

  readonly query: SkeinNode['query'] = <Q extends Query>(query: Q) => {
    const unknown = unknownOption('query', QUERY_OPTIONS, query);
    if (unknown) return Promise.resolve(unknown);
    const { clusterRuns: runsOfAll, answer } = this.#parts;
    const early =
      runsOfAll && refuseNewFilters(query, this.#parts.base.opened.stores.activeFormat?.());
    if (early) return Promise.resolve(early);
    const found = runsOfAll && isClusterQuery(query) ? runsOfAll.answer(query) : answer(query);
    return found as Promise<Result<QueryAnswers[Q['kind']]>>;
  };

  readonly status: SkeinNode['status'] = () => statusOf(this.#parts);
  readonly facts: SkeinNode['facts'] = () => factsOf(this.#parts);
  readonly featureRoutes: SkeinNode['featureRoutes'] = () => this.#parts.features.routes();
  readonly backUp: SkeinNode['backUp'] = (folder) => this.#parts.features.load('backUp')(folder);

  readonly activity: SkeinNode['activity'] = () => {
    const { base, services, admission: gate, faults } = this.#parts;
    return activityOf({
      system: this.system,
      pool: services.pool,
      keepers: services.keepers,
      names: base.main.names,
      activeRuns: gate.active,
      faults: faults.warnings(),
    });
  };

  readonly profile: SkeinNode['profile'] = (thread, options) => {
    const { keepers } = this.#parts.services;
    return profileThread({ system: this.system, keepers, group: this.threads }, thread, options);
  };

  readonly deadLetters: SkeinNode['deadLetters'] = () => this.system.deadLetters.list();
  readonly resend: SkeinNode['resend'] = (letter) => this.system.resend(letter) !== undefined;
  readonly drain: SkeinNode['drain'] = (options) => {
    const unknown = unknownOption('drain', DRAIN_OPTIONS, options);
    if (unknown) return Promise.resolve(unknown);
    const drained = this.#parts.admission.drain(options.timeoutMs);
    this.#parts.runs.drain();
    return drained;
  };
  readonly onDrain: SkeinNode['onDrain'] = (handOver) =>
    this.#parts.admission.onDrain(bindContext(handOver, inEmptyContext));
  readonly resume: SkeinNode['resume'] = () => {
    this.#parts.admission.resume();
    this.#parts.runs.wake();
  };
  readonly invite: SkeinNode['invite'] = (name) =>
    this.#opened.cluster?.invite(name) ?? cannotInvite('a node that is in no cluster');

  readonly close: SkeinNode['close'] = (options?: Parameters<SkeinNode['close']>[0]) => {
    this.#closing ??= this.#lifecycle
      .stop(graceMsIn(options, this.system.log))
      .finally(() => this.#closeGuard.close());
    return this.#closing;
  };

  /**
   * A node whose actors have failed must release its threads and stop gossiping that it is alive.
   */
  async #closeAfterFailure(): Promise<void> {
    const { reason } = await this.ended;
    if (reason.kind === 'shutdown') return;
    await this.close({ graceMs: 0 }).catch((thrown: unknown) =>
      this.system.log.error('failed to close the node after its failure', {
        reason: reasonOf(thrown),
      }),
    );
  }

  #observe(): void {
    const parts = this.#parts;
    const { metrics, stores, cluster, failedStarts } = this.#opened;
    if (!metrics) return;
    observeWork(metrics, parts.work);
    observeNode(metrics, {
      work: parts.work,
      node: this,
      dataDir: this.#options.dataDir,
      stores,
      failedStarts,
      dataFormats: () => parts.upgrade.formats(),
      isStateLost: () => isDataLost(cluster?.lossMonitor?.loss),
      place: parts.membership,
      affinity: parts.affinity,
      partitions: () => parts.partitioned?.status(),
      schedules: () => parts.schedules,
      blobUsage: () => parts.base.opened.stores.journal.store?.usage,
      journalUsage: () => parts.retention.usage,
      degradedBy: () => degradedBy(parts),
      index: parts.index,
      queuedRuns: () => parts.runs.queued,
      rules: parts.services.rules,
      pool: parts.services.pool,
      supervisor: parts.base.main.supervisor,
      tree: parts.base.main.tree,
      readiness: () => (this.#isStarted ? readinessOf(parts) : starting(readinessOf(parts))),
    });
  }
}
