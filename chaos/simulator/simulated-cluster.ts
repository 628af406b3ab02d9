/**
 * The cluster workload of one simulation: the shared state and external resources, their seeded
 * settings, and the checks that run after the faults end.
 */

import type { NodeId, Random } from '../../contracts/index.ts';
import { SimulatedLife, type SimulatedState, type SimulatedTime } from '../environment/index.ts';
import type { Fact } from '../facts/fact.ts';
import type { ClusterContext } from '../workloads/cluster-context.ts';
import { distributeSkills, Ledger } from '../workloads/delegated-skills.ts';
import { QUIET_KEY, VIRTUAL_KEYS, VirtualActorShared } from '../workloads/virtual-actors.ts';
import { ACTOR_LEASES, ActorLeases } from './actor-leases.ts';
import { NODE_LEASES } from './log-observer.ts';
import type { SimulatedNode } from './simulated-node.ts';

export interface SimulatedClusterOptions {
  readonly nodeIds: readonly NodeId[];
  readonly time: SimulatedTime;
  readonly random: Random;
  readonly state: SimulatedState;
  readonly isStateForgetful: boolean;
  readonly emit: (fact: Fact) => void;
  readonly isTroubled: () => boolean;
  readonly violate: (invariant: string, what: string) => void;
  /** Returns the running nodes. */
  readonly nodes: () => readonly SimulatedNode[];
  readonly restart: (node: SimulatedNode) => void;
}

const STATE_TIMEOUT_MS = 400;
const LEASE = { ttlMs: 3_000, driftRatio: 0.1, stopMs: 300 };
const POLL_MS = 100;
/**
 * Covers a hello interval (at most 15 s), a lease expiry, a watch restart and the backoff after
 * failed activations.
 */
const HEALED_MS = 25_000;
/**
 * Five nodes almost always detect a failure within 3 s. A lease expires in 3.3 s, and earlier
 * leases must be waited out too.
 */
const DETECTION_MS = 12_000;
/** A restarted node waits out any lease whose release it did not see. */
const REJOINED_MS = 10_000;
/**
 * By then, messages to the previous incarnation have been lost and hand-over has not yet started.
 */
const RECONNECTED_MS = 1_500;
const BUSY_EVERY_MS = 170;
const BUSY_TURN_MS = 130;
const ASKED_MS = 8_000;
/** Time for delegated steps to be in progress. */
const IN_PROGRESS_MS = 700;

export class SimulatedCluster {
  readonly terms: ClusterContext;
  readonly #options: SimulatedClusterOptions;
  readonly #leases: ActorLeases;

  constructor(options: SimulatedClusterOptions) {
    this.#options = options;
    const { time, random, state, isStateForgetful, emit, isTroubled, nodeIds } = options;
    const draws = random.fork('terms');
    state.faults.timeoutMs = STATE_TIMEOUT_MS;
    this.terms = {
      lease: { ...LEASE, isStateForgetful },
      patienceMs: draws.next() < 0.5 ? 20 : 400,
      handOverAfterMs: 1_000,
      isTroubled,
      virtual: new VirtualActorShared(emit),
      ledger: new Ledger({ time, random: random.fork('ledger'), emit, isTroubled }),
      skills: distributeSkills(nodeIds, random.fork('skills')),
    };
    this.#leases = new ActorLeases(state, emit, () => this.terms.virtual.copies.checkAll());
    this.#pollActivations();
  }

