/** The commands that the code has issued, and whose results have not arrived. */
import type {
  CommandKind,
  ResponsePart,
  WorkflowHost,
  WorkflowStatus,
} from '../../../contracts/index.ts';
import { stringifyValue, UnsupportedValueError } from '../../../contracts/values/rich-values.ts';
import { type Interruptible, onAbort } from './abort.ts';
import { PERMANENT_SHIELD } from './shields.ts';
import { type Pending, pending, rejected } from './tasks.ts';

/** The named options stay in the sandbox, and the others go to the engine. */
export interface IssueOptions extends Interruptible {
  /** A child that its parent takes with it. */
  readonly isChild?: boolean;
  /** A wait for an event. Like a timer, it has no effect that the run must know before it ends. */
  readonly isWait?: boolean;
  /** Turns the result into the value for the code. What it throws rejects the promise. */
  readonly convert?: ((result: unknown) => unknown) | undefined;
  readonly onPart?: ((part: ResponsePart) => void) | undefined;
  readonly [option: string]: unknown;
}

export interface OpenCommand extends Pending, Interruptible, Pick<IssueOptions, 'onPart'> {
  /** Set if the command is a timer. */
  readonly deadlineMs: number | undefined;
  /** The command is a timer or a wait for an event. */
  readonly isWait: boolean;
  readonly isChild: boolean;
  /** Its stack has the position of the call in the code. */
  readonly site: Error;
  /** A call that the code left to finish when it returned. */
  isOwed?: boolean;
  hasParts?: true;
}

/** The sandbox finds the source line of a command in a stack trace, which begins with the runtime's own frames. */
const CALLERS_MAX = 16;

const converting =
  (
    convert: (result: unknown) => unknown,
    { resolve, reject }: Pick<Pending, 'resolve' | 'reject'>,
  ) =>
  (result: unknown): void => {
    try {
      resolve(convert(result));
    } catch (thrown) {
      reject(thrown);
    }
  };

export class Commands {
  /** The number of open commands other than waits. The run does not end before they have. */
  openCalls = 0;
  readonly open = new Map<number, OpenCommand>();
  readonly #host: WorkflowHost;
  readonly #seqs = new WeakMap<Promise<unknown>, number>();
  readonly #cancelling = new Set<number>();
  readonly #aborted = new Set<number>();
  #leftBehind: number[] | undefined;
  #issued = 0;

  constructor(host: WorkflowHost) {
    this.#host = host;
  }

  /** The commands whose results the code no longer wants. */
  get unwanted(): Pick<WorkflowStatus, 'cancelling' | 'aborted' | 'leftBehind'> {
    return {
      cancelling: [...this.#cancelling],
      aborted: [...this.#aborted],
      leftBehind: this.#leftBehind,
    };
  }

  /** Whether the engine will answer a command without waiting for a timer. */
  get isAnswerDue(): boolean {
    return this.openCalls + this.#cancelling.size > 0;
  }

  /** Like `isAnswerDue`, but without the children, which may run until their parent ends. */
  get isAnswerNear(): boolean {
    const isCall = ({ isChild, isWait }: OpenCommand) => !isChild && !isWait;
    return this.#cancelling.size > 0 || this.open.values().some(isCall);
  }

  /** Sends a command, and expects no result. Throws if it is too large, or has an unsupported value. */
  post(kind: CommandKind, target: string, input: unknown, options: object): void {
    const head = `["${kind}",${JSON.stringify(target)},${stringifyValue(input ?? null)}]`;
    const { stackTraceLimit } = Error;
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit && CALLERS_MAX);
    try {
      this.#host.command(`${head}\t${JSON.stringify(options)}`);
    } finally {
      Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
    }
    this.#issued++;
  }

  issue(
    kind: CommandKind,
    target: string,
    input: unknown,
    options: IssueOptions,
  ): Promise<unknown> {
    const isTimer = kind === 'sleep';
    const { isChild = false, isWait = isTimer, shield, signal, onPart, convert, ...sent } = options;
    try {
      this.post(kind, target, input, sent);
    } catch (thrown) {
      // The frames of a nested value would crowd out the position of the call.
      if (thrown instanceof UnsupportedValueError) Error.captureStackTrace(thrown);
      return rejected(thrown);
    }
    const { promise, resolve, reject, task } = pending();
    const command = {
      promise,
      resolve: convert ? converting(convert, { resolve, reject }) : resolve,
      reject,
      task,
      deadlineMs: isTimer ? (input as number) : undefined,
      // Clean-up is finished even if its block has not awaited it.
      shield: shield && !isWait ? PERMANENT_SHIELD : shield,
      signal,
      isWait,
      isChild,
      onPart,
      site: new Error(),
    };
    this.open.set(this.#issued, command);
    this.#seqs.set(promise, this.#issued);
    if (!isWait) this.openCalls++;
    onAbort(signal, promise, (reason) => {
      this.abort(promise);
      // A call settles only once it is known whether it took effect.
      if (isWait) reject(reason);
    });
    return promise;
  }

  seqOf(promise: Promise<unknown>): number | undefined {
    return this.#seqs.get(promise);
  }

  /** Asks the engine to end a command early. */
  abort(promise: Promise<unknown>): void {
    const seq = this.seqOf(promise) ?? 0;
    if (this.open.has(seq)) this.#aborted.add(seq);
  }

  /** Removes a command whose result has arrived. */
  close(
    seq: number,
  ): (OpenCommand & { readonly isCancelling: boolean; readonly isAborted: boolean }) | undefined {
    const command = this.open.get(seq);
    if (!command) return undefined;
    this.open.delete(seq);
    if (!command.isWait) this.openCalls--;
    const isCancelling = this.#cancelling.delete(seq);
    return Object.assign(command, { isCancelling, isAborted: this.#aborted.delete(seq) });
  }

  /** Cancels the commands that are not shielded. */
  cancel(): void {
    for (const [seq, { shield }] of this.open) if (!shield?.isOpen) this.#cancelling.add(seq);
  }

  /** After a return, calls that are under way finish. After a failure, they are cancelled. */
  end(hasFailed: boolean): void {
    for (const [seq, command] of this.open) {
      const { shield, isChild, task, isWait } = command;
      if (isWait) continue;
      if (!shield && (hasFailed || isChild || !task.isWanted)) this.#cancelling.add(seq);
      command.isOwed = !hasFailed && !this.#cancelling.has(seq);
      if (shield || !command.isOwed) continue;
      this.#leftBehind ??= [];
      this.#leftBehind.push(seq);
    }
  }
}
