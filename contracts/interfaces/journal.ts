/**
 * The interfaces of the journal, an append-only log of streams with gap-free sequences, and of its
 * key-value store.
 */
import type { Json, Result } from '../errors/outcome.ts';

/** The newest format of data directories and event bodies that this release knows. docs/reference/compatibility.md lists all formats. */
export const DATA_FORMAT = 6;

/** The oldest format that this release can write. It serves a cluster together with the releases of that format. */
export const OLDEST_WRITABLE_FORMAT = 5;

/**
 * The durability of a write: lost with the process, replicated to other nodes, or synced to disk.
 */
export type Durability = 'memory' | 'replicated' | 'fsynced';

/** An event to append to a journal. */
export interface JournalEvent {
  readonly type: string;
  readonly body: Json;
}

/** An event as it is stored in the journal. */
export interface RecordedEvent extends JournalEvent {
  /** The position in the whole journal, from 1. Only deleted events leave gaps. */
  readonly sequence: number;
  readonly stream: string;
  /** The position in the stream, from 1, without gaps. */
  readonly streamSequence: number;
  readonly atMs: number;
  /** The data format in which the body was written. Events from before formats were recorded have none. */
  readonly format?: number;
  /** The SHA-256, in hex, of the previous hash and this event's stored bytes. */
  readonly hash: string;
}

/** The position and durability of appended events. */
export interface AppendReceipt {
  readonly firstSequence: number;
  readonly lastStreamSequence: number;
  readonly durability: Durability;
}

/** A page of events from the whole journal. */
export interface JournalPage {
  readonly events: readonly RecordedEvent[];
  /** The last sequence that the page covers. */
  readonly sequence: number;
  /**
   * The hash at `sequence`. If there are no newer events, it is the hash at the requested sequence.
   */
  readonly hash: string;
}

/** An append-only log of events, grouped into streams. */
export interface Journal {
  /**
   * Appends the events atomically and in order. Resolves when they are as durable as the receipt
   * says. Concurrent appends share one commit. With `expectedStreamSequence` the stream must end at
   * that sequence (0 for a new stream). Fails with JOURNAL_CONFLICT, JOURNAL_UNAVAILABLE, or
   * ARGUMENT_INVALID for an oversized event or a bad stream name. `atMs` replaces the current time as
   * the timestamp of the events. With `startAfter`, a trimmable stream that is empty starts after that
   * sequence.
   */
  readonly append: (
    stream: string,
    events: readonly JournalEvent[],
    options?: {
      readonly expectedStreamSequence?: number;
      readonly atMs?: number;
      readonly startAfter?: number;
      /** Audit records that become durable with the events. It needs `carriesAudit`. */
      readonly audit?: readonly Json[];
    },
  ) => Promise<Result<AppendReceipt>>;
  /** Returns whether an append to a run's history takes audit records, as in a cluster. */
  readonly carriesAudit?: () => boolean;
  /**
   * Reads and verifies up to `limit` (default 1,000) events of a stream after `afterStreamSequence`
   * (default 0), or from the first event that a trim has left.
   */
  readonly read: (
    stream: string,
    options?: { readonly afterStreamSequence?: number; readonly limit?: number },
  ) => Promise<Result<readonly RecordedEvent[]>>;
  /**
   * Reads, in order, the events after `afterSequence` in streams whose names start with `prefix`,
   * or with one of `morePrefixes`. Views use it to follow the journal. It scans at most `limit`
   * events (default 10,000). A page
   * ends before a damaged event. The next call fails with JOURNAL_CORRUPT and that event's
   * sequence, from which a follower may continue. With `containing`, an event whose JSON
   * has none of these texts may be left out, which saves verifying and parsing it.
   */
  readonly follow: (
    prefix: string,
    afterSequence: number,
    limit?: number,
    morePrefixes?: readonly string[],
    containing?: readonly string[],
  ) => Promise<Result<JournalPage>>;
  /**
   * Deletes whole streams, whose names can then be reused. The hash chain continues across the gap.
   * A stream that is written in the same tick may be kept. Returns the remaining size of the
   * journal in bytes.
   */
  readonly forget: (streams: readonly string[]) => Promise<Result<{ readonly bytes: number }>>;
  /**
   * Deletes the events of a trimmable stream up to a stream sequence, but never its last one. The
   * others keep their sequences and hashes. A journal that a program supplies may lack it.
   */
  readonly trim?: (stream: TrimmableStream, upTo: number) => Promise<Result<void>>;
  /**
   * Verifies the whole hash chain, pausing every few milliseconds. Returns the last sequence, or
   * fails with JOURNAL_CORRUPT at the first bad event. With `older`, it may stop at the last event that
   * the journal had when it was opened.
   */
  readonly verify: (pauseMs?: number, scope?: 'all' | 'older') => Promise<Result<number>>;
  /** Waits for accepted appends, then closes. Later appends fail with JOURNAL_UNAVAILABLE. */
  readonly close: () => Promise<void>;
}

