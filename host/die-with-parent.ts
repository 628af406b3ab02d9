/**
 * Makes the operating system kill a child when its parent exits for any reason, for programs that
 * do not watch a pipe.
 */
import type { Processes } from '../contracts/index.ts';
import { hasProgram } from './find-program.ts';

const SETPRIV = ['/usr/bin/setpriv', '/bin/setpriv'];

/**
 * Starts processes through `setpriv --pdeathsig`, which execs the program. Without setpriv they are
 * started directly.
 */
export function dyingWithParent(processes: Processes, signal: 'KILL' | 'TERM' = 'KILL'): Processes {
  const setpriv = SETPRIV.find((file) => hasProgram(file));
  if (setpriv === undefined) return processes;
  return {
    start: (spec) => {
      // A missing program must fail with its own error, not with setpriv's.
      if (!hasProgram(spec.file)) return processes.start(spec);
      const args = ['--pdeathsig', signal, spec.file, ...spec.args];
      return processes.start({ ...spec, file: setpriv, args });
    },
  };
}
