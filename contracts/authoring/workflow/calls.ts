/** The options of the calls that a workflow makes. */

/** A number of milliseconds, or a number with a unit, such as `'500ms'`, `'30s'` or `'3d'`. */
export type Duration = number | `${number}${'ms' | 's' | 'm' | 'h' | 'd'}`;

/** The side effects of a call, which decide whether it is repeated after a crash. */
export type Effects = 'none' | 'read' | 'idempotent' | 'once';

/** The options of one call. */
export interface CallOptions {
  /** Retries a failed call with exponential backoff. It needs `attempts`, `for` or both. */
  readonly retry?: {
    /** The most attempts, including the first. */
    readonly attempts?: number;
    /** How long the retries go on, from the start of the first attempt. */
    readonly for?: Duration;
    readonly minMs?: number;
    readonly maxMs?: number;
    readonly jitterRatio?: number;
  };
  /** The timeout of one attempt. Default: 10 minutes, or a year with `heartbeatTimeout`. Only a tool can have more than 10 minutes. */
  readonly timeout?: Duration;
  /** Times out an attempt of a tool that calls neither `ctx.heartbeat` nor `ctx.emit` for this long. At least 1 s. */
  readonly heartbeatTimeout?: Duration;
  /**
   * Cancels the call, which then rejects with the signal's reason. An attempt that is executing finishes
   * first, so the call still resolves if that has taken effect.
   */
  readonly signal?: AbortSignal;
  /**
   * Verifies the result of a sandboxed skill by re-executing it from its effect log, which repeats no
   * external effect. Set `replicas` and `quorum`, or `confidence`, or `operators`.
   */
  readonly verify?: {
    /** The number of executions, including the original: 2 to 9. */
    readonly replicas?: number;
    /** How many executions must agree, at least 2. If they disagree, the call fails with VERIFICATION_DISAGREED. */
    readonly quorum?: number;
    /** The probability, above 0 and up to 1, that a wrong result from another node is caught before it is used. */
    readonly confidence?: number;
    /** With `place: { worker: true }`: the number of operators whose workers must agree. */
    readonly operators?: number;
  };
  /** The nodes that may execute a skill, as in a plan. */
  readonly place?: {
    readonly labels?: Readonly<Record<string, string>>;
    readonly elsewhere?: boolean;
    /** Sends the call to a worker, an untrusted machine outside the cluster. */
    readonly worker?: boolean;
  };
}

// biome-ignore lint/suspicious/noExplicitAny: A call without a definition has no known type.
export type Untyped = any;
export type UntypedCalls = Readonly<Record<string, (input?: Untyped) => Untyped>>;
