/** The actor that operators repair. It reports each turn, and counts in its storage how often a piece of work has taken effect. */
import type { SimulatedLife, SimulatedTime } from '../../../chaos/environment/index.ts';
import { defineDurableActor } from '../../../entry/actor.ts';
import type { History } from './history.ts';

/** The input of a reminder, a durable message or a workflow's call. */
export interface Work {
  readonly id: string;
  /** It fails until the faults of the scenario end. */
  readonly isPoison?: boolean;
}

interface TillState {
  /** The number of the replacement from which the state stems. */
  epoch: number;
  turns: number;
}

/** Turns take time, so that repairs and crashes meet them. */
const TURN_MS = 200;

export function tillOf(history: History, { clock, timers }: SimulatedTime, life: SimulatedLife) {
  const book = async (state: TillState, { id, isPoison }: Work, ctx): Promise<true> => {
    history.turns.push({ key: ctx.key, work: id, epoch: state.epoch, atMs: clock.wallMs() });
    state.turns++;
    await new Promise<void>((resolve) => timers.after(TURN_MS, () => life.act(resolve)));
    if (isPoison && clock.wallMs() < history.healedAtMs) throw new Error(`<${id}> is poison`);
    await ctx.storage.put(id, ((await ctx.storage.get(id)) ?? 0) + 1);
    return true;
  };
  return defineDurableActor({
    kind: 'till',
    state: (): TillState => ({ epoch: 0, turns: 0 }),
    methods: {
      book,
      remind: (_, { work, ms }, ctx) => ctx.remind(`due.${work.id}`, { afterMs: ms }, work),
      send: (_, { work, to }, ctx) => ctx.send('till', to, 'book', work),
      read: (_, __, ctx) => ctx.storage.range(),
    },
    reminders: { due: (state, { payload }, ctx) => book(state, payload, ctx) },
  });
}

/** Returns the work whose attempt has failed for this reason. */
export const workIn = (reason: string): string | undefined => /<(.*)> is poison/.exec(reason)?.[1];
