/** Simulates one seed of a scenario. The same options give the same execution. */
import {
  COUNTERS,
  FAULTS,
  type FaultEvent,
  type FaultPlan,
  type Fleet,
  type NodeProcess,
  threadNames,
} from '../../../../chaos/index.ts';
import {
  type Activation,
  applicationHitName,
  DETAIL_PREFIX,
  type FaultScope,
  sleep,
  type TurnInput,
  unpackValue,
  valueIn,
} from '../../../../contracts/index.ts';
import type { Ending, RunFrame } from '../../../../sandbox/index.ts';
import { BUILT_IN, Execution, type Violation } from '../execution.ts';
import { checkScopes, namesIn, needsCluster, scenarioSchedule } from '../plan.ts';
import { checkCode } from '../scenario.ts';
import { shown, type Timeline } from '../timeline.ts';
import { applicationProgram } from './application-program.ts';
import type { Driver } from './driver.ts';
import { keptParts } from './kept-parts.ts';
import type { OwnCode } from './own-code.ts';
import type { PreparedScenario } from './prepared.ts';
import { SimulatedStage } from './simulated-stage.ts';
import { Simulation } from './simulation.ts';

/** The settings that all seeds of a sweep share. */
export interface SimulationSettings {
  readonly plan: FaultPlan;
  readonly nodes: number;
  readonly threads: number;
  readonly forMs: number;
  readonly clients: number;
}

export interface SeedOptions extends SimulationSettings {
  readonly seed: number;
  /** Leaves out all faults and clients but these, such as `f2` and `c7`. `f2@3500` moves that fault to 3,500 ms. */
  readonly only?: readonly string[] | undefined;
  /** With `nodes`, the timeline also has the log lines of the nodes. By default there is none. */
  readonly timeline?: 'application' | 'nodes' | undefined;
}

/** What a seed has shown, as plain data that can cross threads. */
export interface SeedOutcome {
  readonly seed: number;
  readonly violations: readonly Violation[];
  /** The faults and clients that took part, as `only` names them. */
  readonly parts: readonly string[];
  readonly schedule: readonly FaultEvent[];
  /** The faults that had an effect, by the names of their counters. */
  readonly hits: readonly string[];
  /** The places in the application's code that were reached. */
  readonly reached: readonly string[];
  /** The probes that only a live experiment can evaluate. */
  readonly skipped: readonly string[];
  /** The workflow and the error code of each failed run. */
  readonly failedRuns: readonly string[];
  readonly virtualMs: number;
  /** Differs between two executions if anything in their timelines does. */
  readonly hash: string;
  readonly timeline: readonly string[];
}

/** @throws SkeinException or SkeinHttpError if the scenario is invalid, and whatever `setUp` or `before` throws. */
export const simulateSeed = (
  prepared: PreparedScenario,
  options: SeedOptions,
): Promise<SeedOutcome> => new SeedSimulation(prepared, options).run();

class SeedSimulation {
  readonly #prepared: PreparedScenario;
  readonly #options: SeedOptions;
  readonly #simulation: Simulation;
  readonly #own: OwnCode;
  readonly #fleet: Fleet<NodeProcess>;
  readonly #stage: SimulatedStage;
  readonly #driver: Driver;
  readonly #timeline: Timeline;
  readonly #hits = new Set<string>();
  readonly #signals = new Set<string>();
  #execution: Execution | undefined;
  #schedule: readonly FaultEvent[] = [];
  #parts: readonly string[] = [];
  #failedRuns: readonly string[] = [];

