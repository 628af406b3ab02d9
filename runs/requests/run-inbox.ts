/** Carries out deliveries on the node that owns their run or business key. */

import {
  failure,
  type Journal,
  type Json,
  keyReused,
  type Result,
  type RunId,
  type SkeinError,
  skeinError,
  success,
} from '../../contracts/index.ts';
import type { HaltCheck } from '../../sandbox/index.ts';
import type { StoredValue } from '../../store/index.ts';
import { freeOrOwnId } from '../engine/calls/call-identity.ts';
import type { RunControl } from '../engine/control/run-control.ts';
import {
  answerToRepeat,
  oversizedSignal,
  type Signal,
  signalOf,
} from '../engine/control/signals.ts';
import type { NodeRuns } from '../engine/node-runs.ts';
import { isOpen } from '../engine/start/related-runs.ts';
import type { Idempotency, RunEvent } from '../history/events.ts';
import { readRun } from '../history/load-run.ts';
import { type RunRecord, recordOf } from '../history/run-record.ts';
import type { RunSummary } from '../history/run-summary.ts';
import type { RunTable } from '../history/run-table.ts';
import { BUSINESS_KEY_LABEL, codeOf } from '../workflow/definition.ts';
import { asNextOfKey, deferredStart } from './business-keys.ts';
import type { Delivered, Delivery, Envelope, NamedSignal, StartDelivery } from './delivery.ts';

export interface RunInboxParts {
  readonly runs: NodeRuns;
  readonly journal: Journal;
  readonly index: Pick<RunTable, 'generations' | 'labelsOf'>;
  readonly halted: HaltCheck | undefined;
  readonly store: (value: Json) => Promise<Result<StoredValue>>;
  readonly signal: (run: RunId, signal: Signal) => Promise<Result<void>>;
  readonly cancel: RunControl['cancel'];
}

/** The run of a key that is being replaced. */
interface Previous {
  readonly runId: RunId;
  readonly generation: string;
}

/** How far back the run that took a repeated signal is looked for. */
const GENERATIONS_MAX = 100;

/** A run whose outcome is not written yet answers with RUN_CANCELLED. */
const isEnd = ({ code }: SkeinError): boolean =>
  code === 'RUN_CONFLICT' || code === 'RUN_CANCELLED';

/** Retention deletes the continuations of a finished workflow before its first run. */
const isDeleted = (found: Result<unknown>): boolean =>
  !found.ok && found.error.code === 'RUN_NOT_FOUND';

const signalIn = ({ by, idempotencyKey }: Envelope, { name, value, callerTrace }: NamedSignal) =>
  signalOf(name, { by, value, idempotencyKey, callerTrace });

export class RunInbox {
  readonly #parts: RunInboxParts;

  constructor(parts: RunInboxParts) {
    this.#parts = parts;
  }

