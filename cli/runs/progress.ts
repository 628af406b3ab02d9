/** One line for each event of a run, as it happens. */

import { printable } from '../../contracts/index.ts';
import type { RunEvent } from '../../runs/index.ts';
import { dim, green, milliseconds, red } from '../shared/output.ts';

/** Steps with many calls are shown in tenths, not call by call. */
const FEW_CALLS = 5;

interface Place {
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
  const say = (text: string): void =>
    print(`${dim(`${((nowMs() - startMs) / 1_000).toFixed(2).padStart(7)}s`)} ${text}`);
  /** A call of several is named by its item. */
  const placeOf = ({ step, call, ...made }: Place): string => {
    if ((calls.get(step)?.total ?? 1) > 1) return `${step}[${call}]`;
    // Its skill uses others.
    return call === 0 ? step : `${step}[${call}]${made.skill ? ` ${made.skill}` : ''}`;
  };

  const waits = new Map<string, string>();
  return (event) => {
    const turn = waitOfPeer(event, waits) ?? turnOf(event);
    if (turn !== undefined) return turn === '' ? undefined : say(turn);
    switch (event.type) {
      case 'peer.event': {
        const said = (calls.get(event.step)?.total ?? 1) <= FEW_CALLS && saidByPeer(event);
        return said ? say(`${placeOf(event)}: ${event.peer} ${said}`) : undefined;
      }
      case 'run.started':
        say(`${event.runId} of "${printable(event.plan)}" on ${event.node}`);
        return say(`correlation ID ${event.correlationId}`);
      case 'step.started':
        calls.set(event.step, { total: event.calls, done: 0 });
        if (event.calls === 0) return say(`${event.step}: has nothing to do`);
        return say(`${event.step}: started${event.calls === 1 ? '' : `, ${event.calls} calls`}`);
      case 'attempt.failed': {
        const where = event.thread ? ` on ${event.thread}` : '';
        const message = printable(event.error.message);
        return say(
          `${placeOf(event)}: attempt ${event.attempt} ${red(event.error.code)}${where}: ${message}${nextOf(event)}`,
        );
      }
      case 'attempt.succeeded': {
        const count = calls.get(event.step) ?? { total: 1, done: 0 };
        count.done++;
        if (event.hasFailed) return say(`${placeOf(event)}: the run goes on without it`);
        // Nobody was called: the run has waited.
        const by = event.peer?.name ?? event.thread;
        if (by === '') return;
        if (count.total <= FEW_CALLS) {
          const where = `on ${by}, ${milliseconds(event.usage.wallMs)}, ${gaveOf(event, count.total)}`;
          return say(`${placeOf(event)}: attempt ${event.attempt} ok ${where}`);
        }
        if (count.done % Math.ceil(count.total / 10) === 0)
          say(`${event.step}: ${count.done} of ${count.total} calls done`);
        return;
      }
      case 'skill.logged': {
        const { level, message, fields } = event;
        const paint = level === 'error' || level === 'warn' ? red : dim;
        const more = fields === undefined ? '' : ` ${dim(JSON.stringify(fields))}`;
        return say(`${placeOf(event)}: ${paint(level)} ${printable(message)}${more}`);
      }
      case 'step.verified': {
        if ((calls.get(event.step)?.total ?? 1) > FEW_CALLS) return;
        const threads = event.executions
          .map(({ thread, outcome }) => `${thread} ${outcome.slice(0, 12)}`)
          .join(', ');
        return say(
          `${placeOf(event)}: verified, ${event.agreeing} of ${event.replicas} agree (${threads})`,
        );
      }
      case 'step.succeeded':
        if (calls.get(event.step)?.total === 0) return;
        return say(`${event.step}: ${green('done')} in ${milliseconds(event.elapsedMs)}`);
      case 'step.failed':
        return say(`${event.step}: ${red('failed')} ${event.error.code}`);
      case 'step.skipped':
        return say(`${event.step}: skipped because ${event.because}`);
      case 'run.completed':
        return say(
          event.outcome.ok ? green('outcome: ok') : red(`outcome: ${event.outcome.error.code}`),
        );
    }
  };
}

