/**
 * Nodes with virtual actors on virtual time, over a simulated bus and shared state, with clients
 * and checkers. An activation claims its key while its process is alive and its lease is valid on
 * its own machine's clock.
 */

import {
  portsOf,
  type SimulatedBus,
  SimulatedLife,
  type SimulatedState,
  type SimulatedTime,
  seededRandom,
  simulatedBus,
  simulatedIdentity,
  simulatedState,
  simulatedTime,
} from '../../chaos/environment/index.ts';
import {
  type Counter,
  type CounterState,
  counterActor,
} from '../../chaos/workloads/virtual-counter.ts';
import {
  type Candidate,
  type LeaseTerms,
  type VirtualActorDefinition,
  VirtualActors,
  type VirtualContext,
} from '../../cluster/index.ts';
import {
  type LogStore,
  type NodeId,
  type Random,
  type SharedState,
  success,
  valueIn,
} from '../../contracts/index.ts';
import { DriftingClock } from '../../host/index.ts';
import { ActorSystem, joinBus } from '../../kernel/index.ts';
import type { PeerSessions } from '../../transport/index.ts';

import { recordingLog } from './systems.ts';

export const VIRTUAL_KEYS = ['a', 'account/7', 'räuber', 'd', 'e'] as const;
export const VIRTUAL_TEST_TERMS: LeaseTerms = {
  ttlMs: 2_000,
  driftRatio: 0.1,
  stopMs: 200,
  isStateForgetful: false,
};
const SAMPLE_MS = 25;
const ASK_TIMEOUT_MS = 4_000;

/** Bugs that a test plants to verify the checkers. */
export interface PlantedVirtual {
  /** Intercepts a node's access to the shared state. */
  readonly wrap?: (state: SharedState) => SharedState;
  /** Intercepts a node's access to the partitions' logs. */
  readonly wrapLog?: (log: LogStore) => LogStore;
  /** Clients retry an ask whose outcome is unknown. */
  readonly repeatsUnknown?: boolean;
}

export interface VirtualActorHarnessOptions {
  readonly seed: number | string;
  readonly nodes?: number;
  readonly terms?: Partial<LeaseTerms>;
  readonly rateSpread?: number;
  /** Default: 5 or 400, at random. */
  readonly patienceMs?: number;
  /**
   * The shared state loses acknowledged writes, so tokens may repeat and acknowledged work may be
   * lost.
   */
  readonly losesWrites?: boolean;
  readonly planted?: PlantedVirtual;
}

interface Activation {
  readonly key: string;
  readonly machine: VirtualMachine;
  readonly life: SimulatedLife;
  readonly revision: number;
  readonly nonce: string;
  readonly isHeld: () => boolean;
}

export interface VirtualMachine {
  readonly name: NodeId;
  readonly clock: DriftingClock;
  life: SimulatedLife;
  lives: number;
  system: ActorSystem | undefined;
  sessions: PeerSessions | undefined;
  actors: VirtualActors | undefined;
  counter: Counter | undefined;
  /** The nodes that this one considers dead. */
  readonly unseen: Set<string>;
}

/** The outcome of an increment, as its client saw it. */
interface Increment {
  readonly key: string;
  outcome: 'open' | 'acknowledged' | 'unknown' | 'refused';
}

export class VirtualActorHarness {
  readonly time: SimulatedTime = simulatedTime();
  readonly random: Random;
  readonly state: SimulatedState;
  readonly bus: SimulatedBus;
  readonly machines: VirtualMachine[] = [];
  readonly weights = new Map<string, number>();
  readonly violations: string[] = [];
  readonly increments = new Map<number, Increment>();
  readonly codes = new Map<string, number>();
  readonly counts = {
    asked: 0,
    acknowledged: 0,
    unknown: 0,
    refused: 0,
    activations: 0,
    reminders: 0,
  };
  readonly #options: VirtualActorHarnessOptions;
  readonly #patienceMs: number;
  readonly #activations = new Set<Activation>();
  readonly #tokens = new Map<string, number>();
  #isAsking = true;

