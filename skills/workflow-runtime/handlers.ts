/** Gives signals and updates to the handlers of `ctx.on` in the order of their arrival, and sends the replies. */
import type { WorkflowEnding, WorkflowHost } from '../../contracts/index.ts';
import { encodeValue, type HandlerOptions } from '../../workflow.ts';
import type { Commands } from './commands.ts';
import { endingOf, invalidInput, type Validated } from './errors.ts';
import type { Mailbox, Message } from './mailbox.ts';
import { inScope, ROOT_SCOPE } from './scope.ts';

interface Handler extends HandlerOptions {
  readonly handle: (value: unknown) => unknown;
}

interface Handling extends Message {
  /** The handler has called `ctx.continueAsNew`, so it may never return. */
  hasContinued: boolean;
}

interface HandledRun {
  readonly host: WorkflowHost;
  readonly mailbox: Mailbox;
  readonly commands: Commands;
  readonly isCancelled: boolean;
  readonly hasEnded: boolean;
  warn(message: string): void;
  crash(thrown: unknown): void;
}

export class Handlers {
  readonly #run: HandledRun;
  readonly #handlers = new Map<string, Handler>();
  readonly #running = new Set<Handling>();

  constructor(run: HandledRun) {
    this.#run = run;
  }

  get names(): readonly string[] {
    return [...this.#handlers.keys()];
  }

  /** The name of the oldest handler that has not finished. */
  get running(): string | undefined {
    return this.#running.values().next().value?.name;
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

  /** Starts the handler of the oldest message before a position that has one, and returns whether it did. */
  step(before = Number.POSITIVE_INFINITY): boolean {
    if (this.#handlers.size === 0) return false;
    const message = this.#run.mailbox.take(
      ({ name, position }) => position < before && this.has(name),
    );
    if (message) void this.#handle({ ...message, hasContinued: false });
    return message !== undefined;
  }

  /** Answers the updates that have no handler. */
  refuseUnknown(): void {
    for (const message of this.#run.mailbox.takeUpdates())
      this.#reply(message, { kind: 'unknown', known: this.names.slice(0, 100) });
  }

  /** Counts the handlers that await their run's continuation as finished. */
  releaseContinued(): void {
    for (const handling of this.#running)
      if (handling.hasContinued && this.#running.delete(handling))
        this.#reply(handling, { kind: 'value', value: null });
  }

  /** Only what is async is awaited, so that nothing changes between a validator and its handler. */
  async #handle(handling: Handling): Promise<void> {
    const { input, validate, handle } = this.#handlers.get(handling.name) as Handler;
    const call = <T>(act: () => T): T => inScope({ ...ROOT_SCOPE, handling }, act);
    let { value } = handling;
    let isAccepted = false;
    this.#running.add(handling);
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
      const result = call(() => handle(value));
      const reply = isThenable(result) ? await result : result;
      if (handling.update !== undefined && this.#running.has(handling))
        this.#reply(handling, { kind: 'value', value: encodeValue(reply ?? null) });
    } catch (thrown) {
      // The caller gets the error of the run instead, and a retry of the run may still answer the update.
      if (this.#run.hasEnded) return;
      if (!isAccepted) return this.#refuse(handling, this.#run.host.describe(thrown));
      if (handling.update === undefined) return this.#run.crash(thrown);
      this.#reply(handling, endingOf(thrown, this.#run));
    } finally {
      this.#running.delete(handling);
    }
  }

  #refuse(message: Message, issue: Parameters<typeof invalidInput>[0]): void {
    const ending = invalidInput(issue);
    if (message.update !== undefined) return this.#reply(message, ending);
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
