/**
 * Executes one run of a workflow. Its state depends only on the order of its inputs, and not on how
 * they are grouped into activations, so a replay reaches the same state.
 */
import type {
  CommandKind,
  Json,
  SkeinError,
  WorkflowEnding,
  WorkflowGuest,
  WorkflowHost,
  WorkflowInput,
  WorkflowStatus,
} from '../../contracts/index.ts';
import { encodeThrown } from '../../contracts/thrown-values.ts';
import {
  CallError,
  CancelledError,
  decodeValue,
  encodeValue,
  UnsupportedValueError,
  type Workflow,
} from '../../workflow.ts';
import { contextOf, type Operations } from './context.ts';
import { gatesOf, hasGates, replayGates } from './gates.ts';
import { Mailbox } from './mailbox.ts';
import { installPromiseHooks } from './promise-hooks.ts';
import { Refusals } from './refusals.ts';
import {
  observeFailures,
  type Pending,
  pending,
  rejected,
  type Task,
  watchFailures,
} from './tasks.ts';

interface OpenCommand extends Pending {
  readonly kind: CommandKind;
  readonly isShielded: boolean;
  /** A child that its parent takes with it. */
  readonly isChild: boolean;
  /** Its stack has the position of the call in the code. */
  readonly site: Error;
  isCancelling: boolean;
  /** A call that the code left to finish when it returned. */
  isOwed?: boolean;
}

interface Issue {
  readonly message: string;
  readonly path?: readonly unknown[];
}

interface Validated {
  readonly value?: unknown;
  readonly issues?: readonly Issue[];
}

export class Instance implements WorkflowGuest, Operations {
  readonly mailbox = new Mailbox();
  readonly queries = new Map<string, (input: unknown) => unknown>();
  readonly host: WorkflowHost;
  /** The number of shielded blocks that have not settled. */
  shields = 0;
  isCancelled = false;
  readonly #workflows: ReadonlyMap<string, Workflow>;
  readonly #refusals: Refusals;
  readonly #open = new Map<number, OpenCommand>();
  readonly #seqs = new WeakMap<Promise<unknown>, number>();
  /** The command whose failure each error reports. */
  readonly #origins = new WeakMap<object, { readonly seq: number; readonly site: Error }>();
  /** The failures of promises that had no subscriber when they were rejected. */
  readonly #unobserved = new Map<Task, unknown>();
  /** Whether the code has been given a `CancelledError`. */
  #hasInterrupted = false;
  #isProbe: true | undefined;
  #issued = 0;
  #inputs = 0;
  /** The number of open commands other than timers. The run does not end before they have. */
  #openCalls = 0;
  /** Why the code may start nothing more outside a shielded block. */
  #stopped: string | undefined;
  #ending: WorkflowEnding | undefined;

