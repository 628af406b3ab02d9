/**
 * Injects the faults of a schedule at their times, and reverts any that are still active at the
 * end.
 */
import { LIMITS } from '../../contracts/index.ts';
import { type FaultEnvironment, targetOf } from '../faults/fault.ts';
import { FAULTS } from '../faults/fault-table.ts';
import { describeEvent, type FaultEvent } from './fault-schedule.ts';

/** A schedule that has been started. */
export interface FaultRunner {
  /** Reverts all active faults and injects no more. */
  readonly heal: () => void;
}

/** Starts the schedule. `note` is called when a fault starts and when it ends, and `admits` before. */
export function runSchedule(
  events: readonly FaultEvent[],
  world: FaultEnvironment,
  note: (what: string) => void,
  admits: (event: FaultEvent) => boolean = () => true,
): FaultRunner {
  const active = new Set<() => void>();
  let isOver = false;
  const begin = (event: FaultEvent): void => {
    const fault = FAULTS[event.fault];
    const target = fault && targetOf(fault.target, event.target);
    if (isOver || !fault || !target || !admits(event)) return;
    note(describeEvent(event));
    const whole = { ...target, service: event.service, actor: event.actor, scope: event.scope };
    if (fault.cutsOff && event.forMs > LIMITS.peerSilentMs)
      world.loss(`${event.fault} of ${event.target} lasts longer than a peer may be silent`);
    const undo = fault.inject(world, whole, event.attributes, event.forMs);
    if (!undo) return;
    const end = (): void => {
      if (!active.delete(end)) return;
      if (!isOver) note(`${event.fault} of ${event.target} ends`);
      undo();
    };
    active.add(end);
    world.later(event.forMs, end);
  };
  for (const event of events) world.later(event.atMs, () => begin(event));
  return {
    heal: () => {
      isOver = true;
      for (const end of [...active]) end();
    },
  };
}
