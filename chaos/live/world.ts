/**
 * A cluster that runs, as something that faults can be done to. What is wrong with each node stands here and is told to it each second: a
 * node that hears nothing any more is well again by itself.
 */
import {
  type Blow,
  type Clock,
  type FaultHits,
  MAIN_THREAD,
  type NodeId,
  type Random,
  type Result,
  type ServiceFault,
  type SkeinError,
  type StandingFaults,
  sleep,
  type ThreadName,
  type Timers,
  type Toxic,
  within,
} from '../../contracts/index.ts';
import { NO_FAULTS, type PausedProcess, pauseProcess, signalProcess } from '../../host/index.ts';
import {
  FAULT_LEASE_MS,
  type FaultIntent,
  type FaultWish,
  type Reached,
} from '../../runtime/index.ts';
import type { BreakableNode, FaultWorld } from '../faults/fault.ts';

/** A node of the cluster, and what can be done with it from here. */
export interface LiveNode {
  /** In its group. */
  readonly name: string;
  readonly id: NodeId;
  readonly threads: readonly ThreadName[];
  /** Of its process now; undefined: it has none. */
  readonly pid: () => number | undefined;
  readonly inject: (wish: FaultWish) => Promise<Result<FaultHits>>;
  readonly reach: (
    nodes: readonly NodeId[],
    timeoutMs: number,
  ) => Promise<Result<readonly Reached[]>>;
  /** Keeps it down once it is gone, for so long from now. */
  readonly hold: (forMs: number) => Promise<Result<unknown>>;
}

export interface LiveWorldParts {
  /** `n-1` in a plan is the first. */
  readonly nodes: readonly LiveNode[];
  /** Of the nats-server, when the cluster runs it itself. */
  readonly natsPid: () => number | undefined;
  readonly by: string;
  /** Tells it from others, who are refused meanwhile. */
  readonly experiment: string;
  readonly random: Random;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Default: what is wrong with each node. */
  readonly intent?: FaultIntent;
  /** A node takes no faults. */
  readonly onRefused: (why: SkeinError) => void;
}

/** Whoever does not renew in time lets its faults end; a node gives them five of these. */
const RENEW_MS = 1_000;
const GONE_MS = 50;
/** A node that is busy is not waited for. */
const ANNOUNCED_MS = 500;
const REFUSALS: ReadonlySet<string> = new Set([
  'FAULTS_BARRED',
  'FAULTS_UNDER_WAY',
  'POLICY_DENIED',
]);

interface Broken {
  readonly services: Set<ServiceFault>;
  /** Threads, and until when. */
  readonly hung: Map<string, number>;
  /** Its main thread stands still, and would hear of what is old when it goes on. */
  isDeaf: boolean;
  readonly clock: { skewMs: number; rate: number };
  readonly disk: { isFull: boolean; stallMs: number };
  readonly cuts: Set<object>;
  /** Mebibytes; equal ones count once. */
  readonly filled: Set<number>;
  blows: Blow[];
}

/** The name that plans have for a node: `n-1` is the first. */
export const plannedId = (at: number): NodeId => `n-${at + 1}` as NodeId;

export class LiveWorld implements FaultWorld {
  readonly nodeIds: readonly NodeId[];
  readonly random: Random;
  readonly network: FaultWorld['network'];
  readonly #parts: LiveWorldParts;
  readonly #nodes: ReadonlyMap<NodeId, LiveNode>;
  readonly #broken: ReadonlyMap<NodeId, Broken>;
  readonly #toxics = new Set<Toxic>();
  readonly #held = new Set<NodeId>();
  readonly #hits = new Map<NodeId | 'nats-server', FaultHits>();
  readonly #said = new Map<NodeId, FaultHits>();
  readonly #paused = new Set<PausedProcess>();
  #isOver = false;
  #sequence = 0;
  #renewedMs: number;
  #longestGapMs = 0;

