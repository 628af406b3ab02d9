/**
 * One turn of a virtual actor. It buffers the handler's changes and side effects until they are
 * committed together.
 */

import {
  type Clock,
  causedBy,
  failure,
  handlesFailure,
  type Log,
  plainCopy,
  type Random,
  type Result,
  valueIn,
} from '../../contracts/index.ts';
import type { VirtualConnections } from './connections/turn-connections.ts';
import type { NewEvent } from './event-feed.ts';
import type { FencingToken } from './fencing-token.ts';
import { type OutgoingMessage, RUNS_KIND } from './outbox.ts';
import { type Reminder, withReminder } from './reminders.ts';
import type { NewReceipt } from './stored-receipts.ts';
import { invalid, type TurnData } from './turn-data.ts';
import type { TurnFacts } from './turn-report.ts';
import { originOf, type TurnTrace } from './turn-trace.ts';
import type { VirtualContext } from './virtual-actor.ts';
import { checkAddress } from './virtual-address.ts';

export interface TurnOptions {
  readonly key: string;
  readonly address: string;
  readonly token: FencingToken;
  readonly isHeld: () => boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly trace: TurnTrace;
  readonly data: TurnData;
  readonly connections: VirtualConnections;
  /** Settles when the changes of earlier turns are durable. */
  readonly durable: Promise<Result<void>>;
  /** Returns the sequence of the last event of earlier turns. */
  readonly lastEvent: () => number;
  readonly queued: NonNullable<VirtualContext['queued']>;
  readonly hasHandler: (reminder: string) => boolean;
  readonly deadlineMs: number;
  readonly meter: VirtualContext['meter'];
  /** The reminder or the durable message that has caused the turn, if one has. */
  readonly fired: Reminder | undefined;
  readonly messageId: string | undefined;
  readonly isRetry: boolean;
}

const NONCE_BYTES = 6;
const TYPE_LENGTH_MAX = 256;

export class Turn {
  readonly context: VirtualContext;
  /** The messages to send at most once when the turn is durable. */
  readonly tells: (() => void)[] = [];
  readonly sends: OutgoingMessage[] = [];
  readonly events: NewEvent[] = [];
  readonly receipts: NewReceipt[] = [];
  wantsPassivation = false;
  wantsErasure = false;
  countsAsFailed = false;
  readonly facts: Partial<TurnFacts> = {};
  readonly #options: TurnOptions;
  #isOver = false;

  constructor(options: TurnOptions) {
    this.#options = options;
    this.context = this.#contextOf(options);
  }

  /** Closes the context, so that work the handler left running has no further effect. */
  end(): void {
    this.#isOver = true;
  }

  #contextOf(options: TurnOptions): VirtualContext {
    const { key, address, token, isHeld, clock, random, log, messageId, fired } = options;
    const { context: trace, callerTrace } = options.trace;
    return {
      key,
      address,
      token,
      isHeld,
      clock,
      random,
      log,
      trace,
      callerTrace,
      messageId,
      isRetry: options.isRetry,
      deadlineMs: options.deadlineMs,
      queued: options.queued,
      meter: options.meter,
      lastEvent: options.lastEvent,
      connections: options.connections,
      countAsFailed: () => {
        this.countsAsFailed = true;
      },
      describe: (facts) => void Object.assign(this.facts, facts),
      committed: () => options.durable.then(valueIn),
      storage: {
        get: (name) => this.#data().get(name),
        put: (name, value) => this.#data().put(name, value),
        delete: (name) => this.#data().delete(name),
        range: (range) => this.#data().range(range),
      },
      receipts: {
        get: (id) => this.#data().receipt(id),
        add: (receipt) => {
          this.#data();
          this.receipts.push(receipt);
        },
      },
      remind: (name, time, given, isOptional = !options.hasHandler(name)) => {
        const data = this.#data();
        const nonce = Buffer.from(random.bytes(NONCE_BYTES)).toString('hex');
        const wanted = {
          name,
          time,
          payload: data.copy('payload', given),
          nonce,
          fired,
          isOptional,
          setBy: causedBy(trace, callerTrace).traceparent,
          handlesFailure: handlesFailure(callerTrace),
        };
        const before = data.reminder(name);
        for (const set of valueIn(withReminder(before ? [before] : [], wanted, clock.wallMs())))
          data.setReminder(set);
      },
      cancelReminder: (name) => this.#data().cancelReminder(name),
      listReminders: () =>
        this.#data()
          .reminders()
          .map(({ setBy: _, handlesFailure: __, ...reminder }) => reminder),
      publish: (type, given = null) => {
        const payload = this.#data().copy('payload', given) ?? null;
        return options.lastEvent() + this.events.push([checkType(type), payload]);
      },
      send: (to, type, given) => {
        const payload = this.#data().copy('payload', given);
        const { kind, key: receiver } = Object(to) as typeof to;
        const refused = checkAddress(kind, receiver);
        if (refused) valueIn(refused);
        const origin = originOf(trace, callerTrace);
        const from = kind === RUNS_KIND ? undefined : options.key;
        this.sends.push({ kind, key: receiver, type: checkType(type), payload, origin, from });
      },
      tell: (handle, type, given) => {
        this.#data();
        if (typeof handle?.tell !== 'function')
          throw invalid('handle', typeof handle, 'a handle from virtual.get');
        const payload = plainCopy(given);
        if (!payload.ok)
          throw invalid('payload', payload.mismatch.found, payload.mismatch.expected);
        this.tells.push(() => handle.tell(type, payload.value as never));
      },
      passivate: () => {
        this.wantsPassivation = true;
      },
      erase: () => {
        this.#data();
        this.wantsErasure = true;
      },
    };
  }

  /** @throws SkeinException with LEASE_LOST after the turn */
  #data(): TurnData {
    const { address: key, data } = this.#options;
    if (!this.#isOver) return data;
    return valueIn(failure('LEASE_LOST', { key, reason: 'the turn has already ended' }));
  }
}

function checkType(type: string): string {
  const isType =
    typeof type === 'string' &&
    type.length > 0 &&
    type.length <= TYPE_LENGTH_MAX &&
    !type.startsWith('$');
  if (isType) return type;
  const expected = `1 to ${TYPE_LENGTH_MAX} characters that do not start with $`;
  throw invalid('type', String(JSON.stringify(type)), expected);
}
