/** The schemas of a `CallerContext`. */
import Type from 'typebox';
import type { CallerContext } from './caller-context.ts';

const ENTRIES_MAX = 16;

const contextWith = (pattern: string, maxProperties: number) =>
  Type.Unsafe<CallerContext>({
    type: 'object',
    propertyNames: { pattern },
    additionalProperties: Type.String({ maxLength: 1_024 }),
    maxProperties,
    description: `Up to ${ENTRIES_MAX} texts about the caller, which tools receive as \`callerContext\`. Workflows and actors can neither read nor change them.`,
    examples: [{ userId: 'ada' }],
  });

/** A context as a client gives it. */
export const CallerContextSchema = contextWith('^[\\w.-]{1,64}$', ENTRIES_MAX);
/** A context between nodes, which may have the mark of `claimedByTenant`. */
export const CarriedContextSchema = contextWith('^[\\w./-]{1,64}$', ENTRIES_MAX + 1);
