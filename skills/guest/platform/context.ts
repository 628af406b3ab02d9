/** The current run, which the sandbox exposes to the platform globals. */

import type {
  HttpRequest,
  HttpResponse,
  SkillContext,
} from '../../../contracts/authoring/skill/index.ts';
import type { FetchHint, ResponsePart } from '../../../contracts/index.ts';

/** The host call of a `fetch`. */
export interface StartedFetch {
  /** Its position among the run's calls. */
  readonly seq: number;
  readonly response: Promise<HttpResponse>;
  /** Asks the node to close the connection. The response still settles. */
  readonly abort?: () => void;
}

export interface Run {
  readonly ctx: SkillContext;
  /** Settles after `ms` milliseconds. */
  readonly wait: (ms: number) => Promise<unknown>;
  readonly startFetch?: (
    request: HttpRequest,
    hint: FetchHint,
    onPart?: (part: ResponsePart) => void,
  ) => StartedFetch;
  /** The run began before network errors were TypeErrors, and its history may hold their messages. */
  readonly keepsErrors?: boolean;
  /** The async context of a workflow. */
  readonly stores?: {
    get(storage: object): unknown;
    run<Value>(storage: object, store: unknown, act: () => Value): Value;
  };
  readonly startMs: number;
  /** The run's timers survive restarts, so they can be longer than those of Node.js. */
  readonly isDurable?: boolean;
}

export const PLATFORM = Symbol.for('skein.platform');

/** Returns undefined while the module is loading. */
export const runNow = (): Run | undefined => (globalThis as { [PLATFORM]?: Run })[PLATFORM];

/**
 * Returns the current run. Throws, naming the `wanted` API, if the skill has not been called yet
 * and host calls are unavailable.
 */
export function runOf(wanted: string): Run {
  const run = runNow();
  if (run) return run;
  throw new Error(`${wanted} is there once the skill is called, not while its module is loaded`);
}

/** Whether the run began in an earlier release. After an upgrade, it must repeat the requests that it has recorded. */
export const isEarlierRun = (): boolean => runNow()?.keepsErrors === true;
