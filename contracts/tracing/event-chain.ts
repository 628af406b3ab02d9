/**
 * Counts the events that have caused one another, so that a workflow which publishes the event that starts it comes to
 * an end. The count is a member of `tracestate`, which passes through children, started runs, actors, tools and events.
 */
import type { TraceHeaders } from './trace-context.ts';
import { withStateMember } from './trace-state.ts';

const KEY = 'skein-events';
const MEMBER = /(?:^|,)skein-events=(\d{1,9})(?:,|$)/;

/** Returns the number of events from workflows and actors that have led to the work with this context. */
export const eventChainLength = (context: Partial<TraceHeaders> | undefined): number =>
  Number(MEMBER.exec(context?.tracestate ?? '')?.[1] ?? 0);

/** Returns the context for the runs that the next event of the chain starts. */
export const withChainedEvent = (context: TraceHeaders): TraceHeaders => ({
  ...context,
  tracestate: withStateMember(context.tracestate, KEY, String(eventChainLength(context) + 1)),
});
