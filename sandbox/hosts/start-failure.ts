/** Explains why a host process exited before it was ready, from its exit status and what it wrote to stderr. */
import type { ProcessExit } from '../../contracts/index.ts';
import { signalled } from './exit-status.ts';

/** The reason given when something else kills the process during start-up. */
export const KILLED_AT_START = 'the host process exited with SIGKILL';

const REASON_LENGTH_MAX = 400;
/** Node prints an uncaught error after the file name and the source line that threw it. */
const ERROR_LINE = /^(?:\w*Error|\w*Exception|FATAL ERROR)(?: \[\w+\])?: /;
const CODE_LINE = /^\s+code: '(\w+)'/m;
const WARNING_LINE = /^\(node:\d+\) |^\(Use `/;

export function startFailure(exit: ProcessExit, stderr: string): string {
  const lines = stderr.split('\n').filter((line) => line.trim() !== '' && !WARNING_LINE.test(line));
  const line = lines.find((each) => ERROR_LINE.test(each)) ?? lines[0];
  if (line === undefined) {
    const { exitCode, signal } = signalled(exit);
    return `the host process exited with ${signal ?? `exit code ${exitCode}`}`;
  }
  const reason = line.trim().slice(0, REASON_LENGTH_MAX);
  const code = CODE_LINE.exec(stderr)?.[1];
  return code === undefined || reason.includes(code) ? reason : `${reason} (${code})`;
}
