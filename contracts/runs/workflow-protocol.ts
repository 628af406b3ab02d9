/**
 * The messages between the engine and a workflow's code. The code receives inputs and issues
 * commands. Stored runs keep the runtime that was bundled with them, so these forms only grow.
 */

import type { Json, SkeinError } from '../errors/outcome.ts';
import type { RunEventOrigin } from '../tenants/triggers.ts';
import type { EventCursors } from './event-waits.ts';

/**
 * The versions of what a workflow's code can observe. A run keeps those of its start, also after an
 * upgrade, because its history replays only under them. A run that records none has version 1 of each.
 */
export interface Behaviour {
  /** The node's. Version 1 sorts the keys of objects. */
  readonly engine: number;
  /** That of the runtime in the run's first package. `docs/internals/workflows.md` lists the differences. */
  readonly runtime: number;
  /** The node has been told to sort the keys of objects, whatever the version. */
  readonly sortsKeys?: true;
  /** The run shares a frozen context with others, whenever its package has `workflow.reuseContext`. */
  readonly reusesContext?: true;
}

/** The behaviour of a run that records none. */
export const FIRST_BEHAVIOUR: Behaviour = { engine: 1, runtime: 1 };
/** The behaviour of a new run of a new package. */
export const CURRENT_BEHAVIOUR: Behaviour = { engine: 2, runtime: 3 };

/** Returns whether a run's code and calls get objects with sorted keys. */
export const sortsKeys = (behaviour: Behaviour = FIRST_BEHAVIOUR): boolean =>
  behaviour.engine === 1 || behaviour.sortsKeys === true;

/** The most patch markers of a run. */
export const PATCHES_MAX = 1_000;
/** The most warnings in one status. */
export const WARNINGS_MAX = 20;
/** The most characters of a warning. */
export const WARNING_LENGTH_MAX = 500;

/** Something that happens to a workflow. Values are in the form of `encodeValue`. */
export type WorkflowInput =
  | {
      readonly kind: 'start';
      /** The name of the workflow within its package. */
      readonly workflow: string;
      readonly runId: string;
      readonly parentRunId?: string;
      readonly event?: RunEventOrigin;
      readonly input: Json;
      readonly isContinuation?: true;
      /** See `Behaviour`. Default 1. */
      readonly runtime?: number;
      /** The patch markers that the history has. */
      readonly patches?: readonly string[];
      /** The number of inputs up to which the history is known to have all patch markers. */
      readonly handled?: number;
      /** The instance only issues the run's gates, and does not execute the workflow. */
      readonly isProbe?: true;
      /** The kinds of the `gate` commands with which the history begins. */
      readonly gates?: readonly string[];
    }
  /** The result of the command with this sequence number, which counts from 1. */
  | { readonly kind: 'result'; readonly seq: number; readonly value: Json }
  | { readonly kind: 'failure'; readonly seq: number; readonly error: SkeinError }
  /** A `ResponsePart` of a request that has no result yet. */
  | { readonly kind: 'part'; readonly seq: number; readonly value: Json }
  /** With `update`, which is its idempotency key, the code answers with a `reply` command. */
  | {
      readonly kind: 'signal';
      readonly name: string;
      readonly value: Json;
      readonly update?: string;
      /** It is a signal-with-start, which starts another run if this one leaves it unread. */
      readonly startsRun?: true;
    }
  | { readonly kind: 'cancel'; readonly message: string };

/** `sibling` starts another workflow of the same package, `host` makes a host call, and `gate` names a flow control gate. */
export type CommandKind =
  | 'call'
  | 'sibling'
  | 'actor'
  | 'host'
  | 'sleep'
  | 'gate'
  | 'callback'
  /** Answers an update, and has no result. Its input is `update` and `ok`, and its options are a `WorkflowEnding`. */
  | 'reply'
  | 'runs'
  | 'labels';

/** The result of a `callback` command, whose input is `expiresAtMs`, `title` and `raw`. */
export interface CallbackTicket {
  readonly url: string;
  /** The name of the signal that delivers the answer. */
  readonly signal: string;
  readonly expiresAtMs: number;
  readonly title?: string;
  /** The answer has the exact bytes and the headers of the request. */
  readonly raw?: boolean;
}

/** The place in a workflow's own files that issued a command. */
export interface CallSite {
  /** The file, line and column, such as `order.ts:5:28`. */
  readonly at: string;
  /** The text of that line. Empty if the package does not have it. */
  readonly line: string;
}

/**
 * The input of a `gate` command. The runtime of data format 4 issues these in every instance, so its
 * histories have them. If the result of one is false, it awaits the signal `skein/KIND`.
 */
export interface FlowGate {
  readonly kind: 'concurrency' | 'rateLimit' | 'debounce';
  readonly key: string;
  readonly limit: number;
  /** The window of a rate limit, or the quiet time of a debounce. */
  readonly periodMs: number;
  /** The longest time for which a debounce postpones a start. */
  readonly maxWaitMs?: number;
  readonly priority: number;
}

