/** The public form of run events. Their schemas decide which fields a client receives. */

import Type, { type TObject, type TProperties } from 'typebox';
import type { SkeinError } from '../../contracts/index.ts';
import { GUARD_POINTS } from '../../contracts/index.ts';
import type { RunEvent } from '../../runs/index.ts';
import { detailOf, ownLabels, WaitViewSchema, waitOf } from './run-views.ts';

const text = (description: string) => Type.String({ description });
const count = (description: string) => Type.Integer({ minimum: 0, description });
const failed = (description: string) =>
  Type.Object({ code: text('The error code.'), detail: Type.String() }, { description });

const by = text('Who requested it.');
const step = text('The ID of the step.');
const skill = text('The name of the skill.');
const peer = text('The name of the peer cluster.');
const approval = text('The ID of the approval request.');
const ofCall = { step, call: count('The index of the call within its step, from 0.') };
const ofAttempt = { ...ofCall, attempt: count('The number of the attempt, from 1.') };

const event = (description: string, fields: TProperties = {}) => ({ description, fields });

/** Every type of event is either described here or marked as internal by null. */
export const RUN_EVENTS: Readonly<Record<RunEvent['type'], ReturnType<typeof event> | null>> = {
  'run.started': event('The first event of a run.', {
    plan: text('The name of the plan, workflow or skill.'),
    steps: count('The number of steps in the plan.'),
    correlationId: text("Identifies the run's trace and log lines."),
    labels: Type.Record(Type.String(), Type.String()),
  }),
  'run.resumed': event('The run resumed after a pause, a suspension or a failover.'),
  'run.paused': event('The run starts no calls until it is resumed.', {
    by,
    error: Type.Optional(failed('Set if a budget or a failure rule paused the run.')),
  }),
  'run.undoing': event('The run has failed, and compensates its completed steps.', {
    error: failed('Why the run failed.'),
  }),
  'run.retried': event('A failed run is retried from the point of failure.', { by }),
  'run.signalled': event('The run received a signal.', {
    name: text('The name of the signal.'),
    by,
  }),
  'run.queued': event('Flow control holds the run.', {
    gate: Type.Enum(['debounce', 'concurrency', 'rateLimit']),
  }),
  'run.admitted': event('The run passed flow control.'),
  'run.parked': event('The run was suspended.'),
  'run.cancelling': event('A workflow was asked to cancel, and may clean up first.', {
    error: failed('The cancellation.'),
  }),
  'run.labelled': event('A workflow changed its labels.'),
  'run.upgraded': event('A workflow moved to its current code.', { by }),
  'workflow.waiting': event('A workflow waits for its open steps or for a signal.', {
    signals: Type.Array(Type.String(), { description: 'The names of the awaited signals.' }),
  }),
  'run.completed': event('The run finished. A run that is retried completes again.', {
    ok: Type.Boolean({ description: 'Whether the run succeeded.' }),
    continuedAs: Type.Optional(text('The next run, if a workflow continued as new.')),
    error: Type.Optional(failed('Set if the run failed.')),
  }),
  'step.started': event('A step started.', { step, calls: count('The number of its calls.') }),
  'step.waiting': event('A call waits for an approval.', {
    ...ofCall,
    approval,
    action: text('The action that needs approval.'),
    risk: text('The risk that the policy assigns to the action.'),
  }),
  'step.resumed': event('The approval that a call waited for was decided.', {
    ...ofCall,
    approval,
  }),
  'step.paused': event(
    'A call waits for a timer, a signal, an event, a child run, a tool or a peer cluster.',
    {
      ...ofCall,
      waitsFor: WaitViewSchema,
    },
  ),
  'step.verified': event('A call was re-executed to verify its result.', {
    ...ofCall,
    agreeing: count('The number of executions that agreed.'),
    replicas: count('The number of executions.'),
  }),
  'guard.decided': event('A guard decided on a text that reaches or leaves a model.', {
    ...ofAttempt,
    guard: text('The name of the guard.'),
    on: Type.Enum(GUARD_POINTS, { description: 'What it inspected.' }),
    tool: Type.Optional(text('The tool of a result or a call.')),
    verdict: Type.Enum(['pass', 'rewrite', 'block', 'hold', 'approved']),
    reason: Type.Optional(text('The reason that the guard gave.')),
    approval: Type.Optional(approval),
  }),
  'step.succeeded': event('A step succeeded.', { step }),
  'step.failed': event('A step failed.', {
    step,
    item: Type.Optional(count('With `forEach`, the index of the item that failed.')),
    error: failed('Why the step failed.'),
  }),
  'step.skipped': event('A step was skipped.', { step, because: text('The reason.') }),
  'attempt.started': event('An execution of a skill started.', ofAttempt),
  'attempt.succeeded': event('An execution of a skill succeeded.', { ...ofAttempt, skill }),
  'attempt.failed': event('An execution of a skill failed.', {
    ...ofAttempt,
    skill,
    retryInMs: Type.Union([Type.Number(), Type.Null()], {
      description: 'The delay before the next attempt, or null if there is none.',
    }),
    rule: Type.Optional(text('The ID of the failure rule that decided what follows.')),
    error: failed('Why the attempt failed.'),
  }),
  'attempt.omitted': event('Several attempts failed, which the history does not list one by one.', {
    ...ofAttempt,
    count: count('Their number. `attempt` is the last of them.'),
    error: failed('Why the last one failed.'),
  }),
  'step.progressed': event(
    'A tool reported progress, or an omitted attempt failed. It has no number and is not replayed.',
    {
      ...ofAttempt,
      progress: Type.Optional(
        Type.Unknown({ description: 'What the tool gave to `ctx.heartbeat`.' }),
      ),
      error: Type.Optional(failed('Why the attempt failed.')),
    },
  ),
  'attempt.delayed': event(
    'An infrastructure fault or the limits of a host stopped an execution, which resumes later.',
    {
      ...ofAttempt,
      retryInMs: count('The delay before it resumes.'),
      error: failed('The fault.'),
    },
  ),
  'peer.event': event('An event of the run that executes a call on a peer cluster.', {
    ...ofCall,
    peer,
    run: text('The ID of the remote run.'),
    position: count('The position of the event in the remote run, from 1.'),
    event: Type.Object({
      type: text('The type of the remote event.'),
      step: Type.Optional(step),
      call: Type.Optional(ofCall.call),
      attempt: Type.Optional(ofAttempt.attempt),
      code: Type.Optional(text('The error code, if the event reports a failure.')),
    }),
  }),
  'peer.reached': event('A call no longer waits for its peer cluster.', { ...ofCall, peer }),
  'skill.logged': event('A log line of a skill. It has no number and is not replayed.', {
    ...ofCall,
    level: Type.Enum(['debug', 'info', 'warn', 'error']),
    message: Type.String(),
    fields: Type.Optional(Type.Unknown({ description: 'Any JSON.' })),
  }),
  'model.streamed': event('Text from a streaming model.', {
    ...ofCall,
    text: Type.String(),
    at: count('The number of characters before this text. A retry starts again at 0.'),
  }),
  'run.moved': null,
  'run.approval': null,
  'attempt.reached': null,
  'step.noted': null,
  'guard.noted': null,
  'attempt.checkpoint': null,
  'attempt.recovered': null,
  'workflow.activated': null,
  'workflow.pinned': null,
  'workflow.inherited': null,
  'workflow.listening': null,
  'workflow.routed': null,
  'workflow.patched': null,
  'workflow.received': null,
  'workflow.rewound': null,
  'stream.emitted': null,
  'stream.abandoned': null,
  'stream.continued': null,
  'workflow.warned': null,
  'workflow.continued': null,
};

