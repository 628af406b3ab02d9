/**
 * The contract of every `FramePort` implementation. Whether the closing side still receives frames
 * in flight is unspecified.
 */
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { FramePort } from '../../contracts/index.ts';
import type { TimeDriver } from './time-driver.ts';

export interface FramePortFixture {
  readonly ends: readonly [FramePort, FramePort];
  readonly driver: TimeDriver;
}

export interface FramePortImplementation {
  readonly name: string;
  readonly open: () => FramePortFixture;
}

const LARGE_BYTES = 3 * 1024 * 1024;

export function framePortSuite({ name, open }: FramePortImplementation): void {
  describe(`frame port: ${name}`, () => {
    let fixture: FramePortFixture;
    let here: FramePort;
    let there: FramePort;
    beforeEach(() => {
      fixture = open();
      [here, there] = fixture.ends;
    });
    afterEach(() => {
      here.close();
      there.close();
    });

    const gather = (port: FramePort): Uint8Array[] => {
      const frames: Uint8Array[] = [];
      port.onFrame((frame) => frames.push(frame));
      return frames;
    };
    const ids = (frames: readonly Uint8Array[]) => frames.map(([id]) => id);
    const arrived = (frames: readonly unknown[], count: number) =>
      fixture.driver.until(`${count} frames have arrived`, () => frames.length >= count);
    const upTo = (count: number) => Array.from({ length: count }, (_, id) => id);

    test('delivers frames in order in both directions', async () => {
      const [atHere, atThere] = [gather(here), gather(there)];
      for (const id of upTo(200)) {
        here.post(Uint8Array.of(id));
        there.post(Uint8Array.of(id));
      }
      await arrived(atHere, 200);
      await arrived(atThere, 200);
      expect([ids(atHere), ids(atThere)]).toEqual([upTo(200), upTo(200)]);
    });

    test('delivers frames intact and in order, from empty to several megabytes', async () => {
      const frames = gather(there);
      const sizes = [0, 1, 7, 8, 9, 4_096, LARGE_BYTES, 3, 65_536, LARGE_BYTES + 1, 0, 5];
      const sent = sizes.map((size, at) => new Uint8Array(size).fill(at + 1));
      for (const frame of sent) here.post(frame);
      await arrived(frames, sizes.length);
      expect(frames.map(({ byteLength }) => byteLength)).toEqual(sizes);
      for (const [at, frame] of frames.entries())
        expect(Buffer.compare(frame, sent[at] ?? NOTHING)).toBe(0);
    });

    test('copies a frame on post, so the sender may reuse its buffer', async () => {
      const frames = gather(there);
      const memory = Buffer.alloc(256);
      for (const id of upTo(100)) {
        memory.fill(id);
        here.post(memory.subarray(16, 16 + 1 + (id % 64)));
        memory.fill(0xff);
      }
      await arrived(frames, 100);
      expect(frames.map((frame) => [...frame])).toEqual(
        upTo(100).map((id) => new Array(1 + (id % 64)).fill(id)),
      );
    });

    test('gives the receiver a buffer that later frames do not overwrite', async () => {
      const frames = gather(there);
      const large = new Uint8Array(300_000).fill(1);
      here.post(large);
      await arrived(frames, 1);
      for (let id = 2; id < 12; id++) here.post(new Uint8Array(300_000).fill(id));
      await arrived(frames, 11);
      expect(frames.map((frame) => new Set(frame).size)).toEqual(new Array(11).fill(1));
      frames[0]?.fill(9);
      expect(large[0]).toBe(1);
    });

    test('never calls a receiver synchronously from post', async () => {
      const frames = gather(there);
      here.post(Uint8Array.of(1));
      expect(frames).toEqual([]);
      await arrived(frames, 1);
    });

    test('allows posting from within a receiver', async () => {
      const answers = gather(here);
      there.onFrame(([id = 0]) => {
        there.post(Uint8Array.of(id + 1));
        there.post(Uint8Array.of(id + 2));
      });
      here.post(Uint8Array.of(10));
      here.post(Uint8Array.of(20));
      await arrived(answers, 4);
      expect(ids(answers)).toEqual([11, 12, 21, 22]);
    });

    test('buffers frames until a receiver is registered', async () => {
      for (const id of upTo(20)) here.post(Uint8Array.of(id));
      await fixture.driver.pass(5);
      const frames = gather(there);
      here.post(Uint8Array.of(20));
      await arrived(frames, 21);
      expect(ids(frames)).toEqual(upTo(21));
    });

    test('has no backlog once everything has arrived', async () => {
      const frames = gather(there);
      expect(here.backlogBytes()).toBe(0);
      for (let each = 0; each < 5; each++) here.post(new Uint8Array(LARGE_BYTES));
      expect(here.backlogBytes()).toBeGreaterThanOrEqual(0);
      await arrived(frames, 5);
      await fixture.driver.until('the backlog is empty', () => here.backlogBytes() === 0);
      expect(there.backlogBytes()).toBe(0);
    });

    describe('close', () => {
      const ends: string[] = [];
      const listen = () => {
        ends.length = 0;
        here.onClose((reason) => ends.push(`here: ${typeof reason}`));
        there.onClose((reason) => ends.push(`there: ${typeof reason}`));
      };
      const closeCount = (side: string) => ends.filter((end) => end.startsWith(side)).length;

      test('notifies the other side once, asynchronously, with a reason', async () => {
        gather(there);
        listen();
        here.close();
        expect(closeCount('there')).toBe(0);
        await fixture.driver.until('the other side is notified', () => closeCount('there') > 0);
        await fixture.driver.pass(10);
        expect(ends.filter((end) => end.startsWith('there'))).toEqual(['there: string']);
      });

      test('also notifies the closing side once', async () => {
        gather(here);
        gather(there);
        listen();
        here.close();
        expect(ends).toEqual([]);
        await fixture.driver.until('both sides are notified', () => ends.length >= 2);
        await fixture.driver.pass(10);
        expect([...ends].sort()).toEqual(['here: string', 'there: string']);
      });

      test('notifies each side at most once when both close together', async () => {
        gather(here);
        gather(there);
        listen();
        here.close();
        there.close();
        here.close();
        await fixture.driver.pass(20);
        expect(closeCount('here')).toBeLessThanOrEqual(1);
        expect(closeCount('there')).toBeLessThanOrEqual(1);
      });

      test('is delivered after the frames posted before it', async () => {
        const events: string[] = [];
        there.onFrame(([id]) => events.push(`frame ${id}`));
        there.onClose(() => events.push('closed'));
        here.post(Uint8Array.of(1));
        here.post(Uint8Array.of(2));
        here.close();
        await arrived(events, 3);
        expect(events).toEqual(['frame 1', 'frame 2', 'closed']);
      });

      test('drops later frames without throwing', async () => {
        const [atHere, atThere] = [gather(here), gather(there)];
        listen();
        here.close();
        here.post(Uint8Array.of(1));
        here.post(new Uint8Array(LARGE_BYTES));
        await fixture.driver.until('the other side is notified', () => closeCount('there') > 0);
        there.post(Uint8Array.of(2));
        there.post(new Uint8Array(LARGE_BYTES));
        there.close();
        here.close();
        await fixture.driver.pass(10);
        expect([ids(atHere), ids(atThere)]).toEqual([[], []]);
      });
    });
  });
}

const NOTHING = Buffer.from('nothing was sent');
