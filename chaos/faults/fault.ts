/**
 * What a fault is: one thing that can be done to a cluster, and undone. The same faults are drawn by chance in a sweep and written
 * down in a fault plan; each has a file of its own in `faults/`.
 */

import Type, { type TSchema } from 'typebox';
import type { NodeId, Random, ServiceFault, ThreadName, Toxic } from '../../contracts/index.ts';
import type { DriftingClock } from '../../host/index.ts';
import type { SimulatedDisk } from '../environment/index.ts';
import type { SimulatedNetwork } from '../simulator/simulated-network.ts';

/** What a fault is done to: everything, `n-1`, `n-1/t1`, or the direction `n-1>n-2`. */
export type TargetKind = 'cluster' | 'node' | 'thread' | 'link';

export type Attributes = Readonly<Record<string, number>>;

/** A node that is alive, as whoever wants to break it has it. */
export interface BreakableNode {
  /** Its process is gone in the middle of whatever it did. */
  readonly crash: () => void;
  /** Settles when it has ended in order. */
  readonly stop: () => Promise<void>;
  /** All of its threads stand still. @returns what lets them go on */
  readonly pause: () => () => void;
  /** Its threads run for a share of the time alone. @returns what ends that */
  readonly starve: (share: number) => () => void;
  /** Takes memory of its process. @returns what gives it back */
  readonly fill: (mebibytes: number) => () => void;
  readonly killThread: (thread: ThreadName) => void;
  /** Makes one of its system actors fail; without a name, a random one. */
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

/** What a fault can reach, in a cluster that runs as in a simulated one. */
export interface FaultWorld {
  readonly network: {
    /** @returns what takes it away again */
    readonly add: (toxic: Toxic) => () => void;
    readonly setServerDown: (isDown: boolean) => void;
    /** The node does not reach the shared state. @returns what ends it */
    readonly cutState: (node: NodeId) => () => void;
  };
  readonly nodeIds: readonly NodeId[];
  /** The node while it is alive. */
  readonly node: (id: NodeId) => BreakableNode | undefined;
  readonly clock: (id: NodeId) => Pick<DriftingClock, 'jump' | 'setRate'>;
  readonly disk: (id: NodeId) => { readonly faults: { isFull: boolean; stallMs: number } };
  /** Something is wrong with the services that skills of the node call. @returns what takes it away again */
  readonly breakServices: (id: NodeId, fault: ServiceFault) => () => void;
  readonly random: Random;
  readonly later: (delayMs: number, what: () => void) => void;
  readonly restart: (id: NodeId) => void;
  /** Says that clocks may be wrong by so much from here on. */
  readonly drift: (rate: number) => void;
  /** Says that messages may be lost from here on. */
  readonly loss: (what: string) => void;
  /** What only a machine has that can be taken apart. */
  readonly simulated?: SimulatedParts;
}

export interface SimulatedParts {
  readonly state: SimulatedNetwork['state'];
  /** Whether the shared state may lose what it acknowledged: it is not replicated. */
  readonly isStateForgetful: boolean;
  readonly disk: (id: NodeId) => SimulatedDisk;
  /** Says that the shared state lost so many writes that it had acknowledged. */
  readonly rolledBack: (writes: number) => void;
  /** Says that what was confirmed as durable may be gone, or no longer be what it was. */
  readonly damage: (id: NodeId, what: string) => void;
}

export interface Fault {
  readonly name: string;
  /** What it does, in a sentence without a full stop. */
  readonly title: string;
  readonly target: TargetKind;
  /** Numbers with units in their names; the schema says their bounds. */
  readonly attributes: TSchema;
  /** Attributes as a sweep draws them. */
  readonly draw: (random: Random) => Attributes;
  /** How long a sweep lets it last, ms; undefined for what happens at once. */
  readonly lastsMs?: readonly [min: number, max: number];
  /** No real machine does that when it is asked to. */
  readonly isSimulatedOnly?: boolean;
  /** Left out of sweeps: it is there to be asked for. */
  readonly isRare?: boolean;
  /** Drawn while that fault is at work it hits the same target: what one of them hides the other brings to light. */
  readonly follows?: string;
  /**
   * Who has never met a peer gives it up after LIMITS.peerConnectMs, with what was to be said to it and without dead letters: a sweep
   * lets such a fault begin when all have met.
   */
  readonly cutsOff?: boolean;
  /** For `forMs`. @returns what undoes it, or undefined when nothing is left to undo */
  readonly inject: (
    world: FaultWorld,
    target: Target,
    attributes: Attributes,
    forMs: number,
  ) => (() => void) | undefined;
}

/** A target taken apart. What a fault does not aim at is empty. */
export interface Target {
  readonly node: NodeId;
  readonly thread: ThreadName;
  readonly to: NodeId;
  /** Undefined: all. */
  readonly service?: string | undefined;
  /** The system actor that `kill-actor` kills. Undefined: a random one. */
  readonly actor?: string | undefined;
}

export const between = (random: Random, min: number, max: number): number =>
  Math.round(min + random.next() * (max - min));
export const share = (random: Random, min: number, max: number): number =>
  Math.round((min + random.next() * (max - min)) * 1_000) / 1_000;

/** @returns undefined for a text that is no target of the kind */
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

/** Of a fault that has none. */
export const NO_ATTRIBUTES = {
  attributes: Type.Object({}, { additionalProperties: false }),
  draw: () => ({}),
};
