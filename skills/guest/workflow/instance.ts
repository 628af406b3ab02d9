/**
 * Executes one run of a workflow. Its state depends only on the order of its inputs, and not on how
 * they are grouped into activations, so a replay reaches the same state.
 */

import {
  CancelledError,
  decodeValue,
  encodeValue,
  type Workflow,
} from '../../../contracts/authoring/workflow/index.ts';
import type {
  Json,
  ResponsePart,
  WorkflowEnding,
  WorkflowGuest,
  WorkflowHost,
  WorkflowInput,
  WorkflowStatus,
} from '../../../contracts/index.ts';
import { WARNING_LENGTH_MAX, WARNINGS_MAX } from '../../../contracts/runs/workflow-protocol.ts';
import { mayHaveTags, stringifyValue } from '../../../contracts/values/rich-values.ts';
import { SplitCharacters } from '../../../contracts/values/split-characters.ts';
import { Cancellation } from './cancellation.ts';
import { Commands } from './commands.ts';
import { Conditions } from './conditions.ts';
import { contextOf } from './context.ts';
import { asDecisive, endingOf, errorOf, invalidInput, type Validated } from './errors.ts';
import { EventWaits } from './events.ts';
import { Failures } from './failures.ts';
import { drainHandlers, type Finishing } from './finishing.ts';
import { issueGates, replayGates } from './gates.ts';
import { Handlers } from './handlers.ts';
import { Handover } from './handover.ts';
import { Mailbox } from './mailbox.ts';
import type { Operations } from './operations.ts';
import { pendingPromises } from './own-promises.ts';
import { Patches } from './patches.ts';
import { installPromiseHooks } from './promise-hooks.ts';
import { Refusals } from './refusals.ts';
import { currentScope, enterScope, ROOT_SCOPE } from './scope.ts';
import { Shields } from './shields.ts';
import { hasUnwatchedCode, pending, rejected, watchFailures } from './tasks.ts';
import { Timers } from './timers.ts';

type Decode = (value: Json) => unknown;

export class Instance implements WorkflowGuest, Operations {
  readonly host: WorkflowHost;
  readonly commands: Commands;
  readonly conditions: Conditions;
  readonly mailbox = new Mailbox((message) => this.warn(message));
  readonly handlers: Handlers = new Handlers(this);
  readonly shields = new Shields(() => {
    this.#cancellation?.onShieldClosed();
    this.#cancelWaits();
  });
  readonly events: EventWaits = new EventWaits(this);
  readonly timers = new Timers();
  readonly queries = new Map<string, (input: unknown) => unknown>();
  isFirstVersion = false;
  readonly #workflows: ReadonlyMap<string, Workflow>;
  readonly #refusals: Refusals;
  readonly #failures: Failures = new Failures(this);
  readonly #characters = new SplitCharacters();
  #warnings: readonly string[] = [];
  #patches = new Patches({});
  #isProbe: true | undefined;
  #inputs = 0;
  #isAnswering = false;
  /** Why the code may start nothing more outside a shielded block. */
  #stopped: string | undefined;
  #cancellation: Cancellation | undefined;
  #finishing: Finishing | undefined;
  #ending: WorkflowEnding | undefined;
  #runtime = 1;
  #handover: Handover | undefined;
  /** A background function has failed the run, so only shielded blocks continue. */
  #hasCrashed = false;

  constructor(workflows: ReadonlyMap<string, Workflow>, host: WorkflowHost) {
    this.#workflows = workflows;
    this.host = host;
    this.commands = new Commands(host);
    this.conditions = new Conditions(this.commands);
    this.#refusals = new Refusals(host);
    installPromiseHooks();
    pendingPromises().clear();
  }

  get isCancelled(): boolean {
    return this.#cancellation !== undefined;
  }

  get isHandingOver(): boolean {
    return this.#handover !== undefined && this.#ending?.kind === 'continued';
  }

  get hasEnded(): boolean {
    return this.#ending !== undefined;
  }