  constructor(prepared: PreparedScenario, options: SeedOptions) {
    this.#prepared = prepared;
    this.#options = options;
    this.#simulation = new Simulation({
      seed: options.seed,
      nodes: options.nodes,
      threads: options.threads,
      isStandalone: options.nodes === 1 && !needsCluster(options.plan),
      showsLogs: options.timeline === 'nodes',
      program: () =>
        applicationProgram({
          own: this.#own,
          code: prepared.code,
          builtIns: prepared.builtIns,
          onRun: (frame, source) => this.#onRun(frame, source),
          onActivation: (activation) => this.#onActivation(activation),
          onServiceHit: (what) => this.#onServiceHit(what),
        }),
      onReady: (node) => this.#onReady(node),
      maySkip: () => this.#stage.maySkip(),
      onRefused: (what) => this.#execution?.violate(BUILT_IN.isRepeatable, what),
    });
    const { own, fleet, driver, timeline, random } = this.#simulation;
    this.#own = own;
    this.#fleet = fleet;
    this.#driver = driver;
    this.#timeline = timeline;
    this.#stage = new SimulatedStage(prepared, fleet, own, random);
  }

  async run(): Promise<SeedOutcome> {
    const { code } = this.#prepared;
    const { seed, timeline: wanted } = this.#options;
    code.reached = new Set();
    try {
      if ((await this.#driver.until(this.#play())) === 'stalled') this.#reportStall();
      const virtualMs = this.#own.time.elapsedMs();
      const hash = this.#timeline.digest();
      const reached = [...code.reached].filter((at) => {
        const { signal } = code.sites.get(at) ?? {};
        return signal === undefined || this.#signals.has(signal);
      });
      const { violations, skipped } = this.#execution as Execution;
      return {
        seed,
        violations: [...violations],
        parts: this.#parts,
        schedule: this.#schedule,
        hits: [...this.#hits],
        reached,
        skipped,
        failedRuns: this.#failedRuns,
        virtualMs,
        hash,
        timeline: wanted ? await this.#lines() : [],
      };
    } finally {
      this.#simulation[Symbol.dispose]();
    }
  }

  async #play(): Promise<void> {
    const { scenario, releases } = this.#prepared;
    const { plan, seed, threads, forMs, clients, only } = this.#options;
    const { clock } = this.#own.time;
    const code = checkCode(await this.#own.enter('setUp', () => scenario.setUp()));
    this.#own.fetch = code.fetch;
    const names = namesIn(scenario, releases, code);
    valueIn(checkScopes(plan, names));
    const layout = { nodeIds: this.#simulation.nodeIds, threads: threadNames(threads), forMs };
    const drawn = scenarioSchedule(plan, layout, seed, names);
    const kept = keptParts(drawn, clients, only);
    this.#schedule = kept.schedule;
    this.#parts = kept.names;
    const onHit = (fault: string, scope: FaultScope): void => this.#onHit(fault, scope);
    const parts = { scenario, code, stage: this.#stage, timeline: this.#timeline, onHit };
    const execution = new Execution(parts, clients);
    this.#execution = execution;
    this.#own.onUnhandled = execution.reportUnhandled;
    for (const id of this.#simulation.nodeIds) this.#fleet.start(id);
    await execution.prepare();
    this.#simulation.zeroMs = clock.wallMs();
    execution.startClients(kept.clientNumbers, forMs / 2);
    const faults = this.#simulation.inject(this.#schedule, {
      scenario: execution,
      admits: (event) => this.#onInject(event),
    });
    const lastMs = Math.max(0, ...this.#schedule.map((event) => event.atMs + event.forMs));
    await sleep(this.#stage.timers, Math.min(forMs, lastMs + 1));
    faults.heal();
    this.#fleet.network.heal();
    await execution.finish();
    this.#failedRuns = await this.#stage.failedRuns();
  }

  /** A fault of the cluster itself has its effect at once. */
  #onInject({ fault, forMs, attributes }: FaultEvent): true {
    const { scopes } = FAULTS[fault] ?? {};
    if (!scopes) this.#hits.add(COUNTERS[fault]?.[0] ?? applicationHitName(fault));
    this.#driver.disturbs(forMs + (attributes.delayMs ?? 0));
    return true;
  }

  #onHit(fault: string, scope: FaultScope | undefined): void {
    this.#hits.add(applicationHitName(fault, scope));
  }

  #onReady({ node }: NodeProcess): void {
    node?.faults.application?.onHit(({ id, fault, subject, runId }) => {
      this.#timeline.add(runId ?? 'fault', `${fault} hits ${subject}`);
      this.#onHit(fault, this.#fleet.injected[id]?.scope);
    });
  }

  #onServiceHit(what: string): void {
    if (!what.startsWith(DETAIL_PREFIX)) this.#timeline.add('fault', what);
    this.#hits.add(what);
  }

  #onActivation({ inputs }: Omit<Activation, 'instance'>): void {
    this.#own.noteActivity();
    for (const [, json] of inputs)
      if (json.startsWith('{"kind":"signal"')) this.#signals.add(JSON.parse(json).name);
  }

  #onRun({ input }: RunFrame, source: string): (ending: Ending) => void {
    this.#own.noteActivity();
    const kind = this.#prepared.actorKinds.get(source);
    const { key, cause } = (kind === undefined ? {} : input) as Partial<TurnInput>;
    if (!cause || !['message', 'reminder', 'connection'].includes(cause.kind))
      return () => undefined;
    const name =
      cause.kind === 'message'
        ? cause.type
        : `${cause.kind === 'reminder' ? 'reminder ' : ''}${cause.name}`;
    const given = cause.kind === 'connection' ? cause.connection.identity : cause.payload;
    const ended = this.#timeline.begin(
      `${kind}/${key}`,
      `${name}(${shown(unpackValue(given) ?? undefined)})`,
      name,
    );
    return (ending) => ended(outcomeOfTurn(ending));
  }

  #reportStall(): void {
    if (!this.#execution || this.#simulation.zeroMs === undefined)
      throw new Error('setUp or before did not finish, although nothing was left to wait for');
    this.#execution.reportUnfinished();
  }

  async #lines(): Promise<readonly string[]> {
    const listing = this.#stage.timelineRuns(this.#simulation.zeroMs ?? 0).catch(() => []);
    const runs = await this.#driver.until(listing);
    return this.#timeline.lines(runs === 'stalled' ? [] : runs);
  }
}

function outcomeOfTurn(ending: Ending): string {
  if (ending.kind === 'threw') return `throws ${ending.name}: ${ending.message}`;
  if (ending.kind !== 'value') return `fails: ${ending.kind}`;
  const { reply, stopped } = ending.value as { reply?: unknown; stopped?: object };
  if (stopped) return `stops: ${shown(stopped)}`;
  return reply === null ? 'returns' : `returns ${shown(unpackValue(reply))}`;
}
