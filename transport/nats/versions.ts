/** Compares the versions of nats-server. */
import { coerce, lt } from 'semver';

/** Returns whether a server's version is known to be older than `first`. */
export function isNatsOlder(version: string, first: string): boolean {
  const parsed = coerce(version);
  return parsed !== null && lt(parsed, first);
}
