/**
 * The fault environment of a live cluster. It holds each node's active faults and sends them to the
 * node every second. Faults are leased, so a node that stops receiving renewals reverts them by
 * itself.
 */
import {
  type ActiveFaults,
  type ApplicationFault,
  type Clock,
  type FaultHits,
  type KillFault,
  MAIN_THREAD,
  type NodeId,
  type Random,
  type Result,
  type ServiceFault,
  type SkeinError,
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
  type FaultRequest,
  PROCESS_FAULT_TEXT,
  type ProbeResult,
  type ProcessFault,
  type TurnCounts,
  type TurnsRequest,
} from '../../runtime/index.ts';
import type { BreakableNode, FaultEnvironment } from '../faults/fault.ts';

/** A node of a live cluster and the operations that an experiment can perform on it. */
export interface LiveNode {
  /** The node's name in its cluster or group. */
  readonly name: string;
  readonly id: NodeId;
  readonly threads: readonly ThreadName[];
  /** Returns the current process ID, or undefined if the node is remote or not running. */
  readonly pid: () => number | undefined;
  readonly inject: (request: FaultRequest) => Promise<Result<FaultHits>>;
  readonly reach: (
    nodes: readonly NodeId[],
    timeoutMs: number,
  ) => Promise<Result<readonly ProbeResult[]>>;
  /** Returns the counts of the turns that the node's actors have executed during an experiment. */
  readonly turns: (request: TurnsRequest) => Promise<Result<TurnCounts>>;
  /** Keeps the node from being restarted for the next `forMs`. */
  readonly hold: (forMs: number) => Promise<Result<unknown>>;
  /** Set for a node in another data directory, whose process cannot be signalled from here. */
  readonly remote?: RemoteProcess;
  /** All load and all requests to other nodes pass through this node, so its process is spared. */
  readonly isEntryPoint?: boolean;
}

/** The process of a node on another machine. */
export interface RemoteProcess {
  /** A group's supervisor restarts the node. Otherwise a service manager must. */
  readonly isInGroup: boolean;
  /** Returns whether the node answered the latest request for its state. */
  readonly isRunning: () => boolean;
  readonly injectIntoProcess: (fault: ProcessFault) => Promise<Result<unknown>>;
}

type ProcessControls = Pick<BreakableNode, 'crash' | 'stop' | 'pause' | 'starve'>;

/** The counter of each fault that acts on a whole process. */
export const PROCESS_HITS: Readonly<Record<ProcessFault['fault'], string>> = {
  'crash-node': 'processes killed',
  'stop-node': 'nodes stopped',
  'pause-node': 'processes paused',
  'starve-node': 'processes starved',
};

/** Explains why an experiment's report counts fewer process faults than it has scheduled. */
export function unappliedFaults(
  faults: readonly { readonly fault: string }[],
  hits: readonly FaultHits[],
): readonly string[] {
  return Object.entries(PROCESS_HITS).flatMap(([kind, hit]) => {
    const scheduled = faults.filter(({ fault }) => fault === kind).length;
    const missed = scheduled - hits.reduce((sum, each) => sum + (each[hit] ?? 0), 0);
    return missed > 0
      ? `${missed} of ${scheduled} ${kind} faults had no effect, because the target was still down or did not respond`
      : [];
  });
}

export interface LiveEnvironmentParts {
  /** The first node is `n-1` in a plan. */
  readonly nodes: readonly LiveNode[];
  /** Returns the process ID of nats-server if the cluster manages it. */
  readonly natsPid: () => number | undefined;
  readonly by: string;
  /** The experiment's ID. Nodes refuse other experiments while this one is active. */
  readonly experiment: string;
  readonly random: Random;
  readonly clock: Clock;
  readonly timers: Timers;
  /** What the nodes' policies check. Default: each node's active faults. */
  readonly intent?: FaultIntent;
  readonly scenario?: FaultEnvironment['scenario'];
  /** Called when a node refuses the faults. */
  readonly onRefused: (why: SkeinError) => void;
}

/** The renewal interval. A fault lease lasts five intervals. */
const RENEW_MS = 1_000;
const EXIT_POLL_MS = 50;
/** How long to wait for a busy node to acknowledge an announcement. */
const ANNOUNCED_MS = 500;
const REFUSALS: ReadonlySet<string> = new Set([
  'FAULTS_BARRED',
  'FAULTS_NOT_ACCEPTED',
  'FAULTS_UNDER_WAY',
  'POLICY_DENIED',
]);

