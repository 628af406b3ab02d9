/**
 * One incarnation of a simulated node: the real node, on a virtual machine whose threads, disk and
 * network can fail. Every simulation runs its nodes in this class.
 */
import {
  httpClientOf,
  processesOf,
  SANDBOX_KEEPER,
  SKILL_ACTOR,
  sandboxKeeper,
  skillActor,
  VERIFIER_WORKER,
  verifierWorker,
} from '../../actors/index.ts';
import { GOSSIP_MAIN_URL, type MemberReport, runGossipThread } from '../../cluster/index.ts';
import {
  failure,
  type KeyValue,
  type Log,
  MAIN_THREAD,
  type NodeId,
  type Ports,
  type Random,
  type Result,
  type ServiceFault,
  type SkillPackage,
  success,
  type ThreadName,
} from '../../contracts/index.ts';
import {
  breakableServices,
  type DriftingClock,
  type HttpClient,
  type ThreadStart,
} from '../../host/index.ts';
import { type ActorSystem, joinBus, provideModule } from '../../kernel/index.ts';
import { type Cluster, cannotInvite, type NodePorts, type SkeinNode } from '../../runtime/index.ts';
import { memoryPackageStore, SkillRegistry } from '../../skills/index.ts';
import { type Objects, watchJournal } from '../../store/index.ts';
import { type Joined, runWorkerThread, treeOf } from '../../supervisor/index.ts';
import { NO_TRACING } from '../../telemetry/index.ts';
import { DirectLinks, OWN_OPERATOR, type PeerSessions } from '../../transport/index.ts';
import {
  openSimulatedJournal,
  portsOf,
  prefixedState,
  type SimulatedActorFile,
  type SimulatedBus,
  type SimulatedDisk,
  SimulatedLife,
  type SimulatedProcess,
  type SimulatedProcesses,
  type SimulatedState,
  type SimulatedStreams,
  type SimulatedThreads,
  type SimulatedTime,
  simulatedIdentity,
  simulatedProcesses,
  simulatedThreads,
} from '../environment/index.ts';

/** What a node finds when it starts. The clock, the disk and the files outlive its process. */
export interface Machine {
  readonly id: NodeId;
  /** Starts at 1. */
  readonly incarnation: number;
  readonly time: SimulatedTime;
  readonly random: Random;
  readonly bus: SimulatedBus;
  /** The streams for direct links, or undefined if the nodes have none. */
  readonly streams: SimulatedStreams | undefined;
  readonly state: SimulatedState;
  readonly objects: Objects;
  readonly threads: number;
  readonly clock: DriftingClock;
  readonly disk: SimulatedDisk;
  /** The files in which a node that is in no cluster stores its values and its actors. */
  readonly keyValue: KeyValue;
  readonly actorFile: SimulatedActorFile;
  readonly brokenServices: ReadonlySet<ServiceFault>;
  /** Called when the node is ready. */
  readonly onReady: (node: SkeinNode) => void;
  /** Called when the process exits because the node failed to start or escalated a failure. */
  readonly onEnd: (reason: string) => void;
}

/** What a simulation installs on a node. */
export interface NodeProgram {
  /** Starts the node on the simulated ports, of which it may replace some. */
  readonly start: (ports: NodePorts) => Promise<Result<SkeinNode>>;
  readonly packages: readonly SkillPackage[];
  /** Returns the main function of a thread's sandbox hosts. */
  readonly host: () => (process: SimulatedProcess) => void;
  /** Returns the external services as one thread sees them. */
  readonly http: (life: SimulatedLife, random: Random) => HttpClient;
  readonly log: (thread: string) => Log;
  readonly onMemberChange?: (member: MemberReport) => void;
  /** Called when a fault of a service has affected a request. */
  readonly onServiceHit?: (what: string) => void;
}

/** The name of every simulated cluster. */
export const CLUSTER = 'sim';
const KEY_SEED = Buffer.alloc(32, 1);
const HOP_MS_MAX = 0.1;
/** The period of CPU starvation. A starved node runs for a fraction of each. */
const PERIOD_MS = 100;
/** Faults kill threads far more often than a real node's restart intensity allows. */
export const STRATEGY = {
  scope: 'one-for-one',
  intensity: { maxRestarts: 1_000, windowMs: 60_000 },
  backoff: { minMs: 50, maxMs: 500, jitterRatio: 0.2 },
} as const;
provideModule(SKILL_ACTOR.url, { default: skillActor });
provideModule(SANDBOX_KEEPER.url, { default: sandboxKeeper });
provideModule(VERIFIER_WORKER.url, { default: verifierWorker });

/** The process of a simulated node, with the operations that faults perform on it. */
export class NodeProcess {
  readonly id: NodeId;
  /** The incarnation's name: `n-1#2` is the second of `n-1`. */
  readonly name: string;
  readonly life = new SimulatedLife();
  readonly startedMs: number;
  /** The ports of the main thread. */
  readonly ports: Ports;
  /** Undefined until the node is ready. */
  node: SkeinNode | undefined;
  readonly #machine: Machine;
  readonly #threads: SimulatedThreads;
  readonly #gossip: SimulatedThreads;
  readonly #hosts = new Map<string, SimulatedProcesses>();
  readonly #victims: Random;
  #program!: NodeProgram;
  #listeners = 0;

