/**
 * The interface of a fault: a failure that can be injected into a cluster and reverted. Sweeps draw
 * faults at random, and fault plans name them. Each fault, or family of faults, has a file in this folder.
 */

import Type, { type TSchema } from 'typebox';
import type {
  ApplicationFault,
  FaultScope,
  NodeId,
  Random,
  ServiceFault,
  ThreadName,
  Toxic,
} from '../../contracts/index.ts';
import type { DriftingClock } from '../../host/index.ts';
import type { SimulatedDisk, SimulatedState } from '../environment/index.ts';

/**
 * The kind of target: the whole cluster, a node (`n-1`), a thread (`n-1/t1`) or one direction of a
 * link (`n-1>n-2`).
 */
export type TargetKind = 'cluster' | 'node' | 'thread' | 'link';

export type Attributes = Readonly<Record<string, number>>;

/** The operations that faults can perform on a running node. */
export interface BreakableNode {
  /**
   * Kills the process immediately. Here and below, `forMs` is the duration of the fault, which a node
   * on another machine must time itself.
   */
  readonly crash: (forMs?: number) => void;
  /** Shuts the node down gracefully. */
  readonly stop: (forMs?: number) => Promise<void>;
  /** Pauses all threads. Returns a function that resumes them. */
  readonly pause: (forMs?: number) => () => void;
  /** Limits the threads to a fraction of the CPU time. Returns a function that lifts the limit. */
  readonly starve: (share: number, forMs?: number) => () => void;
  /** Allocates memory in the process. Returns a function that frees it. */
  readonly fill: (mebibytes: number) => () => void;
  readonly killThread: (thread: ThreadName) => void;
  /** Makes the named system actor fail, or a random one. */
  readonly killActor: (actor: string | undefined) => void;
  readonly lifeOf: (thread: ThreadName) =>
    | {
        readonly isAlive: boolean;
        readonly hang: (forMs: number) => void;
        readonly wake: () => void;
      }
    | undefined;
  readonly sandboxHosts: (thread: ThreadName) => readonly { readonly kill: () => void }[];
}

/** The environment that faults act on, in a live or a simulated cluster. */
export interface FaultEnvironment {
  readonly network: {
    /** Adds a network toxic. Returns a function that removes it. */
    readonly add: (toxic: Toxic) => () => void;
    readonly setServerDown: (isDown: boolean) => void;
    /** Disconnects the node from the shared state. Returns a function that reconnects it. */
    readonly cutState: (node: NodeId) => () => void;
  };
  readonly nodeIds: readonly NodeId[];
  /** Returns the node if it is running. */
  readonly node: (id: NodeId) => BreakableNode | undefined;
  readonly clock: (id: NodeId) => Pick<DriftingClock, 'jump' | 'setRate'>;
  readonly disk: (id: NodeId) => { readonly faults: { isFull: boolean; stallMs: number } };
  /**
   * Applies a fault to the services that the node's skills call. Returns a function that removes
   * it.
   */
  readonly breakServices: (id: NodeId, fault: ServiceFault) => () => void;
  /** Applies a fault to an application's calls or replicas, on every node. Returns a function that removes it. */
  readonly breakApplication: (fault: Omit<ApplicationFault, 'id'>) => () => void;
  readonly random: Random;
  readonly later: (delayMs: number, what: () => void) => void;
  readonly restart: (id: NodeId) => void;
  /** Tells the checkers that a clock runs at this rate from now on. */
  readonly drift: (rate: number) => void;
  /** Tells the checkers that messages may be lost from now on. */
  readonly loss: (what: string) => void;
  /** Controls that exist only in a simulation. */
  readonly simulated?: SimulatedControls;
  /** Controls that exist only while a scenario supplies the application and its load. */
  readonly scenario?: ScenarioControls | undefined;
}

/** A fault of the events, signals and actor calls that the clients of a scenario send. */
export interface MessageFault extends Pick<ApplicationFault, 'scope' | 'share' | 'delayMs'> {
  readonly fault: 'duplicate-messages' | 'late-messages';
}

/** The operations that faults can perform on the clients and releases of a scenario. */
export interface ScenarioControls {
  /** Returns a function that removes the fault. */
  readonly breakMessages: (fault: MessageFault) => () => void;
  readonly release: (change: 'deploy' | 'roll-back', scope: FaultScope) => void;
  readonly surge: (clients: number, scope: FaultScope) => void;
}

