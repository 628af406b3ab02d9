/** The shape of the state that only workflow code has. */
import type { Behaviour, EventCursors, SkeinError } from '../../contracts/index.ts';
import type { StoredValue } from '../../store/index.ts';
import type { RunEvent } from './events.ts';
import type { InheritedIdentity, RecordedCommand, WorkflowEvent } from './workflow-events.ts';

/** One input of the code. */
export interface InputRecord {
  readonly cause:
    | { readonly type: 'run.started' }
    | Extract<
        RunEvent,
        {
          readonly type:
            | 'step.succeeded'
            | 'step.failed'
            | 'run.signalled'
            | 'run.cancelling'
            | 'workflow.received';
        }
      >;
  /** The code's clock at the input, once it has been activated. */
  nowMs: number;
  /** The number of commands that had been recorded by then. */
  commands: number;
  /** What the code has emitted at this input, with the sequence of the first item. */
  items?: { readonly sequence: number; readonly count: number } | undefined;
}

export interface WorkflowRecord {
  readonly behaviour: Behaviour;
  readonly inherited: InheritedIdentity | undefined;
  /** The commands by step ID, in the order of their `seq`, which counts from 1. */
  readonly commands: Map<string, RecordedCommand & { readonly seq: number }>;
  /** The latest source line at each position that has issued a command. */
  readonly lines: Map<string, string>;
  inputs: InputRecord[];
  /** The number of inputs that the code has been given. */
  activated: number;
  /** The number of inputs after which the code last waited. */
  waited: number;
  patches: readonly string[];
  readonly warnings: Set<string>;
  signals: number;
  /** The steps of `ctx.waitForEvent` that have had a notice, in the order of those. */
  readonly eventNotices: string[];
  /** What the runs before a continuation have received from `ctx.waitForEvent`. */
  eventCursors: EventCursors | undefined;
  /** The signals that the code waits for. Undefined unless it is known to have handled its inputs. */
  awaited: readonly string[] | undefined;
  /** The names of the signals that the code is known to have received but not consumed. */
  unread: readonly string[];
  /** The items of the inputs before this position are all in the stream. */
  emitsFrom: number;
  /** The code's items from this sequence on are void, and the stream does not say so yet. */
  voidFrom: number | undefined;
  /** The steps whose responses have arrived in parts, and the number of those. */
  readonly received: Set<string>;
  parts: number;
  tools: StoredValue | undefined;
  cancellation: SkeinError | undefined;
  continued: Extract<WorkflowEvent, { readonly type: 'workflow.continued' }> | undefined;
}
