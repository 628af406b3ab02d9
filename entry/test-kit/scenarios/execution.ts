/**
 * One execution of a scenario, simulated or live: installs the application, starts its clients, applies
 * the faults of messages and releases, waits for the work to finish, and checks the invariants.
 */

import type { MessageFault, ScenarioControls } from '../../../chaos/index.ts';
import { type FaultScope, reasonOf, sleep } from '../../../contracts/index.ts';
import type { AroundTool } from '../../app.ts';
import { ObservedApps } from './observed-app.ts';
import { tenantsOf } from './plan.ts';
import { settle } from './settling.ts';
import type { Installation, Stage } from './stage.ts';
import { shown, type Timeline } from './timeline.ts';
import type { Invariant, Scenario, ScenarioCode } from './types.ts';

/** An invariant that does not hold, and the reason. */
export interface Violation {
  readonly invariant: string;
  readonly what: string;
}

/** The invariants that every scenario has. */
export const BUILT_IN = {
  load: 'the load does not throw',
  handles: "the scenario's code handles its errors",
  tools: "the tools' assertions hold",
  finishes: 'the work finishes',
  releases: 'every release can be deployed and rolled back',
  observes: 'the scenario causes work',
  isRepeatable: 'the seed determines the execution',
} as const;

export interface ExecutionParts {
  readonly scenario: Scenario;
  readonly code: ScenarioCode;
  readonly stage: Stage;
  readonly timeline: Timeline;
  /** Called when a fault of the scenario has had an effect. */
  readonly onHit: (fault: string, scope: FaultScope) => void;
}

/** The waits after which a violated invariant is checked again. */
const RECHECKS_MS = [1_000, 2_000, 4_000, 8_000, 16_000];
const VIOLATIONS_MAX = 20;

export class Execution implements ScenarioControls {
  readonly violations: Violation[] = [];
  /** The probes that could not be evaluated. */
  readonly skipped: string[] = [];
  /** The clients that have not finished. */
  readonly #waiting = new Set<string>();
  readonly #parts: ExecutionParts;
  readonly #tenants: readonly string[];
  readonly #apps: ObservedApps;
  readonly #installed = new Map<string, Installation & { readonly release: number }>();
  readonly #messageFaults = new Set<MessageFault>();
  readonly #pending = new Set<Promise<unknown>>();
  /** Releases change one after another. */
  #changes: Promise<unknown> = Promise.resolve();
  #lastClient: number;
  readonly #calls = { started: 0, open: 0 };

