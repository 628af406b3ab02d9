/** The targets of the service level objectives, which the flags of `skein slo` change. */

/** Each objective is the percentage of events that must be good. Each threshold is a histogram bucket. */
export interface Targets {
  /** Runs that succeed. */
  readonly objective: number;
  /** Runs that finish within `latencyThreshold` seconds. */
  readonly latencyObjective: number;
  readonly latencyThreshold: number;
  /** Messages of runs that wait at most 10 ms in a mailbox. */
  readonly dispatchObjective: number;
  /** Actor messages that reach a handler. */
  readonly deliveryObjective: number;
  /** Delegated calls that return a result. */
  readonly delegationObjective: number;
  /** Model calls that succeed. */
  readonly modelObjective: number;
  /** Model calls that finish within `modelLatencyThreshold` seconds. */
  readonly modelLatencyObjective: number;
  readonly modelLatencyThreshold: number;
  /** Turns of actors that succeed. */
  readonly turnObjective: number;
  /** Starts of sandbox hosts and worker threads that succeed. */
  readonly startObjective: number;
  /** Calls of the built-in ingestion skills that succeed. */
  readonly ingestionObjective: number;
}

/** The targets that apply without flags. */
export const DEFAULT_TARGETS: Targets = {
  objective: 99,
  latencyObjective: 95,
  latencyThreshold: 10,
  dispatchObjective: 99,
  deliveryObjective: 99.9,
  delegationObjective: 99,
  modelObjective: 99,
  modelLatencyObjective: 95,
  modelLatencyThreshold: 30,
  turnObjective: 99,
  startObjective: 99.9,
  ingestionObjective: 99,
};
