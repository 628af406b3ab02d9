/**
 * Validates the signals that `ctx.signal` receives, while they are in the mailbox. A refused signal must not end the
 * wait, and a loop around the wait would hide from the mailbox that the wait has lost a race.
 */
import { invalidInput, type Validated } from './errors.ts';
import type { Instance } from './instance.ts';
import type { Message } from './mailbox.ts';
import { type Schema, validate, withoutWaiting } from './schemas.ts';

export type ScreenedRun = Pick<
  Instance,
  'mailbox' | 'handlers' | 'host' | 'hasEnded' | 'warn' | 'crash'
>;

export class SignalScreen {
  readonly #run: ScreenedRun;
  /** The schemas of the names that `ctx.signal` receives. */
  readonly #schemas = new Map<string, Schema>();
  /** The value as it was sent, for each signal that now has its schema's output. */
  readonly #sent = new WeakMap<Message, unknown>();

  constructor(run: ScreenedRun) {
    this.#run = run;
  }

  watch(name: string, schema: Schema): void {
    this.#schemas.set(name, schema);
    this.screen();
  }

  /** Leaves the signals of a name to a handler, which validates them as they were sent. */
  release(name: string): void {
    if (!this.#schemas.delete(name)) return;
    this.#run.mailbox.take((message) => {
      if (message.name !== name || !this.#sent.has(message)) return false;
      Object.assign(message, { value: this.#sent.get(message) });
      this.#sent.delete(message);
      return false;
    });
  }

  /** Drops the signals that their schemas refuse. The mailbox serves a wait only in a later microtask. */
  screen(): void {
    if (this.#schemas.size === 0) return;
    while (this.#run.mailbox.take((message) => this.#refuses(message)));
  }

  #refuses(message: Message): boolean {
    const run = this.#run;
    const { name, value, update } = message;
    const schema = this.#schemas.get(name);
    if (!schema || update !== undefined || this.#sent.has(message)) return false;
    // A run that has ended only keeps the signal for its continuation.
    if (run.hasEnded && !run.mailbox.awaited.includes(name)) return false;
    const { issues, value: output } = this.#validate(schema, message);
    if (!issues?.[0]) {
      this.#sent.set(message, value);
      Object.assign(message, { value: output });
      return false;
    }
    const { pointer, expected } = invalidInput(issues[0]);
    run.handlers.refusedSignals = (run.handlers.refusedSignals ?? 0) + 1;
    run.warn(`a signal ${name} was refused${pointer && ` at ${pointer}`}: ${expected}`);
    return true;
  }

  /** A schema that throws refuses the signal, as it does for a handler. One that is async fails the run. */
  #validate(schema: Schema, { name, value }: Message): Validated {
    let answer: Validated | Promise<Validated> | undefined;
    try {
      answer = validate(schema, value);
      return withoutWaiting(answer, `the signal ${name}, which ctx.signal receives,`);
    } catch (thrown) {
      if (answer) this.#run.crash(thrown);
      return { issues: [this.#run.host.describe(thrown)] };
    }
  }
}
