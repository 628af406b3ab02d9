/**
 * Assigns this node's calls to workers, and queues them while all are busy. Every operator with a
 * free worker is equally likely to get a call, however many workers it connects.
 */
import { keepNewest, type NodeId, type Ports, type TimerHandle } from '../../contracts/index.ts';
import { Demotions } from './demotions.ts';
import type { ConnectedWorker } from './protocol.ts';
import { Suspensions } from './suspensions.ts';

/** What a call requires of its worker. */
export interface Demand {
  readonly tenant: string;
  readonly labels: Readonly<Record<string, string>>;
  /** The content hash of the skill. */
  readonly skill: string;
  /** The workers of several operators must agree on the result. */
  readonly needsAgreement: boolean;
}

/** A call that needs a worker. */
export interface Applicant {
  readonly demand: Demand;
  readonly run: string;
  /** Its place in the queue. */
  readonly sinceMs: number;
  /** When it stops waiting, even for workers that are only busy. */
  readonly untilMs: number;
  /** False once the call may no longer go to a worker. Calls with the same demand agree on that. */
  readonly mayLeave: () => boolean;
  /** When it last knew of a worker that would take it. The scheduler updates this. */
  hopefulAtMs: number;
}

interface Waiter {
  readonly applicant: Applicant;
  readonly settle: (worker: ConnectedWorker | undefined) => void;
}

/** How long a call waits while no worker would take it. Workers reconnect well within this time. */
const PATIENCE_MS = 30_000;
const TICK_MS = 250;
const SKILLS_MAX = 1_000;

export class Scheduler {
  readonly #ports: Pick<Ports, 'clock' | 'timers' | 'random'>;
  #workers: readonly ConnectedWorker[] = [];
  /** The calls of this node that each worker has. */
  readonly #inFlight = new Map<NodeId, number>();
  /** By the content hash of a skill. */
  readonly #suspensions = new Map<string, Suspensions>();
  readonly #demotions = new Map<string, Demotions>();
  /** Calls with the same demand share a queue, so that each queue needs only one search. */
  readonly #queues = new Map<string, Waiter[]>();
  #ticker: TimerHandle | undefined;

  constructor(ports: Pick<Ports, 'clock' | 'timers' | 'random'>) {
    this.#ports = ports;
  }

