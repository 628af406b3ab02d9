/**
 * The mailbox of an activation while it is in use: a kernel actor that commits the changes of each
 * turn to its partition. A turn that changed nothing is answered without a write.
 */

import {
  failure,
  LIMITS,
  plainCopy,
  type Result,
  reasonWithCauses,
  type SkeinError,
  SkeinException,
  skeinError,
  valueIn,
} from '../../contracts/index.ts';
import {
  type ActorContext,
  type ActorDefinition,
  type ActorRef,
  correlated,
  defineActor,
  displayAs,
  type Handlers,
} from '../../kernel/index.ts';
import type { Row } from '../../store/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import type { Activation } from './activations.ts';
import { snapshotActorState, stateRow } from './actor-record.ts';
import { Backlog, type Ticket } from './backlog.ts';
import { TurnConnections } from './connections/turn-connections.ts';
import { feedRows, lastEventIn } from './event-feed.ts';
import { type FailedAttempt, failureNotice } from './failure-notice.ts';
import type { FencingToken } from './fencing-token.ts';
import type { HostedType } from './hosted-type.ts';
import { outgoingRow } from './outbox.ts';
import type { ActorPartition } from './storage/actor-partition.ts';
import { type NewReceipt, receiptRows } from './stored-receipts.ts';
import { Turn } from './turn.ts';
import {
  type Cause,
  type CauseParts,
  dueCause,
  messageCause,
  reminderHandlerOf,
} from './turn-causes.ts';
import { TurnData } from './turn-data.ts';
import type { TurnReport } from './turn-report.ts';
import { beginTurnTrace, handlerOrigin, type TurnTrace } from './turn-trace.ts';
import {
  type AnyVirtualDefinition,
  notHere,
  refuseAsPaused,
  type VirtualAnswer,
} from './virtual-actor.ts';
import { formatVirtualAddress } from './virtual-address.ts';

export type LiveDefinition = ActorDefinition<LiveActor, LiveActor, Handlers<LiveActor>>;

/** A turn whose handler has returned. The wrapper lets the next turn start before `answer` settles. */
type Handled = { readonly answer: Promise<VirtualAnswer> };

/** The message whose payload is the field of a due reminder or failed message. */
export const DUE = '$due';
/** Stands for the type of a durable message that the definition does not handle. */
const UNHANDLED = '$unhandled';

/** Builds the kernel definition of an actor type, which has the same message types. */
export function liveDefinition(definition: AnyVirtualDefinition): LiveDefinition {
  const receive = (live: LiveActor, ticket: Ticket, ctx: ActorContext) => live.receive(ticket, ctx);
  const types = [...Object.keys(definition.receive), DUE, UNHANDLED];
  const { kind, mailboxCapacity: capacity } = definition;
  return defineActor({
    kind,
    initial: (live: LiveActor) => live,
    receive: Object.fromEntries(types.map((type) => [type, receive])) as Handlers<LiveActor>,
    signals: { stopped: (live) => live.stopped() },
    ...(capacity === undefined ? {} : { mailbox: { capacity } }),
  });
}

/** What deadlock detection needs of an actor that is in use on this node. */
export interface LocalMailbox {
  /** Identifies the turn whose handler is running, if one is. */
  readonly turn: object | undefined;
  readonly backlog: Pick<Backlog, 'refuse'>;
}

export class LiveActor implements LocalMailbox {
  readonly ref: ActorRef;
  readonly backlog: Backlog;
  readonly address: string;
  readonly activation: Activation;
  /** Set when the activation has given up this mailbox. */
  isClosed = false;
  turn: Turn | undefined;
  /** Set once a turn has asked for it. The actor is deactivated as soon as it is idle. */
  #wantsPassivation = false;
  readonly #type: HostedType;
  readonly #partition: ActorPartition;
  readonly #token: FencingToken;
  readonly #causes: CauseParts;
  #state: unknown;
  #work = 0;
  #turnEnded: Set<() => void> | undefined;

