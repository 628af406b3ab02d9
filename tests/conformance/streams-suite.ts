/**
 * The contract of every `Streams` implementation. Bytes may arrive in chunks of any size, and bytes
 * in flight at a close may be lost.
 */
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type {
  ByteStream,
  Result,
  StreamAddress,
  StreamListener,
  Streams,
} from '../../contracts/index.ts';
import { codeIn, valueIn } from './journal-suite.ts';
import { settled, type TimeDriver } from './time-driver.ts';

export interface StreamsFixture {
  readonly streams: Streams;
  readonly driver: TimeDriver;
}

export interface StreamsImplementation {
  readonly name: string;
  readonly kind: StreamAddress['kind'];
  readonly open: () => StreamsFixture;
}

const KNOWN = { name: 'known', key: Buffer.alloc(32, 7) };
const TURN_MS = 20;

interface Recorded {
  readonly stream: ByteStream;
  readonly bytes: () => Buffer;
  readonly closes: () => number;
}

export function streamsSuite({ name, kind, open }: StreamsImplementation): void {
  describe(`streams: ${name}`, () => {
    let fixture: StreamsFixture;
    let cleanUp: (() => Promise<void>)[] = [];
    beforeEach(() => {
      fixture = open();
    });
    afterEach(async () => {
      for (const each of cleanUp.reverse()) await settled(fixture.driver, 'cleaned up', each());
      cleanUp = [];
    });

    const wait = <T>(what: string, promise: Promise<T>) => settled(fixture.driver, what, promise);
    const newAddress = async (): Promise<StreamAddress> => {
      if (kind === 'tls') return { kind, host: '127.0.0.1', port: 0 };
      const folder = await wait('a folder', fixture.streams.socketFolder());
      cleanUp.push(folder.close);
      return { kind, path: `${folder.path}/link` };
    };
    const record = (stream: ByteStream): Recorded => {
      const chunks: Uint8Array[] = [];
      let closes = 0;
      stream.onData((bytes) => chunks.push(Uint8Array.from(bytes)));
      stream.onClose(() => closes++);
      return { stream, bytes: () => Buffer.concat(chunks), closes: () => closes };
    };
    const keyOf = (who: string) => (who === KNOWN.name ? KNOWN.key : undefined);
    const tryListen = (
      address: StreamAddress,
      onStream: (stream: ByteStream) => void,
    ): Promise<Result<StreamListener>> =>
      wait('listening', fixture.streams.listen(address, keyOf, onStream));
    const listen = async (onStream: (stream: ByteStream) => void, address?: StreamAddress) => {
      const listener = valueIn(await tryListen(address ?? (await newAddress()), onStream));
      cleanUp.push(listener.close);
      return listener;
    };
    const dial = (address: StreamAddress, credentials = KNOWN) =>
      wait('dialled', fixture.streams.dial(address, credentials));
    /** Returns both ends of a connected stream. */
    const connected = async (): Promise<
      readonly [Recorded, Recorded, { readonly listener: StreamListener }]
    > => {
      const accepted: Recorded[] = [];
      const listener = await listen((stream) => accepted.push(record(stream)));
      const near = record(valueIn(await dial(listener.address)));
      await fixture.driver.until('the connection is accepted', () => accepted.length > 0);
      return [near, accepted[0] as Recorded, { listener }];
    };
    const has = (recorded: Recorded, count: number) =>
      fixture.driver.until(
        `${count} bytes have arrived`,
        () => recorded.bytes().byteLength >= count,
      );
    const closed = (recorded: Recorded) =>
      fixture.driver.until('the close is reported', () => recorded.closes() > 0);

    test('has a stable host ID', () => {
      expect(fixture.streams.hostId()).toBe(fixture.streams.hostId());
      expect(fixture.streams.hostId()).not.toBe('');
    });

    describe('listen', () => {
      test('reports its address, including an automatically chosen port', async () => {
        const wanted = await newAddress();
        const { address } = await listen(() => undefined, wanted);
        if (address.kind === 'unix') expect(address).toEqual(wanted);
        else expect(address.port).toBeGreaterThan(0);
        expect(address.kind).toBe(kind);
      });

      test('fails with PORT_UNAVAILABLE on an address in use, without disturbing its listener', async () => {
        let accepted = 0;
        const { address } = await listen(() => accepted++);
        expect(codeIn(await tryListen(address, () => undefined))).toBe('PORT_UNAVAILABLE');
        valueIn(await dial(address)).close();
        await fixture.driver.until('the connection is accepted', () => accepted === 1);
      });

      test('can reuse an address after its listener has closed', async () => {
        const first = await listen(() => undefined);
        await wait('closed', first.close());
        let accepted = 0;
        await listen(() => accepted++, first.address);
        valueIn(await dial(first.address)).close();
        await fixture.driver.until('the connection is accepted', () => accepted === 1);
      });

      if (kind === 'unix')
        test('fails with PORT_UNAVAILABLE in a directory that does not exist', async () => {
          const address = { kind: 'unix', path: '/nowhere/at/all/link' } as const;
          expect(codeIn(await tryListen(address, () => undefined))).toBe('PORT_UNAVAILABLE');
        });

      test('accepts each client with a separate stream', async () => {
        const { address } = await listen((stream) =>
          stream.onData((bytes) => stream.write(Buffer.concat([Buffer.from('<'), bytes]))),
        );
        const all: Recorded[] = [];
        for (const text of ['a', 'b', 'c']) {
          const recorded = record(valueIn(await dial(address)));
          recorded.stream.write(Buffer.from(text));
          all.push(recorded);
        }
        for (const heard of all) await has(heard, 2);
        expect(all.map((recorded) => recorded.bytes().toString())).toEqual(['<a', '<b', '<c']);
      });

      test('closes its streams and refuses connections once the listener is closed', async () => {
        const [near, far, { listener }] = await connected();
        await wait('closed', listener.close());
        await closed(near);
        await closed(far);
        expect(codeIn(await dial(listener.address))).toBe('NODE_UNREACHABLE');
      });
    });

    describe('dial', () => {
      test('fails with NODE_UNREACHABLE when nothing is listening', async () => {
        const { address, close } = await listen(() => undefined);
        await wait('closed', close());
        expect(codeIn(await dial(address))).toBe('NODE_UNREACHABLE');
      });

      if (kind === 'unix')
        test('fails when the socket directory has been removed', async () => {
          const folder = await wait('a folder', fixture.streams.socketFolder());
          const { address } = await listen(() => undefined, {
            kind,
            path: `${folder.path}/link`,
          } as {
            kind: 'unix';
            path: string;
          });
          await wait('removed', folder.close());
          expect(codeIn(await dial(address))).toBe('NODE_UNREACHABLE');
        });

      if (kind === 'tls')
        test.each([
          ['a wrong key', { name: 'known', key: Buffer.alloc(32, 8) }],
          ['an unknown name', { name: 'stranger', key: KNOWN.key }],
        ])(
          'is refused with %s, and the listener never sees the connection',
          async (_what, credentials) => {
            let accepted = 0;
            const { address } = await listen(() => accepted++);
            expect(codeIn(await dial(address, credentials))).toBe('NODE_UNREACHABLE');
            await fixture.driver.pass(TURN_MS);
            expect(accepted).toBe(0);
            valueIn(await dial(address)).close();
            await fixture.driver.until('the valid client is accepted', () => accepted === 1);
          },
        );

      if (kind === 'unix')
        test('needs no key, because access to the socket directory is the credential', async () => {
          let accepted = 0;
          const { address } = await listen(() => accepted++);
          valueIn(await dial(address, { name: 'stranger', key: Buffer.alloc(32) })).close();
          await fixture.driver.until('the connection is accepted', () => accepted === 1);
        });
    });

    describe('a stream', () => {
      test('delivers bytes intact and in order in both directions', async () => {
        const [near, far] = await connected();
        const sent = [1, 2].map((seed) =>
          Buffer.from(Uint8Array.from({ length: 300_000 }, (_, at) => (at * seed) % 251)),
        );
        const [there = Buffer.of(), back = Buffer.of()] = sent;
        for (let at = 0; at < 300_000; at += 7_001) {
          near.stream.write(there.subarray(at, at + 7_001));
          far.stream.write(back.subarray(at, at + 7_001));
        }
        await has(far, there.byteLength);
        await has(near, back.byteLength);
        expect(Buffer.compare(far.bytes(), there)).toBe(0);
        expect(Buffer.compare(near.bytes(), back)).toBe(0);
      });

      test('never calls a receiver synchronously from write, and accepts an empty write', async () => {
        const [near, far] = await connected();
        near.stream.write(new Uint8Array(0));
        near.stream.write(Uint8Array.of(1, 2));
        expect(far.bytes().byteLength).toBe(0);
        await has(far, 2);
        expect([...far.bytes()]).toEqual([1, 2]);
      });

      test('buffers data until a receiver is registered', async () => {
        const accepted: ByteStream[] = [];
        const { address } = await listen((stream) => {
          stream.write(Buffer.from('welcome'));
          accepted.push(stream);
        });
        const near = valueIn(await dial(address));
        near.write(Buffer.from('hello'));
        await fixture.driver.until('the connection is accepted', () => accepted.length > 0);
        await fixture.driver.pass(TURN_MS);
        const [atNear, atFar] = [record(near), record(accepted[0] as ByteStream)];
        await has(atNear, 7);
        await has(atFar, 5);
        expect([String(atNear.bytes()), String(atFar.bytes())]).toEqual(['welcome', 'hello']);
      });

      test.each([0, 1])('notifies both sides once when side %i closes it', async (by) => {
        const [near, far] = await connected();
        const [closer, other] = by === 0 ? [near, far] : [far, near];
        closer.stream.close();
        expect(closer.closes()).toBe(0);
        await closed(closer);
        await closed(other);
        closer.stream.close();
        other.stream.close();
        await fixture.driver.pass(TURN_MS);
        expect([near.closes(), far.closes()]).toEqual([1, 1]);
      });

      test('notifies each side once when both close it together', async () => {
        const [near, far] = await connected();
        near.stream.close();
        far.stream.close();
        await closed(near);
        await closed(far);
        await fixture.driver.pass(TURN_MS);
        expect([near.closes(), far.closes()]).toEqual([1, 1]);
      });

      test('notifies every close listener', async () => {
        const [near] = await connected();
        let others = 0;
        near.stream.onClose(() => others++);
        near.stream.onClose(() => others++);
        near.stream.close();
        await closed(near);
        await fixture.driver.until('all listeners are notified', () => others === 2);
      });

      test('delivers a prefix of the data written before a close', async () => {
        const [near, far] = await connected();
        const sent = Buffer.from(Uint8Array.from({ length: 200_000 }, (_, at) => at % 251));
        near.stream.write(sent);
        near.stream.close();
        await closed(far);
        const got = far.bytes();
        expect(Buffer.compare(got, sent.subarray(0, got.byteLength))).toBe(0);
      });

      test('silently drops writes after a close', async () => {
        const [near, far] = await connected();
        near.stream.close();
        near.stream.write(Buffer.from('late'));
        await closed(far);
        far.stream.write(Buffer.from('later'));
        await closed(near);
        await fixture.driver.pass(TURN_MS);
        expect([near.bytes().byteLength, far.bytes().byteLength]).toEqual([0, 0]);
      });

      test('closes without affecting other streams', async () => {
        const accepted: Recorded[] = [];
        const { address } = await listen((stream) => accepted.push(record(stream)));
        const first = record(valueIn(await dial(address)));
        const second = record(valueIn(await dial(address)));
        await fixture.driver.until('both connections are accepted', () => accepted.length === 2);
        first.stream.close();
        await closed(first);
        second.stream.write(Buffer.from('on'));
        await fixture.driver.until('the second stream still delivers', () =>
          accepted.some((recorded) => String(recorded.bytes()) === 'on'),
        );
        expect(second.closes()).toBe(0);
      });
    });
  });
}
