/**
 * One turn of a virtual actor. It buffers the handler's side effects until the state change is
 * durable.
 */
import {
  type Clock,
  failure,
  type Log,
  plainCopy,
  type Random,
  type Result,
  SkeinException,
  type TraceContext,
  valueIn,
} from '../../contracts/index.ts';
import type { Hold } from '../ownership/activation.ts';
import { type Reminder, withReminder } from './reminders.ts';
import type { VirtualContext } from './virtual-actor.ts';

export interface TurnOptions {
  readonly key: string;
  readonly address: string;
  readonly hold: Hold;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly trace: TraceContext | undefined;
  /** Settles when the changes of earlier turns are durable. */
  readonly durable: Promise<Result<void>>;
  /** The reminder that has caused the turn, if one has. */
  readonly fired?: Reminder | undefined;
}

const NONCE_BYTES = 6;

export class Turn {
  readonly context: VirtualContext;
  /** The messages to send once the turn is durable. */
  readonly outbox: (() => void)[] = [];
  reminders: readonly Reminder[];
  wantsPassivation = false;
  wantsErasure = false;
  #isOver = false;

  constructor(options: TurnOptions, reminders: readonly Reminder[]) {
    this.reminders = reminders;
    this.context = this.#contextOf(options);
  }

  /** Closes the context, so that work the handler left running has no further effect. */
  end(): void {
    this.#isOver = true;
  }

  #contextOf({ hold, durable, fired, ...facts }: TurnOptions): VirtualContext {
    return {
      ...facts,
      token: hold.token,
      isHeld: () => hold.isHeld(),
      committed: () => durable.then(valueIn),
      remind: (name, time, given) => {
        this.#check(facts.address);
        const payload = plainCopy(given);
        if (!payload.ok) throw invalid('payload', payload.mismatch);
        const nonce = Buffer.from(facts.random.bytes(NONCE_BYTES)).toString('hex');
        const wanted = { name, time, payload: payload.value, nonce, fired };
        const set = withReminder(this.reminders, wanted, facts.clock.wallMs());
        if (!set.ok) throw new SkeinException(set.error);
        this.reminders = set.value;
      },
      cancelReminder: (name) => {
        this.#check(facts.address);
        const before = this.reminders;
        this.reminders = before.filter((reminder) => reminder.name !== name);
        return this.reminders.length < before.length;
      },
      listReminders: () => structuredClone(this.reminders),
      tell: (handle, type, given) => {
        this.#check(facts.address);
        const payload = plainCopy(given);
        if (!payload.ok) throw invalid('payload', payload.mismatch);
        this.outbox.push(() => handle.tell(type, payload.value as never));
      },
      passivate: () => {
        this.wantsPassivation = true;
      },
      erase: () => {
        this.#check(facts.address);
        this.wantsErasure = true;
      },
    };
  }

  #check(address: string): void {
    if (this.#isOver)
      throw new SkeinException(
        failure('LEASE_LOST', { key: address, reason: 'the turn has already ended' }).error,
      );
  }
}

const invalid = (
  argument: string,
  { found, expected }: { readonly found: string; readonly expected: string },
): SkeinException =>
  new SkeinException(failure('ARGUMENT_INVALID', { argument, found, expected }).error);