  /** @throws SkeinException if the actor system is stopping */
  constructor(activation: Activation, type: HostedType, kernelDefinition: LiveDefinition) {
    const { system, ports, definition, log, counters } = type;
    const { key, revision, home } = activation;
    const address = formatVirtualAddress({ kind: definition.kind, key });
    this.activation = activation;
    this.address = address;
    this.backlog = new Backlog(ports.clock, (ticket, ahead, waitMs) => {
      counters.refused(address);
      // Durable messages and reminders are sent again, so a refusal only delays them.
      if (!ticket.once && ticket.type !== DUE) type.reportRefusal(key, ticket);
      return skeinError('ACTOR_OVERLOADED', { actor: address, ahead, waitMs: Math.round(waitMs) });
    });
    this.#type = type;
    this.#partition = home.partition;
    this.#token = { revision, nonce: `${system.node}.${home.partition.number}.${revision}` };
    const nowMs = (): number => Math.floor(ports.clock.wallMs());
    this.#causes = { definition, address, log, nowMs, view: home.partition.view(key) };
    this.#state = JSON.parse(activation.text);
    this.ref = treeOf(system).spawn('activations', kernelDefinition, this);
    displayAs(this.ref, address);
  }

  readonly isHeld = (): boolean => !this.activation.isOver && this.#partition.isHeld;

