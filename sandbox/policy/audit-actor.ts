/** A node's audit log: one durable, hash-chained stream, written in arrival order. */

import {
  AUDIT_STREAM,
  describeExit,
  type Journal,
  type JournalEvent,
  type Json,
  type Replication,
  success,
} from '../../contracts/index.ts';
import { type ActorContext, defineActor } from '../../kernel/index.ts';
import type { AuditBatch } from './audit-window.ts';
import { withHashedKeys } from './hashed-keys.ts';
import { storableAuditEvent } from './storable-event.ts';

export interface AuditArgs {
  readonly journal: Journal;
  /** Undefined outside a cluster. */
  readonly replication?: Replication | undefined;
  /** Returns whether a tenant's records have hashes in place of its keys. */
  readonly hashesKeysOf?: ((tenant: string) => boolean) | undefined;
  /** Counts denials. One record can represent several. */
  readonly onDenied: (count: number, code: string) => void;
  /** Reports whether each write succeeded. */
  readonly onWritten: (isWritten: boolean) => void;
}

/** Writes policy decisions and other audit events to the audit log. */
export const auditActor = defineActor({
  kind: 'audit',
  initial: (args: AuditArgs) => args,
  receive: {
    /** Records a batch of decisions from one thread. */
    decisions: (args, { records, more }: AuditBatch, ctx: ActorContext) => {
      const events = records.map((record) => ({
        type: record.allowed ? 'policy.permitted' : 'policy.denied',
        body: (args.hashesKeysOf?.(record.request.principal.tenant)
          ? withHashedKeys(record)
          : record) as unknown as Json,
      }));
      const written = write(
        args,
        [...events, ...(more > 0 ? [{ type: 'policy.denied-more', body: { count: more } }] : [])],
        ctx,
      );
      // Counting comes second, so that a failure in it cannot cost the records.
      for (const { allowed, count, code = 'POLICY_DENIED' } of records)
        if (!allowed) args.onDenied(count, code);
      if (more > 0) args.onDenied(more, 'POLICY_DENIED');
      return written;
    },
    /**
     * Records any other audit event, such as a policy load or an approval, and replies once it is
     * written.
     */
    event: (args, event: JournalEvent, ctx: ActorContext) => write(args, [event], ctx),
    /**
     * Replies once the records before this message are replicated. A full store does not hold them
     * up, because nothing but an operator frees it, and every effect in the cluster would stop.
     */
    confirm: ({ replication }, timeoutMs: number, ctx: ActorContext) =>
      ctx.replyLater(
        replication?.confirm({ timeoutMs, unlessFull: true }) ??
          Promise.resolve(success(undefined)),
      ),
  },
  signals: {
    /** Queued records survive a restart. The message that the actor failed on may not, so the log marks the place. */
    restarting: (args, reason, ctx) =>
      void write(args, [{ type: 'audit.restarted', body: { reason: describeExit(reason) } }], ctx),
  },
});

function write(
  { journal, onWritten }: AuditArgs,
  events: readonly JournalEvent[],
  ctx: ActorContext,
) {
  if (events.length === 0) return ctx.replyLater(Promise.resolve(true));
  const { log } = ctx;
  // One append per record keeps a batch of any size within the journal's limits. The appends stay in order and share commits.
  const appends = events.map((event) => journal.append(AUDIT_STREAM, [storableAuditEvent(event)]));
  const written = Promise.all(appends).then((results) => {
    const failed = results.find((result) => !result.ok);
    if (failed) log.error('audit log write failed', { error: failed.error.message });
    onWritten(failed === undefined);
    return failed === undefined;
  });
  return ctx.replyLater(written);
}
