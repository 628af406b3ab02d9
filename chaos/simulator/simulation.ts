/**
 * Simulates one seed: a cluster on virtual time with a workload, faults and checkers. It injects
 * the faults (safety), heals them and checks that the cluster recovers (liveness), then shuts down
 * and checks for leaks.
 *
 * Follows FoundationDB's simulation (Zhou et al., SIGMOD 2021) and swarm testing (Groce et al.,
 * ISSTA 2012).
 */

import { type Log, type NodeId, type Random, reasonOf, sleep } from '../../contracts/index.ts';
import { observeTransitions } from '../../kernel/index.ts';
import { supervisor } from '../../supervisor/index.ts';
import type { Checker, Violation } from '../checkers/checker.ts';
import { CHECKERS } from '../checkers/checker-table.ts';
import { forbidAmbient, seededRandom, simulatedTime } from '../environment/index.ts';
import { describeFact, type Fact } from '../facts/fact.ts';
import type { FaultEnvironment } from '../faults/fault.ts';
import { ClusterMarks } from '../marks/cluster-marks.ts';
import { DelegationMarks } from '../marks/delegation-marks.ts';
import { PartitionMarks } from '../marks/partition-marks.ts';
import { marksOfCounters, marksOfFact, type Sometimes } from '../marks/sometimes.ts';
import { VirtualMarks } from '../marks/virtual-actor-marks.ts';
import { type FaultRunner, runSchedule } from '../plans/fault-runner.ts';
import { describeEvent, type FaultEvent } from '../plans/fault-schedule.ts';
import { flakySpec, resetFlakyGroups } from '../workloads/flaky-supervisors.ts';
import { bindMessagingWorkload, hubAt, hubSpecs, type Place } from '../workloads/messaging.ts';
import { hasActors, hasCluster, hasRuns } from '../workloads/names.ts';
import { EventLog } from './event-log.ts';
import { Fleet } from './fleet.ts';
import { LogObserver } from './log-observer.ts';
import { type Machine, STRATEGY, threadNames } from './node-process.ts';
import { SimulatedCluster } from './simulated-cluster.ts';
import { SimulatedNode } from './simulated-node.ts';
import { SimulatedRuns } from './simulated-runs.ts';
import {
  type ResolvedOptions,
  resolveOptions,
  type SimulationOptions,
  type SimulationResult,
} from './simulation-options.ts';

const STARTED_MS = 1_000;
const QUIET_MS = 3_000;
/** The fraction of seeds whose shared state has a single replica. */
const UNREPLICATED_SHARE = 0.75;
/** Long enough for a silent peer to time out and be rediscovered. */
const HEAL_MS = 40_000;
/** The fraction of normal traffic that continues during healing. */
const HEALING_TRAFFIC = 0.15;
/** Work must resume within this time after nodes are lost. */
const REPLACED_MS = 10_000;
const ASK_MS = 5_000;
const VIOLATIONS_MAX = 20;
const BOUNDS_MS = 500;
const ASKED_MAX = 100;
const CUT_MS = 1_500;
const IN_PROGRESS_MS = 300;
const LAST_OFFERS = 600;
const OFFER_EVERY_MS = 50;
const FAIL_FAST_MS = 900;
/** A node that cannot start must fail promptly. The limit allows for a paused machine. */
const START_FAILS_MS = 30_000;

/** Runs a cluster under faults on virtual time. The same options give the same execution. */
export async function simulate(options: SimulationOptions): Promise<SimulationResult> {
  const simulation = new Simulation(options);
  observeTransitions((state, event) => simulation.transitions.add(`${state} ${event}`));
  const allow = forbidAmbient(({ stack }) => simulation.violate('nothing ambient', String(stack)));
  try {
    return await simulation.run();
  } finally {
    allow();
    observeTransitions(undefined);
  }
}

