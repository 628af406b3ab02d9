/** The field schemas and errors that the OpenAI-compatible requests share. */
import Type, { type TSchema } from 'typebox';
import { type Failure, failure, type Json } from '../../../../contracts/index.ts';

/** Clients send null for a field that is not set. */
export const nullable = <T extends TSchema>(schema: T) =>
  Type.Optional(Type.Union([schema, Type.Null()]));

export const text = nullable(Type.String());
export const flag = nullable(Type.Boolean());
export const anyObject = Type.Unsafe<object>({ type: 'object', additionalProperties: true });
export const toolName = Type.String({ pattern: '^[A-Za-z0-9_-]{1,64}$' });

export const invalid = (path: string, found: string, expected: string): Failure =>
  failure('ARGUMENT_INVALID', { argument: `body/${path}`, found: found.slice(0, 100), expected });

/** Options that Skein cannot honour, each with the values that ask for nothing. */
export type UnsupportedOptions = Readonly<Record<string, readonly Json[]>>;

const describe = (allowed: readonly Json[]): string =>
  ['null', ...allowed.map((value) => JSON.stringify(value))].join(' or ');

export const unsupportedSchemas = (options: UnsupportedOptions): object =>
  Object.fromEntries(
    Object.entries(options).map(([name, allowed]) => [
      name,
      Type.Optional(Type.Unknown({ description: `Only ${describe(allowed)}.` })),
    ]),
  );

export function refuseUnsupported(body: object, options: UnsupportedOptions): Failure | undefined {
  for (const [name, allowed] of Object.entries(options)) {
    const found = JSON.stringify(Object(body)[name] ?? null);
    if (found === 'null' || allowed.some((value) => JSON.stringify(value) === found)) continue;
    return invalid(name, found, `${describe(allowed)}, because the option is not supported`);
  }
  return undefined;
}
