/**
 * A chaos experiment on a live cluster: verify the steady state, inject a plan's faults under load,
 * revert them, and verify recovery. The schedule is the same as in a simulation with that plan and
 * seed.
 */

import {
  applicationHitName,
  counted,
  DETAIL_PREFIX,
  type FaultHits,
  MAIN_THREAD,
  newRunId,
  type SkeinError,
  sleep,
  type ThreadName,
  within,
} from '../../contracts/index.ts';
import type { FaultIntent } from '../../runtime/index.ts';
import { seededRandom } from '../environment/index.ts';
import { FAULTS } from '../faults/fault-table.ts';
import type { FaultPlan } from '../plans/fault-plan.ts';
import { runSchedule } from '../plans/fault-runner.ts';
import { type FaultEvent, type Layout, scheduleWith } from '../plans/fault-schedule.ts';
import { ApplicationWork, type ApplicationWorkParts } from './application-work.ts';
import { BlastRadius } from './blast-radius.ts';
import {
  LiveEnvironment,
  type LiveEnvironmentParts,
  type LiveNode,
  plannedId,
  unappliedFaults,
} from './environment.ts';
import { statsOf, targetIn } from './report.ts';
import type { ExperimentReport, FaultRecord, Sample } from './results.ts';
import { RunLoad, type RunLoadParts } from './run-load.ts';
import type { LiveScenario, ScenarioFindings } from './scenario.ts';
import { verdictOf, whyStop } from './verdict.ts';

export interface ExperimentParts
  extends Omit<LiveEnvironmentParts, 'random' | 'onRefused' | 'experiment' | 'intent' | 'scenario'>,
    Pick<RunLoadParts, 'random' | 'run' | 'find'>,
    Pick<ApplicationWorkParts, 'searchRuns'> {
  readonly scenario?: LiveScenario | undefined;
  /** Returns the alerts that are firing. */
  readonly alerts: () => Promise<readonly string[]>;
  /** Stops the experiment early. */
  readonly stop: AbortSignal;
  readonly tell: (what: string) => void;
}

export interface ExperimentOptions {
  readonly plan: FaultPlan;
  readonly seed: number;
  /** Replaces the schedule that the plan and the seed give. A scenario adds scopes to that. */
  readonly schedule?: readonly FaultEvent[] | undefined;
  /** The length of the fault phase. */
  readonly forMs: number;
  /**
   * Runs started per second. With 0 the application supplies the load, its work is judged, and the
   * faults start immediately.
   */
  readonly rate: number;
}

const STEADY_MS = 5_000;
const HEAL_MS = 40_000;
/** Warm-up time for threads and sandbox hosts that have not been used yet. */
const WARM_MS = 3_000;
/** How long the baseline is measured before the faults. */
const BASELINE_MS = 5_000;
const ASK_EVERY_MS = 250;
const ASK_MS = 2_000;
const POLL_MS = 500;
const ALERTS_MS = 1_000;
/** Consecutive healthy checks that establish the steady state. */
const STEADY_ROUNDS = 3;
const OBSERVE_MS = 1_000;
const ACQUIRE_RETRY_MS = 1_000;
const ACQUIRE_RETRIES = 7;
const SAMPLES_MAX = 200_000;
const MESSAGES_MAX = 1_000;
const FOUND_MS = 30_000;

const faultsIn = ({ faults = [], draw }: FaultPlan): readonly string[] => [
  ...new Set([...faults.map(({ fault }) => fault), ...(draw?.faults ?? [])]),
];

/** Returns the plan's faults that cannot be injected into a live cluster. */
export const simulatedOnly = (plan: FaultPlan): readonly string[] =>
  faultsIn(plan).filter((name) => FAULTS[name]?.isSimulatedOnly);

/** Returns the plan's faults that only a scenario can apply. */
export const scenarioOnly = (plan: FaultPlan): readonly string[] =>
  faultsIn(plan).filter((name) => FAULTS[name]?.needsScenario);

