/** What a virtual actor stores beside its state, and how others see it. */
import type { Json } from '../errors/outcome.ts';
import type { RecentTurn } from './turn-views.ts';

/** Selects entries of an actor's storage. Keys are ordered by their UTF-8 bytes. */
export interface StorageRange {
  /** Only keys that start with this. */
  readonly prefix?: string;
  /** The first key, inclusive. */
  readonly start?: string;
  /** The last key, exclusive. */
  readonly end?: string;
  /** The most entries to return, up to 10,000. Default 1,000. */
  readonly limit?: number;
  /** Returns the last entries of the range, in descending order. */
  readonly reverse?: boolean;
}

/**
 * The ordered key-value storage of one actor. A turn sees its own changes, which are committed with
 * its state or not at all. A key has 1 to 1,024 bytes, and a value is JSON of up to 2 MiB. Methods
 * throw a `SkeinException` with ARGUMENT_INVALID, ACTOR_STORAGE_FULL or, after the turn, LEASE_LOST.
 */
export interface VirtualStorage {
  readonly get: (key: string) => Json | undefined;
  readonly put: (key: string, value: unknown) => void;
  /** Returns whether the key existed. */
  readonly delete: (key: string) => boolean;
  readonly range: (range?: StorageRange) => [key: string, value: Json][];
}

/** An event that an actor has published. */
export interface ActorEvent {
  /** Counts the actor's events from 1, without gaps. */
  readonly sequence: number;
  readonly type: string;
  readonly payload: Json;
  /** When it was published, in milliseconds since the Unix epoch. */
  readonly atMs: number;
}

/** A page of an actor's events. */
export interface ActorEventPage {
  readonly events: readonly ActorEvent[];
  /** The sequence of the actor's latest event, or 0 if it has published none. */
  readonly last: number;
}

/** An actor in a list. */
export interface ActorListing {
  readonly key: string;
  /** The node that owns its partition. */
  readonly node: string;
  readonly isActive: boolean;
  /** The labels that a durable actor has derived from its state, if its code does. */
  readonly summary?: Readonly<Record<string, string>> | undefined;
}

/** What is stored for one actor. */
export interface ActorInspection extends ActorListing {
  /** Undefined if the actor has stored none. */
  readonly state?: Json;
  readonly stateVersion?: number;
  /** Set while an operator has paused the actor. */
  readonly paused?: { readonly atMs: number; readonly by: string };
  /** The first 1,000 reminders, by name. */
  readonly reminders: readonly {
    readonly name: string;
    readonly dueAtMs: number;
    readonly everyMs?: number;
    readonly payload?: Json;
    /** How often its current firing has failed. */
    readonly failures?: number;
    /** Why it has last failed. */
    readonly reason?: string;
    /** When its failed firing is retried. */
    readonly retryAtMs?: number;
  }[];
  /** The first 1,000 durable messages whose turn failed, and which are being retried. */
  readonly failedMessages: readonly {
    /** Selects it for a retry or a discard. A node of an earlier release does not report it. */
    readonly id?: string;
    readonly type: string;
    readonly payload?: Json;
    readonly failures: number;
    readonly retryAtMs: number;
    readonly reason: string;
  }[];
  /** The first 1,000 connections of clients, if it has any. */
  readonly connections?: readonly {
    readonly id: string;
    readonly identity?: Json | undefined;
    readonly connectedAtMs: number;
  }[];
  /** Set if it has more reminders, failed messages or connections than are listed. */
  readonly isTruncated?: true;
  /** The size of its storage and reminders. */
  readonly storageBytes: number;
  /** The sequence of its latest event, or 0. */
  readonly lastEvent: number;
  /** The messages in its mailbox. */
  readonly queued: number;
  /** The methods of the first 20 of them. A node of an earlier release does not report them. */
  readonly mailbox?: readonly string[];
  /** Its last 100 turns on its current node, oldest first. A node of an earlier release does not report them. */
  readonly recentTurns?: readonly RecentTurn[];
}

/** An actor type that some node hosts. */
export interface ActorTypeListing {
  readonly kind: string;
  /** The nodes that may host it. */
  readonly hosts: readonly string[];
}
