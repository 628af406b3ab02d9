/**
 * The parts of the run workload that span nodes: a client that repeats idempotency keys, and the
 * checks that the healed cluster has every partition and every acknowledged run.
 */
import type { Random } from '../../contracts/index.ts';
import type { SimulatedTime } from '../environment/index.ts';
import type { Fact } from '../facts/fact.ts';
import type { RunWorkload } from '../workloads/runs.ts';
import { PARTITIONS, type SimulatedNode } from './simulated-node.ts';

export interface SimulatedRunsOptions {
  readonly time: SimulatedTime;
  readonly random: Random;
  readonly emit: (fact: Fact) => void;
  readonly isQuiet: () => boolean;
  /** Whether runs may wait for a time or a signal. */
  readonly maySleep: boolean;
  /** Returns the running nodes. */
  readonly nodes: () => readonly SimulatedNode[];
}

const KEY_EVERY_MS = 2_000;
const REPEAT_WITHIN_MS = 12_000;
const SIGNAL_WITHIN_MS = 3_000;
/** The probability that a node is among those that receive a request. */
const ASKED_SHARE = 0.7;
const READ_MS = 20_000;
const READ_POLL_MS = 100;
/** In a large cluster, only this many nodes read the runs. */
const READERS_MAX = 5;

export class SimulatedRuns {
  readonly #options: SimulatedRunsOptions;
  readonly #acknowledged = new Set<string>();
  #keys = 0;

  constructor(options: SimulatedRunsOptions) {
    this.#options = options;
  }

  /** Sends each key, and a signal for its run, to several nodes at once and again later. */
  start(): void {
    const { time, random, maySleep } = this.#options;
    time.timers.after(-Math.log(1 - random.next()) * KEY_EVERY_MS, () => {
      const key = `key-${++this.#keys}`;
      const waits = random.next() < 0.5 && maySleep;
      for (const delayMs of [0, random.next() * REPEAT_WITHIN_MS])
        this.#atSomeNodes(delayMs, (runs) => runs.submit(key, waits));
      for (let round = 0; waits && round < 2; round++)
        this.#atSomeNodes(random.next() * SIGNAL_WITHIN_MS, (runs) => runs.signal(key));
      this.start();
    });
  }

  observe(fact: Fact): void {
    if (fact.kind === 'run acknowledged') this.#acknowledged.add(fact.runId);
  }

  /** Emits the owners of each partition, and what each node returns for each acknowledged run. */
  async verify(): Promise<void> {
    const { time, nodes, emit } = this.#options;
    const held = new Map<string, readonly number[]>();
    for (const node of nodes()) void node.partitions().then((own) => held.set(node.name, own));
    const waiting = new Set<{ readonly node: string; readonly runId: string }>();
    for (const { name, runs } of nodes().slice(0, READERS_MAX)) {
      for (const runId of this.#acknowledged) {
        const read = { node: name, runId };
        waiting.add(read);
        void runs?.read(runId).then(() => waiting.delete(read));
      }
    }
    for (
      let ms = 0;
      ms < READ_MS && (waiting.size > 0 || held.size < nodes().length);
      ms += READ_POLL_MS
    )
      await time.advance(READ_POLL_MS);
    for (const read of waiting)
      emit({ kind: 'run unreadable', ...read, reason: 'no outcome in time' });
    for (let partition = 0; partition < PARTITIONS; partition++) {
      const owners = [...held].flatMap(([node, own]) => (own.includes(partition) ? node : []));
      emit({ kind: 'partition owners', partition, nodes: owners });
    }
  }

  #atSomeNodes(delayMs: number, send: (runs: RunWorkload) => Promise<unknown>): void {
    const { time, random, nodes, isQuiet } = this.#options;
    time.timers.after(delayMs, () => {
      for (const { life, runs } of isQuiet() ? [] : nodes())
        if (random.next() < ASKED_SHARE && runs) life.act(() => void send(runs));
    });
  }
}
