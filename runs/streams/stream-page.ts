/** The request and the answer with which a run's stream is read. */
import Type from 'typebox';
import {
  closed,
  type Json,
  type Result,
  type RunId,
  type SkeinError,
  type StreamEvent,
} from '../../contracts/index.ts';

/** A long poll for the next events of a stream. */
export interface StreamPoll {
  /** Any run of the chain. The `run` of the previous page is found fastest. */
  readonly run: string;
  /** If set, the runs of other tenants are not found. */
  readonly tenant?: string | undefined;
  /** A sequence, or minus the number of latest events to start with. Default: before the oldest that is kept. */
  readonly after?: number | undefined;
  /** How long to wait if there is no event yet. */
  readonly waitMs: number;
  /** Waits only for the latest run to finish, and gets no events. */
  readonly isEndOnly?: boolean | undefined;
}

/** Validates a poll from a gateway or another node. */
export const StreamPollSchema = Type.Object(
  {
    run: Type.String({ minLength: 1, maxLength: 255 }),
    tenant: Type.Optional(Type.String({ maxLength: 64 })),
    after: Type.Optional(Type.Integer()),
    isEndOnly: Type.Optional(Type.Boolean()),
    waitMs: Type.Integer({ minimum: 0, maximum: 60_000 }),
  },
  closed,
);

/** The answer to a poll. */
export interface StreamPage {
  /** The run of the chain that has these events. */
  readonly run: RunId;
  readonly events: readonly StreamEvent[];
  /** The latest sequence of that run. In a page without events, it is the position of the next poll. */
  readonly last: number;
  /** Set if the last run has finished, and no event follows these. */
  readonly end?: {
    readonly error?: SkeinError;
    /** Only a poll for the end gets the output, and only if that is small. */
    readonly output?: Json;
  };
}

/** Fails with RUN_NOT_FOUND, with EVENTS_EXPIRED, or with a retryable error. */
export type ReadStream = (poll: StreamPoll) => Promise<Result<StreamPage>>;