  constructor(options: VirtualActorHarnessOptions) {
    this.#options = options;
    this.random = seededRandom(options.seed);
    this.state = simulatedState(this.time, this.random.fork('state'));
    this.state.faults.timeoutMs = 400;
    this.#patienceMs = options.patienceMs ?? (this.random.next() < 0.5 ? 5 : 400);
    this.bus = simulatedBus(this.time, this.random.fork('bus'));
  }

  get losesWrites(): boolean {
    return this.#options.losesWrites === true;
  }

  async begin(): Promise<void> {
    const { nodes = 3, rateSpread = 0.05 } = this.#options;
    await this.time.advance(1);
    for (let at = 1; at <= nodes; at++) {
      const clock = new DriftingClock(this.time.clock);
      clock.setRate(1 + rateSpread * (2 * this.random.next() - 1));
      const name = `n-${at}` as NodeId;
      this.weights.set(name, 1);
      this.machines.push({
        name,
        clock,
        life: new SimulatedLife(),
        lives: 0,
        unseen: new Set<string>(),
        system: undefined,
        sessions: undefined,
        actors: undefined,
        counter: undefined,
      });
    }
    for (const machine of this.machines) this.start(machine);
    this.#sample();
  }

  start(machine: VirtualMachine): void {
    const { planted = {}, terms } = this.#options;
    const life = new SimulatedLife();
    machine.life = life;
    machine.lives++;
    const { name, clock } = machine;
    const random = this.random.fork(`${name}/${machine.lives}`);
    const ports = portsOf(life, this.time, random, clock);
    const { log } = recordingLog();
    const system = new ActorSystem({ node: name, epoch: machine.lives * 1_000, ports, log });
    machine.sessions = joinBus(system, {
      cluster: 'sim',
      bus: this.bus.join(name, life),
      identity: simulatedIdentity(name),
    });
    const joined = this.state.join(name, life);
    const logs = this.state.joinLogs(name, life);
    const actors = valueIn(
      VirtualActors.open({
        system,
        ports,
        log,
        patienceMs: this.#patienceMs,
        handOverAfterMs: 1_000,
        openState: async () => success(planted.wrap?.(joined) ?? joined),
        openLogs: async () =>
          success({ ...logs, partitions: planted.wrapLog?.(logs.partitions) ?? logs.partitions }),
        partitions: 3,
        snapshotBytes: 6_000,
        terms: { ...VIRTUAL_TEST_TERMS, ...terms },
        candidates: () => this.#candidates(machine),
      }),
    );
    machine.system = system;
    machine.actors = actors;
    machine.counter = this.definitionFor(machine, life);
    void this.#register(machine, life);
  }

  crash(machine: VirtualMachine): void {
    machine.life.die();
    machine.system = undefined;
    machine.actors = undefined;
  }

  /** Shuts the node down gracefully. */
  async leave(machine: VirtualMachine): Promise<void> {
    const { actors, system, sessions, life } = machine;
    if (!actors) return;
    machine.actors = undefined;
    await actors.handOverAll();
    await system?.shutdown({ drainMs: 300 });
    await sessions?.close();
    life.die();
    if (machine.life === life) machine.system = undefined;
  }

  definitionFor(machine: VirtualMachine, life: SimulatedLife): Counter {
    return counterActor({
      host: machine.name,
      onTurn: (ctx) => this.#onTurn(ctx, machine, life),
      reminded: () => this.counts.reminders++,
      sleep: (ms) => this.#sleep(machine, life, ms),
    });
  }

  /** Starts random asks from all machines, until `stopAsking`. */
  startAsking(): void {
    const ask = (): void => {
      if (!this.#isAsking) return;
      const up = this.machines.filter(({ actors, life }) => actors && !life.isHung);
      const machine = up[Math.floor(this.random.next() * up.length)];
      if (machine) this.#askOnce(machine);
      this.time.timers.after(20 + this.random.next() * 120, ask);
    };
    ask();
  }

  stopAsking(): void {
    this.#isAsking = false;
  }

  handle(machine: VirtualMachine, key: string) {
    if (!machine.actors || !machine.counter) throw new Error(`${machine.name} is down`);
    return machine.actors.get(machine.counter, key);
  }

  /** Returns the activations that may act now. */
  claims(key: string): readonly Activation[] {
    return [...this.#activations].filter(
      (activation) => activation.key === key && activation.life.isAlive && activation.isHeld(),
    );
  }

  violate(what: string): void {
    if (this.violations.length < 20)
      this.violations.push(`${Math.round(this.time.clock.monotonicMs())} ms: ${what}`);
  }

  #candidates({ unseen }: VirtualMachine): readonly Candidate[] {
    return this.machines
      .filter(({ name, actors }) => actors !== undefined && !unseen.has(name))
      .map(({ name }) => ({ node: name, labels: {}, weight: this.weights.get(name) ?? 1 }));
  }