/**
 * Returns the plan's schedule for these nodes. A simulation with as many nodes and threads gets the
 * same one, unless a node is spared as the entry point.
 */
export function liveSchedule(
  { plan, seed, forMs, schedule }: Omit<ExperimentOptions, 'rate'>,
  nodes: readonly Pick<LiveNode, 'threads' | 'isEntryPoint'>[],
): readonly FaultEvent[] {
  return schedule ?? scheduleWith(plan, liveLayout(nodes, forMs), seed);
}

/** Returns the targets that a schedule can choose among these nodes. */
export function liveLayout(
  nodes: readonly Pick<LiveNode, 'threads' | 'isEntryPoint'>[],
  forMs: number,
): Layout {
  // Machines differ in their number of threads, so only those that every node has are drawn.
  const isOnAll = (name: ThreadName): boolean => nodes.every((node) => node.threads.includes(name));
  const threads = [
    MAIN_THREAD,
    ...(nodes[0]?.threads ?? []).filter((name) => name !== MAIN_THREAD && isOnAll(name)),
  ];
  return {
    nodeIds: nodes.map((_node, at) => plannedId(at)),
    spared: nodes.flatMap(({ isEntryPoint }, at) => (isEntryPoint ? plannedId(at) : [])),
    threads: threads as readonly ThreadName[],
    forMs,
  };
}

const OUTCOME_TEXT = { failed: 'failed', unknown: 'has an unknown outcome' } as const;

const withoutDetails = (hits: FaultHits): FaultHits =>
  Object.fromEntries(Object.entries(hits).filter(([name]) => !name.startsWith(DETAIL_PREFIX)));

function countersOf({ hits }: ScenarioFindings): FaultHits {
  const byName = Map.groupBy(hits, ({ fault, scope }) => applicationHitName(fault, scope));
  return Object.fromEntries(byName.entries().map(([name, all]) => [name, all.length]));
}

function whyDown({ name, pid, remote }: LiveNode): string | undefined {
  if (remote ? remote.isRunning() : pid() !== undefined) return undefined;
  if (!remote) return `${name} is not running`;
  const restarter = remote.isInGroup
    ? "its group's supervisor"
    : 'a service manager, such as systemd or Kubernetes,';
  return `${name} is not running or is unreachable; ${restarter} must restart it after a crash`;
}

/** One experiment, from the initial health check to the report. */
export class Experiment {
  readonly #parts: ExperimentParts;
  readonly #options: ExperimentOptions;
  readonly #schedule: readonly FaultEvent[];
  readonly #radius: BlastRadius;
  readonly #samples: Sample[] = [];
  readonly #id: string;
  readonly #load: RunLoad;
  readonly #application: ApplicationWork;
  readonly #alerts = new Map<string, number>();
  readonly #messages: { readonly atMs: number; readonly what: string }[] = [];
  readonly #startedMs: number;
  readonly #open = new Set<Promise<void>>();
  /** The reason for stopping early. */
  #stopped: string | undefined;
  #isQuiet = false;
  /** False during warm-up, when requests are slower and are not sampled. */
  #isWarm = true;
  #refusal: SkeinError | undefined;
  /** This experiment has exclusive use of the nodes' fault injection. */
  #isAcquired = false;
  /** The most recent problem that a health check found. */
  #lastProblem = '';
  /** The start and end of the fault phase. */
  #faultPhase: { readonly begunMs: number; healedMs?: number } | undefined;
  readonly #startedAtMs: number;

