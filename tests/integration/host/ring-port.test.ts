import { MessageChannel, Worker } from 'node:worker_threads';
import { describe, expect, it } from 'vitest';
import { type RingEnd, ringEnds, ringPort } from '../../../host/ring-port.ts';
import { Link } from '../../../transport/links/link.ts';
import { until } from '../../support/until.ts';

const MIB = 1024 * 1024;

function twoPorts() {
  const { port1, port2 } = new MessageChannel();
  const [here, there] = ringEnds(port1, port2);
  return { here: ringPort(here), there: ringPort(there) };
}

describe('a ring port', () => {
  it('keeps small and large frames in order, also when the ring is full', async () => {
    const { here, there } = twoPorts();
    const got: [number, number][] = [];
    const sizes = Array.from({ length: 400 }, (_, i) =>
      i % 9 === 0 ? 600_000 : (i * 7_919) % 60_000,
    );
    // Reuse one buffer, as a link does. The port must copy each frame.
    const memory = Buffer.alloc(1_000_000);
    for (const [index, size] of sizes.entries()) {
      const frame = memory.subarray(0, 4 + size);
      frame.writeUInt32BE(index);
      here.post(frame);
      frame.fill(0xff);
    }
    expect(here.backlogBytes()).toBeGreaterThan(MIB);
    there.onFrame((frame) =>
      got.push([new DataView(frame.buffer, frame.byteOffset).getUint32(0), frame.byteLength - 4]),
    );
    await until('all frames have arrived', () => got.length === sizes.length);
    expect(got).toEqual(sizes.map((size, index) => [index, size]));
    expect(here.backlogBytes()).toBe(0);
    here.close();
  });

  it('lends its memory to a link, whose messages keep their content', async () => {
    const { here, there } = twoPorts();
    const received: unknown[] = [];
    const onUser = ({ payload }) => void received.push(payload);
    const events = {
      onUser,
      onAnswer() {},
      onOther: (other) => received.push(other),
      onClosed() {},
    };
    const sender = new Link(here, events);
    new Link(there, events).listen();
    const sent = Array.from({ length: 300 }, (_, index) => ({
      [`shape ${index % 280}`]: String(index).repeat(index * 20),
      buffer: Buffer.alloc(index * 30, index),
      words: new Uint16Array(index).fill(index),
    }));
    for (const [index, payload] of sent.entries()) {
      if (index % 7 === 0) sender.other(payload);
      else sender.user({ target: { index }, type: 'body', payload, askId: 0 });
      if (index % 3 === 0) sender.flush();
    }
    sender.flush();
    await until('all messages have arrived', () => received.length === sent.length);
    expect(received).toStrictEqual(sent);
    sender.close('done');
  });

  it('does not overwrite a lent frame while its receiver pulls the next', async () => {
    const { here, there } = twoPorts();
    const seen: number[] = [];
    const receive = (frame: Uint8Array) => {
      there.pull();
      seen.push(frame[0]);
    };
    there.onFrame(receive, { borrows: true });
    for (const byte of [1, 2, 3]) here.post(Uint8Array.of(byte));
    await until('all frames have arrived', () => seen.length === 3);
    expect(seen).toEqual([3, 2, 1]);
    here.close();
  });

  it('carries frames both ways, and reports a close after the frames that preceded it', async () => {
    const { here, there } = twoPorts();
    const events: string[] = [];
    here.onFrame((frame) => events.push(`here ${frame[0]}`));
    there.onFrame((frame) => {
      events.push(`there ${frame[0]}`);
      there.post(Uint8Array.of((frame[0] ?? 0) + 1));
    });
    there.onClose(() => events.push('there closed'));
    here.post(Uint8Array.of(1));
    await until('the reply has arrived', () => events.includes('here 2'));
    here.post(Uint8Array.of(5));
    here.close();
    await until('the close is reported', () => events.includes('there closed'));
    expect(events).toEqual(['there 1', 'here 2', 'there 5', 'there closed']);
    here.post(Uint8Array.of(9));
  });

  it('delivers only complete frames when the writer is killed midway', async () => {
    for (let round = 0; round < 5; round++) {
      const { port1, port2 } = new MessageChannel();
      const [here, there] = ringEnds(port1, port2);
      const port = ringPort(here);
      let frames = 0;
      let closed = false;
      port.onFrame((frame) => {
        const view = new DataView(frame.buffer, frame.byteOffset, frame.byteLength);
        expect(view.getUint32(0)).toBe(frames++);
        expect(view.getUint32(frame.byteLength - 4)).toBe(view.getUint32(0));
      });
      port.onClose(() => {
        closed = true;
      });
      const worker = startWriter(there);
      await until('frames arrive', () => frames > 1_000 * round);
      await worker.terminate();
      await until('the close is reported', () => closed);
    }
  });
});

/** Starts a worker that writes numbered frames of varying sizes as fast as it can. */
function startWriter(end: RingEnd): Worker {
  const ringModule = new URL('../../../host/ring-port.ts', import.meta.url).href;
  const source = `
    const { workerData: end } = require('node:worker_threads');
    import(${JSON.stringify(ringModule)}).then(({ ringPort }) => {
      const port = ringPort(end);
      let number = 0;
      const write = () => {
        for (let i = 0; i < 50 && port.backlogBytes() < 100000; i++) {
          const frame = new Uint8Array(8 + (number * 97) % 3000);
          const view = new DataView(frame.buffer);
          view.setUint32(0, number);
          view.setUint32(frame.byteLength - 4, number++);
          port.post(frame);
        }
        setImmediate(write);
      };
      write();
    });`;
  return new Worker(source, { eval: true, workerData: end, transferList: [end.port] });
}
