/** Makes a `ctx` validate the messages that its workflow declares. */

import type {
  Declarations,
  HandlerOptions,
  WorkflowContext,
} from '../../../contracts/authoring/workflow/index.ts';
import type { EventFilter } from '../../../contracts/index.ts';
import { EventWaits } from './events.ts';
import type { Operations } from './operations.ts';
import { after, inSequence, memberOf, parse, type Schema, withoutWaiting } from './schemas.ts';
import type { SignalScreen } from './signal-screen.ts';
import { rejected } from './tasks.ts';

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
  Object.assign(ctx.runs, { publish: validatedPublish(ctx.runs.publish, declared) });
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

function parsePayload(schema: Schema, payload: unknown, name: string): unknown {
  const what = `the payload of the event ${name}`;
  return withoutWaiting(parse(schema, payload, what), what);
}

type Publish = (name: string, payload: unknown, options: unknown) => Promise<unknown>;

/** The payload is published as it was given, because each receiver applies its own schema. */
function validatedPublish(publish: Publish, { events }: Declarations): Publish {
  return (name, payload, options) => {
    const schema = memberOf(events, name);
    try {
      if (schema) parsePayload(schema, payload, name);
    } catch (thrown) {
      return rejected(thrown);
    }
    return publish(name, payload, options);
  };
}

/** The command itself converts its result, so that a wait that has lost a race still leaves its event to the next one. */
export function validatedEventWaits(
  run: Pick<Operations, 'issue'>,
  { events }: Declarations,
): EventWaits {
  const issue: Operations['issue'] = (kind, target, filter, options) => {
    const { name } = filter as EventFilter;
    const schema = memberOf(events, name);
    const toPayload = options?.convert;
    if (!schema || !toPayload) return run.issue(kind, target, filter, options);
    // The result of a wait that has timed out is null.
    const convert = (result: unknown): unknown =>
      result === null ? toPayload(result) : parsePayload(schema, toPayload(result), name);
    return run.issue(kind, target, filter, { ...options, convert });
  };
  return new EventWaits({ issue });
}