  /** Fails with RUN_NOT_FOUND for a run of another tenant, or as a start or a signal does. */
  deliver(delivery: Delivery): Promise<Result<Delivered>> {
    const { run, key, tenant } = delivery;
    if (key === undefined && delivery.action !== 'start') return this.#toRun(run, delivery);
    return this.#parts.runs.keys.withNewest(run, tenant, async (newest) => {
      if (delivery.action === 'start') {
        const own = await this.#withOwnId(delivery);
        return own.ok ? this.#start(own.value, newest) : own;
      }
      return newest
        ? this.#toRun(newest.runId, delivery)
        : failure('RUN_NOT_FOUND', { runId: `with the key ${key}` });
    });
  }

  async #toRun(id: RunId, delivery: Exclude<Delivery, StartDelivery>): Promise<Result<Delivered>> {
    const latest = await this.#parts.runs.related.latest(id);
    if (!latest.ok) return latest;
    const { runId, tenant } = latest.value;
    if (tenant !== delivery.tenant) return failure('RUN_NOT_FOUND', { runId: id });
    if (delivery.action === 'find') return this.#describe(latest.value);
    const signal = delivery.action === 'signal' ? signalIn(delivery, delivery.signal) : undefined;
    if (signal?.ok === false) return signal;
    const done = await (signal ? this.#signal(runId, signal.value) : this.#cancel(runId, delivery));
    return done.ok ? success({ runId }) : done;
  }

  async #describe(run: RunSummary): Promise<Result<Delivered>> {
    const { runId, plan: workflow } = run;
    const labels = await this.#parts.index.labelsOf(runId);
    if (!labels.ok) return labels;
    const start = `${BUSINESS_KEY_LABEL}=`;
    const key = labels.value.find((label) => label.startsWith(start))?.slice(start.length);
    return success({ runId, workflow, key, ...(!isOpen(run) && { hasEnded: true }) });
  }

  /** Fails with RUN_CONFLICT only if the run's end is recorded and it has never had the signal. */
  #signal(runId: RunId, signal: Signal): Promise<Result<void>> {
    return this.#pastEnding(runId, () => this.#parts.signal(runId, signal));
  }

  /** Repeats a request that met a run as it ended. The write of that end may yet fail. */
  async #pastEnding(runId: RunId, send: () => Promise<Result<void>>): Promise<Result<void>> {
    const { related, handles } = this.#parts.runs;
    const sent = await send();
    if (sent.ok || !isEnd(sent.error)) return sent;
    const ending = await related.latest(runId);
    if (!ending.ok) return ending;
    await handles.get(ending.value.runId)?.done;
    const latest = await related.latest(runId);
    if (!latest.ok) return latest;
    const again = await send();
    if (again.ok || !isEnd(again.error) || !isOpen(latest.value)) return again;
    return failure('OVERLOADED', { reason: `${runId} is ending or continuing as new` });
  }

  async #cancel(runId: RunId, { by, idempotencyKey: key }: Envelope): Promise<Result<void>> {
    const { runs, cancel } = this.#parts;
    const idempotency = { key, hash: 'cancel' };
    const repeat = await runs.inheritedKeys.answerToRepeat(runId, 'signal', idempotency);
    if (repeat) return repeat;
    const record = await this.#recordOf(runId);
    if (!record.ok) return record;
    const { signalKeys, workflow, undoing } = record.value;
    if (signalKeys.has(key) || undoing) return success(undefined);
    const error = skeinError('RUN_CANCELLED', { reason: `${by} cancelled it` });
    const asked = await this.#pastEnding(runId, () =>
      workflow ? runs.related.cancel(runId, error, idempotency) : cancel(runId, by),
    );
    return asked.ok || isEnd(asked.error) ? success(undefined) : asked;
  }

  /** Gives a start another ID, if its usual one belongs to the run that an expired sender with the same ID started. */
  async #withOwnId(delivery: StartDelivery): Promise<Result<StartDelivery>> {
    const { start } = delivery;
    const { runId: usual, senderNonce } = start.definition;
    if (senderNonce === undefined) return success(delivery);
    const runId = await freeOrOwnId(usual, senderNonce, async (id) => {
      const exists = await this.#parts.runs.related.exists(id);
      const record = exists.ok && exists.value ? await this.#recordOf(id) : undefined;
      if (!record) return exists.ok ? success(undefined) : exists;
      return record.ok ? success({ nonce: record.value.started.senderNonce }) : record;
    });
    if (!runId.ok) return runId;
    const definition = { ...start.definition, runId: runId.value };
    return success({ ...delivery, start: { ...start, definition } });
  }

  async #start(delivery: StartDelivery, newest: Previous | undefined): Promise<Result<Delivered>> {
    const { related } = this.#parts.runs;
    const { runId } = delivery.start.definition;
    const signal = delivery.signal ? signalIn(delivery, delivery.signal) : success(undefined);
    if (!signal.ok) return signal;
    const exists = await related.exists(runId);
    if (!exists.ok) return exists;
    if (exists.value) return this.#startedBefore(runId, delivery, signal.value);
    const joined = newest && (await this.#join(newest.runId, delivery, signal.value));
    if (joined && !isDeleted(joined)) return joined;
    const created = await this.#create(delivery, signal.value, newest);
    return created.ok ? success({ runId, isNew: true }) : created;
  }

  async #startedBefore(
    runId: RunId,
    { idempotencyKey }: Envelope,
    signal: Signal | undefined,
  ): Promise<Result<Delivered>> {
    const record = await this.#recordOf(runId);
    if (!record.ok) return record;
    const isSame = signal
      ? answerToRepeat(record.value, signal)?.ok
      : !record.value.signalKeys.has(idempotencyKey);
    return isSame ? success({ runId, isNew: true }) : keyReused(idempotencyKey);
  }

  /** Uses the run that has the key. Returns undefined if that has finished without the signal. */
  async #join(
    runId: RunId,
    delivery: StartDelivery,
    signal: Signal | undefined,
  ): Promise<Result<Delivered> | undefined> {
    const { runs, store } = this.#parts;
    if (!signal?.idempotency) {
      const latest = await runs.related.latest(runId);
      if (!latest.ok) return latest;
      return isOpen(latest.value)
        ? success({ runId: latest.value.runId, isNew: false })
        : undefined;
    }
    const start = await store(deferredStart(delivery.start.definition));
    if (!start.ok) return start;
    const sent = await this.#signal(runId, { ...signal, start: start.value });
    if (!sent.ok) return isEnd(sent.error) ? undefined : sent;
    const receiver = await this.#receiverOf(signal.idempotency, runId, delivery);
    const latest = await runs.related.latest(receiver);
    return latest.ok ? success({ runId: latest.value.runId, isNew: false }) : latest;
  }

  /** A run that has inherited the key of a signal came after the one that received it. */
  async #receiverOf(
    idempotency: Idempotency,
    newest: RunId,
    { run, tenant }: Envelope,
  ): Promise<RunId> {
    const { runs, index } = this.#parts;
    const hasInherited = (runId: RunId) =>
      runs.inheritedKeys.answerToRepeat(runId, 'signal', idempotency);
    if (!(await hasInherited(newest))) return newest;
    const all = await index.generations(run, tenant, GENERATIONS_MAX);
    for (const { runId } of all.ok ? all.value : []) if (!(await hasInherited(runId))) return runId;
    return newest;
  }

  async #create(
    { start, key, run, tenant }: StartDelivery,
    signal: Signal | undefined,
    previous: Previous | undefined,
  ): Promise<Result<void>> {
    const { runs, halted, store } = this.#parts;
    const error = halted?.({ tenant, skill: codeOf(start.definition).manifest.name });
    if (error) return { ok: false, error };
    const inherited = previous ? await this.#keysOf(previous.runId) : success([]);
    if (!inherited.ok) return inherited;
    const events: RunEvent[] = [...inherited.value];
    if (signal) {
      const stored = oversizedSignal(signal, start.definition) ?? (await store(signal.value));
      if (!stored.ok) return stored;
      events.push({ type: 'run.signalled', ...signal, value: stored.value });
    }
    const definition =
      key === undefined
        ? start.definition
        : asNextOfKey(start.definition, key, previous?.generation ?? run);
    return runs.related.start({ ...start, definition }, events);
  }

  /** Returns the events through which the next run of a key recognises requests that earlier ones have had. */
  async #keysOf(previous: RunId): Promise<Result<readonly RunEvent[]>> {
    const { related, inheritedKeys } = this.#parts.runs;
    const last = await related.latest(previous);
    const record = last.ok ? await this.#recordOf(last.value.runId) : last;
    if (isDeleted(record)) return success([]);
    return record.ok ? inheritedKeys.passOn(record.value) : record;
  }

  async #recordOf(runId: RunId): Promise<Result<RunRecord>> {
    const events = await readRun(this.#parts.journal, runId);
    if (!events.ok) return events;
    const record = recordOf(events.value);
    return record ? success(record) : failure('RUN_NOT_FOUND', { runId });
  }
}
