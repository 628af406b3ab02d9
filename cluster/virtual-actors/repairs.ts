/**
 * Applies an operator's repairs to the actors of one partition. A repair changes rows and never activates its actor, so
 * it also works when the stored state cannot be loaded.
 */
import {
  type ActorRepair,
  errorOf,
  type FailingWorkId,
  failure,
  type Json,
  type Result,
  success,
  valueIn,
  within,
} from '../../contracts/index.ts';
import type { Row } from '../../store/index.ts';
import type { Activation, ActivationHome } from './activations.ts';
import { type StoredState, snapshotActorState, stateRow } from './actor-record.ts';
import type { UndeliveredMessage } from './blocked-queues.ts';
import type { DueRows } from './due-rows.ts';
import { failingWorkIn, type OwnFailingWork } from './failing-work.ts';
import type { HostedType } from './hosted-type.ts';
import type { LiveActor } from './live-actor.ts';
import type { Outbox } from './outbox.ts';
import { type Reminder, withoutFired } from './reminders.ts';
import { FIELD, OUTBOX_KEY } from './storage/fields.ts';
import { type RowView, readField } from './storage/row-view.ts';
import type { FailedMessage } from './turn-causes.ts';
import { TurnData } from './turn-data.ts';
import { notHere, type VirtualAnswer } from './virtual-actor.ts';

/** A repair, with the name of its actor for errors, and who has asked for it. */
export type RepairRequest = ActorRepair & { readonly actor: string; readonly by: string };

export interface RepairHome extends ActivationHome {
  readonly isOpen: boolean;
  readonly due: Pick<DueRows, 'rescan'>;
  readonly outbox: Pick<Outbox, 'blocked'>;
  readonly activationOf: (key: string) => Activation | undefined;
  readonly mailboxOf: (key: string) => LiveActor | undefined;
}

interface Change {
  readonly rows: readonly Row[];
  readonly changed: number;
}

/** The router repeats a request whose actor was in a turn for this long. */
const TURN_WAIT_MS = 2_000;
const RETRIED_MAX = 1_000;
/** One write holds the payloads of the retried messages. */
const RETRIED_LENGTH_MAX = 8 * 1024 * 1024;

export const isPaused = (view: RowView): boolean => view.get(FIELD.paused) !== undefined;

export class Repairs {
  readonly #home: RepairHome;
  readonly #type: HostedType;

  constructor(home: RepairHome, type: HostedType) {
    this.#home = home;
    this.#type = type;
  }

