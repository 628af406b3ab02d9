/** Prints one line per event while a run executes. */

import { guardDecisionText } from '../../api/console/guard-decisions.ts';
import { hostWaitIn, printable } from '../../contracts/index.ts';
import type { RunEvent } from '../../runs/index.ts';
import { dim, formatDuration, green, red } from '../shared/output.ts';
import { table } from '../shared/table.ts';
import { WorkflowProgress } from './workflow-progress.ts';

/** Steps with more calls than this report progress in tenths instead of call by call. */
const FEW_CALLS = 5;

interface CallRef {
  readonly step: string;
  readonly call: number;
  readonly skill?: string;
}

export function progressPrinter(
  nowMs: () => number,
  print: (line: string) => void,
): (event: RunEvent) => void {
  const startMs = nowMs();
  const calls = new Map<string, { total: number; done: number }>();
  const printTimed = (text: string): void => {
    const elapsed = dim(`${((nowMs() - startMs) / 1_000).toFixed(2)}s`);
    print(table([[elapsed, text]], { gap: 1, right: [0], widths: [8] }).join(''));
  };
  /** Names a call, with its index if the step has several. */
  const nameOf = ({ step, call, ...made }: CallRef): string => {
    if ((calls.get(step)?.total ?? 1) > 1) return `${step}[${call}]`;
    // Later calls of a single-call step are tool calls.
    return call === 0 ? step : `${step}[${call}]${made.skill ? ` ${made.skill}` : ''}`;
  };

  const waits = new Map<string, string>();
  let workflow: WorkflowProgress | undefined;
  return (event) => {
    if (workflow?.take(event)) return;
    if (event.type === 'run.started' && event.isWorkflow)
      workflow = new WorkflowProgress(event.runId, { nowMs, printTimed, print });
    const transition = describePeerWait(event, waits) ?? describeTransition(event);
    if (transition !== undefined) return transition === '' ? undefined : printTimed(transition);
    switch (event.type) {
      case 'peer.event': {
        const text = (calls.get(event.step)?.total ?? 1) <= FEW_CALLS && describePeerEvent(event);
        return text ? printTimed(`${nameOf(event)}: ${event.peer} ${text}`) : undefined;
      }
      case 'run.started':
        printTimed(`${event.runId} of "${printable(event.plan)}" on ${event.node}`);
        return printTimed(`correlation ID ${event.correlationId}`);
      case 'step.started':
        calls.set(event.step, { total: event.calls, done: 0 });
        if (event.calls === 0) return printTimed(`${event.step}: no items to process`);
        return printTimed(
          `${event.step}: started${event.calls === 1 ? '' : `, ${event.calls} calls`}`,
        );
      case 'attempt.delayed':
        if (hostWaitIn(event.error))
          return printTimed(`${nameOf(event)}: ${printable(event.error.message)}`);
        return printTimed(
          `${nameOf(event)}: delayed by ${formatDuration(event.retryInMs)}: ${printable(event.error.message)}`,
        );
      case 'attempt.failed': {
        const where = event.thread ? ` on ${event.thread}` : '';
        const message = printable(event.error.message);
        return printTimed(
          `${nameOf(event)}: attempt ${event.attempt} ${red(event.error.code)}${where}: ${message}${nextOf(event)}`,
        );
      }
      case 'attempt.succeeded': {
        const count = calls.get(event.step) ?? { total: 1, done: 0 };
        count.done++;
        if (event.hasFailed) return printTimed(`${nameOf(event)}: failed, continuing without it`);
        // A step that only waited made no call.
        const by = event.peer?.name ?? event.thread;
        if (by === '') return;
        if (count.total <= FEW_CALLS) {
          const where = `on ${by}, ${formatDuration(event.usage.wallMs)}, ${describeOutput(event, count.total)}`;
          return printTimed(`${nameOf(event)}: attempt ${event.attempt} ok ${where}`);
        }
        if (count.done % Math.ceil(count.total / 10) === 0)
          printTimed(`${event.step}: ${count.done} of ${count.total} calls done`);
        return;
      }
      case 'skill.logged': {
        const { level, message, fields } = event;
        const paint = level === 'error' || level === 'warn' ? red : dim;
        const more = fields === undefined ? '' : ` ${dim(JSON.stringify(fields))}`;
        return printTimed(`${nameOf(event)}: ${paint(level)} ${printable(message)}${more}`);
      }
      case 'guard.decided':
        if (event.verdict === 'pass') return;
        return printTimed(
          printable(`${nameOf(event)}: guard ${event.guard} ${guardDecisionText(event)}`),
        );
      case 'step.verified': {
        if ((calls.get(event.step)?.total ?? 1) > FEW_CALLS) return;
        const threads = event.executions
          .map(({ thread, outcome }) => `${thread} ${outcome.slice(0, 12)}`)
          .join(', ');
        return printTimed(
          `${nameOf(event)}: verified, ${event.agreeing} of ${event.replicas} agree (${threads})`,
        );
      }
      case 'step.succeeded':
        if (calls.get(event.step)?.total === 0) return;
        return printTimed(`${event.step}: ${green('done')} in ${formatDuration(event.elapsedMs)}`);
      case 'step.failed':
        return printTimed(`${event.step}: ${red('failed')} ${event.error.code}`);
      case 'step.skipped':
        return printTimed(`${event.step}: skipped because ${event.because}`);
      case 'run.completed':
        return printTimed(
          event.outcome.ok ? green('outcome: ok') : red(`outcome: ${event.outcome.error.code}`),
        );
    }
  };
}

