/** Recognises a name that was meant to be that of a failure event. */
import {
  FAILURE_EVENTS,
  type Failure,
  failure,
  isFailureEvent,
  nearest,
} from '../../contracts/index.ts';

const OWN_PREFIX = /^skein\/(any-tenant\/)?/;

/** Fails with ARGUMENT_INVALID, because no event with such a name would ever come. */
export function refuseMisspeltEvent(name: string, argument: string): Failure | undefined {
  const [prefix] = OWN_PREFIX.exec(name) ?? [];
  if (prefix === undefined || isFailureEvent(name)) return undefined;
  const endings = Object.values(FAILURE_EVENTS).map(({ own }) => own.replace(OWN_PREFIX, ''));
  const meant = nearest(name.slice(prefix.length), endings);
  if (meant === undefined) return undefined;
  return failure('ARGUMENT_INVALID', { argument, found: name, expected: prefix + meant });
}
