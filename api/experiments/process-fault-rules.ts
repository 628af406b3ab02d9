/** The limits of faults that kill, stop, pause or starve a process, in a cluster of several machines. */
import {
  disablesNode,
  FAULTS,
  type FaultEvent,
  type LiveNode,
  plannedId,
} from '../../chaos/index.ts';
import { SELF_TIMED_MS_MAX } from '../../runtime/index.ts';

/** Returns the process faults of a schedule, each with its node. */
const processFaultsIn = (schedule: readonly FaultEvent[], nodes: readonly LiveNode[]) =>
  schedule.flatMap((event) => {
    const node = nodes.find((_node, at) => plannedId(at) === event.target);
    return node && FAULTS[event.fault]?.isProcessFault ? [{ ...event, node }] : [];
  });

/** Describes the first process fault that its node cannot have. `phaseMs` is the length of the fault phase. */
export function unsupportedProcessFault(
  schedule: readonly FaultEvent[],
  nodes: readonly LiveNode[],
  phaseMs: number,
): { readonly found: string; readonly expected: string } | undefined {
  for (const { fault, node, atMs, forMs } of processFaultsIn(schedule, nodes)) {
    if (node.isEntryPoint)
      return {
        found: `${fault} on ${node.name}, which carries the experiment's load and relays its faults`,
        expected: 'another target, or an experiment that runs from another node',
      };
    const lastsMs = Math.min(forMs, phaseMs - atMs);
    if (fault === 'pause-node' && node.remote && lastsMs > SELF_TIMED_MS_MAX)
      return {
        found: `a pause of ${lastsMs / 1_000} s on ${node.name}`,
        expected: `at most ${SELF_TIMED_MS_MAX / 1_000} s, because a pause on another machine cannot be ended early`,
      };
  }
  return undefined;
}

/** Explains what the schedule's process faults depend on. */
export function processFaultNotes(
  schedule: readonly FaultEvent[],
  nodes: readonly LiveNode[],
): readonly string[] {
  const faults = processFaultsIn(schedule, nodes);
  const namesOf = (isWanted: (fault: (typeof faults)[number]) => unknown): string =>
    [...new Set(faults.filter(isWanted).map(({ node }) => node.name))].sort().join(', ');
  const entryAt = nodes.findIndex(({ isEntryPoint }) => isEntryPoint);
  const disabling = schedule.filter(({ fault }) => disablesNode(FAULTS[fault]));
  const isSpared =
    disabling.length > 0 && disabling.every(({ target }) => target !== plannedId(entryAt));
  const entry = isSpared && nodes[entryAt];
  const killed = namesOf(
    ({ fault, node }) =>
      (fault === 'crash-node' || fault === 'stop-node') && node.remote?.isInGroup === false,
  );
  const paused = namesOf(({ fault, node }) => fault === 'pause-node' && node.remote);
  return [
    entry &&
      `${entry.name} carries the load and relays the faults, so it is not killed, stopped, paused, starved or isolated.`,
    killed &&
      `Skein does not restart ${killed}. A service manager, such as systemd or Kubernetes, must do so, or the experiment fails.`,
    paused && `A pause of ${paused} lasts its full time, even if you stop the experiment.`,
  ].filter((note): note is string => typeof note === 'string' && note !== '');
}