/** How a workflow's code, or one of its queries, has ended. */
export type WorkflowEnding =
  | { readonly kind: 'value'; readonly value: Json }
  | {
      readonly kind: 'threw';
      readonly name: string;
      readonly message: string;
      readonly stack?: string;
      /** The JSON of the thrown value's causes and other properties, for display. */
      readonly properties?: string;
      readonly thrown?: Json;
    }
  /** The code did not handle the failure of a command. `stack` is from where it issued that. */
  | { readonly kind: 'failed'; readonly seq: number; readonly stack?: string }
  | { readonly kind: 'cancelled' }
  | {
      readonly kind: 'continued';
      readonly input: Json;
      /** The positions, among all inputs, of the signals that the code has not consumed. */
      readonly signals: readonly number[];
      /** The continuation takes the current version of the code. */
      readonly upgrade?: true;
      /** Set if the code has waited for events. */
      readonly events?: EventCursors;
    }
  | {
      readonly kind: 'unsupported';
      readonly pointer: string;
      readonly found: string;
      readonly stack?: string;
    }
  | { readonly kind: 'input-invalid'; readonly pointer: string; readonly expected: string }
  /** The code waits, but for nothing that can happen. */
  | { readonly kind: 'stuck' }
  /** The history has a result for a command that the code has not issued. */
  | { readonly kind: 'diverged'; readonly seq: number }
  /** The workflow, query or handler does not exist. */
  | { readonly kind: 'unknown'; readonly known: readonly string[] };

/** The state of a workflow's code while it is idle. */
export interface WorkflowStatus {
  /** The names of the signals that it waits for. */
  readonly signals: readonly string[];
  /** The number of signals that it has not consumed, for at most 100 names. */
  readonly unread?: Readonly<Record<string, number>>;
  /** The number of signals that the checks of its handlers have refused, once a handler has had one. */
  readonly refused?: number;
  /** The open commands that it gives up because the run is stopping. */
  readonly cancelling: readonly number[];
  /** The open commands that the code itself has aborted. */
  readonly aborted?: readonly number[];
  /** The unshielded calls that were open when the code returned. */
  readonly leftBehind?: readonly number[] | undefined;
  /** The latest things that have happened which the author may not have meant. */
  readonly warnings?: readonly string[];
  /** The patch markers that it has passed beyond those of its start. */
  readonly patches?: readonly string[];
  readonly ending?: WorkflowEnding;
  /** The instance is a probe, and has issued all gates. */
  readonly isProbe?: true;
  /** The result of the query that the activation asked. */
  readonly answer?: WorkflowEnding;
}

/** Delivers inputs to an instance of a workflow. Each input is followed by all the microtasks that it causes. */
export interface Activation {
  readonly instance: string;
  /** In a batch of several packages, the position of its own among the `members` of the call. */
  readonly member?: number;
  /** The number of inputs that the instance already has. At 0 it is created. */
  readonly from: number;
  /** The workflow's clock at each input, and the input's JSON. */
  readonly inputs: readonly (readonly [atMs: number, json: string])[];
  readonly seed: readonly number[];
  /** The number of commands that the history has. Only their digests are returned. */
  readonly recorded: number;
  /** The inputs were delivered before, so log lines are dropped. */
  readonly isReplay: boolean;
  /** The items that the code emits before the input at this position are dropped. Default: all are. */
  readonly emitsFrom?: number;
  /** The JSON of `[name, input]`, to run a query after the inputs. */
  readonly query?: string;
}

/** The activations that one call of the sandbox executes. */
export interface ActivationBatch {
  readonly activations: readonly Activation[];
  /** The instances that are no longer needed. */
  readonly released: readonly string[];
  /** The host drops the least recently used instances beyond this number. Default: it drops none. */
  readonly instancesMax?: number;
  /** The instances share one frozen context. Default: each has its own. */
  readonly reusesContext?: true;
}

/** The position of an input, and the JSON of the items that the code has emitted at it, joined by commas. */
export type EmittedItems = readonly [input: number, list: string];

/**
 * What an activation has produced, or null if the sandbox no longer has the instance. A command is
 * the JSON of `[kind, target, input]`, a tab, and the JSON of its options. After another tab, the sandbox may
 * add the positions of its callers in the bundle.
 */
export type ActivationReport = null | {
  readonly commands: readonly string[];
  /** The JSON of `[level, message, fields]` for each line. `fields` is a text or null. */
  readonly logs: readonly string[];
  readonly items?: readonly EmittedItems[];
  /** The JSON of a `WorkflowStatus`. */
  readonly status: string;
  /** Set if the batch ended first: this many inputs and the query are left, and there is no status. */
  readonly deferred?: number;
};

/** The report of an activation, or the limit at which it has ended its batch. */
export type BatchReport = ActivationReport | 'cpu' | 'heap';

/** What the sandbox provides to the runtime in a workflow's bundle. */
export interface WorkflowHost {
  readonly command: (text: string) => void;
  /** Takes the JSON of an item for the run's stream. Throws if it is too large. */
  readonly emit: (json: string) => void;
  readonly log: (level: string, message: unknown, fields?: unknown) => void;
  /** Describes any thrown value as bounded text. Never throws. */
  readonly describe: (thrown: unknown) => Omit<Extract<WorkflowEnding, { kind: 'threw' }>, 'kind'>;
}

/** What the runtime provides to the sandbox. */
export interface WorkflowGuest {
  readonly deliver: (json: string) => void;
  /**
   * Is called whenever the microtask queue is empty, until it returns false. Only then does the next
   * input follow. The runtime of version 1 lacks it.
   */
  readonly runTask?: () => boolean;
  /** Returns the JSON of a `WorkflowStatus`. Without a query it changes nothing. */
  readonly status: (query?: string) => string;
}
