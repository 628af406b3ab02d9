import { expect, it } from 'vitest';
import type { FramePort, ThreadName } from '../../../contracts/index.ts';
import { ActorRef, ActorSystem, defineActor } from '../../../kernel/index.ts';
import { testSystem } from '../../support/systems.ts';

/** A port that delivers the `early` frames synchronously, as soon as a listener is attached. */
function port(early: readonly Uint8Array[], post: (frame: Uint8Array) => void): FramePort {
  return {
    post,
    backlogBytes: () => 0,
    onFrame: (receive) => {
      for (const frame of early) receive(frame);
    },
    onClose: () => undefined,
    close: () => undefined,
  };
}

it('handles and answers frames that arrived before the link was created', async () => {
  const world = testSystem();
  const { system: near, time } = world;
  const node = near.node;
  const frames: Uint8Array[] = [];
  const thread = (name: string) =>
    new ActorSystem({
      node,
      thread: name as ThreadName,
      ports: { clock: time.clock, timers: time.timers, random: near.random },
      log: near.log,
    });
  const peer = thread('t1');
  peer.remote.connect(
    near.thread,
    port([], (frame) => frames.push(new Uint8Array(frame))),
  );
  const received: number[] = [];
  const echo = defineActor({
    kind: 'echo',
    initial: () => undefined,
    receive: { say: (_state, value: number) => received.push(value) },
  });
  near.spawn(echo, undefined, { name: 'echo' });
  const ref = new ActorRef(node, near.thread, 'root/echo', 0);
  void peer.ask(ref, 'say', 1);
  peer.tell(ref, 'say', 2);
  await time.settle();
  expect(frames.length).toBeGreaterThan(0);

  const answers: Uint8Array[] = [];
  near.remote.connect(
    peer.thread,
    port(frames, (frame) => answers.push(new Uint8Array(frame))),
  );
  await time.settle();
  expect(received).toEqual([1, 2]);
  expect(answers.length).toBeGreaterThan(0);
});
