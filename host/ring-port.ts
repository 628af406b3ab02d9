/**
 * A `FramePort` between two threads, with one shared-memory ring buffer per direction. An
 * accompanying `MessagePort` wakes a sleeping reader, carries frames that are too large for the
 * ring (a marker in the ring keeps their order), and reports when the other side closes.
 *
 * An idle reader sleeps in its event loop. A wake-up costs about 30 µs, so it first polls for a few
 * ticks. It does so only while polling has recently found frames, so an idle thread uses no CPU.
 */

import type { MessagePort } from 'node:worker_threads';
import type { FramePort } from '../contracts/index.ts';
import { RingReader, RingWriter, ringMemory } from './ring.ts';

/** One end of a channel. It can be structured-cloned with `port` in the transfer list. */
export interface RingEnd {
  readonly port: MessagePort;
  readonly outgoing: SharedArrayBuffer;
  readonly incoming: SharedArrayBuffer;
}

/**
 * The capacity per direction. Frames that do not fit wait in the backlog, which reveals a stalled
 * reader.
 */
const RING_BYTES = 1024 * 1024;
/**
 * Frames read before the receiving actors get to run, so that a burst does not overflow mailboxes
 * that could keep up.
 */
const FRAMES_PER_TURN = 4;
const WAKE_UP = 0;
/** The longest polling time, which is the cost of about two wake-ups. */
const POLL_MS_MAX = 0.06;
const POLL_MS_MIN = 0.005;

export function ringEnds(port1: MessagePort, port2: MessagePort): readonly [RingEnd, RingEnd] {
  const [there, back] = [ringMemory(RING_BYTES), ringMemory(RING_BYTES)];
  return [
    { port: port1, outgoing: there, incoming: back },
    { port: port2, outgoing: back, incoming: there },
  ];
}

export function ringPort({ port, outgoing, incoming }: RingEnd): FramePort {
  const ring = { out: new RingWriter(outgoing), in: new RingReader(incoming) };
  /** Frames that are waiting for space in the ring, in order. */
  const backlog: Uint8Array[] = [];
  /** Large frames that arrived before their marker was read. */
  const large: Uint8Array[] = [];
  let backlogBytes = 0;
  let pendingLarge = 0;
  let receive: ((frame: Uint8Array) => void) | undefined;
  let closed: ((reason: string) => void) | undefined;
  /**
   * The memory that a borrowing receiver gets every frame in. V8 answers a stream of new buffers with
   * full garbage collections.
   */
  let lent: Buffer | undefined;
  let isLending = false;
  let isOpen = true;
  let isTurnPlanned = false;
  /**
   * How long to poll before sleeping. It is reset to the maximum when polling would have avoided a
   * wake-up, and halved when it finds nothing.
   */
  let pollMs = 0;
  let lastFrameMs = 0;
  let sleptMs = 0;

  const wakeOtherSide = (): void => {
    if (isOpen) port.postMessage(WAKE_UP);
  };
  const isLarge = (frame: Uint8Array): boolean => frame.byteLength > ring.out.frameBytesMax;
  const write = (frame: Uint8Array): boolean => {
    if (!isLarge(frame)) return ring.out.write(frame);
    if (!ring.out.writeElsewhere()) return false;
    // Copy explicitly: `slice` of a Buffer is a view of memory that the caller will reuse.
    const copy = new Uint8Array(frame);
    port.postMessage(copy, [copy.buffer]);
    return true;
  };
  const writeBacklog = (): void => {
    while (backlog.length > 0 && write(backlog[0] as Uint8Array)) {
      backlogBytes -= (backlog.shift() as Uint8Array).byteLength;
    }
  };
  /** Writes as much of the backlog as fits, and asks to be woken when there is more space. */
  const drainBacklog = (): void => {
    writeBacklog();
    if (backlog.length > 0) {
      ring.out.wait();
      writeBacklog();
    }
    if (ring.out.takeSleep()) wakeOtherSide();
  };

  /**
   * @returns whether a frame was read. A large frame that has not arrived yet blocks those after
   * it.
   */
  const takeOne = (): boolean => {
    if (pendingLarge > 0) {
      const frame = large.shift();
      if (!frame) return false;
      pendingLarge--;
      receive?.(frame);
      return true;
    }
    // A receiver that pulls is still reading the lent memory.
    const lends = lent !== undefined && !isLending;
    const frame = ring.in.read(lends ? lend : undefined);
    if (frame === undefined) return false;
    if (frame === 'elsewhere') pendingLarge++;
    else if (lends) receiveLent(frame);
    else receive?.(frame);
    return true;
  };
  const lend = (bytes: number): Uint8Array => {
    if (!lent || lent.length < bytes)
      lent = Buffer.allocUnsafeSlow(2 ** Math.ceil(Math.log2(bytes)));
    return lent.subarray(0, bytes);
  };
  const receiveLent = (frame: Uint8Array): void => {
    isLending = true;
    try {
      receive?.(frame);
    } finally {
      isLending = false;
    }
  };
  const pull = (): void => {
    while (receive && isOpen && takeOne());
  };
  const planTurn = (): void => {
    if (isTurnPlanned) return;
    isTurnPlanned = true;
    setImmediate(turn);
  };
  const turn = (): void => {
    isTurnPlanned = false;
    if (!receive || !isOpen) return;
    let taken = 0;
    while (taken < FRAMES_PER_TURN && takeOne()) taken++;
    if (taken > 0) {
      if (ring.in.takeWait()) wakeOtherSide();
      lastFrameMs = performance.now();
      return planTurn();
    }
    const nowMs = performance.now();
    if (pollMs > 0 && nowMs - lastFrameMs < pollMs) return planTurn();
    pollMs = pollMs > POLL_MS_MIN ? pollMs / 2 : 0;
    sleptMs = nowMs;
    if (!ring.in.sleep()) planTurn();
  };
  const wake = (): void => {
    ring.in.wake();
    if (performance.now() - sleptMs < POLL_MS_MAX) pollMs = POLL_MS_MAX;
  };

  port.on('message', (message: unknown) => {
    if (message instanceof Uint8Array) large.push(message);
    wake();
    if (backlog.length > 0) drainBacklog();
    turn();
  });
  port.on('messageerror', () => port.close());
  port.once('close', () => {
    // Deliver the complete frames that the other side wrote before it closed.
    pull();
    isOpen = false;
    closed?.('the other end closed');
  });

  return {
    post: (frame) => {
      if (!isOpen) return;
      if (backlog.length === 0 && write(frame)) {
        if (ring.out.takeSleep()) wakeOtherSide();
        return;
      }
      backlog.push(new Uint8Array(frame));
      backlogBytes += frame.byteLength;
      drainBacklog();
    },
    backlogBytes: () => backlogBytes,
    onFrame: (take, { borrows = false } = {}) => {
      receive = take;
      lent = borrows ? Buffer.alloc(0) : undefined;
      planTurn();
    },
    onClose: (tell) => {
      closed = tell;
    },
    pull,
    close: () => {
      isOpen = false;
      port.close();
    },
  };
}
