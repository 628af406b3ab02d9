/** Facts are the history of a simulation: workloads emit them, and checkers and coverage marks observe them. */
import type { ClusterFact } from './cluster-facts.ts';
import type { DelegationFact } from './delegation-facts.ts';
import type { PartitionFact } from './partition-facts.ts';
import type { VirtualFact } from './virtual-actor-facts.ts';

/**
 * An event in the history of the workload. The values of `stream`, `ask` and `watch` are unique
 * within a simulation.
 * Kinds and values are hashed into the simulation's digest.
 */
export type Fact =
  | ClusterFact
  | DelegationFact
  | PartitionFact
  | VirtualFact
  | {
      readonly kind: 'sent';
      readonly stream: string;
      readonly id: number;
      readonly isAccepted: boolean;
    }
  | { readonly kind: 'received'; readonly stream: string; readonly id: number }
  | {
      readonly kind: 'asked';
      readonly ask: string;
      readonly timeoutMs: number;
      /** The ask stays within one thread, so it must never be handled after its deadline. */
      readonly isLocal: boolean;
    }
  | { readonly kind: 'ran'; readonly ask: string }
  | {
      readonly kind: 'settled';
      readonly ask: string;
      readonly result: 'answered' | 'not-delivered' | 'unknown';
      readonly code: string | undefined;
      /** The reply has the expected value. */
      readonly isRight: boolean;
    }
  | { readonly kind: 'dead letter'; readonly type: string }
  | { readonly kind: 'ended'; readonly actor: string }
  | { readonly kind: 'watched'; readonly watch: string; readonly actor: string }
  | { readonly kind: 'terminated'; readonly watch: string }
  /**
   * `node` names an incarnation: `n-1#2` is the second of `n-1`. The names of its runs start with
   * it.
   */
  | { readonly kind: 'node began'; readonly node: string }
  | { readonly kind: 'node ended'; readonly node: string }
  | { readonly kind: 'run began'; readonly run: string }
  | {
      readonly kind: 'run ended';
      readonly run: string;
      readonly runId: string;
      readonly code: string | undefined;
      readonly isRight: boolean;
    }
  /** A node took over the runs of a failed node. */
  | { readonly kind: 'runs adopted'; readonly node: string }
  /** An at-most-once effect was performed. */
  | { readonly kind: 'effect'; readonly key: string }
  | {
      readonly kind: 'journaled';
      readonly node: string;
      readonly sequence: number;
      readonly stream: string;
      readonly type: string;
      /** The error code, if the event records a failure. */
      readonly code: string | undefined;
      readonly streamSequence: number;
      readonly digest: string;
    }
  | {
      readonly kind: 'journal opened';
      readonly node: string;
      /** The sequence number of the first event lost to damage. */
      readonly damagedAt: number | undefined;
    }
  | {
      readonly kind: 'journal found';
      readonly node: string;
      readonly sequence: number;
      readonly stream: string;
      readonly streamSequence: number;
      readonly type: string;
      readonly digest: string;
    }
  /** A full read of the journal starts. A `journal found` fact follows for each event. */
  | { readonly kind: 'journal reading'; readonly node: string }
  /** The full read has finished. `deleted` counts the tombstones of deleted events on the disk. */
  | { readonly kind: 'journal read'; readonly node: string; readonly deleted?: number }
  /** The node is deleting the events that a stream has so far. */
  | { readonly kind: 'journal forgetting'; readonly node: string; readonly stream: string }
  /** The journal could not take an append. */
  | { readonly kind: 'journal refused'; readonly node: string; readonly stream: string }
  /** The node lost its disk to a fault, or was given an empty one after healing. */
  | { readonly kind: 'disk wiped' | 'disk replaced'; readonly node: string }
  | {
      readonly kind: 'journal unreadable';
      readonly node: string;
      /** The unreadable stream. If it is absent, `sequence` identifies the event. */
      readonly stream?: string;
      readonly sequence?: number;
      readonly reason: string;
    }
  | { readonly kind: 'disk damage'; readonly node: string; readonly what: string }
  | {
      readonly kind: 'group began';
      readonly group: string;
      readonly scope: string;
      readonly children: number;
    }
  | { readonly kind: 'group gave up'; readonly group: string }
  | { readonly kind: 'child started'; readonly group: string; readonly place: number }
  | { readonly kind: 'child failed'; readonly group: string; readonly place: number }
  /** A packet took longer to arrive than any before it. */
  | { readonly kind: 'transit'; readonly ms: number }
  /** A thread of the node is hung. The fact is repeated for as long as that lasts. */
  | { readonly kind: 'hung'; readonly node: string }
  /** From now on a machine's clocks run at this rate. */
  | { readonly kind: 'clock drift'; readonly rate: number }
  /** Something was killed or permanently disconnected, so messages may be lost from now on. */
  | { readonly kind: 'loss'; readonly what: string };

/** For `n-1#2/t1`, `nodeOf` returns `n-1` and `incarnationOf` returns `n-1#2`. */
export const nodeOf = (name: string): string => name.split('#', 1)[0] as string;
export const incarnationOf = (name: string): string => name.split('/', 1)[0] as string;

/** Formats a fact for the event log: its kind, then its other values. */
export function describeFact(fact: Fact): string {
  let text: string = fact.kind;
  for (const name in fact) if (name !== 'kind') text += ` ${fact[name as keyof Fact] ?? ''}`;
  return text;
}
