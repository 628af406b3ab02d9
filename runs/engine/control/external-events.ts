/** Writes to a run's event history from outside the run: through its actor if it has one, and directly if not. */

import {
  failure,
  type Journal,
  type Json,
  type KeyedMutex,
  NO_USAGE,
  newCorrelationId,
  type Result,
  type RunId,
  type SkeinError,
  type StructuredOutcome,
  skeinError,
  success,
} from '../../../contracts/index.ts';
import type { ActorSystem } from '../../../kernel/index.ts';
import { type Contents, resolveDamage } from '../../../store/index.ts';
import type { RunEvent } from '../../history/events.ts';
import { readRun } from '../../history/load-run.ts';
import { runStream } from '../../history/run-log.ts';
import { type RunRecord, recordOf } from '../../history/run-record.ts';
import type { StreamReader } from '../../streams/stream-reader.ts';
import { refusalOfAnswer } from '../../workflow/callbacks.ts';
import { FIRST_LABEL } from '../../workflow/definition.ts';
import type { RemoteSteps } from '../calls/remote-protocol.ts';
import type { RunHandles } from '../run-handles.ts';
import { continuingError, logFailure } from '../start/run-request.ts';

export interface ExternalEventsParts {
  readonly system: ActorSystem;
  readonly journal: Journal;
  readonly contents: Contents;
  readonly peers?: (() => RemoteSteps | undefined) | undefined;
  readonly streams: Pick<StreamReader, 'onRecorded'>;
  readonly handles: RunHandles;
  /** Keeps an event from being appended to a run while its actor is being started. */
  readonly locks: KeyedMutex;
  /** Returns whether a run waits for its turn. */
  readonly isQueued: (runId: RunId) => boolean;
  /** Called with the state of a run that has been failed from outside. */
  readonly onFailed: (record: RunRecord) => void;
}

/** The events that a run can take while it has an actor. */
const WHILE_RUNNING: ReadonlySet<string> = new Set([
  'run.signalled',
  'run.approval',
  'run.paused',
  'run.resumed',
  'run.cancelling',
]);

/** The requests that a run refuses if it has finished since their sender looked, by their events. */
const REQUESTS: Partial<Record<RunEvent['type'], string>> = {
  'run.signalled': 'signal',
  'run.cancelling': 'cancel',
  'run.upgraded': 'upgrade',
  'run.paused': 'pause',
  'run.resumed': 'resume',
};

function refusalBy(
  record: RunRecord | undefined,
  event: RunEvent,
  nowMs: number,
): SkeinError | undefined {
  const { type } = event;
  const wish = REQUESTS[type];
  if (!record || !wish || (type === 'run.signalled' && !record.workflow)) return undefined;
  const closed = type === 'run.signalled' && refusalOfAnswer(event.name, record, nowMs);
  if (closed) return closed.error;
  const { started, outcome, workflow } = record;
  // A run can be paused before it has handed over to its continuation.
  const isHandoverPause = !outcome && (type === 'run.resumed' || 'spent' in event);
  if (workflow?.continued && !isHandoverPause) return continuingError(started.runId);
  const state = outcome?.ok ? 'succeeded' : 'failed';
  return outcome && skeinError('RUN_CONFLICT', { runId: started.runId, state, wish });
}

/** Returns whether a workflow has never executed, so that it has nothing to clean up. */
const isUnstarted = (record: RunRecord | undefined): boolean =>
  record?.workflow?.activated === 0 && !(FIRST_LABEL in record.started.labels);

const resultOf = (error: SkeinError | undefined): Result<void> =>
  error ? { ok: false, error } : success(undefined);

/** Appends signals, votes, operators' decisions and failures to event histories. */
export class ExternalEvents {
  readonly #parts: ExternalEventsParts;

  constructor(parts: ExternalEventsParts) {
    this.#parts = parts;
  }

  /** Appends an event. Fails with RUN_CONFLICT if the run is executing and cannot take it. */
  append(runId: RunId, event: RunEvent): Promise<Result<void>> {
    return this.#parts.locks.take(runId, () => this.#append(runId, event));
  }

  /**
   * Drains a run, so that its in-flight calls finish, and appends the event that `decide` derives
   * from its history meanwhile. The caller resumes the run.
   */
  appendWhenDrained(runId: RunId, decide: () => Promise<Result<RunEvent>>): Promise<Result<void>> {
    const { locks, handles, system } = this.#parts;
    return locks.take(runId, async () => {
      const { ref, done } = handles.get(runId) ?? {};
      if (ref) system.tell(ref, 'drain', 'restart');
      await done;
      const event = await decide();
      return event.ok ? this.#append(runId, event.value) : event;
    });
  }

