/** Reads the HTTP status of a thrown error, which is seldom in its message. */
import type { SkeinError } from '../errors/outcome.ts';
import { thrownValueOf } from '../errors/workflow-errors.ts';

/** Where HTTP clients and SDKs put the status. */
const PATHS = [
  ['status'],
  ['statusCode'],
  ['response', 'status'],
  ['response', 'statusCode'],
  ['$metadata', 'httpStatusCode'],
] as const;
const CAUSES_MAX = 4;

const memberOf = (value: unknown, key: string): unknown => Reflect.get(Object(value), key);
const isErrorStatus = (value: unknown): value is number =>
  Number.isInteger(value) && Number(value) >= 400 && Number(value) < 600;

function statusIn(fields: unknown, depth = 0): number | undefined {
  if (fields === undefined || depth > CAUSES_MAX) return undefined;
  const own = PATHS.map((path) => path.reduce(memberOf, fields)).find(isErrorStatus);
  return own ?? statusIn(memberOf(fields, 'cause'), depth + 1);
}

/** Returns the status of the error that other code has thrown, or else that of its nearest cause. */
export const thrownStatusOf = (error: Pick<SkeinError, 'code' | 'details'>): number | undefined =>
  statusIn(error.details) ??
  statusIn(memberOf(thrownValueOf(error), 'value')) ??
  statusIn(memberOf(error.details, 'properties'));
