/**
 * Prints the progress of workflow code: one line for each finished call, and what the run waits for.
 * A run may make many thousands of calls, so after the first lines it prints about one a second.
 */

import {
  counted,
  describeCallWait,
  describeEventFilter,
  printable,
  stepOfNotice,
} from '../../contracts/index.ts';
import { encodeValue } from '../../contracts/values/rich-values.ts';
import type { RunEvent } from '../../runs/index.ts';
import { dim, formatDuration, green, red } from '../shared/output.ts';
import { truncate } from '../shared/table.ts';
import { signalCommandLine } from './signal-hint.ts';

const UNTHROTTLED_LINES = 100;
const THROTTLE_MS = 1_000;
const PROGRESS_LENGTH = 200;
const PREVIEW_LENGTH = 40;
const EMPTY_RESULTS = [null, undefined].map((value) => JSON.stringify(encodeValue(value)));

type EventOf<Type> = Extract<RunEvent, { readonly type: Type }>;

interface OpenStep {
  readonly via: string;
  /** The start of the step's output. */
  preview?: string;
}

export interface ProgressOutput {
  readonly nowMs: () => number;
  /** Prints a line with its time. */
  readonly printTimed: (text: string) => void;
  /** Prints a command to copy, which must not be wrapped. */
  readonly print: (line: string) => void;
}

/** One instance follows a workflow through all its continuations. */
export class WorkflowProgress {
  readonly #output: ProgressOutput;
  /** Signals follow continuations, so the first ID stays valid. */
  readonly #runId: string;
  readonly #open = new Map<string, OpenStep>();
  readonly #explained = new Set<string>();
  #awaited = '';
  #finished = 0;
  #printed = 0;
  #omitted = 0;
  #printedMs = 0;

  constructor(runId: string, output: ProgressOutput) {
    this.#runId = runId;
    this.#output = output;
  }

  /** Returns false for an event that is printed as it is for a plan. */
  take(event: RunEvent): boolean {
    switch (event.type) {
      case 'run.started':
        this.#open.clear();
        this.#awaited = '';
        this.#throttled(`continued as ${event.runId}`);
        return true;
      case 'step.started':
        this.#open.set(event.step, { via: event.command?.via ?? 'skill' });
        return true;
      case 'attempt.succeeded':
      case 'attempt.failed':
        this.#attempted(event);
        return true;
      case 'step.succeeded':
      case 'step.failed':
        this.#ended(event);
        return true;
      case 'step.progressed':
        this.#progressed(event);
        return true;
      case 'attempt.omitted':
        this.#throttled(
          `${event.step}: attempts ${event.attempt - event.count + 1} to ${event.attempt} failed`,
        );
        return true;
      case 'step.paused':
        this.#paused(event);
        return true;
      case 'workflow.waiting':
        this.#waiting(event.signals);
        return true;
      case 'run.signalled':
        if (stepOfNotice(event) !== undefined) return true;
        this.#awaited = '';
        this.#throttled(
          `${printable(event.by)} sent ${event.isUpdate ? 'update' : 'signal'} ${printable(event.name)}`,
        );
        return true;
      // A workflow is suspended and resumed at every long wait.
      case 'run.resumed':
        return true;
      case 'run.completed':
        if (event.outcome.ok && event.outcome.continuedAs) return true;
        if (this.#omitted > 0) this.#output.printTimed(this.#summary);
        return false;
      default:
        return false;
    }
  }

  get #summary(): string {
    return `${counted(this.#finished, 'step')} finished`;
  }

  #attempted(event: EventOf<'attempt.succeeded' | 'attempt.failed'>): void {
    const step = this.#open.get(event.step);
    if (!step) return;
    if (event.type === 'attempt.succeeded') {
      const text = 'value' in event.output ? JSON.stringify(event.output.value) : 'null';
      const isLong = text.length > PREVIEW_LENGTH;
      if (!EMPTY_RESULTS.includes(text))
        step.preview = isLong ? `${text.slice(0, PREVIEW_LENGTH)}…` : text;
      return;
    }
    const { error, attempt, retryInMs } = event;
    if (retryInMs === null) return;
    const next = `retry in ${formatDuration(retryInMs)}`;
    this.#throttled(
      `${event.step}: attempt ${attempt} ${red(error.code)}: ${printable(error.message)}; ${next}`,
    );
  }

  #progressed({ step, attempt, progress = null, error }: EventOf<'step.progressed'>): void {
    const text = error
      ? `${red(error.code)}: ${printable(error.message)}`
      : `progress ${truncate(printable(JSON.stringify(progress)), PROGRESS_LENGTH)}`;
    this.#throttled(`${step}: attempt ${attempt} ${text}`);
  }

  #ended(event: EventOf<'step.succeeded' | 'step.failed'>): void {
    const { via, preview } = this.#open.get(event.step) ?? {};
    this.#open.delete(event.step);
    this.#finished++;
    if (event.type === 'step.failed') {
      const { code, message } = event.error;
      const how = code === 'RUN_CANCELLED' ? 'cancelled' : `${red(code)}: ${printable(message)}`;
      return this.#throttled(`${event.step}: ${how}`);
    }
    if (via === 'reply') return this.#throttled(`${event.step}: answered`);
    // The time of a step that was suspended counts only from its last resumption.
    const took =
      via === 'timer' || via === 'workflow' ? '' : ` in ${formatDuration(event.elapsedMs)}`;
    const output = preview === undefined ? '' : ` ${dim(printable(preview))}`;
    this.#throttled(`${event.step}: ${green('done')}${took}${output}`);
  }

  #paused({ step, wait }: EventOf<'step.paused'>): void {
    // Every call with limits waits a moment for their check.
    if (wait.kind === 'tool' && wait.reason === 'checking') return;
    if (wait.kind === 'child')
      this.#throttled(`${step}: started ${wait.isDetached ? 'detached ' : ''}child ${wait.run}`);
    else if (wait.kind === 'tool')
      this.#throttled(`${step}: waiting ${describeCallWait(wait.name, wait.reason)}`);
    else if (wait.kind === 'event')
      this.#throttled(`${step}: waiting for event ${printable(describeEventFilter(wait))}`);
    else if (wait.untilMs !== null)
      this.#throttled(
        `${step}: waiting until ${new Date(wait.untilMs).toISOString().slice(0, -5)}Z`,
      );
  }

  #waiting(signals: readonly string[]): void {
    const awaited = signals.join(' or ');
    if (awaited === this.#awaited) return;
    this.#awaited = awaited;
    if (signals.length === 0) return;
    const text = `waiting for signal ${printable(awaited)}`;
    const [unexplained] = signals.filter((name) => !this.#explained.has(name));
    if (unexplained === undefined) return this.#throttled(text);
    this.#explained.add(unexplained);
    this.#output.printTimed(`${text}; to send it:`);
    this.#output.print(`         ${signalCommandLine(this.#runId, unexplained)}`);
  }

  #throttled(text: string): void {
    const { nowMs, printTimed } = this.#output;
    if (this.#printed >= UNTHROTTLED_LINES && nowMs() - this.#printedMs < THROTTLE_MS) {
      this.#omitted++;
      return;
    }
    if (this.#omitted > 0) printTimed(dim(`… ${this.#summary}`));
    printTimed(text);
    this.#omitted = 0;
    this.#printed++;
    this.#printedMs = nowMs();
  }
}
