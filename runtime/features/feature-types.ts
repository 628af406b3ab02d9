/** Data that features return through a node's public methods and queries. */
import type { DocumentMetadata, NodeId } from '../../contracts/index.ts';

/** A signed statement of what a run did: a DSSE envelope, with a proof that it is in the node's log. */
export interface Receipt {
  readonly payloadType: 'application/vnd.in-toto+json';
  /** An in-toto statement, in base64. */
  readonly payload: string;
  readonly signatures: readonly { readonly keyid: string; readonly sig: string }[];
  /** The inclusion proof. A node without a data directory has no log, and gives none. */
  readonly proof?: string;
  /** The public keys of the other nodes that have cosigned the log. */
  readonly witnesses?: readonly string[];
  /** Why no node has cosigned the log although the cluster has others. */
  readonly lacks?: string;
}

/** Selects the run that a receipt covers. */
export interface ReceiptQuery {
  /** The run ID or the correlation ID. */
  readonly run: string;
  /** Restricts the receipt to one step. */
  readonly step?: string;
}

/** A fact to add to an agent's memory. */
export interface NewFact {
  readonly text: string;
  /** The subject of the fact. An earlier fact about the same subject is replaced. */
  readonly about?: string;
  /** The IDs of facts that are no longer true. */
  readonly replaces?: readonly string[];
  /** Every recall returns a pinned fact. Default: as before if the fact exists, otherwise false. */
  readonly pinned?: boolean;
  /** From 0 to 1. A more important fact ranks higher. Default: as before, otherwise 0.5. */
  readonly importance?: number;
  /** When the fact was stated, in milliseconds since the Unix epoch. Default: now. */
  readonly atMs?: number;
}

/** A fact in an agent's memory. */
export type Fact = {
  readonly id: string;
  readonly text: string;
  /** The subject of the fact. A newer fact about the same subject replaces it. */
  readonly about?: string;
  readonly atMs: number;
  /** The size of the fact in a prompt, without its date. */
  readonly tokens: number;
  readonly pinned?: boolean;
  readonly importance?: number;
};

/** A document in an index. */
export type IndexedDocument = {
  readonly id: string;
  /** The number of its passages. */
  readonly passages: number;
  /** When a passage of it was last stored. */
  readonly atMs: number;
  readonly metadata?: DocumentMetadata;
};

/** Selects the facts that are most relevant to a goal, or the newest when there is no goal. */
export interface RecallQuery {
  readonly goal?: string;
  /** Default: `hybrid`. `vector` and `keyword` rank by one search alone, and `conversation` suits the turns of a conversation. */
  readonly mode?: 'hybrid' | 'vector' | 'keyword' | 'conversation';
  readonly maxTokens?: number;
  readonly limit?: number;
  /** Keeps this agent's facts in the named memory backend from now on. Fails if it has facts in another one. */
  readonly backend?: string;
}

/** Recalled facts, and their text for a prompt. */
export type Recalled = {
  readonly text: string;
  readonly tokens: number;
  readonly facts: readonly Fact[];
  /** The facts that did not fit into `maxTokens`. */
  readonly leftOut: readonly Fact[];
};

/** A condition that needs an operator's attention. */
export interface Alert {
  /** Identifies the alert. It stays the same for as long as the condition lasts. */
  readonly name: string;
  readonly summary: string;
  /** The first step to take. */
  readonly advice: string;
  /** What the alert is about, if that is the work of one tenant. */
  readonly culprit?: AlertCulprit | undefined;
}

/** The work that an alert is about. It has the fields that apply. */
export interface AlertCulprit {
  readonly tenant: string;
  readonly workflow?: string;
  /** The state of the workflow's runs that the alert is about: `failed` or `waiting`. */
  readonly state?: string;
  readonly tool?: string;
  /** The kind of an actor, with the method or reminder, and the key of one affected actor. */
  readonly kind?: string;
  readonly method?: string;
  readonly key?: string;
  /** The `NAME@VERSION` of the code. */
  readonly version?: string;
}

/** An alert that is firing. */
export interface StandingAlert extends Alert {
  readonly node: NodeId;
  readonly sinceMs: number;
  /** Whether it has lasted long enough to be sent to the alert channel, if there is one. */
  readonly isTold: boolean;
}

/** The size of a backup. */
export interface BackedUp {
  readonly files: number;
  readonly bytes: number;
}