interface NodeFaults {
  readonly services: Set<ServiceFault>;
  /** Hung threads and when each hang ends. */
  readonly hung: Map<string, number>;
  /** The main thread is hung. Updates are withheld because they would be stale when it resumes. */
  isDeaf: boolean;
  readonly clock: { skewMs: number; rate: number };
  readonly disk: { isFull: boolean; stallMs: number };
  readonly cuts: Set<object>;
  /** Allocations in mebibytes. Equal sizes count once. */
  readonly filled: Set<number>;
  blows: KillFault[];
}

/** Returns the name that plans use for the node at an index: `n-1` for 0. */
export const plannedId = (at: number): NodeId => `n-${at + 1}` as NodeId;

export class LiveEnvironment implements FaultEnvironment {
  readonly nodeIds: readonly NodeId[];
  readonly random: Random;
  readonly network: FaultEnvironment['network'];
  readonly scenario: FaultEnvironment['scenario'];
  readonly #parts: LiveEnvironmentParts;
  readonly #application = new Set<ApplicationFault>();
  #applicationFaults = 0;
  #pausedServer: { readonly pid: number; readonly resume: () => void } | undefined;
  readonly #nodes: ReadonlyMap<NodeId, LiveNode>;
  readonly #faults: ReadonlyMap<NodeId, NodeFaults>;
  readonly #toxics = new Set<Toxic>();
  readonly #held = new Set<NodeId>();
  readonly #hits = new Map<NodeId | 'nats-server', FaultHits>();
  readonly #lastCounters = new Map<NodeId, FaultHits>();
  readonly #paused = new Set<PausedProcess>();
  #isOver = false;
  #endsAtMs = Number.POSITIVE_INFINITY;
  #sequence = 0;
  #renewedMs: number;
  #longestGapMs = 0;

