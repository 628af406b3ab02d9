/**
 * Nodes that own keys over a simulated shared state, with a workload and checkers. An activation
 * claims its key from start to stop, while its lease is valid on its own machine's clock.
 */
import {
  portsOf,
  SimulatedLife,
  type SimulatedState,
  type SimulatedTime,
  seededRandom,
  simulatedState,
  simulatedTime,
} from '../../chaos/environment/index.ts';
import {
  type Activate,
  type Candidate,
  Fence,
  type FencingToken,
  type Hold,
  type LeaseTerms,
  Ownership,
} from '../../cluster/index.ts';
import type { Random, SharedState } from '../../contracts/index.ts';
import { DriftingClock } from '../../host/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';
import { recordingLog } from './systems.ts';

export const KEYS = ['singleton', 'account/7', 'räuber'] as const;
export const TERMS: LeaseTerms = {
  ttlMs: 3_000,
  driftRatio: 0.1,
  stopMs: 300,
  isStateForgetful: false,
};
const SAMPLE_MS = 20;

/** Bugs that a test plants to verify the checkers. */
export interface Planted {
  /** The owner acts without checking its lease. */
  readonly ignoresHold?: boolean;
  /** Intercepts a node's access to the shared state. */
  readonly wrap?: (state: SharedState) => SharedState;
}

interface Activation {
  readonly key: string;
  readonly node: string;
  readonly life: SimulatedLife;
  readonly hold: Hold;
  isStopped: boolean;
}

export interface Machine {
  readonly name: string;
  readonly clock: DriftingClock;
  life: SimulatedLife;
  ownership: Ownership | undefined;
  /** The nodes that this one considers dead. */
  readonly unseen: Set<string>;
}

export interface OwnershipHarnessOptions {
  readonly seed: number | string;
  readonly nodes?: number;
  readonly terms?: Partial<LeaseTerms>;
  /** Machine clocks run at a rate within 1 ± this. */
  readonly rateSpread?: number;
  /** The shared state loses acknowledged writes, so tokens may repeat. */
  readonly losesWrites?: boolean;
  readonly planted?: Planted;
}

export class OwnershipHarness {
  readonly time: SimulatedTime = simulatedTime();
  readonly random: Random;
  readonly state: SimulatedState;
  readonly machines: Machine[] = [];
  readonly weights = new Map<string, number>();
  readonly violations: string[] = [];
  readonly counts = { activations: 0, acts: 0, accepted: 0, refused: 0, failedStarts: 0 };
  readonly #options: OwnershipHarnessOptions;
  readonly #patienceMs: number;
  readonly #activations = new Set<Activation>();
  readonly #tokens = new Map<string, number>();
  readonly #fences = new Map<string, Fence>(KEYS.map((key) => [key, new Fence(key)]));

  constructor(options: OwnershipHarnessOptions) {
    this.#options = options;
    this.random = seededRandom(options.seed);
    this.state = simulatedState(this.time, this.random.fork('state'));
    this.state.faults.timeoutMs = 400;
    this.#patienceMs = this.random.next() < 0.5 ? 20 : 400;
  }

  async begin(): Promise<void> {
    const { nodes = 3, rateSpread = 0.05 } = this.#options;
    await this.time.advance(1);
    for (let at = 1; at <= nodes; at++) {
      const clock = new DriftingClock(this.time.clock);
      clock.setRate(1 + rateSpread * (2 * this.random.next() - 1));
      const name = `n-${at}`;
      this.weights.set(name, 1);
      this.machines.push({
        name,
        clock,
        life: new SimulatedLife(),
        ownership: undefined,
        unseen: new Set(),
      });
    }
    for (const machine of this.machines) this.start(machine);
    this.#sample();
  }