  /** `onDeath` is called when the process ends, before its threads do. */
  constructor(machine: Machine, onDeath: () => void = () => undefined) {
    const { id, incarnation, time, clock } = machine;
    this.id = id;
    this.name = `${id}#${incarnation}`;
    this.#machine = machine;
    this.life.onDeath(onDeath);
    this.startedMs = time.clock.monotonicMs();
    this.ports = portsOf(this.life, time, this.randomFor('main'), clock);
    this.#victims = this.randomFor('victims');
    this.#threads = this.#simulateThreads('threads', (start) => this.#runWorker(start));
    this.#gossip = this.#simulateThreads('gossip', (start) => this.#runGossip(start));
  }

  /** Starts the node, and reports the outcome to the machine. */
  async boot(program: NodeProgram): Promise<void> {
    const { life } = this;
    const { onReady, onEnd } = this.#machine;
    this.#program = program;
    const started = await program.start(this.#nodePorts());
    if (!life.isAlive) return;
    if (!started.ok) return onEnd(started.error.message);
    this.node = started.value;
    void started.value.ended.then(({ reason }) => {
      if (life.isAlive && reason.kind !== 'shutdown') onEnd(`it gave itself up: ${reason.kind}`);
    });
    onReady(started.value);
  }

  get isAlive(): boolean {
    return this.life.isAlive;
  }

  /** The main actor system, or undefined until the node is ready. */
  get system(): ActorSystem | undefined {
    return this.node?.system;
  }

  /** Returns all threads, including the main thread. */
  places(): readonly ThreadName[] {
    return threadNames(this.#machine.threads);
  }

  lifeOf(thread: ThreadName): SimulatedLife | undefined {
    return thread === MAIN_THREAD ? this.life : this.#threads.life(thread);
  }

  /** Kills the process immediately. */
  crash(): void {
    this.life.die();
  }

  /** Shuts the node down gracefully. */
  async stop(): Promise<void> {
    await this.node?.close();
  }

  /** Pauses all threads. Returns a function that resumes them. */
  pause(): () => void {
    const gossip = this.#gossip.life('gossip');
    const own = this.places().flatMap((thread) => this.lifeOf(thread) ?? []);
    const lives = gossip ? [...own, gossip] : own;
    for (const life of lives) life.hang();
    return () => {
      for (const life of lives) life.wake();
    };
  }

  /**
   * Lets the node run for only a fraction of each period. Returns a function that lifts the limit.
   */
  starve(share: number): () => void {
    const { timers } = this.#machine.time;
    let isOver = false;
    let wake = this.pause();
    const resume = (): void => {
      wake();
      if (isOver) return;
      timers.after(PERIOD_MS * share, () => {
        if (isOver) return;
        wake = this.pause();
        timers.after(PERIOD_MS * (1 - share), resume);
      });
    };
    timers.after(PERIOD_MS * (1 - share), resume);
    return () => {
      isOver = true;
      wake();
    };
  }

  /** Does nothing, because a simulated node has unlimited memory. */
  fill(): () => void {
    return () => undefined;
  }

  killThread(thread: ThreadName): void {
    this.node?.threads.terminate(thread, { kind: 'threw', message: 'killed by a fault' });
  }

  killActor(actor: string | undefined): void {
    const { system } = this;
    if (!system || system.isStopping) return;
    const tree = treeOf(system);
    const names = tree.names();
    const name = actor ?? names[Math.floor(this.#victims.next() * names.length)] ?? '';
    this.life.act(() => tree.kill(name));
  }

  sandboxHosts(thread: ThreadName): ReturnType<SimulatedProcesses['alive']> {
    return this.#hosts.get(thread)?.alive() ?? [];
  }

  /** Returns a source of randomness that depends only on the seed, this incarnation and `part`. */
  randomFor(part: string): Random {
    return this.#machine.random.fork(`${this.name}/${part}`);
  }

  #nodePorts(): NodePorts {
    const { id, life } = this;
    const { incarnation, disk, actorFile } = this.#machine;
    const { clock, timers } = this.ports;
    const { key } = simulatedIdentity(id);
    return {
      ...this.ports,
      openKey: () => success({ key, seed: KEY_SEED, life: incarnation }),
      openStores: async () => {
        const opened = await openSimulatedJournal({ disk, clock, timers, onDamage: 'keep-prefix' });
        if (!opened.ok) return opened;
        const { journal, problem } = watchJournal(opened.value.journal, { clock, timers });
        const recovered = opened.value.damage ? [opened.value.damage.reason] : [];
        const keyValue = { ...this.#machine.keyValue, close: async () => undefined };
        return success({ journal, keyValue, journalProblem: problem, recovered });
      },
      openRegistry: async (_options, trust) => {
        const registry = await SkillRegistry.open(memoryPackageStore(), trust);
        if (registry.ok) for (const skill of this.#program.packages) registry.value.hold(skill);
        return registry;
      },
      openActorTable: () => actorFile.open(life),
      openCluster: async () => success(this.#cluster()),
      threads: ({ main }) => (main === GOSSIP_MAIN_URL ? this.#gossip : this.#threads),
      http: this.#httpFor(life, this.randomFor('http')),
      createLog: ({ bindings }) => this.#program.log(String(bindings.thread)),
      startTracing: () => NO_TRACING,
      equip: (system) => this.#equip(system, life, this.randomFor('equip')),
      threadStrategy: STRATEGY,
      restartLimit: STRATEGY.intensity,
    };
  }

  #cluster(): Cluster {
    const { id, life } = this;
    const { state, objects, incarnation, bus } = this.#machine;
    const shared = (bucket: string) => prefixedState(state.join(id, life), `${bucket}.`);
    return {
      options: {
        name: CLUSTER,
        natsUrl: 'nats://simulated',
        memberKeysFile: '',
        keySeed: KEY_SEED,
        life: incarnation,
      },
      book: simulatedIdentity(id).book,
      operatorOf: () => OWN_OPERATOR,
      // Behaves like a refused connection.
      join: async (system) =>
        bus.isDown()
          ? failure('NATS_FAILED', { reason: 'the simulated server is down' })
          : success(joinedBy(this.#join(system, life))),
      openState: async (bucket) => success(shared(bucket)),
      openLogs: async () => success(state.joinLogs(id, life)),
      openPackages: async () => success({ state: shared('skills'), objects }),
      refused: () => ({}),
      invite: () => cannotInvite('a simulated node'),
      close: async () => undefined,
    };
  }

  #simulateThreads(part: string, main: (start: ThreadStart) => Promise<void>): SimulatedThreads {
    const { time, clock } = this.#machine;
    return simulatedThreads({
      time,
      clock,
      life: this.life,
      random: this.randomFor(part),
      main,
      hopMsMax: HOP_MS_MAX,
      streams: NO_STREAMS,
    });
  }

  #runWorker(start: ThreadStart): Promise<void> {
    const { thread } = start.boot as { readonly thread: ThreadName };
    const life = this.#threads.life(thread);
    return runWorkerThread(start, {
      log: this.#program.log(thread),
      tracing: NO_TRACING,
      join: async (system) => {
        if (!life) return undefined;
        this.#equip(system, life, start.ports.random);
        return joinedBy(this.#join(system, life));
      },
    });
  }

  #runGossip(start: ThreadStart): Promise<void> {
    const { id } = this;
    const { bus } = this.#machine;
    const life = this.#gossip.life('gossip');
    if (!life) return Promise.resolve();
    return runGossipThread(start, {
      log: this.#program.log('gossip'),
      bus: bus.join(id, life),
      identity: simulatedIdentity(id),
      onChange: (member) => this.#program.onMemberChange?.(member),
    });
  }

  /** Gives a thread simulated sandbox hosts and an HTTP client. */
  #equip(system: ActorSystem, life: SimulatedLife, random: Random): void {
    const hosts = simulatedProcesses({
      time: this.#machine.time,
      random: random.fork('hosts'),
      owner: life,
      main: this.#program.host(),
    });
    this.#hosts.set(system.thread, hosts);
    processesOf(system, hosts);
    httpClientOf(system, this.#httpFor(life, random));
  }

  #httpFor(life: SimulatedLife, random: Random): HttpClient {
    const { time, brokenServices } = this.#machine;
    return breakableServices(this.#program.http(life, random), {
      faults: () => [...brokenServices],
      hit: (what) => this.#program.onServiceHit?.(what),
      timers: time.timers,
      random: random.fork('services'),
    });
  }

  #join(system: ActorSystem, life: SimulatedLife): PeerSessions {
    const { bus, streams } = this.#machine;
    const sessions = joinBus(system, {
      cluster: CLUSTER,
      bus: bus.join(this.id, life),
      identity: simulatedIdentity(this.id),
    });
    if (streams) {
      const { timers, random, log, node, thread } = system;
      // The simulation does not resolve host names, so each listener only needs a unique one.
      const host = `${node}-${thread}-${++this.#listeners}`;
      const own = streams.join(this.id, life);
      void DirectLinks.start({ sessions, streams: own, timers, random, log, host });
    }
    return sessions;
  }
}

/** Returns the names of the main thread and of `count` worker threads. */
export const threadNames = (count: number): readonly ThreadName[] =>
  [MAIN_THREAD, ...Array.from({ length: count }, (_, at) => `t${at + 1}`)] as ThreadName[];

const joinedBy = (sessions: PeerSessions): Joined => ({
  peers: () => sessions.status(),
  isConnected: () => true,
  isRefused: () => false,
  refused: () => sessions.refused(),
  mismatches: () => sessions.mismatches(),
  close: () => sessions.close(),
});

const unused = (): never => {
  throw new Error('the simulator does not implement this');
};
const NO_STREAMS = { hostId: () => '', socketFolder: unused, listen: unused, dial: unused };
