/** The events, and parts of events, that only runs of workflow code have. */
import type { EventCursors, FlowGate, RunId, SkeinError } from '../../contracts/index.ts';
import type { StoredValue } from '../../store/index.ts';

/** What executes a command. */
export type CommandRoute =
  | 'skill'
  | 'tool'
  | 'actor'
  | 'host'
  | 'workflow'
  | 'timer'
  | 'gate'
  | 'reply'
  | 'callback'
  | 'runs'
  | 'labels';

/** A command as the history has it. */
export interface RecordedCommand {
  readonly via: CommandRoute;
  /** The name of the skill, tool, actor type, host call or workflow. */
  readonly target: string;
  readonly digest: string;
  /** A `Command`, with its input and options. */
  readonly stored: StoredValue;
  /** The key of the update that a `reply` answers. The options of that command are the `Result`. */
  readonly update?: string;
  /** The error code of such a reply. Its step succeeds anyway, because a retry has nothing to repeat. */
  readonly code?: string;
  /** The position of the call in the code that the run had then, such as `order.ts:5:28`. */
  readonly at?: string;
  /** The text of that line. An event omits it if the previous command from this position has the same. */
  readonly line?: string;
}

/** What the code of a fork takes over from the original run, so that it issues the reused commands again. */
export interface InheritedIdentity {
  /** The run from whose ID the seed of `Math.random` is derived. */
  readonly seed: RunId;
  /** The value of `ctx.runId`. */
  readonly runId: RunId;
  /** The value of `ctx.parentRunId`. */
  readonly parentRunId?: string;
  /** The original run was a continuation, which is not debounced. */
  readonly isContinuation?: true;
}

/** The events that only runs of workflow code have. */
export type WorkflowEvent =
  /** Flow control holds the run at `gate`, which is the kind of one of its `gates`. */
  | {
      readonly type: 'run.queued';
      readonly gate: FlowGate['kind'];
      readonly gates: readonly FlowGate[];
    }
  /** The run has passed flow control. */
  | { readonly type: 'run.admitted'; readonly gates: readonly FlowGate[] }
  /** The code receives its inputs up to the first `inputs`, with its clock at `nowMs`. */
  | {
      readonly type: 'workflow.activated';
      readonly inputs: number;
      readonly nowMs: number;
      /** The names of the tools that the node had when the run started. */
      readonly tools?: StoredValue;
    }
  /** The code has handled all its inputs, and waits for its open steps or one of these signals. */
  | {
      readonly type: 'workflow.waiting';
      readonly signals: readonly string[];
      /** The names of the signals that it has received but not consumed. */
      readonly unread?: readonly string[];
    }
  /** A `ResponsePart` has arrived for the step `request`. */
  | {
      readonly type: 'workflow.received';
      readonly request: string;
      readonly part: StoredValue;
      readonly isHead?: true;
    }
  /** The step `request` is sent again, so its parts are taken back, and so are the timers in `dropped`. */
  | {
      readonly type: 'workflow.rewound';
      readonly request: string;
      readonly keepsHead: boolean;
      readonly dropped: readonly string[];
    }
  /** The code has passed these patch markers, and takes their new branches. */
  | { readonly type: 'workflow.patched'; readonly patches: readonly string[] }
  /** Something has happened that the workflow's author may not have meant. */
  | { readonly type: 'workflow.warned'; readonly message: string }
  /** The run keeps using these packages, which it has called for the first time. */
  | { readonly type: 'workflow.pinned'; readonly skills: Readonly<Record<string, StoredValue>> }
  /** The target of a step was unknown when the step was recorded, and has now been found. */
  | { readonly type: 'workflow.routed'; readonly step: string; readonly via: CommandRoute }
  /** The run continues as a new one. `signals` are the positions of the inputs that are passed on. */
  | {
      readonly type: 'workflow.continued';
      readonly as: RunId;
      readonly input: StoredValue;
      readonly signals: readonly number[];
      /** The new run takes the current version of the code. */
      readonly upgrade?: true;
      /** The new run's `workflow.listening`. */
      readonly cursors?: EventCursors;
    }
  /** One of the first events of a continuation: where its waits for events resume. */
  | { readonly type: 'workflow.listening'; readonly cursors: EventCursors }
  /** The second event of a continuation: the digests of its predecessors' idempotency keys. */
  | {
      readonly type: 'workflow.inherited';
      readonly pages: readonly StoredValue[];
      readonly generated: readonly string[];
      /** The run before this one, which may have the reply to an update. */
      readonly previous?: RunId;
    }
  /** The run has been asked to cancel. Its code may clean up before it ends. */
  | {
      readonly type: 'run.cancelling';
      readonly error: SkeinError;
      /** Set if a workflow or an actor has asked. The key is kept with those of signals. */
      readonly idempotency?: { readonly key: string; readonly hash: string };
    }
  /** The code has changed the run's labels. These are all that it has now. */
  | { readonly type: 'run.labelled'; readonly labels: Readonly<Record<string, string>> }
  /** The run has moved to other code, which replays its history without a difference. */
  | {
      readonly type: 'run.upgraded';
      readonly by: string;
      /** The last steps, which waited for a tool without ever beginning, and which this code does not issue. */
      readonly dropped?: readonly string[];
      /** All labels of the run, if its code is that of a deployment. */
      readonly labels?: Readonly<Record<string, string>>;
      readonly skills: Readonly<Record<string, StoredValue>>;
    };