export interface SimulatedControls {
  readonly state: Pick<
    SimulatedState,
    'faults' | 'cut' | 'stall' | 'loseQuorum' | 'crash' | 'onWrite'
  >;
  /** Whether the shared state is unreplicated and can therefore lose acknowledged writes. */
  readonly isStateForgetful: boolean;
  readonly disk: (id: NodeId) => SimulatedDisk;
  /** Replaces the disk of a node that is down with an empty one. */
  readonly wipe: (id: NodeId) => void;
  /** Tells the checkers that the shared state lost this many acknowledged writes. */
  readonly rolledBack: (writes: number) => void;
  /** Tells the checkers that data confirmed as durable may be lost or corrupted. */
  readonly damage: (id: NodeId, what: string) => void;
}

export interface Fault {
  readonly name: string;
  /** A one-line description without a full stop. */
  readonly title: string;
  readonly target: TargetKind;
  /** The fields that can limit the fault to a part of an application. Default: none. */
  readonly scopes?: readonly (keyof FaultScope)[];
  /** The schema of the fault's numeric attributes. Their names include units. */
  readonly attributes: TSchema;
  /** Draws random attributes for a sweep. */
  readonly draw: (random: Random) => Attributes;
  /** The range of durations in a sweep; undefined for an instantaneous fault. */
  readonly lastsMs?: readonly [min: number, max: number];
  /** The fault cannot be injected into a live cluster. */
  readonly isSimulatedOnly?: boolean;
  /** The fault acts on the clients or releases of a scenario. */
  readonly needsScenario?: boolean;
  /** The fault kills, stops, pauses or starves the node's whole process. */
  readonly isProcessFault?: boolean;
  /** The fault cuts the node off from everything that it needs to accept a run. */
  readonly isIsolating?: boolean;
  /** Default sweeps leave the fault out; it must be requested by name. */
  readonly isRare?: boolean;
  /**
   * While the named fault is active, this one is given the same target, because it exposes what the
   * other hides.
   */
  readonly follows?: string;
  /** The fault disconnects nodes, so messages may be lost if it outlasts `LIMITS.peerSilentMs`. */
  readonly cutsOff?: boolean;
  /**
   * Injects the fault for `forMs`. Returns a function that reverts it, or undefined if there is
   * nothing to revert.
   */
  readonly inject: (
    world: FaultEnvironment,
    target: Target,
    attributes: Attributes,
    forMs: number,
  ) => (() => void) | undefined;
}

/** Returns whether the target of a fault cannot carry an experiment's load. */
export const disablesNode = (fault: Fault | undefined): boolean =>
  fault?.isProcessFault === true || fault?.isIsolating === true;

/** A parsed target. Fields that do not apply to its kind are empty. */
export interface Target {
  readonly node: NodeId;
  readonly thread: ThreadName;
  readonly to: NodeId;
  /** The host that a service fault affects. Undefined means all hosts. */
  readonly service?: string | undefined;
  /** The system actor that `kill-actor` kills. Undefined means a random one. */
  readonly actor?: string | undefined;
  /** The part of an application that the fault touches. */
  readonly scope?: FaultScope | undefined;
}

export const between = (random: Random, min: number, max: number): number =>
  Math.round(min + random.next() * (max - min));
export const share = (random: Random, min: number, max: number): number =>
  Math.round((min + random.next() * (max - min)) * 1_000) / 1_000;

/** Parses a target. Returns undefined if the text is not a target of this kind. */
export function targetOf(kind: TargetKind, text: string): Target | undefined {
  const [first = '', rest = ''] = text.split(/[/>]/, 2);
  const node = first as NodeId;
  const none = { node: '' as NodeId, thread: '' as ThreadName, to: '' as NodeId };
  switch (kind) {
    case 'cluster':
      return text === 'cluster' ? none : undefined;
    case 'node':
      return /^n-[a-z0-9]+$/.test(text) ? { ...none, node } : undefined;
    case 'thread':
      return /^n-[a-z0-9]+\/[a-z0-9]+$/.test(text)
        ? { ...none, node, thread: rest as ThreadName }
        : undefined;
    case 'link':
      return /^n-[a-z0-9]+>n-[a-z0-9]+$/.test(text) && node !== rest
        ? { ...none, node, to: rest as NodeId }
        : undefined;
  }
}

/** Spread into the attributes of a fault that can spare some calls. */
export const SHARE_ATTRIBUTE = { share: Type.Optional(Type.Number({ minimum: 0, maximum: 1 })) };

/** Spread into a fault that has no attributes. */
export const NO_ATTRIBUTES = {
  attributes: Type.Object({}, { additionalProperties: false }),
  draw: () => ({}),
};