  mailboxType(type: string): string {
    return type === DUE || Object.hasOwn(this.#type.definition.receive, type) ? type : UNHANDLED;
  }

  /** Calls `act` when the running turn has passed on its changes, before the next starts. Returns a function that cancels this. */
  afterTurn(act: () => void): () => void {
    this.#turnEnded ??= new Set();
    const waiting = this.#turnEnded.add(act);
    return () => void waiting.delete(act);
  }

  workBegan(): void {
    if (this.#work++ > 0) return;
    this.activation.isBusy = true;
    this.activation.home.becameBusy();
  }

  workEnded(): void {
    if (--this.#work > 0) return;
    this.activation.isBusy = false;
    this.activation.home.becameIdle(this.activation, this.#wantsPassivation);
  }

  // --- called by the kernel actor

  /** Handles a message. Its sender gets the answer once the turn is durable. */
  async receive(ticket: Ticket, ctx: ActorContext): Promise<unknown> {
    const { definition, ports } = this.#type;
    if (!this.backlog.take(ticket)) return notHere('the message was refused');
    const startMs = ports.clock.monotonicMs();
    this.workBegan();
    // A migrated state, or the last turn of an earlier activation, may not be durable yet.
    if (!definition.pipelined) await this.#partition.durable(this.activation.key);
    const { answer } = await this.#handle(ticket);
    void answer.then(() => this.workEnded());
    const reply = definition.pipelined ? ctx.replyLater(answer) : await answer;
    this.backlog.afterTurn(ticket.type, ports.clock.monotonicMs() - startMs);
    return reply;
  }

  stopped(): void {
    const { activation } = this;
    if (!this.isClosed) activation.home.deactivate(activation, 'the actor stopped');
  }

  // --- internals

  #handle(ticket: Ticket): Handled | Promise<Handled> {
    const now = (answer: VirtualAnswer): Handled => ({ answer: Promise.resolve(answer) });
    if (!this.isHeld()) return now(notHere("the actor's lease has ended"));
    if (this.activation.isPaused) return now(refuseAsPaused(this.address));
    try {
      const cause =
        ticket.type === DUE
          ? dueCause(ticket.payload as string, this.#causes)
          : messageCause(ticket, this.#causes);
      if (cause) return this.#run(cause, ticket.deadlineMs);
    } catch (thrown) {
      return now({ kind: 'refused', error: this.#errorIn(thrown, ticket.type) });
    }
    // It has been dealt with, by a turn that may not be durable yet.
    const durable = this.#partition.durable(this.activation.key);
    return { answer: durable.then((result) => answerTo(result, undefined)) };
  }

  async #run(cause: Cause, deadlineMs: number): Promise<Handled> {
    const { ports, counters, ids, system } = this.#type;
    const { clock, random } = ports;
    const trace = beginTurnTrace(
      cause.fired?.handlesFailure ? handlerOrigin(ids) : cause.origin,
      ids,
    );
    const log = correlated(system.log, trace.context.correlationId, trace.callerTrace);
    const { key, home } = this.activation;
    const { address, view } = this.#causes;
    const data = new TurnData(key, address, view);
    const connections = new TurnConnections(view, () => home.transient.positionOf(key));
    const turn = new Turn({
      key,
      address,
      clock,
      random,
      log,
      trace,
      data,
      connections,
      token: this.#token,
      isHeld: this.isHeld,
      meter: home.meter.add,
      durable: this.#partition.durable(key),
      lastEvent: () => lastEventIn(view),
      queued: (max) => this.backlog.first(max),
      hasHandler: (name) => reminderHandlerOf(this.#type.definition, name) !== undefined,
      deadlineMs,
      fired: cause.fired,
      messageId: cause.messageId,
      isRetry: (cause.failures ?? 0) > 0,
    });
    this.turn = turn;
    const startMs = clock.monotonicMs();
    let committed: Promise<Result<void>>;
    let value: unknown;
    let error: SkeinError | undefined;
    try {
      cause.consume?.(data);
      const reply = plainCopy(await this.#withTurnTimeout(cause.handle(this.#state, turn.context)));
      if (!reply.ok)
        throw new TypeError(`the reply is not JSON data: found ${reply.mismatch.found}`);
      ({ value } = reply);
      turn.end();
      committed = this.#commit(turn, data, connections);
    } catch (thrown) {
      turn.end();
      error = this.#errorIn(thrown, cause.type);
      if (!(thrown instanceof SkeinException || thrown instanceof TurnTimeout))
        turn.context.describe?.({ thrown });
      committed = this.#abort({ cause, error, trace, facts: turn.facts }, turn.receipts);
      if (thrown instanceof TurnTimeout) home.deactivate(this.activation, 'a turn timed out');
    }
    const { messages } = connections;
    if (!error && messages.length > 0) {
      const after = lastEventIn(view);
      turn.tells.push(() => home.transient.add(key, messages, after));
    }
    this.turn = undefined;
    if (this.#turnEnded) {
      for (const act of this.#turnEnded) act();
      this.#turnEnded = undefined;
    }
    const answer = committed.then((result): VirtualAnswer => {
      const elapsedMs = clock.monotonicMs() - startMs;
      const failed = error ?? (result.ok ? turn.facts.error : result.error);
      counters.turnEnded(!failed && !turn.countsAsFailed, elapsedMs);
      this.#report(cause, turn, trace, { error: failed, elapsedMs });
      if (result.ok && !error) for (const tell of turn.tells) tell();
      // Nobody reads the reply to a durable message.
      return answerTo(result, cause.consume ? undefined : value);
    });
    return { answer };
  }

  #report(
    cause: Cause,
    turn: Turn,
    { context, callerTrace, link }: TurnTrace,
    { error, elapsedMs }: Pick<TurnReport, 'error' | 'elapsedMs'>,
  ): void {
    const { definition, ports, report } = this.#type;
    const { facts } = turn;
    report({
      address: this.address,
      tenant: facts.tenant ?? null,
      kind: facts.kind ?? definition.kind,
      key: facts.key ?? this.activation.key,
      method: facts.method ?? cause.type,
      version: facts.version,
      cause: cause.fired ? 'reminder' : cause.messageId === undefined ? 'call' : 'message',
      attempt: (cause.failures ?? 0) + 1,
      error,
      thrown: facts.thrown,
      retryInMs: error && cause.retryInMs?.(error),
      hasErased: turn.wantsErasure && !error,
      startedAtMs: ports.clock.wallMs() - elapsedMs,
      elapsedMs,
      correlationId: context.correlationId,
      spanId: context.spanId,
      isInternal: this.#type.isInternal,
      isStep: cause.origin?.isStep,
      callerTrace,
      link: cause.fired?.setBy ?? link,
    });
  }

  /** @throws SkeinException with VIRTUAL_STATE_INVALID, QUOTA_EXCEEDED or LEASE_LOST, before anything has changed */
  #commit(turn: Turn, data: TurnData, connections: TurnConnections): Promise<Result<void>> {
    const { activation } = this;
    const { key } = activation;
    const { definition, activations } = this.#type;
    const { address, view, nowMs } = this.#causes;
    const state = turn.wantsErasure ? definition.initial(key) : this.#state;
    const { text, state: copy } = valueIn(snapshotActorState(address, state));
    if (!this.isHeld())
      valueIn(failure('LEASE_LOST', { key: address, reason: 'the lease ended during a turn' }));
    const growth = data.growth + text.length - activation.text.length;
    if (turn.wantsErasure) data.erase();
    else if (growth > 0 && this.#type.admitGrowth) valueIn(this.#type.admitGrowth(key, growth));
    const rows: Row[] = [...data.rows()];
    if (turn.events.length > 0)
      for (const row of feedRows(key, view, turn.events, nowMs())) rows.push(row);
    if (turn.receipts.length > 0 || turn.wantsErasure) {
      const ended = {
        nowMs: nowMs(),
        isErased: turn.wantsErasure,
        receiptsMs: this.#type.receiptsMs,
      };
      rows.push(...receiptRows(key, view, turn.receipts, ended));
    }
    for (const message of turn.sends) rows.push(outgoingRow(this.#partition, message));
    // `initial` may be nondeterministic, so its result is stored with the actor's first change.
    const isChanged =
      text !== activation.text ||
      (!activation.isStored && rows.some(([, , value]) => value !== null));
    if (isChanged && !turn.wantsErasure) rows.push(stateRow(key, text, definition.version));
    if (turn.wantsErasure) connections.closeAll();
    // A connection alone does not create its actor.
    for (const row of connections.rows(key, nowMs(), turn.wantsErasure)) rows.push(row);
    // The handler may have put shared objects into the state, so the next turn gets copies of them.
    this.#state = turn.wantsErasure ? copy : Object.assign(this.#state as object, copy);
    activation.isStored = !turn.wantsErasure && (activation.isStored || isChanged);
    activations.setState(activation, text);
    this.#wantsPassivation ||= turn.wantsPassivation || turn.wantsErasure;
    return rows.length > 0 ? this.#partition.commit(rows) : this.#partition.durable(key);
  }

  /** Undoes a failed turn. It succeeds only if its cause has been stored for a retry. */
  #abort(attempt: FailedAttempt, receipts: readonly NewReceipt[]): Promise<Result<void>> {
    const { cause, error } = attempt;
    const { postpone } = cause;
    const { key, text } = this.activation;
    this.#state = JSON.parse(text);
    if (postpone && this.isHeld()) {
      const data = new TurnData(key, this.address, this.#causes.view);
      try {
        const notice = this.#type.publishesFailures()
          ? failureNotice(attempt, { kind: this.#type.definition.kind, key })
          : undefined;
        postpone(data, error, notice ? true : cause.isPublished);
        const sent = notice ? [outgoingRow(this.#partition, notice)] : [];
        const kept = receipts.filter(({ isOfFailure }) => isOfFailure);
        const { view, nowMs } = this.#causes;
        const noted = receiptRows(key, view, kept, { nowMs: nowMs(), isErased: false });
        return this.#partition.commit([...data.rows(), ...sent, ...noted]);
      } catch (thrown) {
        if (!(thrown instanceof SkeinException)) throw thrown;
      }
    }
    // An error can reveal the state that the handler saw, so it waits like any reply.
    return this.#partition
      .durable(key)
      .then((earlier) => (earlier.ok ? { ok: false, error } : earlier));
  }

  #errorIn(thrown: unknown, type: string): SkeinError {
    if (thrown instanceof SkeinException) return thrown.error;
    return skeinError('ACTOR_FAILED', {
      actor: this.address,
      type,
      reason: reasonWithCauses(thrown),
    });
  }

  /** Applies the turn timeout. A turn that never ended would block the actor forever. */
  #withTurnTimeout(result: unknown): unknown {
    if (!(result instanceof Promise)) return result;
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    const turnMs = this.#type.definition.turnMs?.() ?? LIMITS.virtualTurnMs;
    const timer = this.#type.ports.timers.after(turnMs, () =>
      reject(new TurnTimeout(`the turn took more than ${turnMs} ms`)),
    );
    const settledBy = (settle: (outcome: unknown) => void) => (outcome: unknown) => {
      timer.cancel();
      settle(outcome);
    };
    result.then(settledBy(resolve), settledBy(reject));
    return promise;
  }
}

class TurnTimeout extends Error {}

const answerTo = (result: Result<void>, value: unknown): VirtualAnswer =>
  result.ok ? { kind: 'answered', value } : { kind: 'unknown', error: result.error };
