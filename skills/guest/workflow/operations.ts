import type { CommandKind, WorkflowHost } from '../../../contracts/index.ts';
import type { Commands, IssueOptions } from './commands.ts';
import type { Conditions } from './conditions.ts';
import type { EventWaits } from './events.ts';
import type { Handlers } from './handlers.ts';
import type { Mailbox } from './mailbox.ts';
import type { Shields } from './shields.ts';
import type { Timers } from './timers.ts';

/** The parts of an instance that its context uses. */
export interface Operations {
  readonly host: WorkflowHost;
  readonly commands: Commands;
  readonly conditions: Conditions;
  readonly events: EventWaits;
  readonly handlers: Handlers;
  readonly mailbox: Mailbox;
  readonly shields: Shields;
  readonly timers: Timers;
  readonly queries: Map<string, (input: unknown) => unknown>;
  readonly isCancelled: boolean;
  /** The run began with runtime version 1, and keeps that behaviour. */
  readonly isFirstVersion: boolean;
  /** Issues a command, unless the run has stopped. */
  readonly issue: (
    kind: CommandKind,
    target: string,
    input: unknown,
    options?: IssueOptions,
  ) => Promise<unknown>;
  /** Returns the answer for a wait that may not start, because the run has stopped or the signal has aborted. */
  refusal(signal?: AbortSignal): Promise<never> | undefined;
  throwIfStopped(): void;
  /** Adds a warning to the run's log and report. */
  warn(message: string): void;
  emit(value: unknown): void;
  patched(name: string): boolean;
  /** Rejects if the run is cancelled while its handlers finish. */
  continueAsNew(state: unknown, upgrade: boolean): Promise<never>;
}
