/** Converts the values and errors that an application exchanges with its workflows. */
import { encodeLikelyPlain } from '../../contracts/values/encode-plain.ts';
import { decodeValue, UnsupportedValueError } from '../../contracts/values/rich-values.ts';
import { invalidArgument, SkeinHttpError } from '../client/http-error.ts';
import { shown } from './options.ts';

export { decodeValue };

/** Returns the JSON form of a value, or undefined for none. Throws VALUE_UNSUPPORTED. */
export function encodeArgument(name: string, value: unknown): unknown {
  try {
    return value === undefined ? undefined : encodeLikelyPlain(value);
  } catch (thrown) {
    if (!(thrown instanceof UnsupportedValueError)) throw thrown;
    const detail = `in the ${name}, ${thrown.message}; pass plain data instead`;
    throw new SkeinHttpError({ code: thrown.code, status: 400, detail, retryable: false });
  }
}

/** Returns the error that a workflow or its tool threw, if a failure reports one, or else the failure. */
export function ownErrorOf(failure: unknown): unknown {
  if (!(failure instanceof SkeinHttpError)) return failure;
  const own = decodeValue(failure.thrownValue);
  if (!(own instanceof Error)) return failure;
  // The failure has the position in the workflow, which says more than the frames of the decoder.
  own.stack = `${own.name}: ${own.message}\n    in ${failure.run ?? 'a run'}, ${failure.message}`;
  // The property is not enumerable, so that the error still equals the one that was thrown.
  if (failure.correlationId !== undefined && !('correlationId' in own))
    Object.defineProperty(own, 'correlationId', {
      value: failure.correlationId,
      writable: true,
      configurable: true,
    });
  return own;
}

/** Returns the ISO 8601 form of an optional time. Throws ARGUMENT_INVALID. */
export function encodeTime(name: string, time: Date | undefined): string | undefined {
  if (time === undefined) return undefined;
  if (time instanceof Date && !Number.isNaN(time.getTime())) return time.toISOString();
  throw invalidArgument(name, shown(time), 'a valid Date, such as new Date(Date.now() + 60_000)');
}
