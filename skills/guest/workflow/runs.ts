/** Builds `ctx.runs`. The node validates the arguments. */
import type { Operations } from './operations.ts';

/** The node marks only its own outages as retryable, and a repeated request takes effect once. */
const PERSISTENT = { retry: { attempts: 10, minMs: 500, maxMs: 60_000 } };

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null;

const nameOf = (workflow: unknown): unknown => (isObject(workflow) ? workflow.name : workflow);

export function runsOf(run: Pick<Operations, 'issue' | 'commands'>) {
  const addressOf = (to: unknown): unknown => {
    if (!(to instanceof Promise))
      return isObject(to) ? { ...to, workflow: nameOf(to.workflow) } : to;
    const child = run.commands.seqOf(to);
    if (child !== undefined) return { child };
    throw new TypeError('expected the promise that ctx.child has returned, found another promise');
  };
  const send = (action: string, request: object) =>
    run.issue('runs', `runs.${action}`, request, PERSISTENT);
  return {
    start: (workflow: unknown, input: unknown, options: unknown) =>
      send('start', {
        workflow: nameOf(workflow),
        isSibling: isObject(workflow),
        input,
        options,
      }),
    signal: (to: unknown, name: unknown, value: unknown) =>
      send('signal', { run: addressOf(to), name, value }),
    cancel: (to: unknown) => send('cancel', { run: addressOf(to) }),
    publish: (name: unknown, payload: unknown, options: unknown) =>
      send('publish', { name, payload, options }),
  };
}
