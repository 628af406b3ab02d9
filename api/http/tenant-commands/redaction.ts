/** Removes from a node's answers what the public API does not show to a tenant either. */
import {
  type ErrorCode,
  type Result,
  type SkeinError,
  type SkillPackage,
  type StructuredOutcome,
  success,
  TOOL_ACCESS,
  type ToolAccess,
} from '../../../contracts/index.ts';
import type { RecordedCall, RunEvent, RunRecording, RunReport } from '../../../runs/index.ts';
import type { LogLine, SpanRecord } from '../../../telemetry/index.ts';
import type { Caller } from '../api-keys.ts';
import { accessOf } from '../deployments.ts';
import { RUN_EVENTS } from '../run-events.ts';
import { detailOf, ownLabels } from '../run-views.ts';
import { needsAdmin } from './command.ts';

/** The message and the details of an internal error can name the platform's files and addresses. */
export function redactedError(error: SkeinError): SkeinError {
  const { code, retryable } = error;
  const message = detailOf(error);
  return message === error.message
    ? error
    : ({ code, message, retryable, details: {} } as SkeinError);
}

export function redactedReport(report: RunReport): RunReport {
  const { run, error, pauseCode, steps } = report;
  const code = (run.code ?? pauseCode ?? 'BUDGET_EXCEEDED') as ErrorCode;
  return {
    ...report,
    error: error === null ? null : detailOf({ code, message: error }),
    steps: steps.map((step) =>
      step.lastError ? { ...step, lastError: redactedError(step.lastError) } : step,
    ),
  };
}

export const redactedOutcome = (outcome: StructuredOutcome): StructuredOutcome =>
  outcome.ok ? outcome : { ...outcome, error: redactedError(outcome.error) };

/** Returns an event's public fields in their stored form, or undefined for an internal event. */
export function redactedEvent(event: RunEvent): object | undefined {
  const described = RUN_EVENTS[event.type];
  if (!described) return undefined;
  const fields = Object.entries(event).filter(([name]) => Object.hasOwn(described.fields, name));
  return {
    type: event.type,
    ...Object.fromEntries(fields),
    ...('error' in event && event.error && { error: redactedError(event.error) }),
    ...printedFields(event),
  };
}

const ANY_NODE = 'the cluster';

/** Returns the other fields that the CLI prints. They name no node or thread, and hold no stored value. */
function printedFields(event: RunEvent): object {
  switch (event.type) {
    case 'run.started': {
      const labels = ownLabels(Object.entries(event.labels));
      return { runId: event.runId, isWorkflow: event.isWorkflow, node: ANY_NODE, labels };
    }
    case 'run.resumed':
      return { isPaused: event.isPaused, node: ANY_NODE };
    case 'run.paused':
      return { spent: event.spent && redactedError(event.spent) };
    case 'run.undoing':
      return { step: event.step };
    case 'run.signalled':
      return { isUpdate: event.isUpdate };
    case 'run.completed':
      return { outcome: redactedOutcome({ ...event.outcome, value: null } as StructuredOutcome) };
    case 'step.started':
      return { command: event.command && { via: event.command.via } };
    case 'step.paused':
      return { wait: event.wait.kind === 'event' ? { ...event.wait, match: {} } : event.wait };
    case 'step.waiting':
      return { expiresAtMs: event.expiresAtMs };
    case 'step.verified':
      return { executions: [] };
    case 'step.succeeded':
      return { elapsedMs: event.elapsedMs };
    case 'attempt.succeeded':
      return { hasFailed: event.hasFailed, thread: '', output: {} };
    default:
      return {};
  }
}

/** The attributes that describe a tenant's work, and not the nodes that have executed it. */
const SPAN_ATTRIBUTES: ReadonlySet<string> = new Set([
  'http.route',
  'http.request.method',
  'http.response.status_code',
  ...`abandoned attempt call calls detail error faults key kind link lost method open plan run skill
    step stopped tenant traceparent trigger turn version via wait`
    .split(/\s+/)
    .map((name) => `skein.${name}`),
]);

export function redactedSpan(span: SpanRecord): SpanRecord {
  const code = (span.attributes['skein.error'] ?? 'INTERNAL') as ErrorCode;
  const attributes = Object.entries(span.attributes).filter(([name]) => SPAN_ATTRIBUTES.has(name));
  return {
    ...span,
    attributes: Object.fromEntries(attributes),
    error: span.error === null ? null : detailOf({ code, message: span.error }),
  };
}

/** A node adds other fields to some lines about a tenant's code, such as the errors of its stores. */
const LINE_FIELDS: ReadonlySet<string> = new Set(
  `time level message node thread tenant skill task run correlationId traceId fields
  key method version code at`.split(/\s+/),
);

export const redactedLine = (line: LogLine): LogLine =>
  Object.fromEntries(Object.entries(line).filter(([name]) => LINE_FIELDS.has(name))) as LogLine;

/** Returns whether a key with this access could have supplied the code itself. */
function isOwnCode({ deployment, manifest }: SkillPackage, access: ToolAccess): boolean {
  if (!deployment) return Boolean(manifest.workflow?.sealed);
  if (deployment.isLocked) return false;
  return TOOL_ACCESS.indexOf(deployment.access) <= TOOL_ACCESS.indexOf(access);
}

function withRedactedResult<Call extends Pick<RecordedCall, 'input' | 'result'>>(call: Call): Call {
  const [input, result] = [call.input, call.result].map((each) =>
    each.ok ? each : { ok: false, error: redactedError(each.error) },
  );
  return { ...call, input, result };
}

/**
 * Leaves out the platform's packages, and the effect logs of their calls, which hold what its services
 * have answered. Such a call keeps its input and result, which the workflow's replay needs. Fails with
 * ROLE_MISSING if the workflow itself is the platform's.
 */
export function redactedRecording(recording: RunRecording, caller: Caller): Result<RunRecording> {
  const access = accessOf(caller);
  const { workflow, outcome, terms, calls, waited = [], decisions } = recording;
  const skills = recording.skills.filter((skill) => isOwnCode(skill, access));
  const indexes = recording.skills.map((skill) => skills.indexOf(skill));
  const indexOf = (skill: number): number => indexes[skill] ?? -1;
  if (workflow && indexOf(workflow.code) < 0) {
    const { error } = needsAdmin({ caller });
    const message = `the platform has supplied the code of ${workflow.name}, so only an admin key can read the recording of ${recording.runId}`;
    return { ok: false, error: { ...error, message } };
  }
  const own = calls.filter(({ skill }) => indexOf(skill) >= 0);
  const foreign = calls
    .filter(({ skill }) => indexOf(skill) < 0)
    .map(({ skill, ...call }) => {
      const target = recording.skills[skill]?.manifest.name ?? '';
      return { command: { via: 'skill', target } as const, ...call, effects: [] };
    });
  const ownSteps = new Set(own.map(({ step }) => step));
  return success({
    ...recording,
    // The ceilings and the offers are the platform's configuration. A replay takes each effect from its log.
    terms: { grants: terms.grants, ceilings: [] },
    skills,
    calls: own.map((call) => withRedactedResult({ ...call, skill: indexOf(call.skill) })),
    waited: [...waited, ...foreign].map(withRedactedResult),
    ...(workflow && { workflow: { ...workflow, code: indexOf(workflow.code) } }),
    ...(decisions && { decisions: decisions.filter(({ step }) => ownSteps.has(step)) }),
    outcome: outcome?.ok === false ? { ...outcome, error: redactedError(outcome.error) } : outcome,
  });
}
