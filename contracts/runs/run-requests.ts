/** What workflows and actors may ask of other runs. Their code is not trusted, so each request is validated. */
import Type, { type Static } from 'typebox';
import { failure } from '../errors/errors.ts';
import { type Failure, type Json, type Result, success } from '../errors/outcome.ts';
import { LIMITS } from '../limits.ts';
import { isFailureEvent } from '../tenants/failure-events.ts';
import { EVENT_NAME, EVENT_NAME_CHARACTERS } from '../tenants/triggers.ts';
import { type Checked, checker, closed } from '../validation/check.ts';
import { CALLER_ID_LENGTH_MAX } from './caller-id.ts';
import { PlanSchema } from './plan.ts';

const json = Type.Optional(Type.Unsafe<Json>({ description: 'Any JSON.' }));
const name = Type.String({ minLength: 1, maxLength: 200 });

export const BusinessKeySchema = Type.String({
  minLength: 1,
  maxLength: 200,
  description:
    'A business key. While the workflow has an unfinished run with this key, that run is used and no other starts.',
});
export const StartSignalSchema = Type.Object(
  { name, value: json },
  {
    ...closed,
    description: 'A signal for the run that has `key`. A new run is recorded together with it.',
  },
);
const OptionsSchema = Type.Object(
  {
    key: Type.Optional(BusinessKeySchema),
    signal: Type.Optional(StartSignalSchema),
    labels: PlanSchema.properties.labels,
  },
  closed,
);
const id = Type.String({ minLength: 1, maxLength: CALLER_ID_LENGTH_MAX });
const run = Type.Union([id, Type.Object({ workflow: name, key: BusinessKeySchema }, closed)]);
const StartSchema = Type.Object({
  action: Type.Literal('start'),
  workflow: name,
  input: json,
  options: Type.Optional(OptionsSchema),
});
const SignalSchema = Type.Object({ action: Type.Literal('signal'), run, name, value: json });
const CancelSchema = Type.Object({ action: Type.Literal('cancel'), run });
const PublishSchema = Type.Object({
  action: Type.Literal('publish'),
  name: Type.String({ pattern: EVENT_NAME, takes: EVENT_NAME_CHARACTERS }),
  payload: json,
  options: Type.Optional(Type.Object({ id: Type.Optional(id) }, closed)),
});

/** A call of `ctx.runs`. */
export type RunsRequest = Static<
  typeof StartSchema | typeof SignalSchema | typeof CancelSchema | typeof PublishSchema
>;

const CHECKS = new Map<string, (value: unknown) => Checked<RunsRequest>>([
  ['start', checker(StartSchema)],
  ['signal', checker(SignalSchema)],
  ['cancel', checker(CancelSchema)],
  ['publish', checker(PublishSchema)],
]);

/** A schedule finds its runs by the label `schedule`. */
export const isReservedLabel = (label: string): boolean =>
  label.startsWith('skein/') || label === 'schedule';

/** Fails with ARGUMENT_INVALID if code may not set one of these labels. */
export function refuseReservedLabels(labels: object = {}): Failure | undefined {
  const found = Object.keys(labels).find(isReservedLabel);
  if (found === undefined) return undefined;
  const expected = 'another name, because Skein sets this label itself';
  return failure('ARGUMENT_INVALID', { argument: 'labels', found: found.slice(0, 64), expected });
}

function refuseReservedSignal(found: string): Failure | undefined {
  if (!found.startsWith('skein/')) return undefined;
  const expected = 'a name that does not start with skein/';
  return failure('ARGUMENT_INVALID', { argument: 'signal', found, expected });
}

/** Fails with ARGUMENT_INVALID if a start cannot carry its signal. */
export function refuseStartSignal({
  key,
  signal,
}: Static<typeof OptionsSchema> = {}): Failure | undefined {
  if (!signal) return undefined;
  if (key !== undefined) return refuseReservedSignal(signal.name);
  const expected = 'a business key as well, which names the run that gets the signal';
  return failure('ARGUMENT_INVALID', { argument: 'signal', found: 'no key', expected });
}

/** Fails with ARGUMENT_INVALID if only Skein may publish an event with this name. */
export function refuseFailureEvent(name: string): Failure | undefined {
  if (!isFailureEvent(name)) return undefined;
  const expected = 'another name, because only Skein publishes this event';
  return failure('ARGUMENT_INVALID', { argument: 'name', found: name, expected });
}

/** Fails with ARGUMENT_INVALID if a payload is too large to publish. */
export function refuseLargePayload(payload: unknown): Failure | undefined {
  const bytes = Buffer.byteLength(JSON.stringify(payload ?? null));
  if (bytes <= LIMITS.eventPayloadBytes) return undefined;
  const expected = `at most ${LIMITS.eventPayloadBytes} bytes`;
  return failure('ARGUMENT_INVALID', { argument: 'payload', found: `${bytes} bytes`, expected });
}

/** Fails with ARGUMENT_INVALID. */
export function readRunsRequest(given: { readonly action: string }): Result<RunsRequest> {
  const argument = `arguments of ctx.runs.${given.action}`;
  const checked = CHECKS.get(given.action)?.(given);
  if (!checked) {
    const expected = 'start, signal, cancel or publish';
    return failure('ARGUMENT_INVALID', { argument, found: 'another method', expected });
  }
  if (!checked.ok) return failure('ARGUMENT_INVALID', { argument, ...checked.mismatch });
  const request = checked.value;
  if (request.action === 'cancel') return success(request);
  if (request.action === 'publish')
    return (
      refuseFailureEvent(request.name) ?? refuseLargePayload(request.payload) ?? success(request)
    );
  const refused =
    request.action === 'signal'
      ? refuseReservedSignal(request.name)
      : (refuseStartSignal(request.options) ?? refuseReservedLabels(request.options?.labels));
  return refused ?? success(request);
}