  constructor(parts: LiveWorldParts) {
    this.#parts = parts;
    this.random = parts.random;
    this.#renewedMs = parts.clock.monotonicMs();
    this.#nodes = new Map(parts.nodes.map((node, at) => [plannedId(at), node]));
    this.nodeIds = [...this.#nodes.keys()];
    this.#broken = new Map(
      this.nodeIds.map((id) => [
        id,
        {
          services: new Set(),
          hung: new Map(),
          cuts: new Set(),
          filled: new Set(),
          blows: [],
          isDeaf: false,
          clock: { ...NO_FAULTS.clock },
          disk: { ...NO_FAULTS.disk },
        },
      ]),
    );
    let wakeNats: (() => void) | undefined;
    this.network = {
      add: (toxic) => added(this.#toxics, toxic),
      setServerDown: (isDown) => {
        wakeNats?.();
        const pid = isDown ? parts.natsPid() : undefined;
        wakeNats = pid === undefined ? undefined : this.#pause(pid, 'nats-server');
      },
      cutState: (id) => added(this.#of(id).cuts, {}),
    };
    this.#renew();
  }

  readonly node = (id: NodeId): BreakableNode | undefined => {
    const live = this.#nodes.get(id);
    const pid = live?.pid();
    if (!live || pid === undefined) return undefined;
    const { hung, blows, filled } = this.#of(id);
    return {
      crash: () => {
        this.#strike(id, 'processes killed');
        void this.#hold(id)
          .then(() => this.#announce(id, 'its process is killed'))
          // Nothing is done to a node once all is undone.
          .then(() => this.#isOver || signalProcess(pid, 'SIGKILL'));
      },
      stop: async () => {
        this.#strike(id, 'nodes stopped');
        await this.#hold(id);
        await this.#announce(id, 'it is told to end');
        if (this.#isOver) return;
        signalProcess(pid, 'SIGTERM');
        while (signalProcess(pid, 0)) await this.#wait(GONE_MS);
      },
      pause: () => this.#pause(pid, id),
      starve: (share) => this.#pause(pid, id, share),
      fill: (mebibytes) => added(filled, mebibytes),
      killThread: (thread) => void blows.push({ kind: 'kill-thread', thread }),
      killActor: (actor) => void blows.push({ kind: 'kill-actor', actor }),
      lifeOf: (thread) => ({
        isAlive: live.threads.includes(thread),
        hang: (forMs) => void hung.set(thread, this.#nowMs() + forMs),
        wake: () => void hung.delete(thread),
      }),
      // Which of them is decided there.
      sandboxHosts: (thread) => [{ kill: () => void blows.push({ kind: 'kill-sandbox', thread }) }],
    };
  };

  readonly clock: FaultWorld['clock'] = (id) => {
    const { clock } = this.#of(id);
    return {
      jump: (skewMs) => {
        clock.skewMs = skewMs;
      },
      setRate: (rate) => {
        clock.rate = rate;
      },
    };
  };

  readonly disk: FaultWorld['disk'] = (id) => ({ faults: this.#of(id).disk });

  readonly breakServices: FaultWorld['breakServices'] = (id, fault) =>
    added(this.#of(id).services, fault);

  /** Each change is told at once. */
  readonly later = (delayMs: number, what: () => void): void => {
    this.#parts.timers.after(delayMs, () => {
      what();
      void this.tell();
    });
  };

  readonly restart = (id: NodeId): void => {
    this.#held.delete(id);
    void this.#nodes.get(id)?.hold(0);
  };

  /** Nobody checks messages or clocks here. */
  readonly drift = (): void => undefined;
  readonly loss = (): void => undefined;

  /** For how long nothing was renewed: whoever stands still for longer than a lease lets faults end. */
  lapsedMs(): number {
    return this.#longestGapMs > FAULT_LEASE_MS ? this.#longestGapMs : 0;
  }

  /** What faults have done, by the names that nodes have in plans, as far as it is known. */
  hits(): ReadonlyMap<NodeId | 'nats-server', FaultHits> {
    return this.#hits;
  }

  /** Tells every node that runs what is wrong with it from now on. @returns those that have confirmed it */
  async tell(): Promise<readonly NodeId[]> {
    const told = await Promise.all([...this.#nodes].map((node) => this.#tellOne(...node)));
    return told.flat();
  }

  /** All that is left ends. @returns the nodes that have confirmed it */
  async end(): Promise<readonly NodeId[]> {
    this.#isOver = true;
    for (const paused of this.#paused) paused.goOn();
    this.#paused.clear();
    for (const id of this.#held) this.restart(id);
    this.#toxics.clear();
    for (const broken of this.#broken.values()) {
      Object.assign(broken.clock, NO_FAULTS.clock);
      Object.assign(broken.disk, NO_FAULTS.disk);
      broken.blows = [];
      for (const left of [broken.services, broken.hung, broken.cuts, broken.filled]) left.clear();
    }
    return this.tell();
  }

  async #tellOne(id: NodeId, live: LiveNode): Promise<readonly NodeId[]> {
    if (live.pid() === undefined) return [];
    const broken = this.#of(id);
    const isStill = broken.hung.has(MAIN_THREAD);
    if (isStill && broken.isDeaf) return [];
    broken.isDeaf = isStill;
    const { blows } = broken;
    broken.blows = [];
    const told = await live.inject({
      ...this.#wishFor(id),
      ...(blows.length > 0 ? { blows } : {}),
    });
    if (told.ok) {
      this.#count(id, told.value);
      return [id];
    }
    // An experiment whose blow the node cannot deal must not pass as if it had been survived.
    const isBadBlow = blows.length > 0 && told.error.code === 'ARGUMENT_INVALID';
    if (!this.#isOver && (isBadBlow || REFUSALS.has(told.error.code)))
      this.#parts.onRefused(told.error);
    return [];
  }

  /** What a node says is since it began. */
  #count(id: NodeId, said: FaultHits): void {
    const before = this.#said.get(id);
    this.#said.set(id, said);
    const sums = { ...this.#hits.get(id) };
    for (const [what, count] of Object.entries(said)) {
      const last = before?.[what] ?? (before ? 0 : count);
      // One that has less to tell has begun anew.
      const more = count >= last ? count - last : count;
      if (more > 0) sums[what] = (sums[what] ?? 0) + more;
    }
    this.#hits.set(id, sums);
  }

  #nowMs(): number {
    return this.#parts.clock.monotonicMs();
  }

  #standingOn(id: NodeId): StandingFaults {
    const { services, hung, clock, disk, cuts, filled } = this.#of(id);
    const real = (planned: string | undefined): string | undefined =>
      planned === undefined ? undefined : this.#nodes.get(planned as NodeId)?.id;
    const links = [...this.#toxics]
      .filter(({ from, to }) => (from ?? id) === id && to !== id)
      .map(({ from, to, ...rest }) => ({
        ...rest,
        ...(from === undefined ? {} : { from: real(from) }),
        ...(to === undefined ? {} : { to: real(to) }),
      })) as Toxic[];
    return {
      links,
      services: [...services],
      clock: { ...clock },
      disk: { ...disk },
      isStateCut: cuts.size > 0,
      filledMiB: Math.max(0, ...filled),
      hung: [...hung].map(([thread, untilMs]) => ({
        thread,
        forMs: Math.max(0, untilMs - this.#nowMs()),
      })),
    };
  }

  #renew(): void {
    if (this.#isOver) return;
    const nowMs = this.#nowMs();
    this.#longestGapMs = Math.max(this.#longestGapMs, nowMs - this.#renewedMs);
    this.#renewedMs = nowMs;
    for (const paused of this.#paused) paused.renew();
    for (const id of this.#held) void this.#nodes.get(id)?.hold(FAULT_LEASE_MS);
    void this.tell();
    this.#parts.timers.after(RENEW_MS, () => this.#renew());
  }

  async #hold(id: NodeId): Promise<void> {
    this.#held.add(id);
    await this.#nodes.get(id)?.hold(FAULT_LEASE_MS);
  }

  #pause(pid: number, id: NodeId | 'nats-server', share = 0): () => void {
    this.#strike(id, share > 0 ? 'processes starved' : 'processes paused');
    const what = share > 0 ? 'its process gets little time' : 'its process stands still';
    const announced = id === 'nats-server' ? Promise.resolve() : this.#announce(id, what);
    let paused: PausedProcess | undefined;
    let isOver = false;
    void announced.then(() => {
      if (isOver || this.#isOver) return;
      paused = pauseProcess(pid, share);
      this.#paused.add(paused);
    });
    return () => {
      isOver = true;
      if (paused && this.#paused.delete(paused)) paused.goOn();
    };
  }

  /** Its log and its audit are to say so: afterwards it cannot. */
  async #announce(id: NodeId, announces: string): Promise<void> {
    if (this.#of(id).isDeaf) return;
    const told = this.#nodes.get(id)?.inject({ ...this.#wishFor(id), announces });
    if (told) await within(this.#parts.timers, ANNOUNCED_MS, told);
  }

  #wishFor(id: NodeId): FaultWish {
    const { by, experiment, intent } = this.#parts;
    const sequence = ++this.#sequence;
    const told = { by, experiment, ...(intent ? { intent } : {}) };
    return { ...told, sequence, faults: this.#standingOn(id), isOver: this.#isOver };
  }

  /** What is done from here no node could count. */
  #strike(id: NodeId | 'nats-server', what: string): void {
    const sums = this.#hits.get(id);
    this.#hits.set(id, { ...sums, [what]: (sums?.[what] ?? 0) + 1 });
  }

  #of(id: NodeId): Broken {
    return this.#broken.get(id) as Broken;
  }

  #wait(ms: number): Promise<void> {
    return sleep(this.#parts.timers, ms);
  }
}

function added<T>(to: Set<T>, what: T): () => void {
  to.add(what);
  return () => void to.delete(what);
}
