/** What operators see of the turns of actors. The console and the CLI share this module. */

/** A call has a caller that waits. A durable message and a reminder are retried until they succeed. */
export type TurnTrigger = 'call' | 'message' | 'reminder';

/** A finished turn, as the actor's owner node remembers it. */
export interface RecentTurn {
  /** Counts the actor's turns from 1. It starts again when a node begins to track the actor. */
  readonly sequence: number;
  /** The method, the message type or the name of the reminder. */
  readonly method: string;
  readonly trigger: TurnTrigger;
  readonly attempt: number;
  /** The `NAME@VERSION` of the deployment or package, or null for code of the embedding program. */
  readonly version: string | null;
  readonly startedAtMs: number;
  readonly elapsedMs: number;
  readonly correlationId: string | null;
  readonly error: { readonly code: string; readonly message: string } | null;
}

/** The failed turns that share a tenant, kind, method, version, error code and source line. */
export interface FailedTurns {
  /** Identifies the cause on every node, and in log lines. */
  readonly fingerprint: string;
  /** Null for a type without tenants. */
  readonly tenant: string | null;
  /** It is `*` for the failures that exceeded the limit on distinct causes. */
  readonly kind: string;
  readonly method: string;
  readonly version: string | null;
  readonly code: string;
  /** The source position, such as `cart.ts:12:5`. */
  readonly at: string | null;
  /** The message of the newest failure that was logged. */
  readonly why: string;
  /** The HTTP status of the error that it threw, if it has one. */
  readonly status?: number;
  readonly stack: string | null;
  /** Includes the failures whose log lines were suppressed. */
  readonly count: number;
  readonly firstAtMs: number;
  readonly lastAtMs: number;
  /** A few of the failures, newest first. */
  readonly examples: readonly {
    readonly key: string;
    readonly trigger: TurnTrigger;
    readonly attempt: number;
    readonly correlationId: string | null;
    readonly atMs: number;
  }[];
}

/**
 * Returns the turns that follow `last` in an actor's recent turns, and how many in between are no longer
 * among them. Without `last`, all are new.
 */
export function turnsAfter<Turn extends Pick<RecentTurn, 'sequence' | 'correlationId'>>(
  last: Turn | undefined,
  recent: readonly Turn[],
): { readonly turns: readonly Turn[]; readonly missed: number } {
  if (!last) return { turns: recent, missed: 0 };
  // A sequence can repeat after the actor has moved to another node.
  const seenAt = recent.findIndex(
    ({ sequence, correlationId }) =>
      sequence === last.sequence && correlationId === last.correlationId,
  );
  const turns = recent.slice(seenAt + 1);
  return { turns, missed: Math.max(0, (turns[0]?.sequence ?? 0) - last.sequence - 1) };
}
