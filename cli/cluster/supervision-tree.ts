/** A node's supervision tree, as `skein status` prints it. */
import { counted } from '../../contracts/index.ts';
import type { TreeReport } from '../../supervisor/index.ts';

/** One line per branch, and one more for each actor that has been restarted. */
export function treeLines({ restarts, failure, branches, temporary }: TreeReport): string[] {
  const lines = [`supervision tree  ${counted(restarts, 'restart')}`];
  if (failure !== null) lines.push(`  gave up: ${failure}`);
  for (const { name, actors } of branches) {
    if (actors.length === 0) continue;
    lines.push(`  ${name}: ${actors.map((actor) => actor.name).join(', ')}`);
    for (const { name: actor, state, restarts: count, lastFailure } of actors) {
      const now = state === 'running' ? '' : ' is restarting,';
      if (lastFailure)
        lines.push(`    ${actor}${now} ${counted(count, 'restart')}, last: ${lastFailure.reason}`);
    }
  }
  for (const { name, actors, failures } of temporary)
    lines.push(`  ${name}: ${actors} running${failures > 0 ? `, ${failures} failed` : ''}`);
  return lines;
}