  /** Answers once the repair is durable. Never rejects. */
  async serve(key: string, request: RepairRequest): Promise<VirtualAnswer> {
    switch (request.action) {
      case 'pause':
      case 'resume':
        return this.#commit(key, () => this.#setPaused(key, request));
      case 'retry':
      case 'discard':
        return this.#betweenTurns(key, () => this.#changeWork(key, request));
      case 'replaceState': {
        const text = await this.#stateText(key, request.actor, request.state).catch(
          (thrown): Result<string> => ({ ok: false, error: errorOf(thrown) }),
        );
        if (!text.ok) return { kind: 'refused', error: text.error };
        return this.#betweenTurns(key, () => this.#replaceState(key, text.value));
      }
    }
  }

  /** A running turn would overwrite the repair with what it has read before. */
  async #betweenTurns(key: string, change: () => Change): Promise<VirtualAnswer> {
    const live = this.#home.mailboxOf(key);
    if (!live?.turn) return this.#commit(key, change);
    const { promise: turnEnded, resolve } = Promise.withResolvers<void>();
    let answer: Promise<VirtualAnswer> | undefined;
    const cancel = live.afterTurn(() => {
      // The mailbox may have been replaced during the turn.
      if (!this.#home.mailboxOf(key)?.turn) answer = this.#commit(key, change);
      resolve();
    });
    await within(this.#type.ports.timers, TURN_WAIT_MS, turnEnded);
    cancel();
    return answer ?? notHere('the actor is in a long turn; pause it, and repeat the repair');
  }

  /** Calls `change` and passes on its rows before it returns. */
  async #commit(key: string, change: () => Change): Promise<VirtualAnswer> {
    const { partition, isOpen, due } = this.#home;
    if (!isOpen) return notHere("the actor's partition has closed");
    let made: Change;
    try {
      made = change();
    } catch (thrown) {
      return { kind: 'refused', error: errorOf(thrown) };
    }
    const { rows, changed } = made;
    const written = await (rows.length > 0 ? partition.commit(rows) : partition.durable(key));
    if (!written.ok) return { kind: 'unknown', error: written.error };
    // The scan has passed the rows of an actor that was paused, or that could not be activated.
    if (changed > 0) due.rescan();
    return { kind: 'answered', value: { changed } };
  }

  /** A turn that is running finishes. */
  #setPaused(key: string, { action, by }: RepairRequest): Change {
    const wanted = action === 'pause';
    if (isPaused(this.#home.partition.view(key)) === wanted) return { rows: [], changed: 0 };
    const value = wanted ? JSON.stringify({ atMs: this.#nowMs(), by }) : null;
    if (value) this.#admitGrowth(key, key.length + value.length);
    const activation = this.#home.activationOf(key);
    if (activation) activation.isPaused = wanted;
    return { rows: [[key, FIELD.paused, value]], changed: 1 };
  }

  #changeWork(key: string, request: RepairRequest & FailingWorkId): Change {
    const { action, actor, reminder, message } = request;
    const { found: undelivered } = this.#home.outbox.blocked.search({ key });
    const named = undelivered.find(({ work }) => work.id === message);
    if (named && action === 'discard')
      return { rows: [[OUTBOX_KEY, named.field, null]], changed: 1 };
    if (named) return { rows: [], changed: wakeQueues([named]) };
    const view = this.#home.partition.view(key);
    if (action === 'retry' && isPaused(view)) valueIn(failure('ACTOR_PAUSED', { actor }));
    const data = new TurnData(key, actor, view);
    const nowMs = this.#nowMs();
    let [changed, length] = [0, 0];
    for (const { trigger, id } of selectedWork(view, request)) {
      const field = (trigger === 'reminder' ? FIELD.reminder : FIELD.failedMessage) + id;
      const text = view.get(field) ?? '';
      if (trigger === 'message') {
        const retried: FailedMessage = { ...JSON.parse(text), retryAtMs: nowMs };
        if (action === 'retry') data.set(field, JSON.stringify(retried), nowMs);
        else data.set(field, null);
      } else {
        const fired: Reminder = JSON.parse(text);
        const retry = fired.retry && { ...fired.retry, atMs: nowMs };
        // Only the failing firing of a periodic reminder is discarded.
        const [next] =
          action === 'retry' ? [{ ...fired, retry }] : withoutFired([fired], fired, nowMs);
        if (next) data.setReminder(next, true);
        else data.cancelReminder(id);
      }
      changed++;
      length += text.length;
      if (length > RETRIED_LENGTH_MAX) break;
    }
    if (action === 'retry' && (reminder ?? message) === undefined)
      changed += wakeQueues(undelivered);
    return { rows: data.rows(), changed };
  }

  async #stateText(key: string, actor: string, given: Json): Promise<Result<string>> {
    const { adoptState } = this.#type.definition;
    const checked = snapshotActorState(actor, given);
    if (!checked.ok) return checked;
    if (!adoptState) return success(checked.value.text);
    const before = readField<StoredState>(this.#home.partition.view(key), FIELD.state)?.state;
    const record = await adoptState(key, given, before);
    const stored = record.ok ? snapshotActorState(actor, record.value) : record;
    return stored.ok ? success(stored.value.text) : stored;
  }

  #replaceState(key: string, text: string): Change {
    const home = this.#home;
    const before = home.partition.view(key).get(FIELD.state) ?? '';
    this.#admitGrowth(key, text.length - before.length);
    const activation = home.activationOf(key);
    if (activation) home.deactivate(activation, 'its state was replaced');
    return { rows: [stateRow(key, text, this.#type.definition.version)], changed: 1 };
  }

  #admitGrowth(key: string, bytes: number): void {
    const { admitGrowth } = this.#type;
    if (bytes > 0 && admitGrowth) valueIn(admitGrowth(key, bytes));
  }

  #nowMs(): number {
    return Math.floor(this.#type.ports.clock.wallMs());
  }
}

/** Has the queues of these messages tried at once, and returns the number of messages. */
function wakeQueues(messages: readonly UndeliveredMessage[]): number {
  for (const { wake } of messages) wake();
  return messages.length;
}

/** @throws SkeinException with FAILING_WORK_NOT_FOUND */
function selectedWork(
  view: RowView,
  { actor, reminder, message }: RepairRequest & FailingWorkId,
): readonly OwnFailingWork[] {
  const all = failingWorkIn(view, false);
  const wanted = reminder ?? message;
  if (wanted === undefined) return [...all.take(RETRIED_MAX)];
  const trigger = reminder === undefined ? 'message' : 'reminder';
  const found = all.find((each) => each.trigger === trigger && each.id === wanted);
  const work = `${trigger} ${wanted.slice(0, 100)}`;
  return [found ?? valueIn<never>(failure('FAILING_WORK_NOT_FOUND', { actor, work }))];
}