  constructor(options: ExperimentOptions, parts: ExperimentParts) {
    this.#options = options;
    this.#parts = parts;
    this.#schedule = liveSchedule(options, parts.nodes);
    this.#radius = new BlastRadius(options.plan.blastRadius?.nodes);
    this.#startedMs = parts.clock.monotonicMs();
    this.#startedAtMs = parts.clock.wallMs();
    this.#id = newRunId(parts.random);
    this.#load = new RunLoad({
      rate: options.rate,
      random: parts.random,
      run: parts.run,
      find: parts.find,
      nowMs: () => this.#nowMs(),
      isWarm: () => this.#isWarm,
      onSample: (sample) => {
        this.#add(sample);
        this.#checkStopCondition();
      },
    });
    this.#application = new ApplicationWork({
      experiment: this.#id,
      judged: options.rate === 0 ? this.#schedule : [],
      nodes: parts.nodes,
      searchRuns: parts.searchRuns,
      timers: parts.timers,
      startedAtMs: Math.floor(this.#startedAtMs),
      nowMs: () => this.#nowMs(),
      onSample: (sample) => this.#add(sample),
    });
    parts.stop.addEventListener('abort', () => {
      const { reason } = parts.stop;
      this.#stop(`stopped by ${typeof reason === 'string' ? reason : 'the operator'}`);
    });
  }

  async run(): Promise<ExperimentReport> {
    const { scenario } = this.#parts;
    const progress = this.#progress;
    progress('checking that the cluster is healthy');
    let problem = await this.#findProblem(this.#healMs);
    // Checks again, because one lost ask does not make the cluster unhealthy.
    if (problem !== undefined) problem = await this.#findProblem(this.#healMs);
    const notStarted = (reason: string) =>
      this.#report({ verdict: 'not started', reasons: [reason] });
    if (problem !== undefined) return notStarted(problem);
    const environment = new LiveEnvironment({
      nodes: this.#parts.nodes,
      natsPid: this.#parts.natsPid,
      by: this.#parts.by,
      clock: this.#parts.clock,
      timers: this.#parts.timers,
      random: seededRandom(this.#options.seed).fork('faults'),
      experiment: this.#id,
      scenario: scenario?.controls,
      intent: this.#intent(),
      onRefused: (why) => {
        this.#refusal = why;
        if (this.#isAcquired) this.#stop(why.message);
      },
    });
    const refusal = await this.#acquire(environment);
    if (refusal) {
      await environment.end();
      return notStarted(refusal.message);
    }
    await this.#beginLoad();
    const { count, answered } = statsOf(this.soFar(), 'run', 'before');
    if (count > 0 && 2 * answered < count) {
      this.#isQuiet = true;
      await environment.end();
      return notStarted(`${count - answered} of ${count} runs failed before the first fault`);
    }
    const faultPhase = await this.#injectFaults(environment);
    progress('all faults reverted; waiting for recovery');
    const recoveredAfterMs = await this.#recovery(faultPhase.healedMs);
    const unrecovered =
      recoveredAfterMs === null
        ? `the cluster did not recover within ${this.#healMs / 1_000} s: ${this.#lastProblem} (run skein status to check the nodes)`
        : undefined;
    if (scenario) progress("waiting for the scenario's work, and checking its invariants");
    const findings = await scenario?.finish();
    this.#isQuiet = true;
    await within(this.#parts.timers, FOUND_MS, Promise.all(this.#open));
    const application = await this.#application.finish(faultPhase.healedMs);
    // Nodes that were down have restarted by now, so they can confirm too.
    const confirmed = (await environment.sync()).map((id) => this.#nameOf(id));
    const counters = new Map([...environment.hits()].map(([id, of]) => [this.#nameOf(id), of]));
    if (findings?.hits.length) counters.set('scenario', countersOf(findings));
    const hits = Object.fromEntries([...counters].map(([name, of]) => [name, withoutDetails(of)]));
    const lost = await this.#load.findLost();
    const report = this.#report({
      ...faultPhase,
      recoveredAfterMs,
      confirmed,
      hits,
      lost,
      verdict: 'passed',
      reasons: [],
    });
    const { verdict, reasons } = verdictOf(report, {
      plan: this.#options.plan,
      stopped: this.#stopped,
      unrecovered,
      loadFailures: this.#options.rate > 0 ? this.#load.failures : undefined,
      application,
      violations: findings?.violations,
      hits: [...counters.values()],
    });
    const lapsed = Math.round(environment.lapsedMs() / 1_000);
    const gap = `this command was paused for ${lapsed} s, so its faults expired during that time`;
    const { size } = this.#radius.skipped;
    const skipped = `skipped ${counted(size, 'fault')} to stay within the blast radius, because a node had not returned yet`;
    const notes = [
      ...(size > 0 ? [skipped] : []),
      ...unappliedFaults(report.faults, Object.values(hits)),
      ...(lapsed > 0 ? [gap] : []),
    ];
    return { ...report, verdict, reasons: [...reasons, ...notes] };
  }

  readonly #progress = (what: string): void => {
    if (this.#messages.length < MESSAGES_MAX) this.#messages.push({ atMs: this.#nowMs(), what });
    this.#parts.tell(what);
  };

  /** Returns the interim report of a running experiment. */
  soFar(): ExperimentReport {
    const nowMs = this.#nowMs();
    const { begunMs = nowMs, healedMs = nowMs } = this.#faultPhase ?? {};
    const faults = this.#faultPhase ? this.#faultsUntil(begunMs, healedMs) : [];
    return this.#report({ verdict: 'under way', reasons: [], begunMs, healedMs, faults });
  }

  /** Summarizes the whole experiment for the nodes' policy check. */
  #intent(): FaultIntent {
    const { nodes } = this.#parts;
    const schedule = this.#schedule;
    const touched = new Set(schedule.flatMap(({ target }) => target.match(/n-\d+/g) ?? []));
    const isAll = schedule.some(({ target }) => target === 'cluster');
    return {
      faults: [...new Set(schedule.map(({ fault }) => fault))],
      nodes: isAll ? nodes.length : touched.size,
      forMs: Math.round(this.#options.forMs),
    };
  }

  /**
   * Acquires the nodes, which may be in another experiment or have faults disabled. A killed
   * experiment's lease expires after five seconds.
   */
  async #acquire(environment: LiveEnvironment): Promise<SkeinError | undefined> {
    for (let tries = ACQUIRE_RETRIES; ; tries--) {
      this.#refusal = undefined;
      await environment.sync();
      const refusal = this.#refusal as SkeinError | undefined;
      this.#isAcquired = refusal === undefined;
      if (refusal?.code !== 'FAULTS_UNDER_WAY' || tries === 0) return refusal;
      if (tries === ACQUIRE_RETRIES)
        this.#progress(`${refusal.message}: waiting for its lease to expire`);
      await this.#wait(ACQUIRE_RETRY_MS);
    }
  }

  /** Injects the plan's faults and then reverts them. */
  async #injectFaults(
    environment: LiveEnvironment,
  ): Promise<Pick<ExperimentReport, 'begunMs' | 'healedMs' | 'faults'>> {
    const { alerts } = this.#parts;
    const progress = this.#progress;
    const { forMs } = this.#options;
    const schedule = this.#schedule;
    // Ignores numbers, so that an alert with a changing count is recorded once.
    const nameOf = (what: string): string => what.replace(/\b\d+\b/g, '0');
    const known = new Set((await alerts()).map(nameOf));
    this.#every(ALERTS_MS, async () => {
      for (const what of await alerts()) {
        if (!known.has(nameOf(what))) this.#alerts.set(what, this.#nowMs());
        known.add(nameOf(what));
      }
    });
    await this.#application.pollTurns();
    const begunMs = this.#nowMs();
    this.#faultPhase = { begunMs };
    this.#every(OBSERVE_MS, async () => {
      await this.#application.poll();
      this.#checkStopCondition();
    });
    const count = schedule.length === 1 ? '1 fault' : `${schedule.length} faults`;
    progress(`${count} in ${Math.round(forMs / 1_000)} s`);
    environment.endsIn(forMs);
    const note = (what: string): void => progress(targetIn({ nodes: this.#names() }, what));
    const faults = runSchedule(schedule, environment, note, (event) => {
      const isAdmitted = this.#radius.admits(event, this.#nowMs());
      if (!isAdmitted)
        note(`${event.fault} of ${event.target} skipped: another node is still down`);
      return isAdmitted;
    });
    this.#parts.scenario?.start();
    await this.#waitUnlessStopped(forMs);
    faults.heal();
    await environment.end();
    const healedMs = this.#nowMs();
    this.#faultPhase = { begunMs, healedMs };
    void this.#application.pollTurns();
    return { begunMs, healedMs, faults: this.#faultsUntil(begunMs, healedMs) };
  }

  #faultsUntil(begunMs: number, healedMs: number): readonly FaultRecord[] {
    return this.#schedule.flatMap((event): readonly FaultRecord[] => {
      const atMs = begunMs + event.atMs;
      const untilMs = Math.min(atMs + event.forMs, healedMs);
      return atMs < healedMs && !this.#radius.skipped.has(event)
        ? [{ ...event, atMs, untilMs }]
        : [];
    });
  }

  get #healMs(): number {
    return this.#options.plan.rollback?.withinMs ?? HEAL_MS;
  }

  #report(
    found: Pick<ExperimentReport, 'verdict' | 'reasons'> & Partial<ExperimentReport>,
  ): ExperimentReport {
    const { plan, seed, forMs } = this.#options;
    return {
      title: plan.title,
      seed,
      forMs,
      nodes: this.#names(),
      faults: [],
      startedAtMs: this.#startedAtMs,
      begunMs: 0,
      healedMs: 0,
      recoveredAfterMs: null,
      hits: {},
      confirmed: [],
      lost: [],
      alerts: [...this.#alerts].map(([what, atMs]) => ({ what, atMs })),
      by: this.#parts.by,
      said: [...this.#messages],
      samples: this.#samples,
      ...found,
    };
  }

  // Load

  /** Starts the load. Resolves when the baseline has been measured. */
  async #beginLoad(): Promise<void> {
    const { rate } = this.#options;
    for (const node of this.#parts.nodes) this.#every(ASK_EVERY_MS, () => this.#askFrom(node));
    if (rate === 0) return;
    this.#every(1_000 / rate, () => this.#load.startOne());
    this.#isWarm = false;
    await this.#waitUnlessStopped(WARM_MS);
    this.#isWarm = true;
    await this.#waitUnlessStopped(BASELINE_MS);
  }

  #every(everyMs: number, what: () => Promise<void>): void {
    if (this.#isQuiet) return;
    const doing = what();
    this.#open.add(doing);
    void doing.finally(() => this.#open.delete(doing));
    this.#parts.timers.after(everyMs, () => this.#every(everyMs, what));
  }

  async #askFrom(node: LiveNode): Promise<void> {
    const others = this.#parts.nodes.flatMap(({ id }) => (id === node.id ? [] : id));
    // A node that is down yields no samples.
    if (node.remote?.isRunning() === false) return;
    const atMs = this.#nowMs();
    const reached = await node.reach(others, ASK_MS);
    if (!reached.ok) return;
    // A node answers probes while it is still starting, but sends its own only afterwards.
    if (reached.value.some(({ answer }) => answer === 'answered'))
      this.#radius.returned(plannedId(this.#parts.nodes.indexOf(node)), atMs);
    for (const { answer, elapsedMs } of reached.value) {
      const seen = ({ answered: 'answered', unknown: 'unknown' } as const)[answer as 'unknown'];
      this.#add({ atMs, what: 'ask', answer: seen ?? 'failed', elapsedMs });
    }
  }

  #add(sample: Sample): void {
    if (this.#isWarm && this.#samples.length < SAMPLES_MAX) this.#samples.push(sample);
  }

  #checkStopCondition(): void {
    const { plan, rate } = this.#options;
    // The application's runs may take longer than the span that `stopWhen` looks at.
    const timeOf = ({ atMs, elapsedMs }: Sample): number => (rate > 0 ? atMs : atMs + elapsedMs);
    const why = whyStop(plan, this.#samples, this.#nowMs(), timeOf);
    if (why !== undefined) this.#stop(why);
  }

  // Steady state

  /**
   * Returns the first problem found, or undefined if every node answers every other and a run
   * succeeds.
   */
  async #findProblem(limitMs: number): Promise<string | undefined> {
    const found = await within(this.#parts.timers, limitMs, this.#checkHealth());
    const problem =
      found === 'late' ? `the health check timed out after ${Math.round(limitMs)} ms` : found;
    if (problem !== undefined) this.#lastProblem = problem;
    return problem;
  }

  async #checkHealth(): Promise<string | undefined> {
    const { nodes, run, random } = this.#parts;
    const timeoutMs = this.#options.plan.steadyState?.answersWithinMs ?? STEADY_MS;
    const down = nodes.map(whyDown).find((each) => each !== undefined);
    if (down !== undefined) return down;
    const asked = nodes.map(async (node): Promise<string | undefined> => {
      const others = nodes.flatMap(({ id }) => (id === node.id ? [] : id));
      const reached = await node.reach(others, timeoutMs);
      if (!reached.ok) return `${node.name} does not answer: ${reached.error.message}`;
      const silent = reached.value.find(({ answer }) => answer !== 'answered');
      const name = nodes.find(({ id }) => id === silent?.node)?.name;
      return silent && `${name} does not answer ${node.name} within ${timeoutMs} ms`;
    });
    const problem = (await Promise.all(asked)).find((each) => each !== undefined);
    if (problem !== undefined) return problem;
    const end = await run(newRunId(random));
    return end.answer === 'answered'
      ? undefined
      : `a run ${OUTCOME_TEXT[end.answer]}: ${end.why ?? ''}`;
  }

  async #recovery(healedMs: number): Promise<number | null> {
    let goodSinceMs: number | undefined;
    for (let rounds = 0; ;) {
      const beganMs = this.#nowMs();
      const leftMs = healedMs + this.#healMs - beganMs;
      // A cluster that is healthy at the deadline gets extra time to complete the consecutive
      // checks.
      if (leftMs <= 0 && rounds === 0) return null;
      const isGood = (await this.#findProblem(Math.max(leftMs, STEADY_MS))) === undefined;
      goodSinceMs = isGood ? (goodSinceMs ?? beganMs) : undefined;
      rounds = isGood ? rounds + 1 : 0;
      if (goodSinceMs !== undefined && rounds >= STEADY_ROUNDS) return goodSinceMs - healedMs;
      await this.#wait(POLL_MS);
    }
  }

  // Time

  #nowMs(): number {
    return this.#parts.clock.monotonicMs() - this.#startedMs;
  }

  #wait(ms: number): Promise<void> {
    return sleep(this.#parts.timers, ms);
  }

  #wake: (() => void) | undefined;

  /** Waits for `ms` or until the experiment is stopped. */
  async #waitUnlessStopped(ms: number): Promise<void> {
    if (this.#stopped !== undefined) return;
    const { promise: stopped, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    await Promise.race([this.#wait(ms), stopped]);
  }

  #stop(why: string): void {
    // After the fault phase only the recovery check remains, so there is nothing to stop.
    if (this.#faultPhase?.healedMs !== undefined) return;
    this.#stopped ??= why;
    this.#wake?.();
  }

  #names(): ExperimentReport['nodes'] {
    return Object.fromEntries(this.#parts.nodes.map(({ name }, at) => [plannedId(at), name]));
  }

  #nameOf(planned: string): string {
    return this.#names()[planned] ?? planned;
  }
}
