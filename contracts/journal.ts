/** The journal port: an append-only log in streams with gap-free sequences, and the key-value store beside it. */
import type { Json, Result } from './outcome.ts';

/** The format of the data directories and event bodies that this release writes. docs/upgrading.md lists all formats. */
export const DATA_FORMAT = 2;

/** How sure a write is: lost with the process, copied to peers, or on the disk. */
export type Durability = 'memory' | 'replicated' | 'fsynced';

/** What is written into a journal. */
export interface JournalEvent {
  readonly type: string;
  readonly body: Json;
}

/** An event as it stands in the journal. */
export interface RecordedEvent extends JournalEvent {
  /** Over the whole journal, from 1; only what was forgotten is missing. */
  readonly sequence: number;
  readonly stream: string;
  /** Within the stream, from 1, without gaps. */
  readonly streamSequence: number;
  readonly atMs: number;
  /** The data format in which the body was written. Events from before formats were recorded have none. */
  readonly format?: number;
  /** SHA-256, hex, over the hash before it and this event's canonical bytes. */
  readonly hash: string;
}

/** Where events stand in the journal, and how durable they are. */
export interface AppendReceipt {
  readonly firstSequence: number;
  readonly lastStreamSequence: number;
  readonly durability: Durability;
}

/** A part of the whole journal. */
export interface JournalPage {
  readonly events: readonly RecordedEvent[];
  /** How far it goes. */
  readonly sequence: number;
  /** Of what stands there; the one that was asked from when nothing follows. */
  readonly hash: string;
}

/** A log of events in streams. */
export interface Journal {
  /**
   * Appends all events or none, in order. Settles when they are as durable as the receipt says; concurrent appends share
   * one commit. `expectedStreamSequence` makes it a compare-and-set: the stream must end there (0 for a new stream).
   * Failures: JOURNAL_CONFLICT, JOURNAL_UNAVAILABLE, ARGUMENT_INVALID (an event over its size limit, a bad stream name).
   */
  readonly append: (
    stream: string,
    events: readonly JournalEvent[],
    options?: { readonly expectedStreamSequence?: number },
  ) => Promise<Result<AppendReceipt>>;
  /** Events of a stream after `afterStreamSequence` (default 0), at most `limit` (default 1,000). Verified as they are read. */
  readonly read: (
    stream: string,
    options?: { readonly afterStreamSequence?: number; readonly limit?: number },
  ) => Promise<Result<readonly RecordedEvent[]>>;
  /**
   * What was written after `afterSequence` of the whole journal, in order, of streams whose name starts with `prefix`: for views that keep
   * up with it. At most `limit` events (default 10,000) are looked at. Where one is damaged it ends before it; asked from there, it fails with
   * JOURNAL_CORRUPT and its sequence, from which a follower may go on.
   */
  readonly follow: (
    prefix: string,
    afterSequence: number,
    limit?: number,
  ) => Promise<Result<JournalPage>>;
  /**
   * Forgets whole streams: what they held is gone, and a new one may have the name. The chain goes on over the gap. One that is written to
   * in the same turn may stay. Success gives the bytes that the journal still holds.
   */
  readonly forget: (streams: readonly string[]) => Promise<Result<{ readonly bytes: number }>>;
  /** Walks the whole chain, with a pause after each few milliseconds of work. Success gives the sequence of the last event; failure is JOURNAL_CORRUPT with the first bad one. */
  readonly verify: (pauseMs?: number) => Promise<Result<number>>;
  /** Waits for what was accepted, then closes. Appends after it fail with JOURNAL_UNAVAILABLE. */
  readonly close: () => Promise<void>;
}

/** A stored value with its revision. */
export interface KeyValueEntry {
  readonly value: Json;
  /** From 1; grows with each write of the key, and goes on across a delete. */
  readonly revision: number;
}

/** On which terms a value is written. */
export interface PutOptions {
  readonly expectedRevision?: number;
  readonly expiresInMs?: number;
}

/** Values by key, in spaces that know nothing of each other. */
export interface KeyValue {
  readonly get: (space: string, key: string) => Promise<Result<KeyValueEntry | undefined>>;
  /**
   * Writes; `expectedRevision` makes it a compare-and-set (0: the key must not exist). After `expiresInMs` the key does not exist any more;
   * without it, it stays. Bounds: see LIMITS.kv*. Failures: JOURNAL_CONFLICT, JOURNAL_UNAVAILABLE, ARGUMENT_INVALID.
   */
  readonly put: (
    space: string,
    key: string,
    value: Json,
    options?: PutOptions,
  ) => Promise<Result<{ readonly revision: number }>>;
  readonly delete: (space: string, key: string) => Promise<Result<boolean>>;
  /** Keys that start with `prefix` (default: all) in the order of their UTF-8 bytes; `limit` 1 to 1,000, default 100. */
  readonly list: (
    space: string,
    options?: { readonly prefix?: string; readonly limit?: number },
  ) => Promise<Result<readonly { readonly key: string; readonly value: Json }[]>>;
  readonly close: () => Promise<void>;
}

/** The stream of a node's journal that is its audit log. */
export const AUDIT_STREAM = 'audit';
