/**
 * What every scenario runs on, an application's or a drill's: virtual time with its driver, a fleet whose nodes
 * execute a program, the faults that act on it, and a timeline.
 */
import { seededRandom } from '../../../../chaos/environment/index.ts';
import {
  type FaultEnvironment,
  type FaultEvent,
  type FaultRunner,
  Fleet,
  type NodeProcess,
  runSchedule,
  type ScenarioControls,
} from '../../../../chaos/index.ts';
import type { Log, NodeId, Random } from '../../../../contracts/index.ts';
import { Timeline } from '../timeline.ts';
import { boot, type ClusterParts } from './cluster.ts';
import { Driver } from './driver.ts';
import { OwnCode } from './own-code.ts';

export interface SimulationParts extends ClusterParts {
  readonly seed: number;
  readonly nodes: number;
  /** The timeline also has the log lines of the nodes. */
  readonly showsLogs: boolean;
  readonly onReady: (node: NodeProcess) => void;
  /** Called when a node has exited by itself, before it is restarted. */
  readonly onEnd?: (node: NodeProcess, reason: string) => void;
  /** Returns false while the driver must not skip time. */
  readonly maySkip?: () => boolean;
  /** Called when the scenario's own code has tried something that a simulation cannot repeat. */
  readonly onRefused: (what: string) => void;
}

export interface InjectOptions {
  /** What the faults of clients and releases act on. */
  readonly scenario?: ScenarioControls;
  /** Called before each fault, which is left out unless it returns true. */
  readonly admits?: (event: FaultEvent) => boolean;
}

/** One execution of a seed. It starts no node by itself, and must be used inside `exclusively`. */
export class Simulation implements Disposable {
  readonly random: Random;
  readonly own: OwnCode;
  readonly nodeIds: readonly NodeId[];
  readonly fleet: Fleet<NodeProcess>;
  readonly driver: Driver;
  readonly timeline: Timeline;
  /** The wall-clock time at which the timeline starts. Until it is set, everything happens at 0. */
  zeroMs: number | undefined;
  readonly #environment: FaultEnvironment;

  constructor(parts: SimulationParts) {
    const { seed, nodes, threads, showsLogs, onReady, onEnd, onRefused } = parts;
    this.random = seededRandom(seed);
    this.own = new OwnCode(this.random.fork('own'), onRefused);
    const { time } = this.own;
    this.timeline = new Timeline(() => time.clock.wallMs() - (this.zeroMs ?? time.clock.wallMs()));
    this.nodeIds = Array.from({ length: nodes }, (_, at) => `n-${at + 1}` as NodeId);
    this.fleet = new Fleet({
      time,
      random: this.random,
      nodeIds: this.nodeIds,
      threads,
      hasDirectLinks: false,
      isStateForgetful: false,
      create: (machine) => boot(machine, parts, this.#logOf(machine.id, showsLogs)),
      onReady,
      ...(onEnd && { onEnd }),
    });
    this.driver = new Driver(this.own, this.fleet, parts.maySkip);
    this.#environment = {
      ...this.fleet.environment(),
      later: (delayMs, what) => void time.afterElapsed(delayMs, what),
    };
  }

  /** Injects faults at their times, which count from now, and shows them in the timeline. */
  inject(events: readonly FaultEvent[], { scenario, admits }: InjectOptions = {}): FaultRunner {
    const environment = { ...this.#environment, ...(scenario && { scenario }) };
    const note = (what: string): void => void this.timeline.add('fault', withoutPlace(what));
    return runSchedule(events, environment, note, admits);
  }

  [Symbol.dispose](): void {
    for (const node of this.fleet.living()) node.crash();
  }

  #logOf(node: NodeId, isShown: boolean): Log {
    const write: Log['info'] = (message, fields) =>
      void (isShown && this.timeline.aside(node, `${message} ${JSON.stringify(fields ?? {})}`));
    return { debug: () => undefined, info: write, warn: write, error: write };
  }
}

/** The timeline has the time already, and the faults of an application have no target but their scope. */
const withoutPlace = (note: string): string =>
  note.replace(/ at \d+ ms| of cluster|(?<=: )cluster, |: cluster$/g, '');
