/**
 * Marks the work that the handler of a failure event causes, so that its failures start no further handler in its tenant.
 * The mark is a member of `tracestate`, which already passes through children, started runs, actors, tools and events.
 * Any caller can send it, so it must never hide a tenant's failure from the platform.
 */
import type { TraceHeaders } from './trace-context.ts';
import { withStateMember } from './trace-state.ts';

const KEY = 'skein-handler';

/** Returns the context with the mark. */
export const markedAsHandler = (context: TraceHeaders): TraceHeaders => ({
  ...context,
  tracestate: withStateMember(context.tracestate, KEY, '1'),
});

/** Returns whether work with this context stems from the handler of a failure event. */
export const handlesFailure = (context: Partial<TraceHeaders> | undefined): boolean =>
  context?.tracestate?.includes(`${KEY}=`) === true;
