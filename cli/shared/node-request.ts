/** A command's request to a running node, or to a temporary one if none is running. */
export interface NodeRequest {
  readonly path: string;
  /** The POST body. A request without one is a GET. */
  readonly body?: object;
  /** The request is read-only, so it must not create a data directory. */
  readonly isReadOnly?: boolean;
  /**
   * The request concerns cluster-wide state. A standalone node would answer from empty state and
   * store changes that no other node sees.
   */
  readonly isClusterWide?: boolean;
}
