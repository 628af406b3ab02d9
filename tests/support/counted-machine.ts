/**
 * The real node on simulated time, threads, sandbox hosts and disk, with counters on each. Its
 * policy, audit log and tracing are on. The counts depend on neither the machine nor its load.
 */
import { httpClientOf, processesOf } from '../../actors/index.ts';
import {
  openSimulatedJournal,
  portsOf,
  SimulatedDisk,
  SimulatedLife,
  type SimulatedProcess,
  type SimulatedSkill,
  type SimulatedTime,
  seededRandom,
  simulatedHost,
  simulatedKey,
  simulatedProcesses,
  simulatedThreads,
} from '../../chaos/environment/index.ts';
// This import provides the modules of the actors that simulated threads spawn.
import '../../chaos/simulator/node-process.ts';
import { type FramePort, type Journal, success, valueIn } from '../../contracts/index.ts';
import type { ThreadStart } from '../../host/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { type NodePorts, realNode } from '../../runtime/node-ports.ts';
import type { SkillRegistry } from '../../skills/index.ts';
import { memoryKeyValue } from '../../store/index.ts';
import { runWorkerThread } from '../../supervisor/index.ts';
import { NO_TRACING, silentLog } from '../../telemetry/index.ts';

const unused = (): never => {
  throw new Error('a counted node has no network');
};
const NO_HTTP = { resolve: unused, send: unused };

export class CountedMachine {
  readonly #time: SimulatedTime;
  readonly #skills: ReadonlyMap<string, SimulatedSkill>;
  readonly #life = new SimulatedLife();
  readonly #random = seededRandom(1);
  readonly #disk = new SimulatedDisk();
  readonly #systems: ActorSystem[] = [];
  readonly #counts = {
    journalAppends: 0,
    journalEvents: 0,
    threadFrames: 0,
    threadBytes: 0,
    sandboxWrites: 0,
    sandboxBytes: 0,
  };

  /** `skills` stands in for the code in the sandbox, by its source text. */
  constructor(time: SimulatedTime, skills: ReadonlyMap<string, SimulatedSkill>) {
    this.#time = time;
    this.#skills = skills;
  }

  /** Returns the totals since the start. */
  counts(): Readonly<Record<string, number>> {
    return {
      actorMessages: this.#systems.reduce((sum, system) => sum + system.counts().delivered, 0),
      journalCommits: this.#disk.counts.commits,
      journalBytes: this.#disk.bytes,
      ...this.#counts,
    };
  }

  /** The caller opens the registry, because reading its files takes real time. */
  ports(registry: SkillRegistry): NodePorts {
    const [time, life] = [this.#time, this.#life];
    const threads = simulatedThreads({
      time,
      life,
      random: this.#random.fork('threads'),
      main: (start) => this.#runWorker(start),
      hopMsMax: 0.1,
      streams: { hostId: () => '', socketFolder: unused, listen: unused, dial: unused },
    });
    return {
      ...portsOf(life, time, this.#random.fork('main')),
      openKey: () => success({ key: simulatedKey('n-1'), seed: Buffer.alloc(32, 1), life: 1 }),
      openStores: () => this.#openStores(),
      openRegistry: async () => success(registry),
      openCluster: unused,
      threads: () => threads,
      http: NO_HTTP,
      createLog: () => silentLog(time.clock),
      startTracing: realNode.startTracing,
      equip: (system) => this.#equip(system),
    };
  }

  async #openStores(): ReturnType<NodePorts['openStores']> {
    const { clock, timers } = this.#time;
    const { journal } = valueIn(await openSimulatedJournal({ disk: this.#disk, clock, timers }));
    const append: Journal['append'] = (stream, events, options) => {
      this.#counts.journalAppends++;
      this.#counts.journalEvents += events.length;
      return journal.append(stream, events, options);
    };
    return success({
      journal: { ...journal, append },
      keyValue: memoryKeyValue(clock),
      journalProblem: () => undefined,
      recovered: [],
    });
  }

  #runWorker(start: ThreadStart): Promise<void> {
    const onPeer: ThreadStart['onPeer'] = (receive) =>
      start.onPeer((peer, port) => receive(peer, this.#countedPort(port)));
    return runWorkerThread(
      { ...start, onPeer },
      {
        log: silentLog(this.#time.clock),
        // The simulated threads share the main thread's tracer.
        tracing: NO_TRACING,
        join: async (system) => void this.#equip(system),
      },
    );
  }

  #countedPort(port: FramePort): FramePort {
    const counted =
      (pass: (frame: Uint8Array) => void) =>
      (frame: Uint8Array): void => {
        this.#counts.threadFrames++;
        this.#counts.threadBytes += frame.byteLength;
        pass(frame);
      };
    return {
      ...port,
      post: counted(port.post),
      onFrame: (receive) => port.onFrame(counted(receive)),
    };
  }

  #equip(system: ActorSystem): void {
    this.#systems.push(system);
    const random = this.#random.fork(`hosts/${system.thread}`);
    const main = (host: SimulatedProcess): void => this.#runHost(host);
    processesOf(system, simulatedProcesses({ time: this.#time, random, owner: this.#life, main }));
    httpClientOf(system, NO_HTTP);
  }

  #runHost(host: SimulatedProcess): void {
    const counted =
      (pass: (bytes: Uint8Array) => void) =>
      (bytes: Uint8Array): void => {
        this.#counts.sandboxWrites++;
        this.#counts.sandboxBytes += bytes.byteLength;
        pass(bytes);
      };
    simulatedHost(this.#skills)({
      ...host,
      write: counted(host.write),
      onData: (receive) => host.onData(counted(receive)),
    });
  }
}
