/** What `skein chaos` shows and asks before an experiment, on a data directory or a remote cluster. */
import { failure, type Result, success } from '../../contracts/index.ts';
import { askUser } from '../shared/confirm.ts';
import { bold, printLine, printNote, wrap } from '../shared/output.ts';
import { onStopSignal } from '../shared/stop-signals.ts';
import { userName } from '../shared/user-name.ts';

export const BLOCKED_NOTE =
  'Fault injection is blocked on these nodes. To allow it: skein chaos stop --unblock';
export const NOW_BLOCKED_NOTE = 'New faults are blocked. To allow them: skein chaos stop --unblock';

const SHOWN_MAX = 20;

interface Schedule {
  readonly title: string;
  readonly seed: number;
  readonly nodes: readonly string[];
  /** One line for each fault. */
  readonly lines: readonly string[];
  readonly notes: readonly string[];
}

export function showSchedule({ title, seed, nodes, lines, notes }: Schedule): void {
  printLine(`${bold(title)}, seed ${seed}, on ${nodes.join(', ')}`);
  for (const line of lines.slice(0, SHOWN_MAX)) printLine(`  ${wrap(line, 4)}`);
  if (lines.length > SHOWN_MAX) printLine(`  and ${lines.length - SHOWN_MAX} more`);
  for (const note of notes) printLine(wrap(note, 0));
}

export async function confirm(
  nodes: readonly string[],
  { yes, data }: { readonly yes?: boolean; readonly data: string },
): Promise<Result<void>> {
  if (yes) return success(undefined);
  const what = `faults on ${nodes.join(', ')} of ${data}`;
  if (process.stdin.isTTY !== true)
    return failure('ARGUMENT_INVALID', {
      argument: '--yes',
      found: 'no terminal for a confirmation prompt',
      expected: `--yes to confirm ${what}`,
    });

  if (await askUser([], 'Inject these faults? [y/N] ')) return success(undefined);
  return failure('RUN_CANCELLED', { reason: `you declined ${what}` });
}

/** Returns a signal that aborts at the first Ctrl-C. The second one exits, as `advice` explains. */
export function stopOnSignal(advice: string): AbortSignal {
  const stop = new AbortController();
  onStopSignal((_, isAgain) => {
    if (isAgain) process.exit(130);
    printNote(`Stopping and removing all faults. ${advice}`);
    stop.abort(userName());
  });
  return stop.signal;
}

/** Quotes an argument for a shell, if it needs that. */
export const quoted = (text: string): string =>
  /^[\w./@:,-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
