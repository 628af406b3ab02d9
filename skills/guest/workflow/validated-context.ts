/** Makes a `ctx` validate the messages that its workflow declares. */
import type { Declarations, HandlerOptions, WorkflowContext } from '../../../entry/workflow.ts';
import { after, inSequence, memberOf, parse, type Schema, withoutWaiting } from './schemas.ts';
import type { SignalScreen } from './signal-screen.ts';

type Handler = (value: unknown) => unknown;

/** The `ctx` is changed in place, because it has getters, and the platform already refers to it. */
export function addValidation(
  ctx: WorkflowContext,
  declared: Declarations,
  screen: SignalScreen,
): void {
  Object.assign(ctx, {
    on: validatedOn(ctx.on, declared, screen),
    signal: validatedSignal(ctx.signal, declared, screen),
    query: validatedQuery(ctx.query, declared),
  });
}

function validatedOn(
  on: WorkflowContext['on'],
  { signals, updates }: Declarations,
  screen: SignalScreen,
) {
  return (name: string, handler: Handler, options?: HandlerOptions) => {
    const { input = memberOf(signals, name), result } = memberOf(updates, name) ?? {};
    // The plain call comes first, so that it reports wrong arguments.
    on(name, handler, options);
    screen.release(name);
    const replying =
      (schema: Schema): Handler =>
      (value) =>
        after(handler(value), (reply) => parse(schema, reply, `the result of the update ${name}`));
    return on(
      name,
      result ? replying(result) : handler,
      input ? { ...options, input: inSequence(input, options?.input) } : options,
    );
  };
}

function validatedSignal(
  signal: WorkflowContext['signal'],
  { signals }: Declarations,
  screen: SignalScreen,
) {
  return (name: string, options: object) => {
    const wait = signal(name, options);
    const schema = memberOf(signals, name);
    if (schema) screen.watch(name, schema);
    return wait;
  };
}

function validatedQuery(query: WorkflowContext['query'], { queries }: Declarations) {
  return (name: string, handler: Handler) => {
    const { input, result } = memberOf(queries, name) ?? {};
    const checked = (schema: Schema | undefined, value: unknown, part: string): unknown => {
      const what = `the ${part} of the query ${name}`;
      return schema ? withoutWaiting(parse(schema, value, what), what) : value;
    };
    query(name, (given) => checked(result, handler(checked(input, given, 'input')), 'result'));
  };
}
