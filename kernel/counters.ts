/** Cheap cumulative counters of an actor system, which the metrics read. */
import type { ExitReason } from '../contracts/index.ts';

/** Statistics of the actors of one thread. */
export interface SystemCounts {
  readonly actors: number;
  readonly pendingAsks: number;
  readonly deadLetters: number;
  /** Messages that were passed to a handler. */
  readonly delivered: number;
  /** Dead letters, and asks that no handler received. */
  readonly undelivered: number;
  /** Messages dropped because a mailbox was full. */
  readonly mailboxOverflows: number;
  /** Child failures by cause, from a closed set such as `actor` and `thread_hung`. */
  readonly failures: Readonly<Record<string, number>>;
}

export class Counters {
  delivered = 0;
  undelivered = 0;
  mailboxOverflows = 0;
  readonly failures: Record<string, number> = {};

  failed(reason: ExitReason): void {
    const kind = failureKind(reason);
    this.failures[kind] = (this.failures[kind] ?? 0) + 1;
  }
}

function failureKind(reason: ExitReason): string {
  return reason.kind === 'thread' ? `thread_${reason.exit.kind.replaceAll('-', '_')}` : 'actor';
}
