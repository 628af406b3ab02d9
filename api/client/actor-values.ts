/** Converts the values that a client exchanges with actors. */
import {
  isPacked,
  packValue,
  UnsupportedValueError,
  unpackValue,
} from '../../contracts/values/actor-values.ts';
import { invalidArgument, requestBody } from './http-error.ts';

export { unpackValue };

/** Returns the JSON of a request whose `payload` and `identity` may be any values of actors. Throws ARGUMENT_INVALID. */
export function actorRequestBody(fields: Readonly<Record<string, unknown>>): string {
  const [payload, identity] = ['payload', 'identity'].map((name) => packed(name, fields[name]));
  // An instance of any other class would arrive as a plain object, although the parameter has its type.
  return requestBody({ ...fields, payload, identity }, { isExact: true });
}

/** Returns the JSON form of a state, which may have that form already, as an inspection returns it. Throws ARGUMENT_INVALID. */
export const packedState = (state: unknown): unknown =>
  isPacked(state) ? state : packed('state', state);

function packed(name: string, value: unknown): unknown {
  try {
    return packValue(value);
  } catch (thrown) {
    if (!(thrown instanceof UnsupportedValueError)) throw thrown;
    throw invalidArgument(`${name}${thrown.pointer}`, thrown.found, 'plain data');
  }
}

export const unpackEvent = <Event extends { readonly payload: unknown }>(event: Event): Event => ({
  ...event,
  payload: unpackValue(event.payload),
});
