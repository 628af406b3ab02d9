/** What `onError` receives. If a tool has thrown, that value is the `cause`, and these fields are set. A warning has none of them. */
export interface AppError extends Error {
  /** The tenant of the run that has called the tool. */
  readonly tenant?: string;
  readonly runId?: string;
  /** The name of the tool. */
  readonly tool?: string;
  /** Counts from 1. The run may retry the call. */
  readonly attempt?: number;
  /** Finds the run's trace and log lines. */
  readonly correlationId?: string | undefined;
}
