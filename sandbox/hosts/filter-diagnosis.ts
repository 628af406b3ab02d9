/**
 * Recognises a crash that the system call filter may have caused. The kernel does not report a refused
 * call to the node, so the only evidence is the signal and what the process wrote to stderr.
 */
import type { SandboxExit } from '../../contracts/index.ts';

/** How Node, the C library and Go print the error of a refused call. */
const REFUSED_CALL = /\bENOSYS\b|function\snot\simplemented|\berrno\W{1,3}38\b/i;
const FOREIGN_CALL = 'the system call filter killed the process for a call of another architecture';
const REFUSAL =
  'the system call filter probably refused a call that this Node or C library needs; report that, and set SKEIN_HIDDEN_PROGRAMS=seccomp to run without the filter';

/** Adds the diagnosis to the exit of a filtered process, if there is evidence for one. */
export function withFilterDiagnosis(exit: SandboxExit, stderr: string): SandboxExit {
  if (exit.kind !== 'native-abort') return exit;
  const diagnosis = exit.signal === 'SIGSYS' ? FOREIGN_CALL : REFUSED_CALL.test(stderr) && REFUSAL;
  return diagnosis ? { ...exit, note: `${exit.note} (${diagnosis})`.trim() } : exit;
}
