/** The commands that a check sends to a machine, and the machine's reports. */
export type Command = { readonly id: number } & MachineRequest;

export type MachineRequest =
  | { readonly do: 'report' }
  /** Starts sending numbered tells and asks to these nodes, until `rest`. */
  | { readonly do: 'exchange'; readonly peers: readonly string[] }
  | { readonly do: 'rest' }
  /** Returns when the first message sent after `sinceMs` arrived from each peer. */
  | { readonly do: 'heard-since'; readonly sinceMs: number; readonly peers: readonly string[] }
  /** Returns how many of these asks from a node were processed here. */
  | { readonly do: 'has-run'; readonly from: string; readonly numbers: readonly number[] }
  /**
   * Turns the load of runs and shared writes on or off. `audit` later verifies what was
   * acknowledged.
   */
  | { readonly do: 'load'; readonly isOn: boolean }
  /** Starts a run that sleeps for `forMs`, and answers once the run is acknowledged. */
  | { readonly do: 'start-sleeper'; readonly forMs: number }
  | { readonly do: 'load-report' }
  | { readonly do: 'audit' }
  | { readonly do: 'ask'; readonly peer: string; readonly n: number };

export interface Received {
  /**
   * The number of tells received, the last sequence number, and the numbers of duplicate and
   * missing tells.
   */
  readonly count: number;
  readonly last: number;
  readonly repeated: number;
  readonly missing: number;
  readonly worked: number;
  readonly workedTwice: number;
}

export interface Sent {
  readonly sent: number;
  readonly refused: number;
  readonly asked: number;
  readonly answers: Readonly<Record<string, number>>;
  readonly undelivered: readonly number[];
}

export interface MachineReport {
  readonly isConnected: boolean;
  readonly members: readonly { readonly node: string; readonly is: string }[];
  readonly links: readonly { readonly from: string; readonly to: string; readonly path: string }[];
  readonly deadLetters: number;
  readonly sent: Readonly<Record<string, Sent>>;
  readonly received: Readonly<Record<string, Received>>;
}

export interface EndedRun {
  readonly startedMs: number;
  readonly endedMs: number;
  /** The error code, or null if the run succeeded. */
  readonly code: string | null;
}

export interface LoadReport {
  /** The short runs whose callers have received an outcome. */
  readonly runs: readonly EndedRun[];
  /** The run of `start-sleeper`, once it has finished. */
  readonly sleeper: EndedRun | undefined;
  /** The numbers of writes that were acknowledged, definitely rejected, and of unknown outcome. */
  readonly written: number;
  readonly refusedWrites: number;
  readonly unknownWrites: number;
  /** When the first write was acknowledged after a failed one. */
  readonly resumedMs: number;
  readonly inFlight: number;
}

export interface Audit {
  readonly lostRuns: number;
  readonly repeatedRuns: number;
  readonly lostWrites: number;
  /** Writes that were definitely rejected but are in the store. */
  readonly ghostWrites: number;
}