  get waiting(): number {
    return [...this.#queues.values()].reduce((sum, { length }) => sum + length, 0);
  }

  setWorkers(workers: readonly ConnectedWorker[]): void {
    this.#workers = workers;
    this.#assign();
  }

  /** Resolves with a worker, which must be released, or with undefined if the call has given up. */
  acquire(applicant: Applicant): Promise<ConnectedWorker | undefined> {
    const { promise, resolve: settle } = Promise.withResolvers<ConnectedWorker | undefined>();
    const { tenant, labels, skill, needsAgreement } = applicant.demand;
    const key = JSON.stringify([tenant, labels, skill, needsAgreement]);
    const queue = this.#queues.get(key) ?? [];
    const before = queue.findLastIndex((each) => each.applicant.sinceMs <= applicant.sinceMs);
    queue.splice(before + 1, 0, { applicant, settle });
    this.#queues.set(key, queue);
    this.#assign();
    return promise;
  }

  suspensionsOf({ skill }: Demand): Suspensions {
    const suspensions = this.#suspensions.get(skill) ?? new Suspensions(this.#ports);
    keepNewest(this.#suspensions, skill, suspensions, SKILLS_MAX);
    return suspensions;
  }

  /** Makes the worker's operator the last resort of calls that need agreement. Other calls ignore it. */
  demote(worker: ConnectedWorker, { skill, needsAgreement }: Demand): void {
    if (!needsAgreement) return;
    const demotions = this.#demotions.get(skill) ?? new Demotions(this.#ports.clock);
    keepNewest(this.#demotions, skill, demotions, SKILLS_MAX);
    demotions.demote(worker);
  }

  take({ node }: ConnectedWorker): void {
    this.#inFlight.set(node, (this.#inFlight.get(node) ?? 0) + 1);
  }

  release({ node }: ConnectedWorker): void {
    const left = (this.#inFlight.get(node) ?? 0) - 1;
    if (left > 0) this.#inFlight.set(node, left);
    else this.#inFlight.delete(node);
    this.#assign();
  }

  /** Explains why no worker has taken a call. */
  explain(demand: Demand): string {
    const able = this.#suitable(demand);
    const labels = Object.entries(demand.labels).map((label) => label.join('='));
    const having = labels.length > 0 ? ` with the labels ${labels.join(', ')}` : '';
    if (able.length === 0)
      return `no worker of tenant ${demand.tenant}${having} is connected; start one with \`skein worker\``;
    const reasons = able.flatMap((worker) => {
      const reason = this.suspensionsOf(demand).reasonOf(worker);
      return reason === undefined ? [] : `worker ${worker.node} was skipped: ${reason}`;
    });
    return reasons.slice(0, 3).join('; ') || 'all workers were busy until the call timed out';
  }

  /** Ends the wait of the calls for which `isOver` holds. */
  drop(isOver: (applicant: Applicant) => boolean): void {
    for (const [key, queue] of this.#queues) {
      const { over = [], left = [] } = Object.groupBy(queue, ({ applicant }) =>
        isOver(applicant) ? 'over' : 'left',
      );
      for (const { settle } of over) settle(undefined);
      if (left.length > 0) this.#queues.set(key, left);
      else this.#queues.delete(key);
    }
  }

  /** Serves the queues in turn, so that a backlog of one skill does not starve another. */
  #assign(): void {
    // A queue that is set again moves to the end, where this loop reaches it once more.
    for (const [key, queue] of this.#queues) {
      const [first] = queue;
      const worker = first && this.#choose(first.applicant.demand);
      if (!worker) continue;
      queue.shift();
      this.#queues.delete(key);
      if (queue.length > 0) this.#queues.set(key, queue);
      this.take(worker);
      first.settle(worker);
    }
    if (this.#queues.size > 0)
      this.#ticker ??= this.#ports.timers.after(TICK_MS, () => this.#tick());
  }

  #choose(demand: Demand): ConnectedWorker | undefined {
    const anyOf = <T>(all: readonly T[]): T | undefined =>
      all[Math.floor(this.#ports.random.next() * all.length)];
    const free = this.available(demand).filter((worker) => this.#loadOf(worker) < 1);
    const byOperator = Map.groupBy(free, ({ operator }) => operator);
    const workers = anyOf([...byOperator.values()]) ?? [];
    const least = workers.reduce((load, worker) => Math.min(load, this.#loadOf(worker)), 1);
    return anyOf(workers.filter((worker) => this.#loadOf(worker) === least));
  }

  #tick(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const recalled = new Set<Applicant>();
    for (const queue of this.#queues.values()) {
      const [first] = queue;
      if (!first) continue;
      const { demand, mayLeave } = first.applicant;
      if (!mayLeave()) for (const { applicant } of queue) recalled.add(applicant);
      else if (this.available(demand).some(({ node }) => this.#inFlight.has(node)))
        for (const { applicant } of queue) applicant.hopefulAtMs = nowMs;
    }
    this.drop(
      (each) =>
        recalled.has(each) || nowMs >= Math.min(each.untilMs, each.hopefulAtMs + PATIENCE_MS),
    );
    this.#ticker = undefined;
    this.#assign();
  }

  #suitable({ tenant, labels }: Demand): readonly ConnectedWorker[] {
    const wanted = Object.entries(labels);
    return this.#workers.filter(
      (worker) =>
        worker.tenant === tenant && wanted.every(([name, value]) => worker.labels[name] === value),
    );
  }

  /** Returns the suitable workers that are not suspended, whether busy or free. */
  available(demand: Demand): readonly ConnectedWorker[] {
    const [suspensions, nowMs] = [this.suspensionsOf(demand), this.#ports.clock.monotonicMs()];
    const able = this.#suitable(demand).filter((worker) => !suspensions.has(worker, nowMs));
    const demotions = demand.needsAgreement ? this.#demotions.get(demand.skill) : undefined;
    return demotions?.preferred(able) ?? able;
  }

  #loadOf({ node, slots }: ConnectedWorker): number {
    return (this.#inFlight.get(node) ?? 0) / slots;
  }
}
