/**
 * The public representation of runs. These shapes are a stable contract, independent of the
 * internal types.
 */

import Type, { type Static, type TProperties } from 'typebox';
import {
  CALLER_ID_LABEL,
  DEPLOYMENT_LABEL,
  diagnosisOf,
  ERROR_TABLE,
  type ErrorCode,
  GUARD_POINTS,
  type SkeinError,
  WAIT_REASONS,
} from '../../contracts/index.ts';
import type { RecordedCall, RunReport, RunState, RunSummary } from '../../runs/index.ts';
import { DIAGNOSIS_FIELDS } from './diagnosis.ts';
import { adviceOf } from './repeat-advice.ts';

const object = <P extends TProperties>(properties: P, description?: string) =>
  Type.Object(properties, {
    additionalProperties: false,
    ...(description === undefined ? {} : { description }),
  });
const orNull = <T extends Parameters<typeof Type.Union>[0][number]>(type: T) =>
  Type.Union([type, Type.Null()]);
const time = Type.String({ format: 'date-time', examples: ['2027-01-31T12:00:00.000Z'] });
const text = Type.String();
const count = Type.Integer({ minimum: 0 });

const RunStateSchema = Type.Unsafe<RunState>({
  type: 'string',
  enum: ['running', 'interrupted', 'waiting', 'paused', 'succeeded', 'failed'],
  description:
    "`interrupted` means that the run's node is unavailable. The run resumes when the node returns.",
});

const summary = {
  id: Type.String({ pattern: '^run-[0-9a-f]{16}$', examples: ['run-0123456789abcdef'] }),
  workflowName: Type.String({
    description: 'The name of the workflow, plan or skill that the run executes.',
  }),
  plan: Type.String({ description: 'An alias of `workflowName`.' }),
  state: RunStateSchema,
  code: orNull(
    Type.String({
      description:
        'The error code of a failed run, or TOOL_MISSING or OVERLOADED while it waits for a tool or a host; see docs/reference/errors.md.',
    }),
  ),
  correlationId: Type.String({ description: "Identifies the run's trace and log lines." }),
  startedAt: time,
  changedAt: time,
  elapsedMs: orNull(
    Type.Number({
      description:
        'Active execution time, excluding time spent suspended. Null until the run finishes.',
    }),
  ),
};

export const RunSummarySchema = object(summary);

const callerId = Type.Optional(
  Type.String({ description: 'The `id` with which the caller started the run.' }),
);

export const ThrownValueSchema = Type.Optional(
  Type.Unknown({
    description:
      'For WORKFLOW_THREW and TOOL_THREW, the error with its properties and causes, in the JSON form of workflow values.',
  }),
);

export const StackSchema = Type.Optional(
  Type.String({
    description: "Where its sandboxed code or its tenant's own tool threw, with source positions.",
  }),
);

export const ListedRunSchema = object({
  ...summary,
  callerId,
  labels: Type.Record(text, text),
  tenant: Type.Optional(Type.String({ description: 'Only with `allTenants`.' })),
});

const UsageSchema = object({
  cpuMs: Type.Number(),
  egressBytes: count,
  tokens: count,
  attempts: count,
  cost: Type.Number({
    description: 'The cost of language model calls, in the currency of their prices.',
  }),
});

const WorkflowSchema = object(
  {
    commands: Type.Integer({
      minimum: 0,
      description: 'The number of calls, children and timers. `steps` lists at most 200 of them.',
    }),
    omittedWaits: Type.Integer({
      minimum: 0,
      description: 'The number of waits beyond the 100 in `waitsFor`.',
    }),
    parent: orNull(Type.String({ description: 'The run that started this one as its child.' })),
    firstRun: orNull(Type.String({ description: 'The first run, if this is a continuation.' })),
    continuedAs: orNull(
      Type.String({ description: 'The next run. Only the last run has the `output`.' }),
    ),
    failedStep: orNull(Type.String({ description: 'The step whose error ended the run.' })),
    isCancelling: Type.Boolean({ description: 'The code is cleaning up after a cancellation.' }),
    unreadSignals: Type.Optional(
      Type.Array(text, {
        description: 'The names of the signals that the code has not read, if any.',
      }),
    ),
    warnings: Type.Optional(
      Type.Array(Type.String(), {
        description: 'What the author may not have meant, such as unread signals.',
      }),
    ),
  },
  'Present if the run executes workflow code.',
);

