/** Describes what a run is waiting for. */
import { describeCallWait, describeEventFilter, printable } from '../../contracts/index.ts';
import type { RunReport } from '../../runs/index.ts';
import { shortTime } from '../shared/output.ts';

/** Returns the flow control option that a wait stands for, if any. */
export const gateOf = (wait: RunReport['waits'][number]): string | undefined =>
  wait.kind === 'signal'
    ? /^skein\/(debounce|concurrency|rateLimit)$/.exec(wait.name)?.[1]
    : undefined;

/** Completes the phrase "waiting …". `signals` are those that have already arrived. */
export function waitText(
  wait: RunReport['waits'][number],
  signals: readonly string[] = [],
): string {
  if (wait.kind === 'nats')
    return 'for NATS, which is unavailable; calls with side effects start when it is back';
  if (wait.kind === 'peer')
    return `for peer ${wait.peer} since ${shortTime(wait.sinceMs)}: ${printable(wait.reason)}`;
  if (wait.kind === 'signal' && signals.includes(wait.name))
    return `to process signal ${printable(wait.name)}, which has arrived`;
  const gate = gateOf(wait);
  if (gate) return `for its turn under the option ${gate} (signal skein/${gate})`;
  if (wait.kind === 'child') return `for child run ${wait.run}`;
  const until = wait.untilMs === null ? '' : ` until ${shortTime(wait.untilMs)}`;
  if (wait.kind === 'tool' && wait.untilMs === null)
    return describeCallWait(wait.name, wait.reason);
  if (wait.kind === 'tool') return `for the unknown tool ${wait.name}${until}`;
  if (wait.kind === 'time' && wait.outage === 'TOOL_MISSING')
    return `for a version of the actor that can serve its call (TOOL_MISSING); it retries at ${shortTime(wait.untilMs)}`;
  if (wait.kind === 'time' && wait.outage)
    return `for an outage to end (${wait.outage}); it retries at ${shortTime(wait.untilMs)}`;
  if (wait.kind === 'time') return until.trim();
  if (wait.kind === 'event') return `for event ${printable(describeEventFilter(wait))}${until}`;
  const what =
    wait.kind === 'signal' ? `signal ${printable(wait.name)}` : `approval ${wait.approval}`;
  return `for ${what}${until}`;
}