  readonly deliver = (json: string): void => {
    const input = JSON.parse(json) as WorkflowInput;
    const position = this.#inputs++;
    if (this.#isDone) {
      // A continuation still gets the signal.
      this.mailbox.close();
      if (input.kind === 'signal') this.mailbox.add({ ...input, value: null, position });
      return;
    }
    enterScope(ROOT_SCOPE);
    watchFailures();
    const decode = (value: Json): unknown => (mayHaveTags(json) ? decodeValue(value) : value);
    if (input.kind === 'start') void this.#start(input, decode);
    else if (input.kind === 'cancel') this.#cancel(input.message);
    else if (input.kind === 'part') this.#receive(input.seq, input.value as ResponsePart);
    else if (input.kind !== 'signal') this.#settle(input, decode);
    else {
      this.mailbox.add({ ...input, value: decode(input.value), position });
      if (!this.#ending && !this.#finishing) this.handlers.step();
    }
  };

  readonly runTask = (): boolean => {
    enterScope(ROOT_SCOPE);
    if (!this.#ending && this.#checkFailures()) return true;
    if (!this.#ending) this.handlers.reportFailures();
    if (this.#handover && this.#handOver(this.#handover)) return true;
    if (this.#ending && !this.shields.isAnyOpen) {
      this.#emitAbandoned(true);
      return this.#interruptOwnWaits();
    }
    if (this.conditions.step() || this.timers.step()) return true;
    if (this.#ending) return this.#awaitsCondition && this.handlers.step() !== undefined;
    if (this.#finishing ? this.#drain(this.#finishing) : this.handlers.step()) return true;
    // While a call is open, the code may be on its way to registering the handler.
    if (!this.#finishing && !this.commands.isAnswerDue) this.handlers.refuseUnknown();
    return this.#interruptOwnWaits();
  };

  readonly status = (query?: string): string => {
    const signals = [...this.mailbox.awaited, ...this.handlers.names];
    const isStuck = !this.#ending && this.commands.open.size === 0 && signals.length === 0;
    const { cancelling, aborted, leftBehind } = this.commands.unwanted;
    const status: WorkflowStatus = {
      cancelling,
      aborted,
      leftBehind,
      signals,
      unread: this.mailbox.unread,
      warnings: [...this.#warnings, ...this.mailbox.warnings].slice(-WARNINGS_MAX),
      refused: this.handlers.refusedSignals,
      patches: this.#patches.added,
      isProbe: this.#isProbe,
      ending: isStuck ? this.#stuckEnding() : this.#isDone ? this.#finalEnding() : undefined,
      answer: query === undefined ? undefined : this.#answer(query),
    };
    return JSON.stringify(status);
  };

  readonly issue: Operations['issue'] = (kind, target, input, options = {}) => {
    if (this.#isRefusing && kind !== 'sleep' && !options.isWait) {
      if (this.shields.isAnyOpen)
        this.warn(
          `${target} was not called, because it started beside a shielded block; if it is clean-up, put ctx.shield directly around it`,
        );
      else this.#refusals.warnOnce(target, this.isCancelled);
    }
    const shielded = { ...options, shield: this.shields.current };
    return this.refusal(options.signal) ?? this.commands.issue(kind, target, input, shielded);
  };

  refusal(signal?: AbortSignal): Promise<never> | undefined {
    if (!this.#isRefusing) return signal?.aborted ? rejected(signal.reason) : undefined;
    const refused = this.#refusals.refuse(this.#interruption());
    if (this.#refusals.isExhausted) this.#end({ kind: 'cancelled' });
    return refused;
  }

  throwIfStopped(): void {
    if (this.#isRefusing) throw new CancelledError(this.#stopped);
  }

  warn(message: string): void {
    const text = message.slice(0, WARNING_LENGTH_MAX).toWellFormed();
    if (!this.#warnings.includes(text))
      this.#warnings = [...this.#warnings, text].slice(-WARNINGS_MAX);
  }

  emit(value: unknown): void {
    if (this.#isAnswering) throw new TypeError('a query only reads, so it cannot call ctx.emit');
    const json = stringifyValue(this.#characters.join(value ?? null));
    this.#emitAbandoned(false);
    this.host.emit(json);
  }

  #emitAbandoned(isFinal: boolean): void {
    for (const { replacement } of this.#characters.takeAbandoned(isFinal)) {
      this.host.emit(stringifyValue(replacement));
      this.warn(
        'ctx.emit replaced half of a character with U+FFFD, because no later item had the other half; cut text between characters',
      );
    }
  }

  patched(name: string): boolean {
    return this.#patches.applies(name, this.#inputs);
  }

  continueAsNew(state: unknown, upgrade: boolean): Promise<never> {
    this.throwIfStopped();
    if (this.isHandingOver) throw new CancelledError(this.#stopped);
    const { handling } = currentScope();
    if (handling) handling.hasContinued = true;
    const isLazy = typeof state === 'function';
    const ending = (): WorkflowEnding => {
      const input = encodeValue((isLazy ? state() : state) ?? null);
      return { kind: 'continued', input, signals: [], ...(upgrade && { upgrade }) };
    };
    const warning =
      'a handler was running when ctx.continueAsNew got its state, which may lack that handler’s changes; pass a function that returns the state';
    const { promise, reject } = pending<never>();
    const { isShielded } = currentScope();
    this.#finish({
      ending,
      reject,
      isShielded,
      ...(!isLazy && state !== undefined && { warning }),
    });
    return promise;
  }

  get #isRefusing(): boolean {
    if (this.#stopped === undefined || this.shields.current) return false;
    return this.isCancelled || !(this.isHandingOver && this.#handover?.isServing);
  }

  /** Whether the handlers of a run that has ended must still take messages. */
  get #awaitsCondition(): boolean {
    const { conditions } = this;
    return this.isHandingOver ? conditions.isAnyShielded : conditions.isAnyOpen;
  }

  get #isDone(): boolean {
    const { commands, mailbox, handlers } = this;
    if (this.#ending?.kind === 'diverged') return true;
    if (!this.#ending || commands.openCalls > 0) return false;
    // A branch whose sleep is being cancelled has yet to start its clean-up.
    if (commands.isAnswerDue && !this.isFirstVersion) return false;
    if (!this.shields.isAnyOpen) return true;
    // Clean-up in another branch may still be waiting.
    const awaitsHandler = this.#awaitsCondition && handlers.names.length > 0;
    const awaitsSignal =
      this.#handover?.needsOtherCode === false ? mailbox.isAnyShielded : mailbox.awaited.length > 0;
    return commands.open.size === 0 && !awaitsSignal && !awaitsHandler;
  }

  async #start(start: Extract<WorkflowInput, { kind: 'start' }>, decode: Decode): Promise<void> {
    const { workflow, input, gates, isProbe, runtime = 1 } = start;
    this.#isProbe = isProbe;
    this.#patches = new Patches(start);
    this.#runtime = runtime;
    this.isFirstVersion = runtime === 1;
    this.shields.isGlobal = this.isFirstVersion;
    this.mailbox.ranksWaits = !this.isFirstVersion;
    const definition = this.#workflows.get(workflow);
    if (!definition) return this.#end({ kind: 'unknown', known: [...this.#workflows.keys()] });
    try {
      const given = decode(input);
      if (isProbe) return this.#end(await issueGates(this, definition, given, start));
      const ctx = contextOf(this, start);
      const { value, issues } = (
        definition.input ? await definition.input['~standard'].validate(given) : { value: given }
      ) as Validated;
      if (issues?.[0]) return this.#end(invalidInput(issues[0]));
      if (gates) await replayGates(this, gates);
      const output: unknown = await definition.run(ctx, value);
      const ending = () => ({ kind: 'value', value: encodeValue(output ?? null) }) as const;
      this.#finish({ ending, returnedAt: this.#inputs });
    } catch (thrown) {
      this.#end(endingOf(thrown, this));
    }
  }

  #receive(seq: number, part: ResponsePart): void {
    const command = this.commands.open.get(seq);
    if (!command) this.#ending = { kind: 'diverged', seq };
    if (!command || (this.#hasCrashed && !command.shield)) return;
    command.task.resumed();
    command.hasParts = true;
    command.onPart?.(part);
  }

  #settle(input: Extract<WorkflowInput, { kind: 'result' | 'failure' }>, decode: Decode): void {
    const { seq } = input;
    const command = this.commands.close(seq);
    if (!command) {
      this.#ending = { kind: 'diverged', seq };
      return;
    }
    const { resolve, reject, deadlineMs, signal, site } = command;
    if (this.#hasCrashed && !command.shield) return;
    command.task.resumed();
    // The signal has rejected such a wait already, so its event is left to the next one.
    if (command.isAborted && command.isWait && deadlineMs === undefined) return;
    if (input.kind === 'result')
      return deadlineMs === undefined
        ? resolve(decode(input.value))
        : this.timers.reach(deadlineMs, () => resolve(undefined));
    const isEndedEarly = input.error.code === 'RUN_CANCELLED';
    // Each client library has its own error for an abort.
    const hasToolThrown = input.error.code === 'TOOL_THREW' && !command.isChild;
    if (command.isAborted && (isEndedEarly || hasToolThrown)) {
      if (signal) return reject(signal.reason);
      // Nothing waits for an aborted timer, while `fetch` learns that its request has not left.
      if (deadlineMs !== undefined) return;
    }
    if (!isEndedEarly || !command.isCancelling) {
      const error = errorOf(input.error, { seq, site }, this.isFirstVersion);
      return reject(command.hasParts ? asDecisive(error) : error);
    }
    // The code has returned and cannot handle this, so the run must not report success.
    if (command.isOwed) this.#ending = { kind: 'cancelled' };
    reject(command.onPart ? asDecisive(this.#interruption()) : this.#interruption());
  }

  /** Returns the error for a call or a wait of a run that has stopped. */
  #interruption(): CancelledError {
    this.#failures.isInterrupted = true;
    return this.#cancellation?.error() ?? new CancelledError(this.#stopped);
  }

  #cancel(message: string): void {
    this.#cancellation = new Cancellation(message, (text) => this.warn(text));
    this.#failures.isInterrupted = true;
    this.#stopped ??= message;
    const { reject } = (!this.#ending && this.#finishing) || {};
    reject?.(this.#interruption());
    this.#finishing &&= reject ? undefined : { ending: () => ({ kind: 'cancelled' }) };
    this.#cancelWaits();
  }

  #cancelWaits(): void {
    if (!this.#cancellation) return;
    const { error } = this.#cancellation;
    this.commands.cancel();
    this.mailbox.cancel(error);
    this.conditions.cancel(error);
  }

  /** Such a wait may stand for a call or a shielded block, so those settle first. */
  #interruptOwnWaits(): boolean {
    if (!this.#cancellation || this.isFirstVersion || this.#hasCrashed) return false;
    if (this.shields.isAnyOpen || this.commands.isAnswerDue) return false;
    if (this.#ending) return this.#cancellation.interruptEarlier();
    const state = this.#cancellation.interrupt(this.timers.nextMs);
    if (state === 'exhausted') this.#end({ kind: 'cancelled' });
    return state !== 'waiting';
  }

  /** Returns whether it has left microtasks to run. */
  #checkFailures(): boolean {
    if (this.isFirstVersion) return false;
    if (hasUnwatchedCode()) {
      watchFailures();
      return true;
    }
    const fatal = this.#failures.findFatal();
    if (fatal) this.crash(fatal.reason);
    return fatal !== undefined;
  }

  /** Fails the run with an error that no code can handle. */
  crash(thrown: unknown): void {
    if (!this.#failures.counts(thrown)) return;
    this.#hasCrashed = true;
    this.#end(endingOf(thrown, this));
  }

  #finish(finishing: Finishing): void {
    const hasHandlers = this.handlers.names.length > 0 || this.handlers.isBusy;
    if (hasHandlers || this.#finishing) this.#finishing ??= finishing;
    else this.#endWith(finishing);
  }

  #endWith(finishing: Finishing): void {
    if (this.#ending) return;
    const ending = finishing.ending();
    this.#end(ending);
    if (this.#runtime >= 3 && this.shields.isAnyOpen)
      this.#handover = new Handover(this, finishing, ending);
  }

  /** Returns whether it has left microtasks to run. */
  #handOver(handover: Handover): boolean {
    try {
      if (this.#ending?.kind === 'continued')
        this.#ending = handover.revisedEnding() ?? this.#ending;
    } catch (thrown) {
      this.#ending = endingOf(thrown, this);
    }
    return handover.step();
  }

  /** Returns whether it has done anything. */
  #drain(finishing: Finishing): boolean {
    const state = drainHandlers(this, finishing);
    try {
      if (state === 'drained') this.#endWith(finishing);
    } catch (thrown) {
      this.#end(endingOf(thrown, this));
    }
    return state !== 'waiting';
  }

  #end(ending: WorkflowEnding): void {
    if (this.#ending) return;
    this.#ending = ending;
    if (!this.shields.isAnyOpen) this.#emitAbandoned(true);
    this.#stopped ??= 'the workflow has ended';
    watchFailures({ isFinal: true });
    this.commands.end(ending.kind !== 'value' && ending.kind !== 'continued');
    if (!this.shields.isAnyOpen) this.mailbox.close();
  }

  /** The code may wait for a background function that has failed. */
  #stuckEnding(): WorkflowEnding {
    const failure = this.isFirstVersion ? undefined : this.#failures.unhandled;
    return failure ? endingOf(failure.reason, this) : { kind: 'stuck' };
  }

  #finalEnding(): WorkflowEnding | undefined {
    const ending = this.#ending;
    if (ending?.kind !== 'value' && ending?.kind !== 'continued') return ending;
    const failure = this.#failures.unhandled;
    if (failure) return endingOf(failure.reason, this);
    if (ending.kind === 'value') return ending;
    const events = this.events.cursors;
    return { ...ending, signals: this.mailbox.unconsumed, ...(events && { events }) };
  }

  #answer(query: string): WorkflowEnding {
    const [name, input] = JSON.parse(query) as [string, Json];
    const handler = this.queries.get(name);
    if (!handler) return { kind: 'unknown', known: [...this.queries.keys()] };
    this.#isAnswering = true;
    try {
      return { kind: 'value', value: encodeValue(handler(decodeValue(input)) ?? null) };
    } catch (thrown) {
      return endingOf(thrown, this);
    } finally {
      this.#isAnswering = false;
    }
  }
}