  start(machine: Machine): void {
    const { planted = {} } = this.#options;
    machine.life = new SimulatedLife();
    const { name, life, clock } = machine;
    const ports = portsOf(
      life,
      this.time,
      this.random.fork(`${name}/${this.counts.activations}`),
      clock,
    );
    const joined = this.state.join(name, life);
    const ownership = valueIn(
      Ownership.open({
        state: planted.wrap?.(joined) ?? joined,
        ports,
        log: recordingLog().log,
        node: name,
        kind: 'test',
        candidates: () => this.#candidates(machine),
        terms: { ...TERMS, ...this.#options.terms },
        patienceMs: this.#patienceMs,
        handOverAfterMs: 1_000,
        activate: this.#activate(machine, life),
      }),
    );
    machine.ownership = ownership;
    for (const key of KEYS) valueIn(ownership.claim(key));
  }

  crash(machine: Machine): void {
    machine.life.die();
    machine.ownership = undefined;
  }

  /** Returns the activations that may act now. */
  claims(key: string): readonly Activation[] {
    return [...this.#activations].filter(
      (activation) =>
        activation.key === key && activation.life.isAlive && activation.hold.remainingMs() > 0,
    );
  }

  #candidates({ unseen }: Machine): readonly Candidate[] {
    return this.machines
      .filter(({ name }) => !unseen.has(name))
      .map(({ name }) => ({ node: name, labels: {}, weight: this.weights.get(name) ?? 1 }));
  }

  #activate({ name, clock }: Machine, life: SimulatedLife): Activate {
    return async (key, hold) => {
      if (this.random.next() < 0.05) {
        this.counts.failedStarts++;
        throw new Error('injected activation failure');
      }
      const { planted = {} } = this.#options;
      const { timers } = portsOf(life, this.time, this.random, clock);
      const activation: Activation = { key, node: name, life, hold, isStopped: false };
      this.#activations.add(activation);
      life.onDeath(() => this.#activations.delete(activation));
      this.#began(activation);
      this.#send(activation);
      const act = (): void => {
        if (activation.isStopped || (!planted.ignoresHold && !hold.isHeld())) return;
        this.#act(activation);
        timers.after(10 + this.random.next() * 40, act);
      };
      act();
      return async () => {
        const { promise, resolve } = Promise.withResolvers<void>();
        timers.after(this.random.next() * TERMS.stopMs * 1.5, resolve);
        await promise;
        activation.isStopped = true;
        this.#activations.delete(activation);
      };
    };
  }

  #began({ key, node, hold }: Activation): void {
    this.counts.activations++;
    const { revision } = hold.token;
    const last = this.#tokens.get(key) ?? 0;
    if (revision <= last && !this.#options.losesWrites)
      this.#violate(`${node} got token ${revision} for ${key} after ${last}`);
    this.#tokens.set(key, Math.max(last, revision));
  }

  #act(activation: Activation): void {
    this.counts.acts++;
    const others = this.claims(activation.key).filter((other) => other !== activation);
    for (const other of others)
      this.#violate(`${activation.node} acts for ${activation.key}, which ${other.node} holds`);
    this.#send(activation);
  }

  /** Sends a write to the resource, sometimes with a long delay. */
  #send({ key, hold: { token } }: Activation): void {
    const delayMs = this.random.next() < 0.02 ? this.random.next() * 6_000 : this.random.next() * 5;
    this.time.timers.after(delayMs, () => this.#arrive(key, token));
  }

  #arrive(key: string, token: FencingToken): void {
    const fence = this.#fences.get(key) as Fence;
    const before = fence.highest;
    const isAccepted = fence.admit(token).ok;
    this.counts[isAccepted ? 'accepted' : 'refused']++;
    if (isAccepted && before && before.revision > token.revision)
      this.#violate(
        `${key} accepted a write with token ${token.revision} after ${before.revision}`,
      );
  }

  #sample(): void {
    for (const key of KEYS) {
      const nodes = this.claims(key).map(({ node }) => node);
      if (nodes.length > 1) this.#violate(`${key} is held by ${nodes.join(' and ')}`);
    }
    this.time.timers.after(SAMPLE_MS, () => this.#sample());
  }

  #violate(what: string): void {
    if (this.violations.length < 20)
      this.violations.push(`${Math.round(this.time.clock.monotonicMs())} ms: ${what}`);
  }
}