class Simulation {
  readonly transitions = new Set<string>();
  readonly #options: ResolvedOptions;
  readonly #random: Random;
  readonly #time = simulatedTime();
  readonly #log: EventLog;
  readonly #fleet: Fleet<SimulatedNode>;
  readonly #schedule: readonly FaultEvent[];
  readonly #nodeIds: readonly NodeId[];
  readonly #cluster: SimulatedCluster;
  readonly #runs: SimulatedRuns;
  readonly #violations: Violation[] = [];
  readonly #checkers: readonly Checker[];
  readonly #seen = new Set<Sometimes>();
  readonly #marks = [
    new ClusterMarks(),
    new DelegationMarks(),
    new PartitionMarks(),
    new VirtualMarks(),
  ] as const;
  #longestMs = 0;
  #isHealing = false;
  #isQuiet = false;

  constructor(given: SimulationOptions) {
    this.#random = seededRandom(given.seed);
    this.#options = resolveOptions(given, this.#random);
    const { plan, nodeIds, schedule } = this.#options;
    this.#nodeIds = nodeIds;
    this.#schedule = schedule;
    this.#log = new EventLog(this.#time.clock);
    const isStateForgetful = this.#random.fork('state/knob').next() < UNREPLICATED_SHARE;
    this.#fleet = new Fleet({
      time: this.#time,
      random: this.#random,
      nodeIds,
      threads: this.#options.threads,
      hasDirectLinks: this.#random.fork('knobs').next() < 0.5,
      isStateForgetful,
      create: (machine) => this.#create(machine),
      onReady: (node) => this.#launch(node),
      onEnd: (node, reason) => this.#noteEnd(node, reason),
    });
    const { state } = this.#fleet;
    const isChecked = (invariant: string): boolean => plan?.verify?.includes(invariant) ?? true;
    const report = (invariant: string, what: string): void => {
      if (isChecked(invariant)) this.violate(invariant, what);
    };
    this.#checkers = [...CHECKERS, ...(given.checkers ?? [])].map((make) => make(report));
    this.#cluster = new SimulatedCluster({
      time: this.#time,
      random: this.#random.fork('cluster'),
      state,
      isStateForgetful,
      nodeIds: this.#nodeIds,
      emit: (fact) => this.#emit(fact),
      isTroubled: () => !this.#isHealing,
      violate: report,
      nodes: () => this.#fleet.living(),
      restart: ({ id }) => this.#fleet.start(id),
    });
    this.#runs = new SimulatedRuns({
      time: this.#time,
      random: this.#random.fork('keys'),
      emit: (fact) => this.#emit(fact),
      isQuiet: () => this.#isHealing,
      maySleep: this.#maySleep(),
      nodes: () => this.#fleet.living(),
    });
    new LogObserver(state, (fact) => this.#emit(fact));
  }

  async run(): Promise<SimulationResult> {
    const { seed, nodes, threads, forMs, workload } = this.#options;
    const uniform = this.#random.fork('workload').next;
    const places = this.#nodeIds.flatMap((node) =>
      threadNames(threads).map((thread) => ({ node, thread })),
    );
    resetFlakyGroups();
    bindMessagingWorkload({
      emit: (fact) => this.#emit(fact),
      places,
      uniform,
      sleep: async ({ node, thread }, ms) => {
        const life = this.#fleet.nodes.get(node)?.lifeOf(thread);
        await sleep(this.#time.timers, ms);
        await new Promise<void>((resolve) => life?.act(resolve));
      },
      traffic: () => (this.#isQuiet ? 0 : this.#isHealing ? HEALING_TRAFFIC : 1),
    });
    for (const id of this.#nodeIds) this.#fleet.start(id);
    if (hasRuns(workload)) this.#runs.start();
    if (this.#options.plan?.steadyState && hasActors(workload)) {
      await this.#time.advance(STARTED_MS);
      await this.#checkLiveness(places);
    }
    for (const event of this.#schedule) this.#log.add('PLAN', describeEvent(event));
    const faults = runSchedule(this.#schedule, this.#faultEnvironment(), (what) =>
      this.#log.add('FAULT', what),
    );
    this.#watchBounds();
    await this.#time.advance(forMs);
    await this.#heal(faults, places);
    if (hasRuns(workload)) await this.#runs.verify();
    if (workload === 'runs') await this.#replaceAllNodes();
    for (const checker of this.#checkers) checker.finish(this.#time.clock.monotonicMs());
    if (hasCluster(workload)) await this.#checkStarts();
    await this.#end();
    for (const what of marksOfCounters(
      this.#fleet.bus.counts,
      this.#nodeIds.map((id) => this.#fleet.diskOf(id)),
      this.#fleet.streams.opened(),
    ))
      this.#seen.add(what);
    return {
      seed,
      nodes,
      threads,
      forMs,
      workload,
      events: this.#log.count,
      hash: this.#log.digest(),
      virtualMs: this.#time.clock.monotonicMs(),
      schedule: this.#schedule,
      transitions: this.transitions,
      violations: this.#violations,
      seen: this.#seen,
      lines: this.#log.lines(),
    };
  }

  #create(machine: Machine): SimulatedNode {
    const { id, incarnation } = machine;
    this.#log.add(id, `begins its life ${incarnation}`);
    this.#emit({ kind: 'node began', node: `${id}#${incarnation}` });
    return new SimulatedNode(machine, {
      hasRuns: hasRuns(this.#options.workload),
      maySleep: this.#maySleep(),
      hasCluster: hasCluster(this.#options.workload),
      cluster: this.#cluster.terms,
      emit: (fact) => this.#emit(fact),
      isQuiet: () => this.#isHealing,
      isEnding: () => this.#isQuiet,
      log: (place) => this.#logOf(place),
    });
  }

  #maySleep(): boolean {
    return this.#schedule.every(({ fault }) => fault !== 'clock-jump');
  }

  #launch(node: SimulatedNode): void {
    if (!hasActors(this.#options.workload)) return;
    const terms = {
      emit: (fact: Fact) => node.life.act(() => this.#emit(fact)),
      uniform: this.#random.fork(`brittle/${node.name}`).next,
      isQuiet: () => this.#isQuiet,
    };
    const children = [...hubSpecs(node.places()), flakySpec(node.name, terms)];
    node.system?.spawn(supervisor, { strategy: STRATEGY, children }, { name: 'launcher' });
  }

  #noteEnd(node: SimulatedNode, reason: string): void {
    this.#log.add(node.id, `ends: ${reason}`);
    const afterMs = this.#time.clock.monotonicMs() - node.startedMs;
    if (!node.system && afterMs > START_FAILS_MS)
      this.violate(
        'start',
        `${node.name} took ${afterMs} ms to report that it cannot start: ${reason}`,
      );
    this.#emit({ kind: 'loss', what: `${node.id} ends` });
  }

  #logOf(place: string): Log {
    const add = (level: string) => (message: string, fields?: Readonly<Record<string, unknown>>) =>
      this.#log.add(place, `${level} ${message} ${JSON.stringify(fields ?? {})}`);
    const debug: Log['debug'] = (message, fields) => {
      if (message === 'dead letter')
        this.#emit({ kind: 'dead letter', type: String(fields?.type) });
    };
    return { debug, info: add('info'), warn: add('warn'), error: add('error') };
  }

  #emit(fact: Fact): void {
    const longestMs = Math.max(this.#fleet.bus.counts.longestMs, this.#fleet.streams.longestMs());
    if (longestMs > this.#longestMs) {
      this.#longestMs = longestMs;
      this.#emit({ kind: 'transit', ms: longestMs });
    }
    this.#log.add('', describeFact(fact));
    for (const what of marksOfFact(fact)) if (what) this.#seen.add(what);
    for (const marks of this.#marks) for (const what of marks.observe(fact)) this.#seen.add(what);
    this.#runs.observe(fact);
    const nowMs = this.#time.clock.monotonicMs();
    for (const checker of this.#checkers) checker.observe(fact, nowMs);
  }

  /** Periodically checks resource bounds and unexpected failures of system actors, and reports hangs. */
  #watchBounds(): void {
    for (const node of this.#fleet.nodes.values()) {
      if (!node.isAlive) continue;
      for (const what of node.exceeded()) this.violate('bounds', what);
      for (const what of node.defects()) this.violate('restarts', what);
      if (node.places().some((thread) => node.lifeOf(thread)?.isHung))
        this.#emit({ kind: 'hung', node: node.id });
    }
    this.#time.timers.after(BOUNDS_MS, () => this.#watchBounds());
  }

  #faultEnvironment(): FaultEnvironment {
    return this.#fleet.environment({
      drift: (rate) => this.#emit({ kind: 'clock drift', rate }),
      loss: (what) => {
        if (what.endsWith('crashes')) this.#seen.add('a node crashed');
        if (what.endsWith('is killed')) this.#seen.add('a thread was killed');
        if (what.endsWith('hangs')) this.#seen.add('a thread hung');
        this.#emit({ kind: 'loss', what });
      },
      wiped: (node) => this.#emit({ kind: 'disk wiped', node }),
      rolledBack: (writes) => this.#emit({ kind: 'state lost writes', writes }),
      damage: (node, what) => this.#emit({ kind: 'disk damage', node, what }),
    });
  }

  // Recovery and shutdown

  /** Heals all faults, waits for recovery and checks liveness. */
  async #heal(faults: FaultRunner, places: readonly Place[]): Promise<void> {
    this.#log.add('HEAL', 'all faults end');
    this.#isHealing = true;
    faults.heal();
    this.#fleet.network.heal();
    if (hasCluster(this.#options.workload)) {
      this.#emit({ kind: 'phase', phase: 'healing' });
      await this.#cluster.verify();
    }
    if (!hasRuns(this.#options.workload)) {
      this.#isQuiet = true;
      return;
    }
    await this.#time.advance((this.#options.plan?.rollback?.withinMs ?? HEAL_MS) - QUIET_MS);
    this.#isQuiet = true;
    await this.#time.advance(QUIET_MS);
    await this.#checkLiveness(hasActors(this.#options.workload) ? places : []);
  }

  /**
   * Checks that nothing depends on a disk, by reading every run from empty nodes. Unlike a wipe by
   * a fault, this excuses no loss: the healed cluster has had time to restore what it lacked.
   */
  async #replaceAllNodes(): Promise<void> {
    for (const [id, node] of this.#fleet.nodes) {
      await node.readBack();
      node.crash();
      this.#fleet.diskOf(id).wipe();
      this.#emit({ kind: 'disk replaced', node: id });
    }
    for (const id of this.#nodeIds) this.#fleet.start(id);
    await this.#time.advance(REPLACED_MS);
    await this.#runs.verify();
  }

  /**
   * Checks that every node can execute a run and reach every thread, or a sample in a large
   * cluster. A child of the hub replies, so both must be running.
   */
  async #checkLiveness(places: readonly Place[]): Promise<void> {
    const withinMs = this.#options.plan?.steadyState?.answersWithinMs ?? ASK_MS;
    const draws = this.#random.fork('liveness');
    for (const [id, node] of this.#fleet.nodes) {
      if (!node.system) this.violate('liveness', `${id} is not ready`);
      for (const place of sample(places, draws)) {
        const ask = this.#expected(`${id} to ${place.node}/${place.thread}`, withinMs);
        const hub = hubAt(place.node, place.thread);
        const asked = node.system?.ask(hub, 'rest', ask, { timeoutMs: withinMs });
        void asked?.then((result) => {
          if (result.kind === 'answered') return;
          const what = `${place.node}/${place.thread} does not answer ${id}: ${result.error.message}`;
          this.violate('liveness', what);
        });
      }
      void node.runs?.probe().then((reason) => {
        if (reason !== undefined) this.violate('liveness', `${id} cannot execute a run: ${reason}`);
      });
    }
    await this.#time.advance(withinMs + 1_000);
  }

  #expected(name: string, timeoutMs: number): string {
    const ask = `${name} at ${this.#time.clock.monotonicMs().toFixed(0)}`;
    this.#emit({ kind: 'asked', ask, timeoutMs, isLocal: false });
    return ask;
  }

  /**
   * Checks start-up and shutdown order. A node must not accept delegated work before it has read
   * the halt orders or while it shuts down, and must fail promptly without a bus.
   */
  async #checkStarts(): Promise<void> {
    const [victim, other] = this.#fleet.nodes.values();
    if (!victim || !other) return;
    const { state } = this.#fleet.network;
    this.#emit({ kind: 'phase', phase: 'troubled' });
    victim.crash();
    const reconnect = state.cut(victim.id);
    this.#fleet.start(victim.id);
    for (let offeredMs = 0; offeredMs < CUT_MS; offeredMs += OFFER_EVERY_MS) {
      void other.delegation?.delegateTo(victim.id).then((reason) => {
        if (reason?.startsWith('HALTED'))
          this.violate('start', `${victim.id} accepted work before it was ready: ${reason}`);
      });
      await this.#time.advance(OFFER_EVERY_MS);
    }
    reconnect();
    this.#fleet.nodes.get(victim.id)?.crash();
    this.#fleet.network.setServerDown(true);
    this.#fleet.start(victim.id);
    const { name } = this.#fleet.nodes.get(victim.id) as SimulatedNode;
    await this.#time.advance(FAIL_FAST_MS);
    const now = this.#fleet.nodes.get(victim.id);
    if (now?.isAlive && now.name === name)
      this.violate('start', `${name} did not report that the bus is unavailable`);
    this.#fleet.network.setServerDown(false);
    await this.#time.advance(STARTED_MS * 5);
    this.#emit({ kind: 'loss', what: `${victim.id} is stopped` });
    void other.delegation?.delegateLongSteps(victim.id);
    await this.#time.advance(IN_PROGRESS_MS);
    const last = this.#fleet.nodes.get(victim.id);
    void last?.stop();
    for (let offer = 0; offer < LAST_OFFERS; offer++) {
      void other.delegation?.delegateTo(victim.id).then((reason) => {
        if (reason?.startsWith('ACTOR_FAILED'))
          this.violate('end', `${victim.id} accepted work during shutdown: ${reason}`);
      });
      await this.#time.advance(5);
    }
    last?.crash();
    this.#fleet.start(victim.id);
    await this.#time.advance(STARTED_MS * 5);
  }

  async #end(): Promise<void> {
    for (const node of this.#fleet.nodes.values()) await node.readBack();
    if (hasCluster(this.#options.workload)) this.#emit({ kind: 'phase', phase: 'ending' });
    let stopped = 0;
    for (const [id, node] of this.#fleet.nodes) {
      void node.stop().then(
        () => stopped++,
        (thrown) => this.violate('shutdown', `${id}: ${reasonOf(thrown)}`),
      );
    }
    await this.#time.advance(30_000);
    await this.#cluster.finish();
    if (stopped !== this.#fleet.nodes.size) {
      this.violate('shutdown', `${this.#fleet.nodes.size - stopped} nodes did not shut down`);
    }
    for (const node of this.#fleet.nodes.values()) node.crash();
    const left = this.#fleet.nodes.size === stopped ? leaksIn(this.#fleet.nodes.values()) : [];
    for (const what of left) this.violate('nothing left', what);
  }

  violate(invariant: string, what: string): void {
    this.#log.add('VIOLATION', `${invariant}: ${what}`);
    if (this.#violations.length < VIOLATIONS_MAX) this.#violations.push({ invariant, what });
  }
}

/** Returns all places, or a random sample in a large cluster. */
function sample(places: readonly Place[], { next }: Random): readonly Place[] {
  if (places.length <= ASKED_MAX) return places;
  const chosen = Array.from({ length: ASKED_MAX }, () => Math.floor(next() * places.length));
  return [...new Set(chosen)].map((at) => places[at] as Place);
}

function leaksIn(nodes: Iterable<SimulatedNode>): readonly string[] {
  return [...nodes].flatMap(({ id, system }) => {
    const { actorCount, pendingAsks } = system ?? { actorCount: 0, pendingAsks: 0 };
    const what = [];
    if (actorCount > 0) what.push(`${actorCount} actors remain on ${id}`);
    if (pendingAsks > 0) what.push(`${pendingAsks} asks remain on ${id}`);
    return what;
  });
}