/**
 * Reports why a step waits for a peer cluster, once per reason, tracked in `waits`. An empty string
 * suppresses the event.
 */
function describePeerWait(event: RunEvent, waits: Map<string, string>): string | undefined {
  // Each poll of a peer cluster resumes the run.
  if (event.type === 'run.resumed' && waits.size > 0) return '';
  if (event.type === 'peer.reached')
    return waits.delete(event.step) ? `${event.step}: ${event.peer} is reachable again` : '';
  if (event.type !== 'step.paused' || event.wait.kind !== 'peer') return undefined;
  const { peer, reason } = event.wait;
  if (waits.get(event.step) === reason) return '';
  waits.set(event.step, reason);
  return `${event.step}: waiting for peer ${peer}: ${printable(reason)}`;
}

/**
 * Describes a peer cluster's event: step results for a plan, and only failures for a single call.
 */
function describePeerEvent({
  run,
  event,
}: Extract<RunEvent, { type: 'peer.event' }>): string | undefined {
  const { type, attempt, code } = event;
  const step = printable(event.step ?? '');
  if (type === 'run.started') return `started ${run}`;
  if (type === 'run.retried') return `resumed ${run}`;
  if (type === 'attempt.failed') return `reports: ${step}, attempt ${attempt} ${red(code ?? '')}`;
  if (type === 'step.waiting') return `reports: ${step} is waiting for approval`;
  return type === 'step.succeeded' && step !== 'call' ? `reports: ${step} is done` : undefined;
}

const PREVIEW_LENGTH = 60;

/**
 * Shows an agent's tool calls and their results. Other outputs are shown as a hash, for comparison.
 */
function describeOutput(
  { call, output, outputHash }: Extract<RunEvent, { readonly type: 'attempt.succeeded' }>,
  calls: number,
): string {
  const value = 'value' in output ? output.value : undefined;
  const { calls: wanted } = Object(value) as { readonly calls?: unknown };
  const wants = (Array.isArray(wanted) ? wanted : []).map(
    ({ tool, input }) => `${tool} ${JSON.stringify(input)}`,
  );
  if (calls > 1 || value === undefined || (wants.length === 0 && call === 0))
    return `output ${outputHash.slice(0, 12)}`;
  const text = wants.length > 0 ? `calls ${wants.join(', ')}` : JSON.stringify(value);
  return printable(text.length > PREVIEW_LENGTH ? `${text.slice(0, PREVIEW_LENGTH)}…` : text);
}

/** Describes what follows a failed attempt, and which failure rule decided it. */
function nextOf({
  retryInMs,
  rule,
}: Extract<RunEvent, { readonly type: 'attempt.failed' }>): string {
  const again = retryInMs === null ? '' : `; retry in ${formatDuration(retryInMs)}`;
  if (rule === undefined) return again;
  return retryInMs === 0 ? `; rule ${rule} pauses for an operator` : `${again}, by rule ${rule}`;
}

/** Describes waits and changes to the state of the run. */
function describeTransition(event: RunEvent): string | undefined {
  switch (event.type) {
    case 'run.resumed':
      return event.isPaused ? undefined : `resumed on ${event.node}`;
    case 'step.paused': {
      const { wait } = event;
      const until =
        wait.untilMs === null ? '' : ` until ${new Date(wait.untilMs).toISOString().slice(0, 19)}Z`;
      if (wait.kind === 'child') return `${event.step}: started child ${wait.run}`;
      const what = wait.kind === 'signal' ? ` for signal ${wait.name}` : '';
      return `${event.step}: waiting${what}${until}`;
    }
    case 'step.waiting': {
      const until = new Date(event.expiresAtMs).toISOString().slice(11, 19);
      return `${event.step}: ${event.action} is ${event.risk} risk; waiting for approval ${event.approval} until ${until}Z`;
    }
    case 'step.resumed':
      return `${event.step}: ${event.approval} was approved`;
    case 'run.signalled':
      return `${printable(event.by)} sent signal ${event.name}`;
    case 'run.cancelling':
      return `cancelling: ${printable(event.error.message)}`;
    case 'run.queued':
      return event.gate === 'concurrency'
        ? 'queued by the concurrency limit until an earlier run finishes, which needs a running node (skein runs lists them)'
        : `queued by the workflow's ${event.gate} option`;
    case 'run.upgraded':
      return `upgraded to the current code by ${printable(event.by)}`;
    case 'run.moved':
      return 'moved to another node';
    case 'run.paused':
      if (event.spent?.code === 'TOOL_MISSING')
        return `paused until a deploy: ${printable(event.spent.message)}`;
      return `paused by ${printable(event.by)}${event.spent ? `: ${printable(event.spent.message)}` : ''} (use skein runs resume or skein runs cancel)`;
    case 'run.undoing': {
      const why =
        event.step === undefined ? 'the run is being stopped' : `step ${event.step} failed`;
      return `compensating because ${why}: ${printable(event.error.message)}`;
    }
    case 'run.retried':
      return `retried from the failed step by ${printable(event.by)}`;
    default:
      return undefined;
  }
}
