/** The types that derive the arguments of an actor from its schemas. */
import type { StandardSchema } from '../standard-schema.ts';

export type TypeIn<Schema, Side extends 'input' | 'output'> = Schema extends StandardSchema
  ? NonNullable<Schema['~standard']['types']>[Side]
  : never;

/** The argument is optional if its type allows `undefined`, and absent if it has no type. */
export type Argument<T> = [T] extends [never]
  ? [input?: undefined]
  : undefined extends T
    ? [input?: T]
    : [input: T];