/** A stored value with its revision. */
export interface KeyValueEntry {
  readonly value: Json;
  /** Starts at 1 and grows with each write of the key. A delete does not reset it. */
  readonly revision: number;
}

/** The precondition and expiry of a write. */
export interface PutOptions {
  readonly expectedRevision?: number;
  readonly expiresInMs?: number;
  /** Identifies a compare-and-set, so that a durable store does not let its repeat conflict with it. */
  readonly writer?: string | undefined;
}

/** A key-value store with independent namespaces. */
export interface KeyValue {
  readonly get: (space: string, key: string) => Promise<Result<KeyValueEntry | undefined>>;
  /**
   * Writes a value. `expectedRevision` makes it a compare-and-set (0: the key must not exist). The
   * key expires after `expiresInMs`, if given. Sizes are bounded by LIMITS.kv*. Fails with
   * JOURNAL_CONFLICT, JOURNAL_UNAVAILABLE or ARGUMENT_INVALID.
   */
  readonly put: (
    space: string,
    key: string,
    value: Json,
    options?: PutOptions,
  ) => Promise<Result<{ readonly revision: number }>>;
  readonly delete: (space: string, key: string) => Promise<Result<boolean>>;
  /**
   * Lists the keys that start with `prefix` (default: all) in UTF-8 byte order. `limit` is 1 to
   * 1,000, default 100.
   */
  readonly list: (
    space: string,
    options?: { readonly prefix?: string; readonly limit?: number },
  ) => Promise<Result<readonly { readonly key: string; readonly value: Json }[]>>;
  /** Frees the space of expired keys. Otherwise they stay stored until their namespace is full. */
  readonly deleteExpired?: (() => Promise<Result<void>>) | undefined;
  /** @internal The stores of a node have this, and their proxies do not. */
  readonly spaces?: KeyValueSpaces | undefined;
  readonly close: () => Promise<void>;
}

/** The operations on whole namespaces of a key-value store. */
export interface KeyValueSpaces {
  /** Lists the namespaces `skill/TENANT/*`. A cluster does not know those that only an earlier release has written. */
  readonly ofTenant: (tenant: string) => Promise<Result<readonly string[]>>;
  /** Returns the size of the keys and values. */
  readonly bytesOf: (space: string) => Promise<Result<number>>;
  /** Deletes a namespace with its tombstones, and returns the number of its keys. */
  readonly erase: (space: string) => Promise<Result<number>>;
}

/** The journal stream that holds a node's audit log. */
export const AUDIT_STREAM = 'audit';

/** The journal stream of a node's approvals. */
export const APPROVAL_STREAM = 'approvals';

/** The streams whose oldest events may be deleted. In any other, a missing start is damage. */
const TRIMMABLE_STREAMS = [AUDIT_STREAM, 'approvals', 'node-log'] as const;

/** The name of a stream whose oldest events may be deleted. */
export type TrimmableStream = (typeof TRIMMABLE_STREAMS)[number];

/** Returns whether the oldest events of a stream may be deleted. */
export const isTrimmable = (stream: string): stream is TrimmableStream =>
  TRIMMABLE_STREAMS.includes(stream as TrimmableStream);

/** The type of the audit record that accounts for deleted ones. Its body is an `AuditTrim`. */
export const AUDIT_TRIMMED = 'audit.trimmed';

/** Describes consecutive audit records that retention has deleted. */
export type AuditTrim = {
  /** The node that wrote the records. It is missing for those of the log that holds this one. */
  readonly node?: string;
  readonly from: number;
  readonly upTo: number;
  /** The time and the chain hash of the last of them. Both are missing if a restore found them deleted. */
  readonly untilMs?: number;
  readonly hash?: string;
  /** The file of the audit archive that has them, and its SHA-256. */
  readonly file?: string;
  readonly sha256?: string;
};
