/** Applies the schemas that a workflow declares. */
import type { Declarations, RequestSchemas } from '../../../contracts/authoring/workflow/index.ts';
import { invalidInput, type Validated } from './errors.ts';

export type Schema = NonNullable<RequestSchemas['input']>;
type Pending<Value> = Value | Promise<Value>;

/** Only what is async is awaited, so that nothing changes between a validation and its handler. */
export const after = <Value, Result>(
  value: Pending<Value>,
  next: (value: Value) => Pending<Result>,
): Pending<Result> => (value instanceof Promise ? value.then(next) : next(value));

export const memberOf = <Member>(
  section: Readonly<Record<string, Member>> | undefined,
  name: string,
): Member | undefined => (section && Object.hasOwn(section, name) ? section[name] : undefined);

export const hasDeclarations = ({ signals, updates, queries, events }: Declarations): boolean =>
  Boolean(signals ?? updates ?? queries ?? events);

/** A message without a value arrives as null, which a schema for an optional value expects as undefined. */
export function validate(schema: Schema, value: unknown): Pending<Validated> {
  const check = (given: unknown) => schema['~standard'].validate(given) as Pending<Validated>;
  return after(check(value), (first) => {
    if (value !== null || !first.issues) return first;
    return after(check(undefined), (second) => (second.issues ? first : second));
  });
}

/** Returns a schema that applies a declared one, and then the other to its output. */
export function inSequence(declared: Schema, other: Schema | undefined): Schema {
  const both = (value: unknown) =>
    after(validate(declared, value), (first) =>
      first.issues || !other ? first : other['~standard'].validate(first.value),
    );
  return { '~standard': { version: 1, validate: both } };
}

/** Returns the schema's output, or throws a TypeError that names `what`, such as `the result of the update add`. */
export function parse(schema: Schema, value: unknown, what: string): Pending<unknown> {
  return after(validate(schema, value), ({ issues, value: output }) => {
    if (!issues?.[0]) return output;
    const { pointer, expected } = invalidInput(issues[0]);
    throw new TypeError(
      `${what} does not match its schema${pointer && ` at ${pointer}`}: ${expected}`,
    );
  });
}

/** Throws if a schema has answered with a promise where the runtime cannot wait for one. */
export function withoutWaiting<Value>(answer: Pending<Value>, what: string): Value {
  if (!(answer instanceof Promise)) return answer;
  // The error below reports the schema, whatever its answer turns out to be.
  answer.catch(() => undefined);
  throw new TypeError(`the schema of ${what} must not be async`);
}