/** `waits`: why each step waits for its peer, which is said once. Empty: nothing is to be said. */
function waitOfPeer(event: RunEvent, waits: Map<string, string>): string | undefined {
  // Each look at a peer is a life of the run.
  if (event.type === 'run.resumed' && waits.size > 0) return '';
  if (event.type === 'peer.reached')
    return waits.delete(event.step) ? `${event.step}: ${event.peer} goes on` : '';
  if (event.type !== 'step.paused' || event.wait.kind !== 'peer') return undefined;
  const { peer, reason } = event.wait;
  if (waits.get(event.step) === reason) return '';
  waits.set(event.step, reason);
  return `${event.step}: waits for peer ${peer}: ${printable(reason)}`;
}

/** Of a plan its steps; of a single call what went wrong. */
function saidByPeer({ run, event }: Extract<RunEvent, { type: 'peer.event' }>): string | undefined {
  const { type, attempt, code } = event;
  const step = printable(event.step ?? '');
  if (type === 'run.started') return `has begun ${run}`;
  if (type === 'run.retried') return `goes on with ${run}`;
  if (type === 'attempt.failed') return `says: ${step}, attempt ${attempt} ${red(code ?? '')}`;
  if (type === 'step.waiting') return `says: ${step} waits for people there`;
  return type === 'step.succeeded' && step !== 'call' ? `says: ${step} is done` : undefined;
}

const WORDS = 60;

/** Whoever watches an agent wants to know what it does; of others a hash says whether two gave the same. */
function gaveOf(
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
  const text = wants.length > 0 ? `wants ${wants.join(', ')}` : JSON.stringify(value);
  return printable(text.length > WORDS ? `${text.slice(0, WORDS)}…` : text);
}

/** What comes after an attempt that failed, and by whose rule. */
function nextOf({
  retryInMs,
  rule,
}: Extract<RunEvent, { readonly type: 'attempt.failed' }>): string {
  const again = retryInMs === null ? '' : `; retry in ${milliseconds(retryInMs)}`;
  if (rule === undefined) return again;
  return retryInMs === 0 ? `; rule ${rule} asks a person` : `${again}, by rule ${rule}`;
}

/** What happens to a run beside its steps. */
function turnOf(event: RunEvent): string | undefined {
  switch (event.type) {
    case 'run.resumed':
      return event.isPaused ? undefined : `goes on, on ${event.node}`;
    case 'step.paused': {
      const { wait } = event;
      const until =
        wait.untilMs === null ? '' : ` until ${new Date(wait.untilMs).toISOString().slice(0, 19)}Z`;
      const what = wait.kind === 'signal' ? ` for the signal ${wait.name}` : '';
      return `${event.step}: waits${what}${until}`;
    }
    case 'step.waiting': {
      const until = new Date(event.expiresAtMs).toISOString().slice(11, 19);
      return `${event.step}: ${event.action} is of ${event.risk} risk and waits for approval ${event.approval} until ${until}Z`;
    }
    case 'step.resumed':
      return `${event.step}: ${event.approval} is approved`;
    case 'run.signalled':
      return `${printable(event.by)} sent the signal ${event.name}`;
    case 'run.moved':
      return 'another node goes on with it';
    case 'run.paused':
      return `stands still: ${printable(event.by)} paused it (skein runs resume, or cancel)`;
    case 'run.undoing': {
      const why = event.step === undefined ? 'it is to end' : `step ${event.step} failed`;
      return `takes back what it did, since ${why}: ${printable(event.error.message)}`;
    }
    case 'run.retried':
      return `${printable(event.by)} lets it go on from where it failed`;
    default:
      return undefined;
  }
}
