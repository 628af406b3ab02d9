/** The newest releases with security fixes that this release of Skein knows of. It asks no server for newer ones. */
import lt from 'semver/functions/lt.js';
import valid from 'semver/functions/valid.js';

export const SECURITY_RELEASES = {
  /** The newest entry of Node's changelog that says "This is a security release". */
  node: '26.15.0',
  /** Its allocator no longer writes to an isolate when it frees a buffer, which may outlive the isolate. No advisory is known. */
  isolatedVm: '7.0.2',
} as const;

/** A version that cannot be read is not reported as outdated. */
export const lacksFixes = (
  program: keyof typeof SECURITY_RELEASES,
  version: string | undefined,
): boolean => valid(version) !== null && lt(version ?? '', SECURITY_RELEASES[program]);
