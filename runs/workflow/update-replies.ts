/** Sends an update on the node that owns its run, and finds its reply in any run of the workflow. */
import {
  errorOf,
  type Journal,
  type Json,
  type Result,
  type RunId,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import { loadValue, type StoredValue } from '../../store/index.ts';
import type { RunControl } from '../engine/control/run-control.ts';
import { type Signal, signalOf } from '../engine/control/signals.ts';
import type { NodeRuns } from '../engine/node-runs.ts';
import type { RunListener } from '../engine/run-handles.ts';
import { readRun } from '../history/load-run.ts';
import { recordOf } from '../history/run-record.ts';
import type { Command } from './guest-output.ts';
import {
  completeUpdate,
  endedWithoutReply,
  pausedWithoutNode,
  replyDeleted,
  unanswered,
} from './updates.ts';

export interface UpdateRepliesParts {
  readonly system: ActorSystem;
  readonly journal: Journal;
  readonly runs: NodeRuns;
  /** Records a signal in the latest run, unless its key is known. */
  readonly signal: (run: RunId, signal: Signal) => Promise<Result<void>>;
}

/** The reply, or the run in which to look next. */
type Found = Result<{ readonly reply: StoredValue } | { readonly next: RunId }>;

interface Search {
  readonly key: string;
  readonly tenant: TenantId;
  readonly timeout: Promise<Found>;
}

export class UpdateReplies {
  readonly #parts: UpdateRepliesParts;

  constructor(parts: UpdateRepliesParts) {
    this.#parts = parts;
  }

  readonly update: RunControl['update'] = async (id, name, given) => {
    const { system, runs } = this.#parts;
    const sent = completeUpdate(given, system.random);
    if (!sent.ok) return sent;
    const signal = signalOf(name, sent.value, { isUpdate: true });
    if (!signal.ok) return signal;
    const latest = await runs.related.latest(id);
    if (!latest.ok) return latest;
    const { runId, tenant } = latest.value;
    const { idempotencyKey: key, timeoutMs } = sent.value;
    const { promise: timeout, resolve } = Promise.withResolvers<Found>();
    const timer = system.timers.after(timeoutMs, () => resolve(unanswered(id, sent.value)));
    return this.#search(runId, { key, tenant, timeout }, signal.value).finally(() =>
      timer.cancel(),
    );
  };

  async #search(first: RunId, search: Search, signal: Signal): Promise<Result<Json>> {
    const visited = new Set([first]);
    for (let found = await this.#lookIn(first, search, signal); ;) {
      if (!found.ok) return found;
      if ('reply' in found.value) {
        const command = await loadValue(found.value.reply, this.#parts.journal);
        return command.ok
          ? ((command.value as unknown as Command).options as unknown as Result<Json>)
          : command;
      }
      const { next } = found.value;
      if (visited.has(next)) return endedWithoutReply(next, success(null));
      visited.add(next);
      found = await this.#lookIn(next, search);
    }
  }

  /** A new update is seen as it is recorded, which saves reading a long history. */
  async #lookIn(runId: RunId, { key, tenant, timeout }: Search, toSend?: Signal): Promise<Found> {
    const { runs, signal } = this.#parts;
    const { promise, resolve } = Promise.withResolvers<Found>();
    let isNew = false;
    const listener: RunListener = (event) => {
      if (event.type === 'run.signalled') isNew ||= event.idempotency?.key === key;
      if (event.type === 'run.paused' && runs.isTemporary) resolve(pausedWithoutNode(runId, key));
      if (event.type === 'step.started' && event.command?.update === key)
        resolve(success({ reply: event.command.stored }));
    };
    const handle = runs.handles.take(runId, tenant);
    handle.listeners.add(listener);
    handle.outcome.promise.then(
      (outcome) => resolve(afterEnd(runId, outcome)),
      (thrown) => resolve({ ok: false, error: errorOf(thrown) }),
    );
    try {
      const sent = toSend && (await signal(runId, toSend));
      if (sent?.ok === false) return sent;
      const past = isNew && !runs.isTemporary ? undefined : await this.#lookInHistory(runId, key);
      if (!past && runs.isTemporary) runs.resume([runId]);
      return past ?? (await Promise.race([promise, timeout]));
    } finally {
      runs.handles.removeListener(runId, listener);
    }
  }

  /** Returns undefined if the run has yet to answer the update, or to pass it on. */
  async #lookInHistory(runId: RunId, key: string): Promise<Found | undefined> {
    const { journal, runs } = this.#parts;
    const events = await readRun(journal, runId);
    if (!events.ok) return events;
    const record = recordOf(events.value);
    if (!record) return replyDeleted(runId);
    const reply = record.workflow?.commands.values().find(({ update }) => update === key);
    if (reply) return success({ reply: reply.stored });
    const previous = record.signalKeys.has(key)
      ? success(undefined)
      : await runs.inheritedKeys.predecessorWith(runId, key);
    if (!previous.ok) return previous;
    if (previous.value) return success({ next: previous.value });
    if (record.outcome) return afterEnd(runId, record.outcome);
    return record.paused && runs.isTemporary ? pausedWithoutNode(runId, key) : undefined;
  }
}

const afterEnd = (
  runId: RunId,
  outcome: Result<unknown> & { readonly continuedAs?: RunId },
): Found =>
  outcome.continuedAs ? success({ next: outcome.continuedAs }) : endedWithoutReply(runId, outcome);
