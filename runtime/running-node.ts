/** A node at work: the actors that do it, what a program may ask of them, and the order in which they begin and end. */
import { cpus } from 'node:os';
import { join } from 'node:path';
import {
  contractOf,
  kvActor,
  type SandboxStatus,
  skillPoolActor,
  verifierActor,
} from '../actors/index.ts';
import type { MemberReport, VirtualActors } from '../cluster/index.ts';
import {
  invariant,
  type NodeId,
  type Result,
  type RunId,
  skeinError,
  success,
  within,
} from '../contracts/index.ts';
import type { ActorRef, ActorSystem, SystemEnd } from '../kernel/index.ts';
import { loadSkillPackage } from '../skills/index.ts';
import { Contents } from '../store/index.ts';
import { supervisor, type ThreadGroup } from '../supervisor/index.ts';
import { OWN_OPERATOR } from '../transport/index.ts';
import { NodeAccounts } from './accounts/node-accounts.ts';
import { Alerts, lookAround } from './alerts.ts';
import { failureRules } from './failure-rules.ts';
import { Forwarder } from './federation/forwarder.ts';
import { NodeHalts } from './halt/node-halts.ts';
import { KeptTraces, traceIn } from './kept-traces.ts';
import type { OpenedNode } from './node.ts';
import { activityOf, poolCounts, profileThread } from './node-activity.ts';
import { NodeActors, termsOfActors } from './node-actors.ts';
import { NodeCluster } from './node-cluster.ts';
import { type OpenedEffects, openNodeEffects } from './node-effects.ts';
import { NodeFaults } from './node-faults.ts';
import { DRAIN_MS, type NodeMain, startMain } from './node-main.ts';
import { countRuns, observeNode } from './node-metrics.ts';
import type { NodeOptions } from './node-options.ts';
import type { NodePorts } from './node-ports.ts';
import { reportOf } from './node-threads.ts';
import { startTraces, type Trace } from './node-traces.ts';
import { type NodeVirtual, openNodeVirtual } from './node-virtual.ts';
import { type Cluster, cannotInvite } from './open-cluster.ts';
import { backUp } from './operator/backup.ts';
import { hearApprovals, type NodeApprovals } from './policy/node-approvals.ts';
import { type NodePolicy, openNodePolicy } from './policy/node-policy.ts';
import { promote } from './promotions.ts';
import { answerQuery, isOfCluster, type Query, type QueryAnswers } from './query.ts';
import { judgeReadiness, type Readiness } from './readiness.ts';
import { Retention } from './retention.ts';
import { type RunControl, RunController } from './run-control.ts';
import { loadOf, RunGate } from './run-gate.ts';
import { RunHomes } from './run-homes.ts';
import { RunIndex } from './run-index.ts';
import { NodeRuns, type NodeRunsParts } from './runs.ts';
import { RunsOfAll } from './runs-of-all.ts';
import { keeperSpec, keeperStatus, keepersGiveUp } from './sandbox-keepers.ts';
import { ScheduledRuns } from './schedules.ts';
import type { SimulateParts } from './simulate.ts';
import type { SkeinNode } from './skein-node.ts';
import { closeStores } from './stores.ts';
import { startExport } from './telemetry-export.ts';
import { Witnesses } from './witnesses.ts';

const SLOTS_PER_THREAD = 4;
/** For calls that are under way when the node ends. A supervisor waits 10 s in all. */
const CALLS_MS = 7_000;
/** Made anew where it is missing. */
const RUNS_FILE = 'runs.db';

const listOf = async <T>(found: Promise<Result<readonly T[]>>): Promise<readonly T[]> => {
  const list = await found;
  return list.ok ? list.value : [];
};

export class RunningNode implements SkeinNode {
  readonly id: NodeId;
  readonly system: ActorSystem;
  readonly recovered: readonly string[];
  readonly approvals: NodeApprovals;
  readonly halts: NodeHalts;
  readonly trace: Trace;
  readonly ended: Promise<SystemEnd>;
  readonly #options: NodeOptions;
  readonly #ports: NodePorts;
  readonly #opened: OpenedNode;
  readonly #main: NodeMain;
  readonly #effects: OpenedEffects;
  readonly #rules: NodePolicy;
  readonly #pool: ActorRef;
  readonly #keepers: ActorRef;
  readonly #gate: RunGate;
  readonly #place: NodeCluster | undefined;
  readonly runs: RunControl;
  readonly alerts: Alerts;
  readonly accounts: NodeAccounts;
  readonly #runs: NodeRuns;
  readonly #peers: Forwarder;
  #schedules: ScheduledRuns | undefined;
  readonly #runsOfAll: RunsOfAll | undefined;
  readonly #witnesses: Witnesses;
  readonly #index: RunIndex;
  readonly #traces: KeptTraces;
  readonly #simulated: SimulateParts;
  #endExport: () => Promise<void> = async () => undefined;
  readonly #retention: Retention;
  readonly #homes: RunHomes | undefined;
  #virtual: NodeVirtual | undefined;
  #actors: NodeActors | undefined;
  #closing: Promise<void> | undefined;