  constructor(parts: LiveEnvironmentParts) {
    this.#parts = parts;
    this.random = parts.random;
    this.scenario = parts.scenario;
    this.#renewedMs = parts.clock.monotonicMs();
    this.#nodes = new Map(parts.nodes.map((node, at) => [plannedId(at), node]));
    this.nodeIds = [...this.#nodes.keys()];
    this.#faults = new Map(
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
    this.network = {
      add: (toxic) => added(this.#toxics, toxic),
      setServerDown: (isDown) => {
        this.#pausedServer?.resume();
        this.#pausedServer = undefined;
        if (isDown) this.#pauseServer();
      },
      cutState: (id) => added(this.#of(id).cuts, {}),
    };
    this.#renew();
  }

  readonly node = (id: NodeId): BreakableNode | undefined => {
    const live = this.#nodes.get(id);
    const controls = live?.remote ? this.#remoteControls(id, live.remote) : this.#localControls(id);
    if (!live || !controls) return undefined;
    const { hung, blows, filled } = this.#of(id);
    return {
      ...controls,
      fill: (mebibytes) => added(filled, mebibytes),
      killThread: (thread) => void blows.push({ kind: 'kill-thread', thread }),
      killActor: (actor) => void blows.push({ kind: 'kill-actor', actor }),
      lifeOf: (thread) => ({
        isAlive: live.threads.includes(thread),
        hang: (forMs) => void hung.set(thread, this.#nowMs() + forMs),
        wake: () => void hung.delete(thread),
      }),
      // The node chooses which host to kill.
      sandboxHosts: (thread) => [{ kill: () => void blows.push({ kind: 'kill-sandbox', thread }) }],
    };
  };

  readonly clock: FaultEnvironment['clock'] = (id) => {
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

  readonly disk: FaultEnvironment['disk'] = (id) => ({ faults: this.#of(id).disk });

  readonly breakServices: FaultEnvironment['breakServices'] = (id, fault) =>
    added(this.#of(id).services, fault);

  readonly breakApplication: FaultEnvironment['breakApplication'] = (fault) =>
    added(this.#application, { ...fault, id: this.#applicationFaults++ });

  /** Schedules a change and sends it to the nodes as soon as it is made. */
  readonly later = (delayMs: number, what: () => void): void => {
    this.#parts.timers.after(delayMs, () => {
      what();
      void this.sync();
    });
  };

  readonly restart = (id: NodeId): void => {
    this.#held.delete(id);
    void this.#nodes.get(id)?.hold(0);
  };

  /** Sets the end of the fault phase, which also ends the faults that remote nodes time themselves. */
  endsIn(forMs: number): void {
    this.#endsAtMs = this.#nowMs() + forMs;
  }

  /** Live experiments have no checkers of messages or clocks. */
  readonly drift = (): void => undefined;
  readonly loss = (): void => undefined;

  /**
   * Returns the longest gap between renewals if it let the fault leases expire, and otherwise 0.
   */
  lapsedMs(): number {
    return this.#longestGapMs > FAULT_LEASE_MS ? this.#longestGapMs : 0;
  }

  /** Returns the known fault hits, by the nodes' names in plans. */
  hits(): ReadonlyMap<NodeId | 'nats-server', FaultHits> {
    return this.#hits;
  }

  /** Sends every running node its active faults. Returns the nodes that confirmed. */
  async sync(): Promise<readonly NodeId[]> {
    const told = await Promise.all([...this.#nodes].map((node) => this.#syncNode(...node)));
    return told.flat();
  }

  /** Reverts all faults. Returns the nodes that confirmed. */
  async end(): Promise<readonly NodeId[]> {
    this.#isOver = true;
    for (const paused of this.#paused) paused.goOn();
    this.#paused.clear();
    for (const id of this.#held) this.restart(id);
    this.#toxics.clear();
    this.#application.clear();
    for (const broken of this.#faults.values()) {
      Object.assign(broken.clock, NO_FAULTS.clock);
      Object.assign(broken.disk, NO_FAULTS.disk);
      broken.blows = [];
      for (const left of [broken.services, broken.hung, broken.cuts, broken.filled]) left.clear();
    }
    return this.sync();
  }

  #localControls(id: NodeId): ProcessControls | undefined {
    const pid = this.#nodes.get(id)?.pid();
    if (pid === undefined) return undefined;
    return {
      crash: () => {
        this.#countHit(id, PROCESS_HITS['crash-node']);
        void this.#hold(id)
          .then(() => this.#announce(id, PROCESS_FAULT_TEXT['crash-node']))
          // No fault may be applied after the rollback.
          .then(() => this.#isOver || signalProcess(pid, 'SIGKILL'));
      },
      stop: async () => {
        this.#countHit(id, PROCESS_HITS['stop-node']);
        await this.#hold(id);
        await this.#announce(id, PROCESS_FAULT_TEXT['stop-node']);
        if (this.#isOver) return;
        signalProcess(pid, 'SIGTERM');
        while (signalProcess(pid, 0)) await this.#wait(EXIT_POLL_MS);
      },
      pause: () => this.#pause(pid, id),
      starve: (share) => this.#pause(pid, id, share),
    };
  }

  /** A remote node applies process faults to itself and times them, so there is nothing to revert. */
  #remoteControls(id: NodeId, remote: RemoteProcess): ProcessControls | undefined {
    if (!remote.isRunning()) return undefined;
    const inject = async (fault: ProcessFault['fault'], wantedMs = 0, share?: number) => {
      const { by, experiment, intent } = this.#parts;
      const forMs = Math.round(Math.max(0, Math.min(wantedMs, this.#endsAtMs - this.#nowMs())));
      const scope = intent && { ...intent, faults: [...intent.faults] };
      const request = { by, experiment, intent: scope, fault, forMs, share };
      const told = await remote.injectIntoProcess(request);
      if (told.ok) this.#countHit(id, PROCESS_HITS[fault]);
      else this.#reportRefusal(told.error, true);
    };
    const started = (_request: Promise<void>) => (): void => undefined;
    let isStopping = false;
    return {
      // A node that is shutting down takes no more requests, and exits by itself.
      crash: (forMs) => void (isStopping || inject('crash-node', forMs)),
      stop: (forMs) => {
        isStopping = true;
        return inject('stop-node', forMs);
      },
      pause: (forMs) => started(inject('pause-node', forMs)),
      starve: (share, forMs) => started(inject('starve-node', forMs, share)),
    };
  }

  async #syncNode(id: NodeId, live: LiveNode): Promise<readonly NodeId[]> {
    if (!live.remote && live.pid() === undefined) return [];
    const broken = this.#of(id);
    const isMainHung = broken.hung.has(MAIN_THREAD);
    if (isMainHung && broken.isDeaf) return [];
    broken.isDeaf = isMainHung;
    const { blows } = broken;
    broken.blows = [];
    const request = this.#requestFor(id);
    const told = await live.inject({ ...request, ...(blows.length > 0 ? { blows } : {}) });
    if (told.ok) {
      this.#count(id, told.value);
      return [id];
    }
    const outdated = refusalAsOutdated(live, request.faults, told.error);
    this.#reportRefusal(outdated ?? told.error, outdated !== undefined || blows.length > 0);
    return [];
  }

  #reportRefusal(error: SkeinError, mayBeUnsupported: boolean): void {
    // If the node cannot inject a fault, the experiment must not pass as if it had survived it.
    const isImpossible = mayBeUnsupported && error.code === 'ARGUMENT_INVALID';
    if (!this.#isOver && (isImpossible || REFUSALS.has(error.code))) this.#parts.onRefused(error);
  }

  /** Adds the increase in a node's counters, which are cumulative since its start. */
  #count(id: NodeId, counters: FaultHits): void {
    const before = this.#lastCounters.get(id);
    this.#lastCounters.set(id, counters);
    const sums = { ...this.#hits.get(id) };
    for (const [what, count] of Object.entries(counters)) {
      const last = before?.[what] ?? (before ? 0 : count);
      // A counter that decreased means that the node restarted.
      const more = count >= last ? count - last : count;
      if (more > 0) sums[what] = (sums[what] ?? 0) + more;
    }
    this.#hits.set(id, sums);
  }

  #nowMs(): number {
    return this.#parts.clock.monotonicMs();
  }

  #activeFaultsOf(id: NodeId): ActiveFaults {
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
      ...(this.#application.size > 0 && { application: [...this.#application] }),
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
    if (this.#pausedServer) this.#pauseServer();
    for (const paused of this.#paused) paused.renew();
    for (const id of this.#held) void this.#nodes.get(id)?.hold(FAULT_LEASE_MS);
    void this.sync();
    this.#parts.timers.after(RENEW_MS, () => this.#renew());
  }

  /** Skein replaces a nats-server that stops responding, so a long outage pauses its successors too. */
  #pauseServer(): void {
    const pid = this.#parts.natsPid();
    if (pid === undefined || pid === this.#pausedServer?.pid) return;
    this.#pausedServer?.resume();
    this.#pausedServer = { pid, resume: this.#pause(pid, 'nats-server') };
  }

  async #hold(id: NodeId): Promise<void> {
    this.#held.add(id);
    await this.#nodes.get(id)?.hold(FAULT_LEASE_MS);
  }

  #pause(pid: number, id: NodeId | 'nats-server', share = 0): () => void {
    const fault = share > 0 ? 'starve-node' : 'pause-node';
    this.#countHit(id, PROCESS_HITS[fault]);
    const what = PROCESS_FAULT_TEXT[fault];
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

  /**
   * Lets the node record a fault in its log and audit log beforehand, because it cannot do so
   * afterwards.
   */
  async #announce(id: NodeId, announces: string): Promise<void> {
    if (this.#of(id).isDeaf) return;
    const told = this.#nodes.get(id)?.inject({ ...this.#requestFor(id), announces });
    if (told) await within(this.#parts.timers, ANNOUNCED_MS, told);
  }

  #requestFor(id: NodeId): FaultRequest {
    const { by, experiment, intent } = this.#parts;
    const sequence = ++this.#sequence;
    const told = { by, experiment, ...(intent ? { intent } : {}) };
    return { ...told, sequence, faults: this.#activeFaultsOf(id), isOver: this.#isOver };
  }

  /** Counts a fault that is applied from outside the node, which the node cannot count itself. */
  #countHit(id: NodeId | 'nats-server', what: string): void {
    const sums = this.#hits.get(id);
    this.#hits.set(id, { ...sums, [what]: (sums?.[what] ?? 0) + 1 });
  }

  #of(id: NodeId): NodeFaults {
    return this.#faults.get(id) as NodeFaults;
  }

  #wait(ms: number): Promise<void> {
    return sleep(this.#parts.timers, ms);
  }
}

/** A node of an earlier release refuses the fields that it does not know. */
function refusalAsOutdated(
  { name }: LiveNode,
  { application, services }: ActiveFaults,
  error: SkeinError,
): SkeinError | undefined {
  const isNew = application !== undefined || services.some(({ scope }) => scope);
  if (!isNew || error.code !== 'ARGUMENT_INVALID') return undefined;
  const message = `${name} cannot inject the faults of an application, or faults with a scope; upgrade it to this release (${error.message})`;
  return { ...error, message };
}

function added<T>(to: Set<T>, what: T): () => void {
  to.add(what);
  return () => void to.delete(what);
}