  constructor(workflows: ReadonlyMap<string, Workflow>, host: WorkflowHost) {
    this.#workflows = workflows;
    this.host = host;
    this.#refusals = new Refusals(host);
    installPromiseHooks();
    observeFailures((task, reason) => {
      // Code may wrap a `CancelledError` in any error, so only a call's failure counts after one.
      if (!this.#hasInterrupted || this.#origins.has(reason as object))
        this.#unobserved.set(task, reason);
    });
  }

  readonly deliver = (json: string): void => {
    const input = JSON.parse(json) as WorkflowInput;
    const position = this.#inputs++;
    if (this.#isDone) {
      // A continuation still gets the signal.
      this.mailbox.close();
      if (input.kind === 'signal') this.mailbox.add(input.name, null, position);
      return;
    }
    watchFailures();
    if (input.kind === 'start') void this.#start(input);
    else if (input.kind === 'signal')
      this.mailbox.add(input.name, decodeValue(input.value), position);
    else if (input.kind === 'cancel') this.#cancel(input.message);
    else this.#settle(input);
  };

  readonly status = (query?: string): string => {
    const signals = this.mailbox.awaited;
    const cancelling: number[] = [];
    if (this.#stopped !== undefined)
      for (const [seq, { isCancelling }] of this.#open) if (isCancelling) cancelling.push(seq);
    const isStuck = !this.#ending && this.#open.size === 0 && signals.length === 0;
    const status: WorkflowStatus = {
      signals,
      unread: this.mailbox.unread,
      cancelling,
      isProbe: this.#isProbe,
      ending: isStuck ? { kind: 'stuck' } : this.#isDone ? this.#finalEnding() : undefined,
      answer: query === undefined ? undefined : this.#answer(query),
    };
    return JSON.stringify(status);
  };

  readonly issue: Operations['issue'] = (kind, target, input, options = {}) => {
    const refused = this.refusal();
    if (refused && kind !== 'sleep') this.#refusals.warnOnce(target, this.isCancelled);
    if (refused) return refused;
    const { isChild = false, ...sent } = options;
    try {
      const value = input === undefined ? null : encodeValue(input);
      this.host.command(`${JSON.stringify([kind, target, value])}\t${JSON.stringify(sent)}`);
    } catch (thrown) {
      return rejected(thrown);
    }
    const isShielded = this.shields > 0;
    const command = { ...pending(), kind, isShielded, isChild, site: new Error() };
    this.#open.set(++this.#issued, { ...command, isCancelling: false });
    if (kind !== 'sleep') this.#openCalls++;
    this.#seqs.set(command.promise, this.#issued);
    return command.promise;
  };

  seqOf(promise: Promise<unknown>): number | undefined {
    return this.#seqs.get(promise);
  }

  refusal(): Promise<never> | undefined {
    if (this.#stopped === undefined || this.shields > 0) return undefined;
    this.#hasInterrupted = true;
    const refused = this.#refusals.refuse(this.#stopped);
    if (this.#refusals.isExhausted) this.#end({ kind: 'cancelled' });
    return refused;
  }

  throwIfStopped(): void {
    if (this.#stopped !== undefined && this.shields === 0) throw new CancelledError(this.#stopped);
  }

  continueAsNew(input: unknown, upgrade: boolean): void {
    this.throwIfStopped();
    this.#end({
      kind: 'continued',
      input: encodeValue(input ?? null),
      signals: [],
      ...(upgrade && { upgrade }),
    });
  }

  get #isDone(): boolean {
    if (this.#ending?.kind === 'diverged') return true;
    if (!this.#ending || this.#openCalls > 0) return false;
    // Clean-up in another branch may still be waiting.
    return this.shields === 0 || (this.#open.size === 0 && this.mailbox.awaited.length === 0);
  }

  async #start(start: Extract<WorkflowInput, { kind: 'start' }>): Promise<void> {
    const { workflow, runId, input, gates, isProbe } = start;
    this.#isProbe = isProbe;
    const definition = this.#workflows.get(workflow);
    if (!definition) return this.#end({ kind: 'unknown', known: [...this.#workflows.keys()] });
    try {
      const given = decodeValue(input);
      if (isProbe) return await this.#probe(definition, given, start.isContinuation === true);
      const ctx = contextOf(this, runId, start.parentRunId);
      const { value, issues } = (
        definition.input ? await definition.input['~standard'].validate(given) : { value: given }
      ) as Validated;
      if (issues?.[0]) return this.#end(invalidInput(issues[0]));
      if (gates) await replayGates(this, gates);
      const output: unknown = await definition.run(ctx, value);
      this.#end({ kind: 'value', value: encodeValue(output ?? null) });
    } catch (thrown) {
      this.#end(this.#endingOf(thrown));
    }
  }

  async #probe(definition: Workflow, given: unknown, isContinuation: boolean): Promise<void> {
    if (hasGates(definition)) {
      const validate = async () => definition.input?.['~standard'].validate(given);
      // A schema that makes calls throws in a probe. It then checks the input once the run is admitted.
      const validated = (await validate().catch(() => undefined)) ?? { value: given };
      const { value: input, issues } = validated as Validated;
      if (issues?.[0]) return this.#end(invalidInput(issues[0]));
      for (const gate of gatesOf(definition, { input, isContinuation }))
        void this.issue('gate', gate.kind, gate);
    }
    this.#end({ kind: 'value', value: null });
  }

  #settle(input: Extract<WorkflowInput, { seq: number }>): void {
    const { seq } = input;
    const command = this.#open.get(seq);
    if (!command) {
      this.#ending = { kind: 'diverged', seq };
      return;
    }
    this.#open.delete(seq);
    if (command.kind !== 'sleep') this.#openCalls--;
    if (input.kind === 'result')
      return command.resolve(command.kind === 'sleep' ? undefined : decodeValue(input.value));
    if (command.isCancelling && input.error.code === 'RUN_CANCELLED') {
      // The code has returned and cannot handle this, so the run must not report success.
      if (command.isOwed) this.#ending = { kind: 'cancelled' };
      this.#hasInterrupted = true;
      return command.reject(new CancelledError(this.#stopped));
    }
    const error = errorOf(input.error);
    this.#origins.set(error, { seq, site: command.site });
    command.reject(error);
  }

  #cancel(message: string): void {
    this.isCancelled = this.#hasInterrupted = true;
    this.#stopped ??= message;
    for (const command of this.#open.values()) command.isCancelling ||= !command.isShielded;
    this.mailbox.cancel(new CancelledError(message));
  }

  /** After a return, calls that are under way finish. After a failure, they are cancelled. */
  #end(ending: WorkflowEnding): void {
    if (this.#ending) return;
    this.#ending = ending;
    this.#stopped ??= 'the workflow has ended';
    watchFailures({ isFinal: true });
    const hasFailed = ending.kind !== 'value' && ending.kind !== 'continued';
    for (const command of this.#open.values()) {
      const { isShielded, isChild, task, kind } = command;
      const isUnwanted = hasFailed || isChild || !task.isWanted;
      command.isCancelling ||= isUnwanted && !isShielded && kind !== 'sleep';
      command.isOwed = !hasFailed && !command.isCancelling && kind !== 'sleep';
    }
    if (this.shields === 0) this.mailbox.close();
  }

  /** A failure that nothing awaited fails the run, as it would a Node.js process. */
  #finalEnding(): WorkflowEnding | undefined {
    const ending = this.#ending;
    if (ending?.kind !== 'value' && ending?.kind !== 'continued') return ending;
    for (const [task, reason] of this.#unobserved)
      if (!task.hasSubscriber && !(reason instanceof CancelledError)) return this.#endingOf(reason);
    if (ending.kind === 'value') return ending;
    return { ...ending, signals: this.mailbox.unconsumed };
  }

  #answer(query: string): WorkflowEnding {
    const [name, input] = JSON.parse(query) as [string, Json];
    const handler = this.queries.get(name);
    if (!handler) return { kind: 'unknown', known: [...this.queries.keys()] };
    try {
      return { kind: 'value', value: encodeValue(handler(decodeValue(input)) ?? null) };
    } catch (thrown) {
      return this.#endingOf(thrown);
    }
  }

  #endingOf(thrown: unknown): WorkflowEnding {
    const origin = this.#origins.get(thrown as object);
    if (origin) return { kind: 'failed', seq: origin.seq, stack: text(origin.site.stack) };
    const own = this.#ownEndingOf(thrown);
    if (own) return own;
    const stored = encodeThrown(thrown);
    const isSmall = stored !== undefined && JSON.stringify(stored).length <= STORED_LENGTH_MAX;
    return { kind: 'threw', ...this.host.describe(thrown), ...(isSmall && { thrown: stored }) };
  }

  /** Returns the ending for an error of the runtime itself. */
  #ownEndingOf(thrown: unknown): WorkflowEnding | undefined {
    try {
      const causes = thrown instanceof AggregateError ? thrown.errors : [thrown];
      if (this.isCancelled && causes.some((each) => each instanceof CancelledError))
        return { kind: 'cancelled' };
      if (thrown instanceof UnsupportedValueError) {
        const { pointer, found, stack } = thrown;
        return { kind: 'unsupported', pointer: text(pointer), found, stack: text(stack) };
      }
    } catch {
      // The value is a proxy whose traps throw, so it is none of the runtime's errors.
    }
    return undefined;
  }
}

/** A larger value could exceed the limit of the status that reports it. The engine keeps less. */
const STORED_LENGTH_MAX = 64 * 1024;

const text = (value: unknown): string => String(value).slice(0, 4_000).toWellFormed();

function invalidInput({ message, path = [] }: Issue): WorkflowEnding {
  const pointer = path.map((part) => `/${String(Object(part).key ?? part)}`).join('');
  return { kind: 'input-invalid', pointer: text(pointer), expected: text(message) };
}

/** What a tool or a child workflow threw is thrown again here, with its causes and properties. */
function errorOf(error: SkeinError): Error {
  const isThrown = error.code === 'TOOL_THREW' || error.code === 'WORKFLOW_THREW';
  const thrown = isThrown ? decodeValue(Object(error.details).thrown) : undefined;
  return thrown instanceof Error ? thrown : new CallError(error);
}