/** Returns the schema of each public event, by its type. */
export const runEventSchemas = (): ReadonlyMap<string, TObject> =>
  new Map(
    Object.entries(RUN_EVENTS).flatMap(([type, described]) => {
      if (!described) return [];
      const { description, fields } = described;
      return [[type, Type.Object({ type: Type.Literal(type), ...fields }, { description })]];
    }),
  );

/** Returns the public form of an event, or undefined for an internal event. */
export function eventOf(event: RunEvent): object | undefined {
  const described = RUN_EVENTS[event.type];
  if (!described) return undefined;
  const values: Readonly<Record<string, unknown>> = { ...event, ...derivedFields(event) };
  const names = Object.keys(described.fields).filter((name) => values[name] !== undefined);
  return { type: event.type, ...Object.fromEntries(names.map((name) => [name, values[name]])) };
}

const errorView = (error: SkeinError | undefined) =>
  error && { code: error.code, detail: detailOf(error) };

/** Returns the public fields that differ from those of the stored event. */
function derivedFields(event: RunEvent): object {
  switch (event.type) {
    case 'run.started':
      return { labels: ownLabels(Object.entries(event.labels)) };
    case 'run.paused':
      return { error: errorView(event.spent) };
    case 'step.paused':
      return { waitsFor: waitOf(event.wait) };
    case 'run.completed':
      return event.outcome.ok
        ? { ok: true, continuedAs: event.outcome.continuedAs }
        : { ok: false, error: errorView(event.outcome.error) };
    default:
      return 'error' in event ? { error: errorView(event.error) } : {};
  }
}
