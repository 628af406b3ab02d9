/** The machines and the network of a simulation. It starts and restarts their nodes, and lets faults act on them. */
import type { ApplicationFault, NodeId, Random, ServiceFault } from '../../contracts/index.ts';
import { DriftingClock } from '../../host/index.ts';
import { memoryKeyValue, memoryObjects } from '../../store/index.ts';
import {
  SimulatedActorFile,
  type SimulatedBus,
  SimulatedDisk,
  type SimulatedState,
  type SimulatedStreams,
  type SimulatedTime,
  simulatedBus,
  simulatedState,
  simulatedStreams,
} from '../environment/index.ts';
import type { FaultEnvironment, SimulatedControls } from '../faults/fault.ts';
import type { Machine, NodeProcess } from './node-process.ts';
import { type SimulatedNetwork, simulatedNetwork } from './simulated-network.ts';

export interface FleetOptions<Node extends NodeProcess> {
  readonly time: SimulatedTime;
  readonly random: Random;
  readonly nodeIds: readonly NodeId[];
  /** Worker threads per node. */
  readonly threads: number;
  readonly hasDirectLinks: boolean;
  /** Whether the shared state is unreplicated and can therefore lose acknowledged writes. */
  readonly isStateForgetful: boolean;
  /** Creates and boots one incarnation of a node. */
  readonly create: (machine: Machine) => Node;
  readonly onReady?: (node: Node) => void;
  /** Called when a node has exited by itself. It is restarted, as by a group's supervisor. */
  readonly onEnd?: (node: Node, reason: string) => void;
}

/** Learns what faults have done that a checker must allow for. */
export type FaultObserver = Pick<FaultEnvironment, 'drift' | 'loss'> &
  Pick<SimulatedControls, 'rolledBack' | 'damage'> & { readonly wiped: (id: NodeId) => void };

interface Hardware extends Pick<Machine, 'clock' | 'disk'> {
  files: Pick<Machine, 'keyValue' | 'actorFile'>;
  readonly brokenServices: Set<ServiceFault>;
  incarnations: number;
}

const RESTART_MS = 1_000;
const ignore = (): void => undefined;
const NO_OBSERVER: FaultObserver = {
  drift: ignore,
  loss: ignore,
  rolledBack: ignore,
  damage: ignore,
  wiped: ignore,
};

/** The nodes of one simulation. */
export class Fleet<Node extends NodeProcess> {
  /** The latest incarnation of each node, which may have ended. */
  readonly nodes = new Map<NodeId, Node>();
  /** Every fault of the application that has been injected, by its ID. */
  readonly injected: ApplicationFault[] = [];
  readonly bus: SimulatedBus;
  readonly streams: SimulatedStreams;
  readonly state: SimulatedState;
  readonly network: SimulatedNetwork;
  readonly #options: FleetOptions<Node>;
  readonly #objects = memoryObjects();
  readonly #hardware: ReadonlyMap<NodeId, Hardware>;
  readonly #applicationFaults = new Set<ApplicationFault>();

  constructor(options: FleetOptions<Node>) {
    const { time, random, nodeIds, isStateForgetful } = options;
    this.#options = options;
    this.bus = simulatedBus(time, random.fork('bus'));
    this.streams = simulatedStreams(time, random.fork('streams'));
    this.state = simulatedState(time, random.fork('state'));
    const { bus, streams, state } = this;
    this.network = simulatedNetwork({ bus, streams, state, isStateForgetful, nodeIds });
    this.#hardware = new Map(
      nodeIds.map((id) => [
        id,
        {
          clock: new DriftingClock(time.clock),
          disk: new SimulatedDisk(),
          files: this.#emptyFiles(),
          brokenServices: new Set(),
          incarnations: 0,
        },
      ]),
    );
  }

  /** Returns the nodes whose processes exist. */
  living(): readonly Node[] {
    return [...this.nodes.values()].filter(({ isAlive }) => isAlive);
  }

  diskOf(id: NodeId): SimulatedDisk {
    return this.#of(id).disk;
  }

  /** Starts the next incarnation of a node. */
  start(id: NodeId): Node {
    const { time, random, threads, hasDirectLinks, create, onReady } = this.#options;
    const hardware = this.#of(id);
    const node = create({
      id,
      incarnation: ++hardware.incarnations,
      time,
      random,
      bus: this.bus,
      streams: hasDirectLinks ? this.streams : undefined,
      state: this.state,
      objects: this.#objects,
      threads,
      clock: hardware.clock,
      disk: hardware.disk,
      ...hardware.files,
      brokenServices: hardware.brokenServices,
      onReady: () => {
        this.#sendFaults(node);
        onReady?.(node);
      },
      onEnd: (reason) => this.#restartLater(node, reason),
    });
    this.nodes.set(id, node);
    return node;
  }

  /** Returns what faults act on. */
  environment(observer: FaultObserver = NO_OBSERVER): FaultEnvironment {
    const { time, random, nodeIds } = this.#options;
    const { network } = this;
    return {
      network: {
        add: network.add,
        setServerDown: network.setServerDown,
        cutState: (id) => network.state.cut(id),
      },
      nodeIds,
      node: (id) => {
        const node = this.nodes.get(id);
        return node?.isAlive ? node : undefined;
      },
      clock: (id) => this.#of(id).clock,
      disk: (id) => this.diskOf(id),
      random: random.fork('faults'),
      later: (delayMs, what) => void time.timers.after(delayMs, what),
      restart: (id) => this.#startIfDown(id),
      drift: observer.drift,
      loss: observer.loss,
      breakServices: (id, fault) => {
        const { brokenServices } = this.#of(id);
        brokenServices.add(fault);
        return () => void brokenServices.delete(fault);
      },
      breakApplication: (fault) => this.#breakApplication({ ...fault, id: this.injected.length }),
      simulated: {
        state: network.state,
        isStateForgetful: network.isStateForgetful,
        disk: (id) => this.diskOf(id),
        wipe: (id) => {
          this.diskOf(id).wipe();
          this.#of(id).files = this.#emptyFiles();
          observer.wiped(id);
        },
        rolledBack: observer.rolledBack,
        damage: observer.damage,
      },
    };
  }

  #emptyFiles(): Hardware['files'] {
    return {
      keyValue: memoryKeyValue(this.#options.time.clock),
      actorFile: new SimulatedActorFile(),
    };
  }

  #breakApplication(fault: ApplicationFault): () => void {
    const sendAll = (): void => {
      for (const node of this.living()) this.#sendFaults(node);
    };
    this.injected.push(fault);
    this.#applicationFaults.add(fault);
    sendAll();
    return () => {
      this.#applicationFaults.delete(fault);
      sendAll();
    };
  }

  #sendFaults({ node, life }: Node): void {
    life.act(() => node?.faults.application?.set([...this.#applicationFaults]));
  }

  #restartLater(node: Node, reason: string): void {
    const { time, onEnd } = this.#options;
    onEnd?.(node, reason);
    node.crash();
    time.timers.after(RESTART_MS, () => this.#startIfDown(node.id));
  }

  #startIfDown(id: NodeId): void {
    if (!this.nodes.get(id)?.isAlive) this.start(id);
  }

  #of(id: NodeId): Hardware {
    return this.#hardware.get(id) as Hardware;
  }
}