/** What a run or a call waits for. */
export const WaitViewSchema = object({
  kind: Type.String({
    description:
      '`approval`, `time`, `signal`, `event`, `child`, `tool`, `host`, `peer` or `nats`.',
  }),
  name: orNull(
    Type.String({
      description:
        'The name of the signal, event, tool, host or peer cluster, or the ID of the approval or child run.',
    }),
  ),
  reason: Type.Optional(
    Type.String({
      description: `Why a call waits for its tool or host: ${WAIT_REASONS.map((each) => `\`${each}\``).join(', ')}.`,
    }),
  ),
  match: Type.Optional(
    Type.Record(text, Type.Unknown(), {
      description:
        'The values that the payload of the event must have, by the paths of its fields.',
    }),
  ),
  question: Type.Optional(
    Type.String({ description: 'The question for the sender of the signal.' }),
  ),
  until: orNull(time),
});

export const RunSchema = object({
  ...summary,
  callerId,
  deployment: Type.Optional(
    Type.String({ description: 'The deployment whose code the run executes, as `NAME@VERSION`.' }),
  ),
  labels: Type.Record(text, text),
  steps: Type.Array(
    object({
      step: text,
      skill: text,
      state: text,
      calls: count,
      done: count,
      attempts: count,
      needs: Type.Array(text, { description: 'The steps that this step depends on.' }),
      elapsedMs: orNull(Type.Number()),
      via: Type.Optional(
        Type.String({
          description:
            'In a workflow: `skill`, `tool`, `actor`, `host`, `workflow`, `timer`, `callback`, `reply`, `runs`, `labels` or `gate`.',
        }),
      ),
      code: Type.Optional(
        Type.String({
          description: 'In a workflow: the error code, even if the error was caught.',
        }),
      ),
      source: Type.Optional(
        object(
          { at: text, line: text },
          'In a workflow: the file, line and column that issued the step, and the text of that line.',
        ),
      ),
      progress: Type.Optional(
        object(
          { value: Type.Unknown(), at: text },
          'Until the call succeeds: what its tool last gave to `ctx.heartbeat`, and when that changed.',
        ),
      ),
      lastError: Type.Optional(
        object({ code: text, detail: text }, 'While a call is retried: its latest failure.'),
      ),
      child: Type.Optional(Type.String({ description: 'The child run that the step started.' })),
      receivedSignals: Type.Optional(
        Type.Array(text, {
          description:
            'For a timer that never fired: the names of up to 20 signals that the code received after it had started.',
        }),
      ),
    }),
  ),
  workflow: Type.Optional(WorkflowSchema),
  guards: Type.Optional(
    Type.Array(
      object({
        step: text,
        guard: text,
        on: Type.Enum(GUARD_POINTS),
        tool: Type.Optional(text),
        verdict: Type.Enum(['rewrite', 'block', 'hold', 'approved']),
        reason: Type.Optional(text),
      }),
      { description: 'Up to 20 of the latest decisions of guards, other than passes.' },
    ),
  ),
  waitsFor: Type.Array(WaitViewSchema),
  used: UsageSchema,
  error: orNull(
    object(
      {
        code: text,
        detail: text,
        stack: StackSchema,
        ...DIAGNOSIS_FIELDS,
      },
      'Set if the run failed or exhausted its budget.',
    ),
  ),
  forkOf: orNull(
    object({ run: text, from: text }, 'The run and the step that this run was forked from.'),
  ),
  input: Type.Unknown({ description: 'The input of the run.' }),
  output: Type.Optional(Type.Unknown({ description: 'Present if the run succeeded.' })),
});
/** A run with its steps, resource usage, input and output. */
export type RunView = Static<typeof RunSchema>;

/** The identity, state and times of a run. */
export type RunSummaryView = Static<typeof RunSummarySchema>;

/** A run as it appears in a list. */
export type ListedRunView = Static<typeof ListedRunSchema>;

const at = (ms: number): string => new Date(ms).toISOString();
const rounded = (ms: number): number => Math.round(ms * 10) / 10;
/** Hides the server's own `skein/` labels, which are for operators. */
export const ownLabels = (labels: Iterable<readonly [string, string]>) =>
  Object.fromEntries([...labels].filter(([name]) => !name.startsWith('skein/')));
const pairOf = (label: string) => label.split(/=(.*)/s, 2) as [string, string];

function callerIdIn(labels: readonly string[] = []): Pick<RunView, 'callerId'> {
  const id = new Map(labels.map(pairOf)).get(CALLER_ID_LABEL);
  return id === undefined ? {} : { callerId: id };
}

export const summaryOf = (run: RunSummary): RunSummaryView => ({
  id: run.runId,
  workflowName: run.plan,
  plan: run.plan,
  state: run.state,
  code: run.code,
  correlationId: run.correlationId,
  elapsedMs: run.elapsedMs === null ? null : rounded(run.elapsedMs),
  startedAt: at(run.startedAtMs),
  changedAt: at(run.changedAtMs),
});

export const listedRunOf = (run: RunSummary): ListedRunView => ({
  ...summaryOf(run),
  ...callerIdIn(run.labels),
  labels: ownLabels((run.labels ?? []).map(pairOf)),
});

/** The input, output and effects of one call of a step. */
export const CallSchema = object({
  step: text,
  call: count,
  attempt: count,
  startedAt: time,
  skill: Type.Optional(Type.String({ description: 'Omitted if the step called no skill.' })),
  input: Type.Unknown({ description: 'Null if the event history no longer has the input.' }),
  output: Type.Optional(Type.Unknown()),
  error: orNull(object({ code: text, detail: text })),
  did: Type.Array(object({ call: text, arguments: Type.Array(Type.Unknown()) })),
});
/** One attempt at a call of a step. */
export type CallView = Static<typeof CallSchema>;

export const callOf = (
  { input, result, effects, ...of }: Omit<RecordedCall, 'skill'>,
  skill?: string,
): CallView => ({
  ...(skill === undefined ? {} : { skill }),
  step: of.step,
  call: of.call,
  attempt: of.attempt,
  startedAt: at(of.startWallMs),
  input: input.ok ? input.value : null,
  ...(result.ok ? { output: result.value } : {}),
  error: result.ok ? null : { code: result.error.code, detail: detailOf(result.error) },
  did: (effects ?? []).map(({ name, args }) => ({ call: name, arguments: [...args] })),
});

/** The messages of these errors name internal paths, and their advice does not tell a client what has happened. */
const PUBLIC_DETAILS: Partial<Record<SkeinError['code'], string>> = {
  NODE_UNREACHABLE: 'The node behind this address did not answer. Retry, or use another node.',
  NODE_UNRESPONSIVE: 'A node did not respond in time. Retry, or use another node.',
  ASK_TIMEOUT: 'No reply arrived in time, so the request may or may not have been processed.',
};

/** These parts of a message name the caller's own guard or actor, unlike the rest, which may name nodes. */
const OF_CALLER = /the guard \S+ is unavailable|an actor's call of .* its own timeout of \d+ ms/;

/**
 * Returns the text of an error that a client may see: the message if it concerns the request or a
 * skill, and only the advice if the error is internal.
 */
export function detailOf(error: Pick<SkeinError, 'code' | 'message'>): string {
  const { code, message } = error;
  if (adviceOf(error).isUnrepeatable || code === 'TOOL_TIMEOUT') return message;
  const { httpStatus, category, advice } = ERROR_TABLE[code];
  const isOfCaller =
    httpStatus < 500 || code === 'DEADLOCK' || category === 'capability' || category === 'sandbox';
  if (isOfCaller) return message;
  return OF_CALLER.exec(message)?.[0] ?? PUBLIC_DETAILS[code] ?? advice;
}

/** The advice for a lost thread does not fit a call that is still being retried. */
function detailOfAttempt(error: SkeinError): string {
  if (error.code === 'THREAD_LOST') return 'The attempt was cut off with its node or replica.';
  return detailOf(error);
}

/** Holds the ID of the API key that started the run. */
export const KEY_LABEL = 'skein/key';

function nameIn(wait: RunReport['waits'][number]): string | null {
  if (wait.kind === 'peer') return wait.peer;
  if (wait.kind === 'child') return wait.run;
  if (wait.kind === 'time') return wait.outage ?? null;
  return 'name' in wait ? wait.name : 'approval' in wait ? wait.approval : null;
}

/** Converts a wait to its public form. */
export const waitOf = (wait: RunReport['waits'][number]) => ({
  kind: wait.kind === 'tool' && wait.isHost ? 'host' : wait.kind,
  name: nameIn(wait),
  ...(wait.kind === 'tool' && wait.reason ? { reason: wait.reason } : {}),
  ...(wait.kind === 'event' ? { match: wait.match } : {}),
  ...('question' in wait && wait.question ? { question: wait.question } : {}),
  until: wait.untilMs === null ? null : at(wait.untilMs),
});

function workflowOf({ workflow, failed, signals }: RunReport): Pick<RunView, 'workflow'> {
  if (!workflow) return {};
  const { skills: _, isPastFailure: __, warnings, ...facts } = workflow;
  return {
    workflow: {
      ...facts,
      ...(signals.length > 0 && { unreadSignals: [...signals] }),
      ...(warnings && { warnings: [...warnings] }),
      failedStep: failed?.step ?? null,
    },
  };
}

/** Converts a run report to its public form. */
export function viewOf(report: RunReport): RunView {
  const { run, used, attempts, error, output } = report;
  // A node of an earlier release does not report the code of a pause.
  const code = (run.code ?? report.pauseCode ?? 'BUDGET_EXCEEDED') as ErrorCode;
  const deployment = new Map(report.labels.map(pairOf)).get(DEPLOYMENT_LABEL);
  return {
    ...summaryOf(run),
    ...callerIdIn(report.labels),
    ...(deployment && { deployment }),
    labels: ownLabels(report.labels.map(pairOf)),
    steps: report.steps.map(({ attempts: tries, elapsedMs, needs, ...each }) => ({
      step: each.step,
      skill: each.skill,
      state: each.state,
      calls: each.calls,
      done: each.done,
      attempts: tries,
      needs: [...needs],
      elapsedMs: elapsedMs === null ? null : rounded(elapsedMs),
      ...(each.via && { via: each.via }),
      ...(each.code && { code: each.code }),
      ...(each.source && { source: each.source }),
      ...(each.progress && {
        progress: { value: each.progress.value, at: new Date(each.progress.atMs).toISOString() },
      }),
      ...(each.lastError && {
        lastError: { code: each.lastError.code, detail: detailOfAttempt(each.lastError) },
      }),
      ...(each.child && { child: each.child }),
      ...(each.receivedSignals && { receivedSignals: [...each.receivedSignals] }),
    })),
    ...workflowOf(report),
    ...(report.guards && { guards: [...report.guards] }),
    waitsFor: report.waits.map(waitOf),
    used: {
      cpuMs: rounded(used.cpuMs),
      egressBytes: used.egressBytes,
      tokens: used.tokens,
      attempts,
      cost: used.cost ?? 0,
    },
    error:
      error === null
        ? null
        : {
            code,
            detail: detailOf({ code, message: error }),
            ...(report.stack && { stack: report.stack }),
          },
    forkOf: report.forkOf && { run: report.forkOf.run, from: report.forkOf.from },
    input: report.input,
    ...(output === undefined ? {} : { output }),
  };
}

/** Like `viewOf`, but also explains the error, as the operations that return a whole run do. */
export function explainedViewOf(report: RunReport): RunView {
  const view = viewOf(report);
  const { error } = view;
  if (!error) return view;
  const diagnosis = diagnosisOf(error.code, error.detail, report.thrownStatus);
  return { ...view, error: { ...error, ...diagnosis } };
}
