/** The options of `skein run`, and what it shows of a run. */
import type { RunAnswer } from '../../api/control/client.ts';
import type { Settings } from '../../contracts/index.ts';
import type { SpanRecord } from '../../telemetry/index.ts';
import type { GlobalOptions } from '../shared/output.ts';

export interface RunOptions extends GlobalOptions, Settings {
  readonly input?: string;
  readonly out?: string;
  /** Prints only the result or the error. */
  readonly quiet?: boolean;
  /** Skips the confirmation prompts. */
  readonly yes?: boolean;
  readonly profile?: string;
  /** A goal to plan and run, instead of a target. */
  readonly goal?: string;
  readonly label?: Readonly<Record<string, string>>;
  /** Starts the run without waiting for it. */
  readonly detach?: boolean;
  readonly tenant?: string;
  /** The caller's own ID for the run, which is also its idempotency key. */
  readonly id?: string;
  readonly idempotencyKey?: string;
  /** In milliseconds. */
  readonly startWithin?: number;
  /** A business key, and a signal for the run that has it. */
  readonly key?: string;
  readonly signal?: string;
  readonly signalValue?: string;
  /** A file with one input per line, each of which starts a run. */
  readonly each?: string;
  /** Uses a temporary node even if the data directory belongs to a group. */
  readonly local?: boolean;
}

/** `spans` is set if a temporary node executed the run. */
export type Answer = RunAnswer & { readonly spans?: readonly SpanRecord[] };
