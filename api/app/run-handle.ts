/** The handle of a run, and the options of a start and of a message. */
import type { StreamEvent } from '../../contracts/runs/run-stream.ts';
import type { RunStreamOptions, StreamToken } from '../client/run-stream.ts';
import type { RunView } from '../http/run-views.ts';

/** The options of {@link App.start}. */
export interface StartOptions {
  /**
   * Your own ID for the run, of up to 255 characters. A repeat with the same workflow and input returns
   * the first run for as long as that is retained. Any other rejects with IDEMPOTENCY_KEY_REUSED.
   */
  readonly id?: string;
  /** Texts by which the run can be found. */
  readonly labels?: Readonly<Record<string, string>>;
  /** Texts about the caller, such as a user ID, which tools receive as `callerContext`. The workflow can neither read nor change them. */
  readonly context?: Readonly<Record<string, string>>;
  /** A business key, instead of `id`. While the workflow has an unfinished run with this key, that run is returned. */
  readonly key?: string;
  /** A signal for the run that has `key`. A new run is recorded together with it. */
  readonly signal?: { readonly name: string; readonly value?: unknown };
  /** A run that is still queued at this time fails with RUN_EXPIRED, without having executed anything. */
  readonly startBy?: Date;
}

/** The options of a signal or an update. */
export interface MessageOptions {
  /** Makes your own repeats count once, such as those of a webhook. The client's retries need none. */
  readonly idempotencyKey?: string;
}

/** A run and its continuations. Every method rejects with RUN_NOT_FOUND if the tenant has no such run. */
export interface RunHandle<Output = unknown> {
  /** The ID that you gave to the run, or else the one that Skein generated. */
  readonly id: string;
  /**
   * Waits for the result, also through outages. Rejects with the error that the workflow threw, or with a
   * `SkeinHttpError` such as RUN_CANCELLED. `signal` ends the wait, but not the run.
   */
  result(options?: { readonly signal?: AbortSignal }): Promise<Output>;
  /**
   * Yields what the run emits, each event once and in order, also through outages. It ends when the run
   * succeeds, and throws as `result` does if the run fails.
   */
  stream<Item = unknown>(
    options?: RunStreamOptions,
  ): AsyncGenerator<StreamEvent<Item>, void, undefined>;
  /**
   * Returns the response from which the AI SDK's chat client reads or resumes the UI message chunks that the
   * run emits. It has status 204 if there is no such run.
   *
   * If the run's input ends with a message of the assistant, the run continues that message, and `resume` sends its
   * beginning too. That is the default for a handle from `app.run`, and not for one from `app.start`.
   */
  chatResponse(options?: { readonly resume?: boolean }): Promise<Response>;
  /** Creates a token with which a browser can read the stream and nothing else. It lasts 15 minutes by default, and at most one hour. */
  createToken(options?: { readonly expiresInMs?: number }): Promise<StreamToken>;
  /** Sends a signal, and resolves when it is durable. */
  signal(name: string, value?: unknown, options?: MessageOptions): Promise<void>;
  /** Reads the workflow's state through a handler of `ctx.query`. */
  query<Value = unknown>(name: string, input?: unknown): Promise<Value>;
  /** Calls a handler of `ctx.on`, and settles as that does. Rejects with ASK_TIMEOUT after the app's `timeoutMs`. */
  update<Reply = unknown>(name: string, value?: unknown, options?: MessageOptions): Promise<Reply>;
  /** Asks the run to cancel, unless it has finished. It never cuts the run's clean-up short. */
  cancel(): Promise<void>;
  /**
   * Retries a failed run from the point of failure, without repeating its finished steps. With `newCode`, it continues
   * with the current code, or rejects with WORKFLOW_DIVERGED if that does not replay its history.
   */
  retry(options?: MessageOptions & { readonly newCode?: boolean }): Promise<void>;
  /** Returns the state, labels, steps and waits of the latest run. */
  status(): Promise<RunView>;
}
