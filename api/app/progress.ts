/** Follows a durable job, such as an erasure, to its end. */
import { invalidArgument } from '../client/http-error.ts';
import { pause } from '../client/waiting.ts';
import { checkFields, shown } from './options.ts';

/** How to wait for a job. */
export interface ProgressOptions<Report> {
  /** Called with the first report, and whenever the report changes. */
  readonly onProgress?: (report: Report) => void;
  /** Ends the wait. The job continues. */
  readonly signal?: AbortSignal;
}

interface Followed<Report> {
  /** Names the job in an error about the options. */
  readonly what: string;
  readonly first: () => Promise<Report>;
  readonly next: (before: Report) => Promise<Report>;
  readonly isFinished: (report: Report) => boolean;
}

const POLL_MS = 100;
const POLL_MS_MAX = 1_000;

export async function followProgress<Report>(
  { what, first, next, isFinished }: Followed<Report>,
  options: ProgressOptions<Report> = {},
): Promise<Report> {
  checkFields(what, options, ['onProgress', 'signal']);
  const { onProgress = () => undefined, signal } = options;
  if (typeof onProgress !== 'function')
    throw invalidArgument('onProgress', shown(onProgress), 'a function');
  signal?.throwIfAborted();
  let report = await first();
  onProgress(report);
  for (let polls = 1; !isFinished(report); polls++) {
    await pause(Math.min(polls * POLL_MS, POLL_MS_MAX), signal);
    signal?.throwIfAborted();
    const before = JSON.stringify(report);
    report = await next(report);
    if (JSON.stringify(report) !== before) onProgress(report);
  }
  return report;
}
