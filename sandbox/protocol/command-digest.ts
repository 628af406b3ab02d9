import { hash } from 'node:crypto';

/**
 * Returns the digest by which a replay recognises a workflow's command. It leaves out the options, so
 * that a run can move to code with another retry policy or timeout.
 */
export const commandDigest = (command: string): string =>
  hash('sha256', command.split('\t', 1)[0] ?? '', 'base64url').slice(0, 22);
