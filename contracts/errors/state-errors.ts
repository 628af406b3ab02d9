/**
 * Errors of the journal, the shared state and leases. They are part of the table in
 * `error-table.ts`.
 */
import {
  badInput,
  denied,
  journal,
  missing,
  row,
  runError,
  undelivered,
  writeConflict,
} from './error-row.ts';

export const STATE_ERRORS = {
  JOURNAL_CORRUPT: journal<{ file: string; sequence: number; reason: string }>(
    (d) => `${d.file}: the journal is damaged at sequence ${d.sequence}: ${d.reason}`,
    'Events from that sequence onwards cannot be trusted. Start the node with `--recover-journal` to quarantine the damaged file and keep the earlier events. For a node of a running group, use `skein redeploy --recover-journal`.',
  ),
  JOURNAL_UNAVAILABLE: row(
    'journal',
    503,
    1,
    'retryable',
  )<{ reason: string }>(
    (d) => `the journal is not writable: ${d.reason}`,
    'Unless the message names another cause, check the free space and health of the disk that holds the data directory.',
  ),
  JOURNAL_REFUSED: runError<{ runId: string; reason: string }>(
    (d) => `the journal refused the events of ${d.runId}: ${d.reason}`,
    'The run is paused, and its history is intact. If the message names a size, cancel the run and pass less data. Otherwise report a bug.',
  ),
  DATA_TOO_NEW: badInput<{ file: string; format: number; known: number }>(
    (d) =>
      `${d.file} was written by a newer release of Skein: its format is ${d.format}, and this release reads formats up to ${d.known}`,
    'The data was not changed. Use the newer release, or restore a `skein backup` from before the upgrade.',
  ),
  CLUSTER_NOT_UPGRADED: badInput<{
    node: string;
    format: number;
    known: number;
    isUnfinalised?: true;
  }>(
    (d) =>
      d.isUnfinalised
        ? `the cluster writes data format ${d.format} until its upgrade is finalised, and the data directory of ${d.node} has format ${d.known}`
        : `node ${d.node} still runs a release of data format ${d.format} in this cluster, which is being upgraded to format ${d.known}`,
    'Upgrade or stop every node of the older release. If the cluster has a rolling upgrade in progress, then run `skein upgrade finalize`. See docs/guides/upgrading.md.',
  ),
  RUN_HISTORY_INCOMPLETE: runError<{ runId: string; format: number; lacks: string }>(
    (d) =>
      `run ${d.runId} was recorded in data format ${d.format}, which did not store its ${d.lacks}`,
    'Such a run can be inspected, but not resumed, retried, forked, replayed, exported or given a receipt. Check what it has done with `skein runs ID`, then start a new run.',
  ),
  JOURNAL_CONFLICT: writeConflict<{ stream: string; expected: number; current: number }>(
    (d) =>
      `write conflict on ${d.stream}: it is at sequence ${d.current}, but the writer expected ${d.expected}`,
    'Another writer changed it first. Read the current value and retry.',
  ),
  STATE_UNAVAILABLE: row(
    'journal',
    503,
    3,
    'retryable',
  )<{ operation: string; key: string; reason: string; mayHaveHappened: boolean }>(
    (d) =>
      `${d.operation} of ${d.key} failed: the cluster’s shared state is unavailable (${d.reason}); ${d.mayHaveHappened ? 'the write may or may not have happened' : 'nothing was written'}`,
    'Check that nats-server is running with JetStream enabled. If a stream is full, delete data that is no longer needed. Repeat an event, a webhook delivery or another request with the same ID or idempotency key, so that it takes effect only once. Only if a write to ctx.kv may have happened, read its key before you write it again.',
  ),
  STORE_UNAVAILABLE: row(
    'journal',
    503,
    1,
    'retryable',
  )<{ store: string; reason: string }>(
    (d) => `the blob store ${d.store} is unavailable: ${d.reason}`,
    'Make the store reachable again, and start the node with its address in --store. Runs continue without it, but publishing skills and reading older runs with large values may fail.',
  ),
  CONTENT_DAMAGED: journal<{ store: string; name: string; reason: string }>(
    (d) => `${d.name} in the blob store ${d.store} cannot be used: ${d.reason}`,
    'Check that --store is the store that the object was written to. If it is, restore the object named by `skein runs show` from a backup. If the object is a skill package, you can publish it again instead.',
  ),
  BACKUP_FAILED: row(
    'journal',
    503,
    1,
    'retryable',
  )<{ target: string; reason: string }>(
    (d) => `the backup to ${d.target} failed: ${d.reason}`,
    'The cluster was not changed, and the target holds no usable backup. Fix the cause and run the command again.',
  ),
  BACKUP_UNUSABLE: journal<{ source: string; reason: string }>(
    (d) => `the backup ${d.source} cannot be used: ${d.reason}`,
    'If the backup is incomplete or damaged, use another one. If it cannot be read, check the address, its credentials and the encryption key.',
  ),
  RESTORE_FAILED: journal<{ cluster: string; reason: string }>(
    (d) => `cluster ${d.cluster} was not restored: ${d.reason}`,
    'Stop all nodes of the cluster, fix the cause, and run the command again. Check that --nats names the right servers before you add --replace, which deletes the streams of this cluster that they have.',
  ),
  LEASE_HELD: writeConflict<{ key: string; reason: string }>(
    (d) => `the lease on ${d.key} cannot be acquired: ${d.reason}`,
    'Send the request to the current owner, or wait for its lease to expire.',
  ),
  LEASE_LOST: writeConflict<{ key: string; reason: string }>(
    (d) => `the lease on ${d.key} was lost: ${d.reason}`,
    'Stop acting on that key. Its new owner takes over.',
  ),
  TOKEN_STALE: writeConflict<{ resource: string; token: number; highest: number }>(
    (d) =>
      `${d.resource} rejected the stale fencing token ${d.token}: it has already seen token ${d.highest}`,
    'The writer is no longer the owner and must stop. The new owner repeats the write.',
  ),
  ACTOR_TYPE_NOT_FOUND: missing<{ kind: string }>(
    (d) => `no actor type ${d.kind} was found`,
    'Check the name, and that a node hosts the type. A trusted type that is not exposed is visible only to operators.',
  ),
  ACTOR_PAUSED: row(
    'delivery',
    409,
    1,
    'final',
  )<{ actor: string }>(
    (d) => `the actor ${d.actor} is paused, so the request was not processed`,
    '`skein actors show KIND KEY` shows who has paused it, and `skein actors resume KIND KEY` resumes it. Its reminders and durable messages wait until then.',
  ),
  CONNECTION_CLOSED: row(
    'delivery',
    409,
    1,
    'final',
  )<{ actor: string; reason: string }>(
    (d) => `the connection to ${d.actor} is closed: ${d.reason}`,
    'Open a new connection. If the error is retryable, the connection was lost, and `skein/client` does that by itself.',
  ),
  FAILING_WORK_NOT_FOUND: missing<{ actor: string; work: string }>(
    (d) => `the actor ${d.actor} has no failing ${d.work}`,
    'It may have succeeded or been discarded meanwhile. `skein actors failing KIND KEY` lists what is failing.',
  ),
  ACTOR_NOT_EXPOSED: denied<{ kind: string; hidden: string }>(
    (d) => `the program that hosts the actor type ${d.kind} does not expose ${d.hidden}`,
    'Change the option `expose` with which the program registers the type, on every node that hosts it. For example: `register(definition, { expose: true })`.',
  ),
  VIRTUAL_KIND_UNKNOWN: missing<{ kind: string }>(
    (d) => `the virtual actor type ${d.kind} is not registered on this node`,
    'Register the actor’s definition on this node first. Use `host: false` on a node that only sends messages to it.',
  ),
  VIRTUAL_UNREACHABLE: undelivered<{ actor: string; tries: number; reason: string }>(
    (d) => `virtual actor ${d.actor} could not be reached in ${d.tries} attempts: ${d.reason}`,
    'The message was not processed, so a retry is safe. If the actor’s node has just failed, use a longer timeout: its lease must expire first. If it persists, `skein status` shows whether NATS or a node is unavailable.',
  ),
  ACTOR_OVERLOADED: row(
    'delivery',
    429,
    1,
    'retryable',
  )<{ actor: string; ahead: number; waitMs: number }>(
    (d) =>
      `${d.actor} is overloaded: with ${d.ahead} messages ahead, this one needs at least ${d.waitMs} ms, more than is left of its timeout`,
    'The message was not processed, so a retry is safe. An actor handles one message at a time: send fewer, allow a longer timeout, or spread the work over several keys.',
  ),
  ACTOR_READ_ONLY: row(
    'actor',
    422,
    1,
    'final',
  )<{ actor: string; method: string; change: string }>(
    (d) => `${d.actor}.${d.method} is read-only, but tried to ${d.change}`,
    'Nothing was changed. Move the change to another method, or remove this one from `readOnly`. `sort` and `reverse` change a list in place; use `toSorted` and `toReversed`.',
  ),
  ACTOR_STORAGE_FULL: row(
    'actor',
    413,
    1,
    'final',
  )<{ actor: string; what: string; bytes: number; limit: number }>(
    (d) => `${d.what} of ${d.actor} would take ${d.bytes} bytes, over the limit of ${d.limit}`,
    'Delete entries that the actor no longer needs, write less in one turn, or spread the data over several keys.',
  ),
  EVENTS_EXPIRED: row(
    'actor',
    410,
    1,
    'final',
  )<{ actor: string; after: number; last: number }>(
    (d) =>
      d.after > d.last
        ? `the requested position has not expired, but is beyond the end of the events of ${d.actor}, whose next event will be number ${d.last + 1}`
        : `${d.actor} has no stored event that follows number ${d.after}; its latest is number ${d.last}`,
    'An actor keeps its last 10,000 events for 24 hours. Read its current state, and subscribe again from its latest event. Read the stream of a run without `from` to get the events that are kept.',
  ),
  VIRTUAL_MIGRATION_FAILED: row(
    'actor',
    422,
    1,
    'final',
  )<{ actor: string; from: number; to: number; reason: string }>(
    (d) =>
      `the state of ${d.actor} cannot be migrated from version ${d.from} to ${d.to}: ${d.reason}`,
    'The stored state is unchanged. Deploy a definition whose version is at least that of the state, with a working migration for each step, or replace the state with `skein actors set-state`.',
  ),
  VIRTUAL_STATE_INVALID: row(
    'actor',
    422,
    1,
    'final',
  )<{ actor: string; reason: string }>(
    (d) => `the state of virtual actor ${d.actor} cannot be used: ${d.reason}`,
    'The state of a virtual actor must be plain JSON data within the size limit; keep more in `ctx.storage`. If a newer version wrote it, add or publish that version on every node.',
  ),
} as const;
