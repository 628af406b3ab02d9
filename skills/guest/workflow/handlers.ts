/** Gives signals and updates to the handlers of `ctx.on` in the order of their arrival, and sends the replies. */

import { encodeValue, type HandlerOptions } from '../../../contracts/authoring/workflow/index.ts';
import type { WorkflowEnding, WorkflowHost } from '../../../contracts/index.ts';
import type { Commands } from './commands.ts';
import { endingOf, invalidInput, type Validated } from './errors.ts';
import type { Mailbox, Message } from './mailbox.ts';
import { inScope } from './scope.ts';
import type { Shields } from './shields.ts';

interface Handler extends HandlerOptions {
  readonly handle: (value: unknown) => unknown;
}

interface Handling extends Message {
  /** The handler has called `ctx.continueAsNew`, so it may never return. */
  hasContinued: boolean;
  hasFailed?: true;
}

interface HandledRun {
  readonly host: WorkflowHost;
  readonly mailbox: Mailbox;
  readonly commands: Commands;
  readonly isCancelled: boolean;
  readonly hasEnded: boolean;
  /** The code has continued as new, and a shield delays the continuation. */
  readonly isHandingOver: boolean;
  readonly shields: Shields;
  warn(message: string): void;
  crash(thrown: unknown): void;
}

export class Handlers {
  /** Undefined until a handler has been given a signal. */
  refusedSignals: number | undefined;
  readonly #run: HandledRun;
  readonly #handlers = new Map<string, Handler>();
  readonly #running = new Set<Handling>();
  /** The names with a message in an async check, which later ones must not overtake. */
  readonly #validating = new Set<string>();
  readonly #failed: (readonly [Message, WorkflowEnding])[] = [];

  constructor(run: HandledRun) {
    this.#run = run;
  }

  get names(): readonly string[] {
    return [...this.#handlers.keys()];
  }

  /** The names of the handlers that have not finished, oldest first. */
  get running(): ReadonlySet<string> {
    return new Set(this.#running.values().map(({ name }) => name));
  }

  get isBusy(): boolean {
    return this.#running.size + this.#failed.length > 0;
  }

  has(name: string): boolean {
    return this.#handlers.has(name);
  }

  /** Registers a handler, and returns a function that removes it. */
  set(name: string, handler: Handler): () => void {
    this.#handlers.set(name, handler);
    return () => {
      if (this.#handlers.get(name) === handler) this.#handlers.delete(name);
    };
  }

  /** Starts the handler of the oldest message that is due, and returns that message. Those of one name stay in order. */
  step(isDue: (message: Message) => boolean = () => true): Message | undefined {
    if (this.#handlers.size === 0) return undefined;
    const { mailbox, isCancelled, hasEnded } = this.#run;
    const held = new Set(this.#validating);
    const message = mailbox.take((each) => {
      if (!this.has(each.name)) return false;
      if (!isDue(each) || (each.startsRun && (isCancelled || hasEnded))) held.add(each.name);
      return !held.has(each.name);
    });
    if (!message) return undefined;
    const handling = { ...message, hasContinued: false };
    // The run has handed on its state, so only a shield lets the handler finish what it has taken.
    if (this.#run.isHandingOver) void this.#run.shields.run(() => this.#handle(handling, true));
    else void this.#handle(handling, false);
    return message;
  }

  /**
   * Sends the errors of updates, once it is clear that they have not also ended the run. Their callers then
   * get the error of the run instead, and a retry of the run can still answer them.
   */
  reportFailures(): void {
    for (const [message, ending] of this.#failed.splice(0)) this.#reply(message, ending);
  }

  /** Answers the updates that have no handler. */
  refuseUnknown(): void {
    for (const message of this.#run.mailbox.takeUpdates((name) => !this.has(name)))
      this.#reply(message, { kind: 'unknown', known: this.names.slice(0, 100) });
  }

  /** Counts the handlers that await their run's continuation as finished. */
  releaseContinued(): void {
    for (const handling of this.#running)
      if (handling.hasContinued && this.#running.delete(handling))
        this.#reply(handling, { kind: 'value', value: null });
  }

  /** Only what is async is awaited, so that nothing changes between a validator and its handler. */
  async #handle(handling: Handling, isShielded: boolean): Promise<void> {
    const { input, validate, handle } = this.#handlers.get(handling.name) as Handler;
    const call = <T>(act: () => T): T => inScope({ isShielded, handling }, act);
    let { value } = handling;
    let isAccepted = false;
    if (handling.update === undefined) this.refusedSignals ??= 0;
    this.#running.add(handling);
    this.#validating.add(handling.name);
    try {
      if (input) {
        const checked = call(() => input['~standard'].validate(value));
        const validated = (checked instanceof Promise ? await checked : checked) as Validated;
        if (validated.issues?.[0]) return this.#refuse(handling, validated.issues[0]);
        ({ value } = validated);
      }
      const answer = call(() => validate?.(value));
      if ((answer instanceof Promise ? await answer : answer) === false)
        return this.#refuse(handling, { message: 'the validator returned false' });
      isAccepted = true;
      this.#validating.delete(handling.name);
      const result = call(() => handle(value));
      const reply = isThenable(result) ? await result : result;
      if (handling.update !== undefined && this.#running.has(handling))
        this.#reply(handling, { kind: 'value', value: encodeValue(reply ?? null) });
    } catch (thrown) {
      if (isAccepted) this.#fail(handling, thrown);
      else if (!this.#run.hasEnded) this.#refuse(handling, this.#run.host.describe(thrown));
    } finally {
      this.#running.delete(handling);
      if (!isAccepted) this.#validating.delete(handling.name);
    }
  }

  #fail(handling: Handling, thrown: unknown): void {
    const run = this.#run;
    if (handling.update === undefined) {
      if (!run.hasEnded && !run.isCancelled) return run.crash(thrown);
      return run.warn(
        `a handler of the signal ${handling.name} did not finish: ${run.host.describe(thrown).message}`,
      );
    }
    handling.hasFailed = true;
    if (!run.hasEnded && this.#running.has(handling))
      this.#failed.push([handling, endingOf(thrown, run)]);
  }

  #refuse(message: Message, issue: Parameters<typeof invalidInput>[0]): void {
    const ending = invalidInput(issue);
    if (message.update !== undefined) return this.#reply(message, ending);
    this.refusedSignals = (this.refusedSignals ?? 0) + 1;
    const where = ending.pointer && ` at ${ending.pointer}`;
    this.#run.warn(`a signal ${message.name} was refused${where}: ${ending.expected}`);
  }

  /** A replay must agree on whether an update has succeeded, but other code may word its reply differently. */
  #reply({ name, update }: Message, ending: WorkflowEnding): void {
    if (update !== undefined)
      this.#run.commands.post('reply', name, { update, ok: ending.kind === 'value' }, ending);
  }
}

const isThenable = (value: unknown): boolean =>
  typeof (value as PromiseLike<unknown> | null | undefined)?.then === 'function';
