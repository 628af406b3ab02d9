/** The command that sends a signal, as the CLI suggests it. */
import { printable } from '../../contracts/index.ts';

/** Workflow code chooses the name, so it is quoted before anyone pastes it into a shell. */
export function signalCommandLine(runId: string, name: string): string {
  const isPlain = /^[\w.:/@-]+$/.test(name);
  const word = isPlain ? name : `'${printable(name).replaceAll("'", "'\\''")}'`;
  const value = name.startsWith('skein/callback-') ? `'{"body":JSON}'` : 'JSON';
  return `skein runs signal ${runId} ${name.startsWith('-') ? '-- ' : ''}${word} ${value}`;
}