  /** Fails a run. Its event history is kept. Returns the journal's errors. */
  fail(runId: RunId, error: SkeinError, at: { step?: string } = {}): Promise<Result<void>> {
    return this.#parts.locks.take(runId, () => this.#fail(runId, error, at));
  }

  /** Fails runs whose event histories may have lost events to journal damage. */
  async failAll(runs: readonly { readonly run: RunId }[], damage: SkeinError): Promise<void> {
    for (const { run } of runs) await this.fail(run, damage);
    await resolveDamage(this.#parts.journal);
  }

  async #append(runId: RunId, event: RunEvent): Promise<Result<void>> {
    const { journal, contents, system, handles } = this.#parts;
    const { type, ...body } = event;
    const { ref, done } = handles.get(runId) ?? {};
    if (ref && !WHILE_RUNNING.has(type)) {
      const wish = type === 'run.retried' ? 'retry' : 'change';
      return failure('RUN_CONFLICT', { runId, state: 'running', wish });
    }
    const sent = ref && (await system.ask(ref, 'append', event));
    if (sent?.kind === 'unknown') return resultOf(sent.error);
    if (sent?.kind === 'answered') return resultOf(sent.value);
    await done;
    const events = await readRun(journal, runId);
    if (!events.ok) return events;
    if (events.value.length === 0) return failure('RUN_NOT_FOUND', { runId });
    const record = type in REQUESTS ? recordOf(events.value) : undefined;
    const refused = refusalBy(record, event, system.clock.wallMs());
    if (refused) return resultOf(refused);
    const endsAtOnce =
      event.type === 'run.cancelling' && this.#parts.isQueued(runId) && isUnstarted(record);
    // A key is recorded first, so that a repeat of the request is recognised.
    if (endsAtOnce && !event.idempotency) return this.#fail(runId, event.error, {});
    const reopens = type === 'run.retried' || type === 'run.undoing';
    const restored = reopens ? await contents.restore(events.value) : undefined;
    if (restored?.ok === false) return restored;
    const appended = await journal.append(
      runStream(runId),
      [{ type, body: body as unknown as Json }],
      { expectedStreamSequence: events.value.length },
    );
    if (!appended.ok) return appended;
    this.#parts.streams.onRecorded(runId, event, appended.value.lastStreamSequence);
    if (handles.get(runId)) handles.publish(runId, event, appended.value.lastStreamSequence);
    return endsAtOnce ? this.#fail(runId, event.error, {}) : success(undefined);
  }

  async #fail(runId: RunId, error: SkeinError, at: { step?: string }): Promise<Result<void>> {
    const { journal, system, handles, peers } = this.#parts;
    const { ref, done } = handles.get(runId) ?? {};
    // The run has resumed meanwhile.
    const sent = ref && (await system.ask(ref, 'cancel', error));
    if (sent?.kind === 'answered') return resultOf(sent.value);
    await done;
    const events = await readRun(journal, runId);
    const record = events.ok ? recordOf(events.value) : undefined;
    const { attempts = 0, usage = NO_USAGE, workedMs: elapsedMs = 0, started } = record ?? {};
    const correlationId = started?.correlationId ?? newCorrelationId(system.random);
    const facts = { runId, correlationId, attempts, usage, elapsedMs };
    const outcome: StructuredOutcome = { ok: false, error, ...at, ...facts };
    const completed = { type: 'run.completed', body: { outcome } as unknown as Json };
    const written = await journal.append(runStream(runId), [completed]);
    if (!written.ok) return written;
    const place = written.value.lastStreamSequence;
    this.#parts.streams.onRecorded(runId, { type: 'run.completed', outcome }, place);
    void peers?.()?.withdraw(runId);
    if (record) this.#parts.onFailed({ ...record, outcome });
    const run = handles.get(runId);
    const { traceparent } = started ?? {};
    const callerTrace = traceparent === undefined ? undefined : { traceparent };
    if (run) run.callerTrace = callerTrace;
    if (run) handles.finish(run, outcome);
    else logFailure(system.log, outcome, { tenant: started?.tenant, callerTrace });
    return success(undefined);
  }
}
