/**
 * One cluster member sends random forged frames: replies to other nodes' asks, terminations of
 * running actors, stop and spawn signals, and messages with a false sender. The other nodes must
 * ignore them and keep working.
 */

import { expect, it } from 'vitest';
import { seededRandom, simulatedIdentity, simulatedTime } from '../../chaos/environment/index.ts';
import type { NodeId } from '../../contracts/index.ts';
import {
  type ActorContext,
  type ActorRef,
  ActorSystem,
  defineActor,
  joinBus,
} from '../../kernel/index.ts';
import { below, sendForgery } from '../support/forged-messages.ts';
import { lossyBus, NO_FAULTS } from '../support/lossy-bus.ts';
import { rounds } from '../support/rounds.ts';
import { recordingLog } from '../support/systems.ts';

const STEPS = 40;
const STEP_MS = 20;

/** The messages and termination signals that an actor received. */
interface Observed {
  readonly messages: string[];
  readonly ends: string[];
}

function setUp(seed: string) {
  const time = simulatedTime();
  const random = seededRandom(seed);
  const wire = lossyBus(time, random.fork('bus'), NO_FAULTS);
  const startSystem = (name: string) => {
    const { log } = recordingLog();
    const ports = { clock: time.clock, timers: time.timers, random: random.fork(name) };
    const system = new ActorSystem({ node: name as NodeId, ports, log });
    joinBus(system, {
      cluster: 'test',
      bus: wire.join(),
      identity: simulatedIdentity(system.node),
      privatePaths: ['root/private'],
    });
    return system;
  };
  const heard: Record<string, Observed> = {};
  const works = defineActor({
    kind: 'works',
    initial: (name: string) => {
      const own: Observed = { messages: [], ends: [] };
      heard[name] = own;
      return own;
    },
    receive: {
      /** Replies after a delay, so that there is always a pending ask to forge a reply to. */
      double: (_state, value: number, ctx: ActorContext) =>
        ctx.replyLater(
          new Promise<number>(
            (resolve) => void time.timers.after(STEP_MS * 2, () => resolve(value * 2)),
          ),
        ),
      note: (state, what: string) => void state.messages.push(what),
      watch: (_state, other: ActorRef, ctx: ActorContext) => void ctx.watch(other),
      end: (_state, _none: undefined, ctx: ActorContext) => ctx.stop(ctx.self),
    },
    signals: { terminated: ({ ends }, { ref }) => void ends.push(ref.address) },
  });
  return { time, random, begin: startSystem, works, heard };
}

async function runScenario(seed: string) {
  const { time, random, begin: startSystem, works, heard } = setUp(seed);
  const [alpha, beta, mallory] = ['n-alpha', 'n-beta', 'n-mallory'].map(startSystem) as [
    ActorSystem,
    ActorSystem,
    ActorSystem,
  ];
  const spawn = (system: ActorSystem, name: string) =>
    system.spawn(works, `${system.node}/${name}`, { name });
  const [asked, ended, watcher] = [
    spawn(beta, 'asked'),
    spawn(beta, 'ended'),
    spawn(alpha, 'watcher'),
  ];
  const privates = [spawn(alpha, 'private'), spawn(beta, 'private')];
  for (const each of [asked, ended]) alpha.tell(watcher, 'watch', each);
  await time.advance(STEP_MS);
  const known = [asked, ended, watcher, ...privates];
  const asks = [];
  for (let step = 0; step < STEPS; step++) {
    asks.push(alpha.ask(asked, 'double', step, { timeoutMs: 5_000 }));
    for (let forgeries = below(random, 4); forgeries > 0; forgeries--)
      sendForgery(random, mallory, known, STEPS);
    if (step === STEPS / 2) beta.tell(ended, 'end', undefined);
    await time.advance(STEP_MS);
  }
  await time.advance(5_000);
  const answers = (await Promise.all(asks)).map((answer) =>
    answer.kind === 'answered' ? answer.value : answer.error.message,
  );
  return { answers, ends: heard['n-alpha/watcher']?.ends, heard, ended };
}

it('nodes ignore forged frames from a member and keep working', async () => {
  for (let seed = 1; seed <= rounds(1_000); seed++) {
    const { answers, ends, heard, ended } = await runScenario(`hostile ${seed}`);
    expect(answers, `seed ${seed}`).toEqual(Array.from({ length: STEPS }, (_, step) => step * 2));
    expect(ends, `seed ${seed}`).toEqual([ended.address]);
    for (const name of ['n-alpha/private', 'n-beta/private'])
      expect(heard[name], `seed ${seed}`).toEqual({ messages: [], ends: [] });
  }
}, 1_500_000);
