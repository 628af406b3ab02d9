/**
 * The cluster workload of one simulation: the shared state and external resources, their seeded
 * settings, and the checks that run after the faults end.
 */

import { type LeaseRecord, place } from '../../cluster/index.ts';
import type { NodeId, Random } from '../../contracts/index.ts';
import { memoryObjects } from '../../store/index.ts';
import { SimulatedLife, type SimulatedState, type SimulatedTime } from '../environment/index.ts';
import type { Fact } from '../facts/fact.ts';
import { ActivationTracker } from '../workloads/activation-tracker.ts';
import { distributeSkills, Ledger } from '../workloads/delegated-skills.ts';
import { FencedStore } from '../workloads/fenced-store.ts';
import { type ClusterContext, KIND } from '../workloads/key-owner.ts';
import { QUIET_KEY, VIRTUAL_KEYS, VirtualActorShared } from '../workloads/virtual-actors.ts';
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

  constructor(options: SimulatedClusterOptions) {
    this.#options = options;
    const { time, random, state, isStateForgetful, emit, isTroubled, nodeIds } = options;
    const draws = random.fork('terms');
    state.faults.timeoutMs = STATE_TIMEOUT_MS;
    const keys = 4 + Math.floor(draws.next() * 9);
    this.terms = {
      keys: Array.from({ length: keys }, (_, at) => `k-${at + 1}`),
      lease: { ...LEASE, isStateForgetful },
      patienceMs: draws.next() < 0.5 ? 20 : 400,
      handOverAfterMs: 1_000,
      state,
      isTroubled,
      store: new FencedStore({ time, random: random.fork('store'), emit, isTroubled }),
      copies: new ActivationTracker(emit),
      virtual: new VirtualActorShared(emit),
      ledger: new Ledger({ time, random: random.fork('ledger'), emit, isTroubled }),
      objects: memoryObjects(),
      skills: distributeSkills(nodeIds, random.fork('skills')),
    };
    this.#watchLeases();
    this.#pollActivations();
  }

  /**
   * Checks that the healed cluster converges and owns every key, detects the failure of a node, and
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
    const candidates = nodes().map(({ id }) => ({ node: id, labels: {}, weight: 1 }));
    for (const key of this.terms.keys) {
      const [owner] = place(key, candidates);
      if (owner) emit({ kind: 'owner due', key, node: owner.node });
    }
  }

  /** Checks that no lease remains after every node has shut down. */
  async finish(): Promise<void> {
    const { state, time, violate } = this.#options;
    const joined = state.join('checker', new SimulatedLife());
    void joined.keys('').then((keys) => {
      if (!keys.ok)
        return violate('shutdown', `the shared state is unavailable: ${keys.error.message}`);
      const left = keys.value.filter(
        (key) => /^(actors\.)?own\./.test(key) || key.startsWith(NODE_LEASES),
      );
      if (left.length > 0) violate('nothing left', `leases remain on ${left.join(', ')}`);
    });
    await time.advance(STATE_TIMEOUT_MS);
    await joined.close();
  }

  #expectConverged(): void {
    this.#emitViews();
    for (const key of this.terms.keys) this.#options.emit({ kind: 'owner due', key });
  }

  #emitViews(): void {
    for (const node of this.#options.nodes())
      this.#options.emit({ kind: 'view', by: node.name, members: node.view() });
  }

  /** Checks that every node can complete a request for every key. */
  async #askAll(): Promise<void> {
    const { time, nodes, violate, emit } = this.#options;
    for (const { name, owner } of nodes()) {
      for (const key of this.terms.keys) {
        void owner?.client.request(key).then((isDone) => {
          if (!isDone)
            violate('liveness', `the request of ${name} for ${key} was not acknowledged`);
        });
      }
    }
    this.#delegateSteps();
    this.#askActors();
    await time.advance(ASKED_MS);
    emit({ kind: 'tasks due', since: 'though nothing is in its way' });
  }

  /** Keeps one virtual actor's mailbox non-empty while keys are handed over. */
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

  /**
   * Emits lease writes and releases. A release is attributed by the nonce of the lease that it
   * deletes.
   */
  #watchLeases(): void {
    const { state, emit } = this.#options;
    const nonces = new Map<string, string>();
    let { writesLost } = state.counts;
    const prefix = `own.${KIND}.`;
    state.onWrite(({ key, text }) => {
      if (!key.startsWith(prefix)) return;
      // After lost writes the stored lease may be older than the last one written.
      if (state.counts.writesLost > writesLost) nonces.clear();
      ({ writesLost } = state.counts);
      const nonce = nonces.get(key);
      const ownKey = key.slice(prefix.length);
      if (text !== undefined) {
        const record = JSON.parse(text) as LeaseRecord;
        nonces.set(key, record.nonce);
        emit({ kind: 'lease written', key: ownKey, nonce: record.nonce, ttlMs: record.ttlMs });
      } else if (nonces.delete(key) && nonce !== undefined)
        emit({ kind: 'given back', key: ownKey, nonce });
    });
  }

  #pollActivations(): void {
    this.terms.copies.checkAll();
    this.terms.virtual.copies.checkAll();
    this.#options.time.timers.after(POLL_MS, () => this.#pollActivations());
  }
}
