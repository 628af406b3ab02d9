/** The interface between a host process and what it executes: one run, or a batch of runs. */
import type {
  ProcessorTimes,
  Result,
  SandboxExit,
  SkeinError,
  TenantId,
} from '../../contracts/index.ts';
import type { AnswerFrame, HostFrame, RunFrame } from '../protocol/frames.ts';
import type { RunRequest } from './run-request.ts';

export const KILLED = { kind: 'killed', signal: 'SIGKILL' } as const;

/** A job's access to the host process that executes it. */
export interface HostSlot {
  /** The job's number within that process. */
  readonly run: number;
  /**
   * Sends a frame. For a run frame, the host is first given the module and must read in time.
   * @param sent called once the whole frame has been written
   */
  readonly send: (frame: RunFrame | AnswerFrame, sent?: () => void) => void;
  /** Reads the scheduler statistics of the host process. */
  readonly processorTimes: () => ProcessorTimes | undefined;
  /** Extra CPU time for loading the module. */
  readonly loadMs?: number;
  /** The host is a queue's spare, which no turn may hold. */
  readonly isSpare?: boolean | undefined;
  /** The host also keeps the compartments of other packages. */
  readonly isShared?: boolean;
  /** Kills the host process. The job is notified through `hostEnded`. */
  readonly endHost: (exit: SandboxExit) => void;
}

/** A skill call that is in progress. */
export interface CallUnderWay {
  readonly skill: string;
  readonly version: string;
  readonly tenant: TenantId;
  /** The task ID, which within a run is `run/step/index`. */
  readonly task: string;
  readonly forMs: number;
  /**
   * The host call that it is waiting for, such as `http.request https://api.example.com/`. Null
   * while it computes.
   */
  readonly waitsFor: string | null;
}

/** One call of a job, as operators and the kill switch see it. */
export interface JobRun {
  readonly skill: string;
  readonly underWay: CallUnderWay;
  readonly isOf: (run: string) => boolean;
  readonly halt: (error: SkeinError) => number;
  readonly strayLog: () => (message: string) => void;
}

/** What a host process executes at one time. */
export interface HostJob {
  /** The request that the host must be fit for. */
  readonly request: RunRequest;
  readonly runs: readonly JobRun[];
  /** Settles when the job has ended. */
  readonly report: Promise<unknown>;
  /** Whether the job is executing, so that its host cannot be given to another. */
  readonly isComputing: boolean;
  /** Whether the job waits and cannot be suspended. */
  readonly isHolding?: boolean;
  readonly enter: (slot: HostSlot) => Promise<void>;
  /** Returns the protocol violation, if any, for which the host must be killed. */
  readonly receive: (frame: HostFrame, frameBytes: number) => string | undefined;
  /** Ends a job that the host cannot execute. */
  readonly refuse: (result: Result<never>, exit?: SandboxExit) => void;
  /** Takes the host from a job that is not computing. */
  readonly suspend: () => void;
  readonly hostEnded: (exit: SandboxExit) => void;
}
