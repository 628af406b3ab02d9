/** The jobs that apply an action to all runs of a filter. This module has no imports, because clients load it. */

/** The states that a filter can name. `open` is any unfinished run, and `failed` excludes cancelled ones. */
export const FILTER_STATES = [
  'open',
  'running',
  'waiting',
  'paused',
  'succeeded',
  'failed',
  'cancelled',
] as const;
/** A state in a filter. */
export type FilterState = (typeof FILTER_STATES)[number];

/** What a job can do to each run. */
export const JOB_ACTIONS = ['retry', 'cancel', 'pause', 'resume', 'signal', 'upgrade'] as const;
/** The action of a job. */
export type JobAction = (typeof JOB_ACTIONS)[number];

/** The states of the runs to which each action applies. */
export const STATES_OF_ACTION: Readonly<Record<JobAction, readonly FilterState[]>> = {
  retry: ['failed'],
  cancel: ['running', 'waiting', 'paused'],
  pause: ['running', 'waiting'],
  resume: ['paused'],
  signal: ['running', 'waiting', 'paused'],
  upgrade: ['running', 'waiting', 'paused'],
};

/** A job lists its runs, and then acts on them. It ends as `done` or `cancelled`. */
export const JOB_STATES = ['selecting', 'running', 'done', 'cancelled'] as const;

/** What has become of a selected run. It stays `pending` in a dry run, and in a job that has ended early. */
export const JOB_OUTCOMES = ['pending', 'done', 'skipped', 'failed'] as const;

/** The reasons for which a job leaves a run alone, each with a description of such runs. */
export const SKIP_REASONS = {
  EFFECT_UNKNOWN: 'runs whose side effects are unknown',
  AWAITED_CHILD: 'children whose parents may have handled the failure',
  WITH_PARENT: 'children that are retried with their parents',
  OVER_LIMIT: 'runs of a dry run that its limit would leave alone',
  UNCHANGED: 'runs that already have the current code',
  RUN_CONFLICT: 'runs whose state does not allow the action',
  RUN_NOT_FOUND: 'runs that have been deleted',
} as const;

/** The number of runs per second on which a job acts. */
export const JOB_RATE = { usual: 100, max: 10_000 } as const;

/** The progress and the result of a job. */
export type JobReport = {
  readonly id: string;
  readonly action: JobAction;
  /** Whether a retry uses the current code. */
  readonly newCode: boolean;
  /** A dry run only selects. */
  readonly dryRun: boolean;
  readonly state: (typeof JOB_STATES)[number];
  /** The user or the API key that has requested it. */
  readonly by: string;
  readonly requestedAt: string;
  readonly finishedAt?: string;
  readonly perSecond: number;
  /** The number of selected runs, and of those with each outcome. */
  readonly runs: Readonly<Record<'selected' | (typeof JOB_OUTCOMES)[number], number>>;
  /** The number of skipped and failed runs for each `reason` of a `JobResult`. */
  readonly reasons: Readonly<Record<string, number>>;
  /** The error code that delays the job, or that has ended it early. */
  readonly problem?: string | undefined;
};

/** What a job has done with one run. */
export type JobResult = {
  readonly run: string;
  readonly tenant: string;
  readonly outcome: (typeof JOB_OUTCOMES)[number];
  /** A key of `SKIP_REASONS` if the run was skipped, or the error code if the action failed. */
  readonly reason?: string;
  /** The run's state for RUN_CONFLICT, its code after an upgrade, or the error's message. */
  readonly detail?: string;
};

/** Returns whether a job has ended. */
export const isJobFinished = ({ state }: Pick<JobReport, 'state'>): boolean =>
  state === 'done' || state === 'cancelled';