  /**
   * Checks that the healed cluster converges and owns every partition, detects the failure of a node, and
   * readmits that node.
   */
  async verify(): Promise<void> {
    const { time, random, emit, nodes, restart } = this.#options;
    await time.advance(HEALED_MS);
    emit({ kind: 'phase', phase: 'calm' });
    this.#expectConverged();
    await this.#askAll();
    const living = nodes();
    const victim = living[Math.floor(random.fork('victim').next() * living.length)];
    if (!victim) return;
    emit({ kind: 'phase', phase: 'failing' });
    for (const node of living)
      if (node !== victim) void node.delegation?.delegateLongSteps(victim.id);
    await time.advance(IN_PROGRESS_MS);
    emit({ kind: 'loss', what: `${victim.name} is killed` });
    victim.crash();
    await time.advance(DETECTION_MS);
    emit({ kind: 'tasks due', since: `though ${victim.name} was lost` });
    if (living.length > 1) this.#expectConverged();
    restart(victim);
    await time.advance(RECONNECTED_MS);
    emit({ kind: 'phase', phase: 'calm' });
    await this.#keepActorBusy(REJOINED_MS - RECONNECTED_MS);
    this.#emitViews();
    await this.#askAll();
    this.#leases.emitOwners(this.#living(), { isSettled: true });
  }

  /** Checks that no lease remains after every node has shut down. */
  async finish(): Promise<void> {
    const { state, time, violate } = this.#options;
    const joined = state.join('checker', new SimulatedLife());
    void joined.keys('').then((keys) => {
      if (!keys.ok)
        return violate('shutdown', `the shared state is unavailable: ${keys.error.message}`);
      const left = keys.value.filter(
        (key) => key.startsWith(ACTOR_LEASES) || key.startsWith(NODE_LEASES),
      );
      if (left.length > 0) violate('nothing left', `leases remain on ${left.join(', ')}`);
    });
    await time.advance(STATE_TIMEOUT_MS);
    await joined.close();
  }

  #expectConverged(): void {
    this.#emitViews();
    this.#leases.emitOwners(this.#living(), { isSettled: false });
  }

  #living(): readonly NodeId[] {
    return this.#options.nodes().map(({ id }) => id);
  }

  #emitViews(): void {
    for (const node of this.#options.nodes())
      this.#options.emit({ kind: 'view', by: node.name, members: node.view() });
  }

  /** Checks that every node can complete a delegated step and a call of every actor. */
  async #askAll(): Promise<void> {
    const { time, emit } = this.#options;
    this.#delegateSteps();
    this.#askActors();
    await time.advance(ASKED_MS);
    emit({ kind: 'tasks due', since: 'though nothing is in its way' });
  }

  /** Keeps one virtual actor's mailbox non-empty while partitions are handed over. */
  async #keepActorBusy(forMs: number): Promise<void> {
    const { time, nodes, random } = this.#options;
    const living = nodes();
    const key = VIRTUAL_KEYS[Math.floor(random.fork('actor').next() * VIRTUAL_KEYS.length)];
    for (let at = 0; at * BUSY_EVERY_MS < forMs; at++) {
      const asking = living[at % living.length];
      if (key !== undefined) void asking?.virtual?.ask(key, 'increment', BUSY_TURN_MS);
      await time.advance(BUSY_EVERY_MS);
    }
  }

  /** Sets a reminder on every virtual actor and reads each one from every node. */
  #askActors(): void {
    const living = this.#options.nodes();
    for (const key of [...VIRTUAL_KEYS, QUIET_KEY]) {
      void living[0]?.virtual?.ask(key, 'remindMe');
      for (const { virtual } of living) void virtual?.ask(key, 'read');
    }
  }

  /**
   * Makes every node delegate a step, and one node delegate more steps to another than that node's
   * concurrency limit.
   */
  #delegateSteps(): void {
    const { nodes, violate, random } = this.#options;
    const living = nodes();
    if (living.length < 2) return;
    const checkResult = (name: string) => (reason: string | undefined) => {
      if (reason !== undefined)
        violate('liveness', `a step delegated by ${name} failed: ${reason}`);
    };
    for (const { name, delegation } of living) void delegation?.probe().then(checkResult(name));
    const first = Math.floor(random.fork('crowd').next() * living.length);
    const [from, to] = [living[first], living[(first + 1) % living.length]];
    if (from && to) void from.delegation?.delegateBurst(to.id).then(checkResult(from.name));
  }

  #pollActivations(): void {
    this.terms.virtual.copies.checkAll();
    this.#options.time.timers.after(POLL_MS, () => this.#pollActivations());
  }
}