  /** Its actors are there; they do nothing before `begin`. */
  constructor(options: NodeOptions, ports: NodePorts, opened: OpenedNode) {
    const { secret, stores, skills, metrics, cluster } = opened;
    const { warmHosts = 1, slotsPerThread = SLOTS_PER_THREAD, sandbox, policy } = options;
    const { journal } = stores;
    this.#options = options;
    this.#ports = ports;
    this.#opened = opened;
    this.#main = startMain(options, ports, opened);
    const { system, names } = this.#main;
    this.id = system.node;
    this.system = system;
    this.recovered = stores.recovered;
    this.ended = system.terminated;
    void this.ended.then(ports.keepAlive?.());
    this.halts = new NodeHalts({
      ...{ system, ports, key: secret.key, options, journal, cluster, threads: names },
    });
    const halted = this.halts.judge;
    const kv = system.spawn(kvActor, opened.values, { name: 'kv' });
    const members = () => this.#place?.members() ?? [];
    this.#effects = openNodeEffects({
      ...{ ...opened, system, members, ports, options, halted, actors: () => this.#actors },
      ...{ runs: () => this.#index, hear: (run, line) => this.#runs.heard(run, line) },
    });
    this.#rules = openNodePolicy(system, options, journal, metrics?.meter, (event) =>
      this.#runs.approvalChanged(event),
    );
    const hosts = { warmHosts, sandbox };
    const judges = { refusal: skills.refusal, ...this.#rules.poolArgs, halted };
    const poolArgs = { kv, ...this.#effects.poolArgs, ...hosts, slotsPerThread, ...judges };
    this.#pool = system.spawn(skillPoolActor, poolArgs, { name: 'skills' });
    this.#gate = this.#openGate();
    this.accounts = new NodeAccounts({ system, options, opened, runs: () => own.control });
    this.#place = this.#joins(kv, names.length * slotsPerThread);
    const pool = this.#place?.delegation.delegator ?? this.#pool;
    const verifier = system.spawn(verifierActor, { pool }, { name: 'verifier' });
    const keeperArgs = { ...hosts, ...this.halts.keeperArgs, policy: this.#rules.refs };
    const children = names.map((thread) => keeperSpec(thread, keeperArgs));
    this.#keepers = system.spawn(supervisor, { children }, { name: 'sandboxes' });
    const file = this.#durability === 'memory' ? undefined : join(options.dataDir, RUNS_FILE);
    this.#index = new RunIndex(journal, ports.timers, file);
    const contents = new Contents(journal, ports.clock);
    [this.trace, this.#traces] = this.#openTraces(members);
    const judged = { halted, permit: this.#rules.permitForward };
    this.#peers = new Forwarder({ ...ports, ...options, ...judged, journal, log: system.log });
    const known = {
      ...{ system, registry: skills.registry, journal, contents, policy, index: this.#index },
      hasPolicyFile: () => this.#rules.hasFile,
      findElsewhere: this.#place?.delegation.find,
      peers: this.#peers,
    };
    this.#runs = this.#openRuns({ ...known, pool, verifier, halted });
    this.#simulated = { ...known, rules: this.#rules, runs: this.#index, options };
    const mine = { ...known, halted, runs: this.#runs, durability: this.#durability };
    const own = {
      control: new RunController({
        ...mine,
        accounts: this.accounts,
        resumesRuns: options.resumesRuns,
      }),
      ...{ query: this.#answer, approvals: this.#rules.approvals },
      keepsRuns: () => this.#gate.work === 'ready',
      isOwn: (node: NodeId) => cluster?.operatorOf(node) === OWN_OPERATOR,
    };
    this.#runsOfAll = cluster && new RunsOfAll({ ...own, system, members });
    this.#witnesses = new Witnesses({ system, members, ...ports, ...secret, ...options });
    this.runs = this.#runsOfAll ?? own.control;
    this.approvals = this.#runsOfAll?.approvals ?? own.approvals;
    this.#retention = new Retention({
      ...{ journal, contents, index: this.#index, log: system.log, keep: options.keep },
      ...{ ...ports, node: this.id },
      // A node for one command, or one that keeps nothing, only reads there.
      store: file === undefined || options.resumesRuns === false ? undefined : journal.store,
    });
    this.#homes = cluster && this.#openHomes(cluster, contents);
    this.alerts = this.#openAlerts();
    this.#observe();
  }

  get metricsUrl(): string | undefined {
    return this.#opened.metrics?.url;
  }

  get faults(): NodeFaults {
    const { journal } = this.#opened.stores;
    return new NodeFaults(this.#options.dataDir, this.system, journal, this.#rules.refs);
  }

  get threads(): ThreadGroup {
    return this.#main.group;
  }

  get #durability(): 'memory' | 'fsynced' {
    return this.#options.dataDir === 'memory' ? 'memory' : 'fsynced';
  }

  #openRuns(known: Omit<NodeRunsParts, 'gate'>): NodeRuns {
    const { system, names } = this.#main;
    const [{ metrics }, options, ports] = [this.#opened, this.#options, this.#ports];
    return new NodeRuns({
      ...known,
      ...{ gate: this.#gate, counter: metrics && countRuns(metrics, ports.clock) },
      ...{ approvals: this.#rules.refs.approvals, effects: this.#effects.poolArgs.effects },
      shared: () => this.#homes?.shared(),
      knowsOthers: () => !this.#homes || this.#homes.shared() !== undefined,
      giveUpCalls: (run) => keepersGiveUp(system, this.#keepers, names, run),
      ...{ resumes: options.resumesRuns ?? true, traces: this.#traces },
      failureRules: failureRules(options.dataDir, system.log),
      ceilingOf: (tenant) => this.#effects.tenants.ceilingOf(tenant),
    });
  }

  #openGate(): RunGate {
    return new RunGate({
      ...{ node: this.id, ...this.#ports, onWork: () => this.#describe() },
      hasRoom: () => this.#homes?.hasRoom() ?? true,
    });
  }

  #openAlerts(): Alerts {
    const { clock, timers } = this.#ports;
    return new Alerts({
      ...{ node: this.id, clock, timers, log: this.system.log, notify: this.#effects.notify },
      channel: this.#options.alertsTo,
      look: lookAround({ node: this, clock, place: this.#place, dataDir: this.#options.dataDir }),
    });
  }

  #openTraces(members: () => readonly MemberReport[]): [Trace, KeptTraces] {
    const { clock, timers } = this.#ports;
    const { system } = this;
    const { journal } = this.#opened.stores;
    const kept = (id: string) => traceIn(journal, this.#index, id, clock.wallMs());
    const { trace, collect } = startTraces({ system, members, live: this.#main.spans, kept });
    return [trace, new KeptTraces({ journal, timers, log: system.log, collect })];
  }

  #openHomes(cluster: Cluster, contents: Contents): RunHomes {
    const { system } = this;
    const { journal } = this.#opened.stores;
    const { approvals } = this.#rules.refs;
    return new RunHomes({
      ...{ system, ports: this.#ports, journal, contents },
      hearApprovals: () => hearApprovals({ system, approvals, index: this.#index, journal }),
      members: () => this.#place?.members() ?? [],
      runs: () => this.#runs,
      open: () => listOf(this.#index.open()),
      unfinished: () => listOf(this.#index.unfinished()),
      control: () => this.runs,
      openState: () => cluster.openState('runs', system.log),
      takesWork: () => this.#gate.work === 'ready' && !this.#closing,
      // Of one that the others have seen die nobody has to ask: its runs would wait meanwhile.
      answers: async (node) =>
        !this.#place?.dead().includes(node) && ((await this.#runsOfAll?.answers(node)) ?? false),
    });
  }

  /** Everything that has to be there before the first run, in order. @returns why the node cannot work */
  async begin(phase: (name: string) => void): Promise<Result<void>> {
    const linked = await this.#main.linked();
    if (!linked.ok) return linked;
    const prepared = await this.#effects.prepare();
    if (!prepared.ok) return prepared;
    phase(`threads ${this.#main.names.join(', ')}`);
    await this.#rules.begin();
    await this.accounts.open();
    const joined = await this.#place?.join();
    if (joined?.ok === false) return joined;
    if (this.#place) phase('its place in the cluster');
    const virtual = this.#openVirtual();
    if (!virtual.ok) return virtual;
    this.#virtual = virtual.value;
    this.#gate.onDrain(() => virtual.value.actors.yieldAll());
    await this.halts.open({
      ...{ pool: this.#pool, keepers: this.#keepers, place: this.#place, runs: this.#runs },
      ...{ effects: this.#effects.poolArgs.effects, virtual: virtual.value.actors },
      onWhole: () => {
        this.#describe();
        virtual.value.actors.reconsider();
      },
    });
    if (this.#place) phase('the halt orders of the cluster');
    this.#enter(phase);
    const hosted = await this.#hostActors(virtual.value);
    if (!hosted.ok) return hosted;
    const { schedules = new Map() } = this.#options;
    this.#schedules = new ScheduledRuns(virtual.value.actors, {
      ...{ schedules, node: this, timers: this.#ports.timers, log: this.system.log },
    });
    for (const status of await this.#sandboxes()) if (!status.ok) return status;
    phase('sandbox hosts');
    if (schedules.size > 0) {
      const opened = await this.#schedules.open();
      if (!opened.ok) return opened;
    }
    const { journal, keyValue } = this.#opened.stores;
    this.#endExport = await startExport(this.#opened.otlp, this.id, {
      ...{ dataDir: this.#options.dataDir, journal, keyValue, runs: this.#index },
      ...{ log: this.system.log, clock: this.#ports.clock, timers: this.#ports.timers },
    });
    return this.#goOn().finally(() => void this.accounts.sweep());
  }

  /** With runs that earlier lives of the node have left. */
  async #goOn(): Promise<Result<void>> {
    if (this.#options.resumesRuns === false) return success(undefined);
    void this.#peers.withdrawAll(this.#index);
    const { damage: reason } = this.#opened;
    // Where a journal lost its end nobody knows what such a run has done.
    const damage = reason && skeinError('RUN_INTERRUPTED', { runId: 'the run', reason });
    if (this.#homes) {
      await this.#homes.open(damage || undefined);
      return success(undefined);
    }
    const open = await this.#index.open();
    if (damage && open.ok) await this.#runs.giveUpAll(open.value, damage);
    const unfinished = await this.#index.unfinished();
    if (!unfinished.ok) return unfinished;
    this.#runs.resume(unfinished.value);
    void this.#runs.wakeDue();
    return success(undefined);
  }

  get memories(): OpenedEffects['memories'] {
    return this.#effects.memories;
  }

  get virtual(): VirtualActors {
    invariant(this.#virtual, 'a node is given out when it is ready');
    return this.#virtual.actors;
  }

  get schedules(): ScheduledRuns {
    invariant(this.#schedules, 'a node is given out when it is ready');
    return this.#schedules;
  }

  get actors(): NodeActors {
    invariant(this.#actors, 'a node is given out when it is ready');
    return this.#actors;
  }

  readonly execute: SkeinNode['execute'] = (request, onEvent = () => undefined, left = undefined) =>
    this.#runs.execute(request, onEvent, left);

  readonly describe: SkeinNode['describe'] = async (skill) =>
    skill.includes('/') ? loadSkillPackage(skill) : this.#opened.skills.registry.find(skill);

  readonly register: SkeinNode['register'] = async (skill) => {
    const registered = await this.#opened.skills.registry.register(skill);
    const hosted = registered.ok ? await this.#actors?.host(skill.manifest.name) : undefined;
    return hosted?.ok === false ? hosted : registered;
  };

  readonly publish: SkeinNode['publish'] = (text, options) =>
    this.#opened.skills.publish(text, options);
  readonly remove: SkeinNode['remove'] = (name, version) =>
    this.#opened.skills.registry.remove(name, version);
  readonly yank: SkeinNode['yank'] = (name, version, reason) =>
    this.#opened.skills.yank(name, version, reason);
  readonly promote: SkeinNode['promote'] = (promotion) =>
    promote(promotion, { system: this.system, options: this.#options, opened: this.#opened });
  readonly registry: SkeinNode['registry'] = () => this.#opened.skills.report();
  readonly skills: SkeinNode['skills'] = () => this.#opened.skills.registry.list();

  readonly resourceContract: SkeinNode['resourceContract'] = async (skill, terms = {}) => {
    const found = await this.describe(skill);
    if (!found.ok) return found;
    const ceilings = [this.#options.policy, terms.profile].filter((each) => each !== undefined);
    const left = this.#rules.hasFile ? 'to-policy' : {};
    return contractOf(found.value.manifest, { grants: terms.grants ?? left, ceilings });
  };

  readonly query: SkeinNode['query'] = <Q extends Query>(query: Q) =>
    (this.#runsOfAll && isOfCluster(query)
      ? this.#runsOfAll.query(query)
      : this.#answer(query)) as Promise<Result<QueryAnswers[Q['kind']]>>;

  readonly #answer = <Q extends Query>(query: Q): Promise<Result<QueryAnswers[Q['kind']]>> => {
    const { dataDir, policy } = this.#options;
    const awaitsNats = (run: RunId): boolean =>
      this.#place?.isConnected() === false && this.#homes?.shared()?.isBehind(run) === true;
    const known = { dataDir, policy, rules: this.#rules, node: this, runs: this.#index };
    const { stores, values: keyValue } = this.#opened;
    const witnesses = this.#witnesses;
    const more = { keyValue, awaitsNats, simulated: this.#simulated, witnesses };
    return answerQuery(query, { journal: stores.journal, ...known, ...more });
  };

  readonly status: SkeinNode['status'] = async () => {
    const { group, supervisor: threads } = this.#main;
    return {
      node: this.id,
      pid: process.pid,
      uptimeMs: this.#ports.clock.monotonicMs() - this.#opened.startedMs,
      durability: this.#durability,
      threads: group.names.map((name) => ({ name, life: group.epochOf(name) })),
      sandboxes: (await this.#sandboxes()).flatMap((each) => (each.ok ? [each.value] : [])),
      skills: this.skills().length,
      actors: this.system.actorCount,
      activeRuns: this.#gate.active,
      work: this.#gate.work,
      readiness: this.#readiness(),
      halts: this.halts.status(),
      deadLetters: this.system.deadLetters.total,
      quarantined: (await poolCounts(this.system, this.#pool))?.quarantined ?? [],
      supervision: await reportOf(this.system, threads),
      ...{ processors: cpus().length, faults: this.faults.warnings() },
      cluster: (await this.#place?.status()) ?? null,
      policy: this.#rules.status,
    };
  };

  readonly backUp: SkeinNode['backUp'] = (folder) => backUp(this.#options.dataDir, folder);

  readonly activity: SkeinNode['activity'] = () =>
    activityOf({
      faults: this.faults.warnings(),
      ...{ system: this.system, pool: this.#pool, keepers: this.#keepers },
      ...{ names: this.#main.names, activeRuns: this.#gate.active },
    });

  readonly profile: SkeinNode['profile'] = (thread, wish) =>
    profileThread(
      { system: this.system, keepers: this.#keepers, group: this.threads },
      thread,
      wish,
    );

  readonly facts: SkeinNode['facts'] = () => {
    const { active, work } = this.#gate;
    const { troubles, degraded = [] } = this.#readiness();
    return {
      ...{ work, troubles },
      warnings: [degraded, this.#rules.warnings, this.faults.warnings()].flat(),
      activeRuns: active,
      load: loadOf(active),
      threads: this.threads.names.length,
      members: this.#place?.members().map((member) => member.node) ?? [],
    };
  };

  readonly deadLetters: SkeinNode['deadLetters'] = () => this.system.deadLetters.list();
  readonly resend: SkeinNode['resend'] = (letter) => this.system.resend(letter) !== undefined;
  readonly drain: SkeinNode['drain'] = ({ timeoutMs }) => {
    const drained = this.#gate.drain(timeoutMs);
    this.#runs.rest();
    return drained;
  };
  readonly onDrain: SkeinNode['onDrain'] = (handOver) => this.#gate.onDrain(handOver);
  readonly resume: SkeinNode['resume'] = () => {
    this.#gate.resume();
    this.#runs.wake();
  };
  readonly invite: SkeinNode['invite'] = (name) =>
    this.#opened.cluster?.invite(name) ?? cannotInvite('a node in no cluster');

  readonly close: SkeinNode['close'] = () => {
    this.#closing ??= this.#close();
    return this.#closing;
  };

  async #close(): Promise<void> {
    const { skills, metrics, cluster, stores, values } = this.#opened;
    // Others hear it and go elsewhere; what they have given to this node is done first, when it does not take long.
    this.#place?.describe('draining');
    const idle = this.#place?.delegation.idle();
    if (idle) await within(this.#ports.timers, DRAIN_MS, idle);
    this.alerts.close();
    this.#rules.close();
    await this.#runs.close(CALLS_MS);
    this.#peers.close();
    await this.#traces.settle();
    await this.#endExport();
    await this.#virtual?.close();
    await this.halts.close();
    await this.#homes?.close();
    await this.system.shutdown({ drainMs: DRAIN_MS * 2 });
    await this.accounts.close();
    await skills.close();
    await this.#place?.leave();
    await metrics?.close();
    await this.#main.close();
    await this.#effects.close();
    await values.close();
    await cluster?.close();
    this.#retention.close();
    this.#index.close();
    await closeStores(stores);
  }

  /** A part in its cluster, when it has one. */
  #joins(kv: ActorRef, capacity: number): NodeCluster | undefined {
    const { cluster, skills, logging } = this.#opened;
    if (!cluster) return undefined;
    const { policy, cluster: { labels = {} } = {} } = this.#options;
    const { system, group } = this.#main;
    const place = new NodeCluster(cluster, {
      ...{ system, group, pool: this.#pool, kv, registry: skills.registry, policy, logging },
      ...{ threads: this.#ports.threads, timers: this.#ports.timers, capacity },
      tasksMax: this.#ports.tasksMax,
      ...{ labels, jobs: this.accounts.jobs },
      activeRuns: () => this.#gate.active,
      onChange: () => {
        this.#virtual?.actors.reconsider();
        this.#homes?.reconsider();
      },
    });
    this.#gate.onDrain(place.delegation.idle);
    return place;
  }

  /** What the others are told of this node. */
  #describe(): void {
    const takesWork = this.#gate.work === 'ready' && !this.halts.whole();
    this.#place?.describe(takesWork ? 'ready' : 'draining');
  }

  #openVirtual(): Result<NodeVirtual> {
    const { dataDir, virtual: settings = {}, recoverJournal: recovers = false } = this.#options;
    return openNodeVirtual({
      ...{ system: this.system, ports: this.#ports, cluster: this.#opened.cluster, settings },
      ...{ dataDir, recovers, halted: this.halts.whole },
      members: () => this.#place?.members() ?? [],
    });
  }

  /** A member once the orders of the cluster are read, so that nobody gives it work before. */
  #enter(phase: (name: string) => void): void {
    const { cluster, skills, stores } = this.#opened;
    if (!this.#place || !cluster) return;
    this.#describe();
    this.#place.enter();
    phase(`cluster ${this.#place.name}`);
    skills.follow((log) => cluster.openPackages(log, stores.journal.store));
  }

  async #hostActors(virtual: NodeVirtual): Promise<Result<void>> {
    const { log, skills } = this.#opened;
    const actors = new NodeActors({
      ...{ system: this.system, registry: skills.registry, pool: this.#pool, log },
      virtual: virtual.actors,
      isAlone: this.#place === undefined,
      terms: termsOfActors(this.#effects.tenants, this.#options, () => this.#rules.hasFile),
    });
    this.#actors = actors;
    skills.onTaken(() => actors.host());
    return actors.host();
  }

  #sandboxes(): Promise<readonly Result<SandboxStatus>[]> {
    const { system, names } = this.#main;
    return Promise.all(names.map((thread) => keeperStatus(system, this.#keepers, thread)));
  }

  #readiness(): Readiness {
    const { haltedBy, channel } = this.halts.status();
    return judgeReadiness({
      work: this.#gate.work,
      threads: { wanted: this.#main.names.length, linked: this.system.remote.threads.length },
      isConnected: this.#place?.isConnected() ?? null,
      isRefused: this.#place?.isRefused() ?? false,
      isStateAway: channel === 'away',
      haltedBy: haltedBy ?? undefined,
      journalProblem: this.#opened.stores.journalProblem(),
      storeProblem: this.#retention.storeProblem,
      policy: this.#rules.status,
    });
  }

  #observe(): void {
    const { metrics } = this.#opened;
    const own = { node: this, index: this.#index, rules: this.#rules, pool: this.#pool };
    const all = { ...this.#options, ...this.#opened, ...this.#main, ...own, place: this.#place };
    if (metrics) observeNode(metrics, { ...all, readiness: () => this.#readiness() });
  }
}
