/** Does to a world what a schedule says, when it says so, and undoes whatever is left at the end. */
import { LIMITS } from '../../contracts/index.ts';
import { type FaultWorld, targetOf } from '../faults/fault.ts';
import { FAULTS } from '../faults/fault-table.ts';
import { describeEvent, type FaultEvent } from './fault-schedule.ts';

export interface FaultRunner {
  /** Undoes what is still done, and begins nothing more. */
  readonly heal: () => void;
}

/** `note` hears of each beginning and end. */
export function runSchedule(
  events: readonly FaultEvent[],
  world: FaultWorld,
  note: (what: string) => void,
): FaultRunner {
  const active = new Set<() => void>();
  let isOver = false;
  const begin = (event: FaultEvent): void => {
    const fault = FAULTS[event.fault];
    const target = fault && targetOf(fault.target, event.target);
    if (isOver || !fault || !target) return;
    note(describeEvent(event));
    const whole = { ...target, service: event.service, actor: event.actor };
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