  /** Retries, because the shared state may be unavailable when the node starts. */
  async #register(machine: VirtualMachine, life: SimulatedLife): Promise<void> {
    const { actors, counter } = machine;
    while (actors && counter && life.isAlive && machine.actors === actors) {
      const registered = await actors.register(
        counter as VirtualActorDefinition<CounterState, never>,
      );
      if (registered.ok) return;
      await this.#sleep(machine, life, 200);
    }
  }

  #sleep({ clock }: VirtualMachine, life: SimulatedLife, ms: number): Promise<void> {
    const { timers } = portsOf(life, this.time, this.random, clock);
    return new Promise((resolve) => void timers.after(ms, resolve));
  }

  #askOnce(machine: VirtualMachine): void {
    const key = VIRTUAL_KEYS[Math.floor(this.random.next() * VIRTUAL_KEYS.length)] as string;
    const draw = this.random.next();
    const { actors, counter, life } = machine;
    if (!actors || !counter) return;
    let handle: ReturnType<VirtualActorHarness['handle']>;
    try {
      handle = actors.get(counter, key);
    } catch {
      // The actor type is not registered on that node yet.
      return;
    }
    const options = { timeoutMs: ASK_TIMEOUT_MS };
    if (draw < 0.03) return void handle.ask('fail', undefined, options);
    if (draw < 0.06) return void handle.ask('remindMe', 400 + Math.floor(draw * 10_000), options);
    const id = ++this.counts.asked;
    const told: Increment = { key, outcome: 'open' };
    this.increments.set(id, told);
    const slowMs = draw > 0.9 ? this.random.next() * 800 : 0;
    const once = (): void =>
      void handle.ask('increment', { id, slowMs }, options).then((result) => {
        if (!life.isAlive) return;
        if (result.kind === 'unknown' && this.#options.planted?.repeatsUnknown) return once();
        if (result.kind === 'answered') told.outcome = 'acknowledged';
        else told.outcome = result.kind === 'unknown' ? 'unknown' : 'refused';
        this.counts[told.outcome]++;
        if (result.kind === 'answered') return;
        const { code } = result.error;
        this.codes.set(code, (this.codes.get(code) ?? 0) + 1);
      });
    once();
  }

  #onTurn(ctx: VirtualContext, machine: VirtualMachine, life: SimulatedLife): void {
    const { key, token, isHeld } = ctx;
    const { revision, nonce } = token;
    const known = [...this.#activations].some(
      (activation) => activation.key === key && activation.nonce === nonce,
    );
    if (!known) {
      const activation: Activation = { key, machine, life, revision, nonce, isHeld };
      this.#activations.add(activation);
      life.onDeath(() => this.#activations.delete(activation));
      this.counts.activations++;
      const last = this.#tokens.get(key) ?? 0;
      if (revision <= last && !this.losesWrites)
        this.violate(`${key} got token ${revision} after ${last}`);
      this.#tokens.set(key, Math.max(last, revision));
    }
    for (const other of this.claims(key))
      if (other.nonce !== nonce)
        this.violate(`${machine.name} acts for ${key}, which ${other.machine.name} holds`);
  }

  #sample(): void {
    for (const key of VIRTUAL_KEYS) {
      const claims = this.claims(key);
      if (claims.length > 1)
        this.violate(
          `${key} is held by ${claims.map(({ machine }) => machine.name).join(' and ')}`,
        );
    }
    for (const activation of this.#activations)
      if (!activation.isHeld()) this.#activations.delete(activation);
    this.time.timers.after(SAMPLE_MS, () => this.#sample());
  }
}
