/** Processes that the kernel ends when the one that started them ends, however it did. For programs that watch no pipe. */
import type { Processes } from '../contracts/index.ts';
import { hasProgram } from './find-program.ts';

const SETPRIV = ['/usr/bin/setpriv', '/bin/setpriv'];

/** By `setpriv --pdeathsig`, which replaces itself by the program; where it is not installed, processes are started as they are. */
export function dyingWithParent(processes: Processes, signal: 'KILL' | 'TERM' = 'KILL'): Processes {
  const setpriv = SETPRIV.find((file) => hasProgram(file));
  if (setpriv === undefined) return processes;
  return {
    start: (spec) => {
      // A program that is missing has to look like one.
      if (!hasProgram(spec.file)) return processes.start(spec);
      const args = ['--pdeathsig', signal, spec.file, ...spec.args];
      return processes.start({ ...spec, file: setpriv, args });
    },
  };
}
