/** The errors of workflows that are written as code, and of the tools that they call. */

import { missing, row, runError } from './error-row.ts';
import { type ThrownDetails, thrownText } from './thrown-text.ts';

/** Exported because the declaration of the error table names it. */
export interface Thrown extends ThrownDetails {
  /** The thrown value with its causes, in the form that `decodeValue` reads. */
  thrown?: unknown;
}

/** Returns the JSON form of what a workflow or a tool threw, if the error reports that. */
export const thrownValueOf = (error: {
  readonly code: string;
  readonly details: unknown;
}): unknown =>
  error.code === 'WORKFLOW_THREW' || error.code === 'TOOL_THREW'
    ? (error.details as Thrown).thrown
    : undefined;

const CLOSED_CALLBACKS = {
  used: 'this URL has already been used',
  expired: 'this URL has expired',
  ended: 'this URL no longer takes an answer, because its workflow has ended',
} as const;

export const WORKFLOW_ERRORS = {
  WORKFLOW_THREW: runError<Thrown & { workflow: string; at?: string; stack?: string }>(
    (d) => `workflow ${d.workflow} threw ${thrownText(d)}`,
    'The workflow’s own code threw this error. If it has failed the run, fix the code, and deploy it if an application did. Then `skein runs retry ID --new-code` continues the run without repeating its calls.',
  ),
  WORKFLOW_DIVERGED: row(
    'run',
    409,
    1,
    'final',
  )<{ workflow: string; command: number; found: string; expected: string }>(
    (d) =>
      `the code of workflow ${d.workflow} differs from the run’s history at step ${d.command}: it issues ${d.found}, but the history has ${d.expected}`,
    'A run can move only to code that makes the same calls with the same inputs, in the same order, up to where the run is now. The duration of a timer counts as its input. Change only what comes later, put the change behind `ctx.patched(name)`, or let the run move with `ctx.continueAsNew(state, { upgrade: true })`. To repeat a call of a finished run under the new code, use `skein fork ID --from STEP --new-code`.',
  ),
  APP_CLOSED: row(
    'input',
    409,
    2,
    'final',
  )<Record<string, never>>(
    () => 'the application has closed its connection; its runs continue',
    'A request came after `app.close()`, or a `result()` was still waiting then. Connect again, and find the run with `app.run(id)`.',
  ),
  UPGRADE_REFUSED: row(
    'run',
    409,
    1,
    'final',
  )<{ workflow: string; reason: string }>(
    (d) => `the new code of workflow ${d.workflow} would ${d.reason}`,
    'The run keeps its code. Correct the new code, and test it against all unfinished runs with `skein runs check FILE`.',
  ),
  WORKFLOW_LIMIT_EXCEEDED: runError<{ workflow: string; limit: number; unit: string }>(
    (d) => `workflow ${d.workflow} exceeded the limit of ${d.limit} ${d.unit}`,
    'Split the work. `ctx.continueAsNew` starts a new run with an empty history, and `ctx.child` gives a part of the work its own history.',
  ),
  WORKFLOW_DEADLOCKED: runError<{ workflow: string; holder: string; limit: number }>(
    (d) =>
      `a child run of workflow ${d.workflow} would deadlock: its ancestor ${d.holder} holds a place of the same concurrency limit of ${d.limit}, and every holder awaits a queued child`,
    'Give children another concurrency key than their ancestors, or start them as detached.',
  ),
  QUERY_NOT_FOUND: missing<{ runId: string; query: string; known: readonly string[] }>(
    (d) =>
      `${d.runId} has no query named ${d.query}; it has ${d.known.length === 0 ? 'none' : d.known.join(', ')}`,
    'A workflow registers a query with `ctx.query(name, handler)`. It exists once the code has reached that line.',
  ),
  CALLBACK_NOT_FOUND: missing<Record<never, never>>(
    () => 'this URL is incomplete or unknown',
    'Use the URL exactly as `ctx.callback` returned it. A callback is also unknown once retention has deleted its run.',
  ),
  CALLBACK_CLOSED: row(
    'run',
    410,
    1,
    'final',
  )<{ state: keyof typeof CLOSED_CALLBACKS }>(
    (d) => CLOSED_CALLBACKS[d.state],
    'A callback takes one answer, before its timeout and while its run is unfinished. Only a repeat of the recorded answer succeeds again.',
  ),
  PUBLIC_URL_MISSING: runError<Record<never, never>>(
    () =>
      'the workflow needs a callback URL, but this node has no public URL; start it with --public-url or SKEIN_PUBLIC_URL',
    'The run is paused, and nothing is lost. Start every node with `--public-url URL`, the address at which callers reach the HTTP API, and then run `skein runs resume ID`. In a program, set `publicUrl` or `http` in `startNode`.',
  ),
  VALUE_UNSUPPORTED: runError<{ of: string; pointer: string; found: string }>(
    (d) => `${d.of} has ${d.found} at ${d.pointer || '/'}, which is not supported there`,
    'Workflows and tools exchange JSON, Date, Map, Set, BigInt, Uint8Array, ArrayBuffer and errors. Skills and actors take only JSON. Convert the value at that path.',
  ),
  TOOL_THREW: runError<
    Thrown & { tool: string; retryAfterMs?: number; at?: string; stack?: string }
  >(
    (d) => `${d.tool} threw ${thrownText(d)}`,
    'A function of your application threw this error. The call’s `retry` option applies, unless the error has `retryable: false` or the tool declares `effects: "once"`.',
  ),
  TOOL_TIMEOUT: row(
    'run',
    504,
    1,
    'retryable',
  )<{ tool: string; timeoutMs: number; isHeartbeat?: true }>(
    (d) =>
      `${d.tool} ${d.isHeartbeat ? 'sent no heartbeat' : 'did not return'} within ${d.timeoutMs} ms`,
    'Raise the call’s `timeout` option. For long work, set `heartbeatTimeout` instead, and call `ctx.heartbeat` in the tool more often than that. The `timeout` of a child workflow has no maximum.',
  ),
  TOOL_MISSING: runError<{ tool: string }>(
    (d) => `the run needs the tool ${d.tool}, which this node does not have`,
    'The run waits, and nothing is lost. Start a replica with this function in `connect({ tools })`, or embed it in every node of the cluster. The run then continues by itself.',
  ),
} as const;