  constructor(parts: ExecutionParts, clients: number) {
    const { scenario, stage, timeline, onHit } = parts;
    this.#parts = parts;
    this.#tenants = tenantsOf(scenario);
    this.#lastClient = clients;
    this.#apps = new ObservedApps({
      stage,
      timeline,
      tenants: this.#tenants,
      appOf: (tenant) => (this.#installed.get(tenant) as Installation).app,
      faults: this.#messageFaults,
      onHit: ({ fault, scope }, subject) => {
        timeline.add('fault', `${fault} hits ${subject}`);
        onHit(fault, scope);
      },
      track: (work) => this.#track(work),
    });
  }

  /** Installs the first release and calls `before`. Rejects if that fails, which no fault can have caused. */
  async prepare(): Promise<void> {
    const { stage, code } = this.#parts;
    for (const tenant of this.#tenants) await this.#install(tenant, 0);
    await stage.enter('before', () => code.before?.(this.#appOf('scenario')));
    this.#apps.requests = 0;
  }

  /** Starts each of these clients at a time of its own, within `forMs`. */
  startClients(numbers: readonly number[], forMs: number): void {
    const { timers, random } = this.#parts.stage;
    for (const number of numbers) {
      const due = sleep(timers, random.fork(`start/${number}`).next() * forMs);
      this.#track(due.then(() => this.#client(number, this.#tenants)));
    }
  }

  breakMessages(fault: MessageFault): () => void {
    this.#messageFaults.add(fault);
    return () => void this.#messageFaults.delete(fault);
  }

  surge(clients: number, scope: FaultScope): void {
    const tenants = this.#tenantsIn(scope);
    this.#parts.onHit('surge', scope);
    for (let at = 0; at < clients; at++) this.#track(this.#client(++this.#lastClient, tenants));
  }

  release(change: 'deploy' | 'roll-back', scope: FaultScope): void {
    for (const tenant of this.#tenantsIn(scope)) {
      this.#changes = this.#changes
        .then(() => this.#change(change, tenant, scope))
        .catch((thrown) => this.violate(BUILT_IN.releases, `${change}: ${reasonOf(thrown)}`));
      this.#track(this.#changes);
    }
  }

  /** Waits for the clients and for the work that they have caused, and then checks the invariants. */
  async finish(): Promise<void> {
    while (this.#pending.size > 0) await Promise.all(this.#pending);
    const { code, stage } = this.#parts;
    await this.#apps.pauseSchedules();
    const stuck = await settle(stage, this.#calls);
    if (stuck.length > 0) this.violate(BUILT_IN.finishes, stuck.slice(0, 3).join('; '));
    if (this.#apps.requests + this.#calls.started === 0)
      this.violate(
        BUILT_IN.observes,
        'no client reached a run or an actor, and no tool was called',
      );
    this.#parts.timeline.isPaused = true;
    const patience = this.violations.length > 0 ? [] : [...RECHECKS_MS];
    for (const [name, invariant] of Object.entries(code.invariants)) {
      if (typeof invariant !== 'function' && !stage.probe) this.skipped.push(name);
      this.#waiting.add(`the invariant "${name}"`);
      await this.#check(name, invariant, patience);
      this.#waiting.clear();
    }
  }

  /** Reports an error in the scenario's code that nothing has handled. */
  readonly reportUnhandled = (thrown: unknown): void =>
    this.violate(BUILT_IN.handles, describeThrown(thrown));

  /** Reports that `finish` has not returned in time. */
  reportUnfinished(): void {
    const waiting = [...this.#waiting].slice(0, 5).join(', ') || 'a deploy';
    this.violate(BUILT_IN.finishes, `${waiting} did not finish`);
  }

  /** Disconnects the replicas. */
  async close(): Promise<void> {
    await this.#changes;
    await Promise.all(this.#installed.values().map(({ close }) => close()));
  }

  violate(invariant: string, what: string): void {
    if (this.violations.length >= VIOLATIONS_MAX) return;
    this.violations.push({ invariant, what });
    this.#parts.timeline.violation(`${invariant}: ${what.replaceAll(/\s+/g, ' ')}`);
  }

  #appOf(who: string, tenant = this.#tenants[0] as string): ReturnType<ObservedApps['of']> {
    return this.#apps.of(who, tenant);
  }

  #tenantsIn({ tenant }: FaultScope): readonly string[] {
    return tenant === undefined ? this.#tenants : [tenant];
  }

  async #client(number: number, tenants: readonly string[]): Promise<void> {
    const { code, stage } = this.#parts;
    const name = `client ${number}`;
    const tenant = tenants[(number - 1) % tenants.length] as string;
    const client = { id: `${stage.idPrefix}${number}`, number, tenant };
    this.#waiting.add(name);
    try {
      await stage.enter(name, () => code.load(this.#appOf(name, tenant), client));
    } catch (thrown) {
      this.violate(BUILT_IN.load, `${name}: ${describeThrown(thrown)}`);
    }
    this.#waiting.delete(name);
  }

  #track(work: Promise<unknown>): void {
    const tracked = work.finally(() => this.#pending.delete(tracked));
    this.#pending.add(tracked);
  }

  /** As in a rolling deploy, the new replicas connect before the old ones leave. */
  async #change(change: 'deploy' | 'roll-back', tenant: string, scope: FaultScope): Promise<void> {
    const { scenario, timeline, onHit } = this.#parts;
    const old = this.#installed.get(tenant) as Installation & { readonly release: number };
    const last = [scenario.workflows].flat().length - 1;
    const release = change === 'deploy' ? Math.min(last, old.release + 1) : old.release - 1;
    if (release < 0) return;
    onHit(change, scope);
    const { impact } = await this.#install(tenant, release);
    const where = this.#tenants.length > 1 ? ` of ${tenant}` : '';
    timeline.add('fault', `${change}: release ${release + 1} is the current one${where}`);
    for (const { kind, severity, message } of impact)
      if (severity === 'error' || (change === 'roll-back' && kind === 'state'))
        this.violate(BUILT_IN.releases, `${change} to release ${release + 1}: ${message}`);
    this.#track(old.close());
  }

  async #install(tenant: string, release: number): Promise<Installation> {
    const { stage, code } = this.#parts;
    const { tools = {} } = code;
    const installed = await stage.install({ tenant, release, tools, aroundTool: this.#aroundTool });
    this.#installed.set(tenant, { ...installed, release });
    return installed;
  }

  readonly #aroundTool: AroundTool = async ({ tool, input, ctx }, run) => {
    const { stage, timeline } = this.#parts;
    const { runId, attempt } = ctx;
    const call = `${tool}(${shown(input)})${attempt > 1 ? `, attempt ${attempt}` : ''}`;
    const ended = timeline.begin(runId, call, tool);
    this.#calls.started++;
    this.#calls.open++;
    try {
      const output = await stage.enter(`${ctx.idempotencyKey}/${attempt}`, run);
      ended(output === undefined ? 'returns' : `returns ${shown(output)}`);
      return output;
    } catch (thrown) {
      ended(`throws ${shown(thrown)}`);
      if (isAssertion(thrown)) this.violate(BUILT_IN.tools, `${call}: ${thrown.message}`);
      throw thrown;
    } finally {
      this.#calls.open--;
    }
  };

  /** A reminder or a message between actors may still be on its way, so a violation must persist. */
  async #check(name: string, invariant: Invariant, patience: number[]): Promise<void> {
    const { stage } = this.#parts;
    const check = async (): Promise<string | undefined> => {
      if (typeof invariant !== 'function') return stage.probe?.(invariant);
      const holds = await stage.enter(name, () => invariant(this.#appOf('invariant')));
      return holds || holds === undefined ? undefined : `it returned ${shown(holds)}`;
    };
    for (;;) {
      const what = await check().catch(describeThrown);
      if (what === undefined) return;
      const waitMs = patience.shift();
      if (waitMs === undefined) return this.violate(name, what);
      await sleep(stage.timers, waitMs);
    }
  }
}

/** The message of an assertion needs no name before it. */
const describeThrown = (thrown: unknown): string =>
  isAssertion(thrown) ? thrown.message.trim() : reasonOf(thrown);

const isAssertion = (thrown: unknown): thrown is Error =>
  thrown instanceof Error && thrown.name === 'AssertionError';
