/** One sender's messages keep their order while their actor is deactivated and activated again. */
import { describe, expect, it } from 'vitest';
import { defineVirtualActor, type VirtualContext } from '../../../cluster/index.ts';
import { sleep } from '../../../contracts/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { answer, PATIENT, times, type WorldOptions, world } from '../../support/virtual-world.ts';

const COUNT = 60;
/** The pauses between messages. They land in turns, in commits, and before and after deactivations. */
const PAUSES_MS = [0, 0, 1, 0, 3, 0, 0, 7, 2, 0, 1_500];

interface Deactivation {
  /** What every fifth turn does. */
  readonly act?: (ctx: VirtualContext) => void;
  readonly pausesMs?: readonly number[];
  readonly options?: WorldOptions;
}

const DEACTIVATIONS: Readonly<Record<string, Deactivation>> = {
  erase: { act: (ctx) => ctx.erase() },
  passivate: { act: (ctx) => ctx.passivate() },
  'a reminder that erases': { act: (ctx) => ctx.remind('erase', { afterMs: 0 }) },
  idleness: { pausesMs: [0, 0, 2_490, 0, 1, 2, 0, 4_000] },
  'lack of memory': { options: { activeMiB: 0.0001 } },
};

describe.each([
  { sender: 'local', pipelined: false },
  { sender: 'local', pipelined: true },
  { sender: 'remote', pipelined: false },
  { sender: 'remote', pipelined: true },
])('the messages of a $sender sender (pipelined: $pipelined)', ({ sender, pipelined }) => {
  it.each(Object.entries(DEACTIVATIONS))('keep their order through %s', async (_name, how) => {
    const { act, pausesMs = PAUSES_MS, options } = how;
    const { actors, node, only, run, server, time } = await world(options);
    const handled: number[] = [];
    const activations = new Set<number>();
    const list = defineVirtualActor({
      kind: 'list',
      pipelined,
      passivateAfterIdleMs: 2_000,
      initial: () => ({ last: -1 }),
      receive: {
        add: async (state, number: number, ctx) => {
          state.last = number;
          if (ctx.key !== 'k') return;
          handled.push(number);
          activations.add(ctx.token.revision);
          if (number % 3 === 0) await sleep(time.timers, 1);
          if (number % 5 === 0) act?.(ctx);
        },
      },
      reminders: { erase: (_state, _fired, ctx) => ctx.erase() },
    });
    valueIn(await run(actors.register(list)));
    const from = sender === 'local' ? actors : (await node('n-2', () => only)).actors;
    if (from !== actors) valueIn(await run(from.register(list, { host: false })));
    await time.advance(1_000);
    server.faults.delayMs = 2;
    const asks = [];
    for (let number = 0; number < COUNT; number++) {
      // The other keys compete for memory.
      for (const key of [`other-${number}`, 'k'])
        asks.push(from.get(list, key).ask('add', number, PATIENT));
      const pauseMs = pausesMs[number % pausesMs.length] as number;
      if (pauseMs > 0) await time.advance(pauseMs);
    }
    (await run(Promise.all(asks))).map(answer);
    expect(handled).toEqual(times(COUNT, (number) => number));
    expect(activations.size).toBeGreaterThan(2);
  });
});
