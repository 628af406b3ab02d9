/** Facts about the runs of a cluster: what its logs hold, and what clients were told. */

/** A step in the life of a partition, for coverage marks. */
export type PartitionStep = 'snapshot' | 'trim' | 'takeover' | 'handover' | 'fencing' | 'restore';

export type PartitionFact =
  /** A partition's log took events of a run. `client` is set with the first, and names the request. */
  | {
      readonly kind: 'run logged';
      readonly node: string;
      readonly runId: string;
      /** The number of events that the writer believes to precede these. */
      readonly after: number;
      readonly types: readonly string[];
      readonly client: string | undefined;
    }
  /** The owner deleted a run from its partition. */
  | { readonly kind: 'run deleted'; readonly runId: string }
  /** The server lost acknowledged writes, and has only the first `left` events of the run. */
  | { readonly kind: 'run lost events'; readonly runId: string; readonly left: number }
  /** A log took a record from a node that did not write the last claim. */
  | { readonly kind: 'stale append'; readonly node: string; readonly partition: number }
  | { readonly kind: 'partition step'; readonly step: PartitionStep; readonly node: string }
  /** A node's lease appeared in the shared state, or disappeared from it. */
  | { readonly kind: 'node lease'; readonly node: string; readonly isHeld: boolean }
  /** The nodes that hold a partition, at a time when exactly one must. */
  | {
      readonly kind: 'partition owners';
      readonly partition: number;
      readonly nodes: readonly string[];
    }
  /** A client of `node` learned that its run has started. Requests with one key have one `client`. */
  | {
      readonly kind: 'run acknowledged';
      readonly client: string;
      readonly node: string;
      readonly runId: string;
      readonly correlationId: string;
      /** Whether another node started the run for this request. */
      readonly isForwarded: boolean;
    }
  /** A client received the outcome of a run. */
  | { readonly kind: 'outcome received'; readonly runId: string; readonly outcome: string }
  | { readonly kind: 'signal acknowledged'; readonly runId: string; readonly key: string }
  /** After healing, a node returned a run with this outcome and the keys of these signals. */
  | {
      readonly kind: 'run read';
      readonly node: string;
      readonly runId: string;
      readonly correlationId: string;
      readonly outcome: string;
      readonly signals: readonly string[];
    }
  | {
      readonly kind: 'run unreadable';
      readonly node: string;
      readonly runId: string;
      readonly reason: string;
    };
