/**
 * Simulated worker threads on virtual time, all in one real thread. They have the real lifecycle,
 * and their ports deliver copies after a delay.
 */
import {
  type FramePort,
  type Random,
  reasonOf,
  type Streams,
  type ThreadExit,
  type ThreadHandle,
  type Threads,
} from '../../contracts/index.ts';
import type { DriftingClock, ThreadMain } from '../../host/index.ts';
import type { SimulatedTime } from './simulated-clock.ts';
import { portsOf, SimulatedLife } from './simulated-life.ts';

export interface SimulatedThreadsOptions {
  readonly time: SimulatedTime;
  readonly random: Random;
  readonly streams: Streams;
  /** The main function of each thread. */
  readonly main: ThreadMain;
  /** The lifecycle of the owning process. The threads die with it. */
  readonly life: SimulatedLife;
  /** The machine's clock. Default: true simulated time. */
  readonly clock?: DriftingClock;
  /** The maximum delay of a frame. Each direction stays in order. */
  readonly hopMsMax: number;
}

export interface SimulatedThreads extends Threads {
  /** Returns a thread's lifecycle, so that a fault can hang it. */
  readonly life: (name: string) => SimulatedLife | undefined;
}

const START_MS = 25;
const HEARTBEAT_MS = 250;

export function simulatedThreads(options: SimulatedThreadsOptions): SimulatedThreads {
  const { time, random, life: process, hopMsMax, main, streams, clock } = options;
  const lives = new Map<string, SimulatedLife>();
  const running = new Set<(exit: ThreadExit) => void>();
  let started = 0;

  const start: Threads['start'] = (spec) => {
    const { name } = spec;
    const life = new SimulatedLife();
    process.onDeath(() => life.die());
    lives.set(name, life);
    const own = random.fork(`thread/${name}/${++started}`);
    const [near, far] = channelEnds(time, random.fork(`channel/${started}`), hopMsMax);
    const [control, ownControl] = [near.open(process), far.open(life)];
    let ordered: ThreadExit | undefined;
    const { promise: exited, resolve: exit } = Promise.withResolvers<ThreadExit>();
    const ended = (reason: ThreadExit): void => {
      life.die();
      running.delete(ended);
      if (lives.get(name) === life) lives.delete(name);
      time.timers.after(1, () => exit(ordered ?? reason));
    };
    running.add(ended);
    const early: (readonly [string, FramePort])[] = [];
    let receivePeer: ((peer: string, port: FramePort) => void) | undefined;
    let beats = 0;
    const beat = (): void => {
      life.act(() => beats++);
      if (life.isAlive) time.timers.after(HEARTBEAT_MS, beat);
    };
    const boot = copied(spec.boot);
    time.timers.after(START_MS, () =>
      life.act(() => {
        if (!boot.ok) return ended(boot.exit);
        beat();
        main({
          boot: boot.copy,
          ports: portsOf(life, time, own, clock),
          streams,
          control: ownControl,
          onPeer: (receive) => {
            receivePeer = receive;
            for (const [peer, port] of early.splice(0)) receive(peer, port);
          },
        }).then(
          () => ended({ kind: 'stopped' }),
          (thrown: unknown) => ended(threw(thrown)),
        );
      }),
    );
    const handle: ThreadHandle = {
      control,
      exited,
      heartbeats: () => beats,
      terminate: (reason) => {
        ordered ??= reason;
        ended(reason);
      },
      connect: (peer, end) => {
        const port = (end as ChannelEnd).open(life);
        if (receivePeer) receivePeer(peer, port);
        else early.push([peer, port]);
      },
    };
    return handle;
  };

  return {
    start,
    life: (name) => lives.get(name),
    channel: () => channelEnds(time, random.fork(`channel/${++started}`), hopMsMax),
    open: (end) => (end as ChannelEnd).open(process),
    close: async () => {
      const closed = threw('the pool was closed');
      for (const end of [...running]) end(closed);
    },
  };
}

function threw(thrown: unknown): ThreadExit {
  const { stack } = (thrown ?? {}) as { readonly stack?: string };
  const message = reasonOf(thrown);
  return { kind: 'threw', message, stack };
}

type Copied =
  { readonly ok: true; readonly copy: unknown } | { readonly ok: false; readonly exit: ThreadExit };

/**
 * Clones the boot data as a real thread would, or returns the exit caused by data that cannot be
 * cloned.
 */
function copied(boot: unknown): Copied {
  try {
    return { ok: true, copy: structuredClone(boot) };
  } catch (thrown) {
    return { ok: false, exit: threw(thrown) };
  }
}

interface ChannelEnd {
  readonly open: (owner: SimulatedLife) => FramePort;
}

/**
 * Creates a channel. Frames posted before an end closes or dies still arrive, and then the other
 * end is notified.
 */
function channelEnds(
  time: SimulatedTime,
  random: Random,
  hopMsMax: number,
): readonly [ChannelEnd, ChannelEnd] {
  const sides = [new Side(), new Side()] as const;
  const dueMs = [0, 0];
  const carry = (to: 0 | 1, what: (side: Side) => void): void => {
    const nowMs = time.clock.monotonicMs();
    dueMs[to] = Math.max(dueMs[to] as number, nowMs + random.next() * hopMsMax);
    time.timers.after((dueMs[to] as number) - nowMs, () => what(sides[to]));
  };
  const end = (own: 0 | 1): ChannelEnd => {
    const other = (1 - own) as 0 | 1;
    return {
      open: (owner) => {
        const side = sides[own];
        side.own(owner);
        const hangUp = (): void => {
          if (!side.isOpen) return;
          side.isOpen = false;
          carry(other, (peer) => peer.hangUp());
        };
        const close = (): void => {
          if (!side.isOpen) return;
          hangUp();
          time.timers.immediate(() => side.notifyClosed('this end closed'));
        };
        owner.onDeath(hangUp);
        return {
          post: (frame) => {
            if (!side.isOpen || !owner.isAlive) return;
            const copy = new Uint8Array(frame);
            carry(other, (peer) => peer.take(copy));
          },
          backlogBytes: () => 0,
          onFrame: (receive) => side.listen(receive),
          onClose: (closed) => {
            side.closed = closed;
          },
          close,
        };
      },
    };
  };
  return [end(0), end(1)];
}

class Side {
  isOpen = true;
  closed: ((reason: string) => void) | undefined;
  #owner: SimulatedLife | undefined;
  #receive: ((frame: Uint8Array) => void) | undefined;
  readonly #early: Uint8Array[] = [];

  own(owner: SimulatedLife): void {
    this.#owner = owner;
  }

  listen(receive: (frame: Uint8Array) => void): void {
    this.#receive = receive;
    for (const frame of this.#early.splice(0)) this.take(frame);
  }

  take(frame: Uint8Array): void {
    if (!this.isOpen) return;
    if (!this.#receive || !this.#owner) this.#early.push(frame);
    else this.#owner.act(() => this.#receive?.(frame));
  }

  hangUp(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.notifyClosed('the other end closed');
  }

  notifyClosed(reason: string): void {
    this.#owner?.act(() => this.closed?.(reason));
  }
}
