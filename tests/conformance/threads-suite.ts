/** The contract of every `Threads` implementation. Each thread runs `thread-main.ts`. */
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { FramePort, ThreadExit, ThreadHandle, Threads } from '../../contracts/index.ts';
import { frameOf, wordsOf } from './thread-main.ts';
import { settled, type TimeDriver } from './time-driver.ts';

export interface ThreadsFixture {
  readonly threads: Threads;
  readonly driver: TimeDriver;
}

export interface ThreadsImplementation {
  readonly name: string;
  readonly open: () => ThreadsFixture;
}

interface TestThread {
  readonly handle: ThreadHandle;
  readonly output: string[];
  readonly closed: string[];
  readonly send: (...words: readonly (string | number)[]) => void;
  readonly waitFor: (line: string) => Promise<void>;
}

export function threadsSuite({ name, open }: ThreadsImplementation): void {
  describe(`threads: ${name}`, () => {
    let fixture: ThreadsFixture;
    beforeEach(() => {
      fixture = open();
    });
    afterEach(() => fixture.threads.close());

    const start = (thread: string, boot: unknown = {}): TestThread => {
      const handle = fixture.threads.start({ name: thread, boot });
      const output: string[] = [];
      const closed: string[] = [];
      handle.control.onFrame((frame) => output.push(wordsOf(frame).join(' ')));
      handle.control.onClose((reason) => closed.push(reason));
      return {
        handle,
        output,
        closed,
        send: (...words) => handle.control.post(frameOf(...words)),
        waitFor: (line) =>
          fixture.driver.until(`"${line}" of ${thread}`, () => output.includes(line)),
      };
    };
    const exitOf = ({ handle }: TestThread): Promise<ThreadExit> =>
      settled(fixture.driver, 'the thread has exited', handle.exited);
    const numbers = (count: number) => Array.from({ length: count }, (_, id) => `number ${id}`);

    describe('start', () => {
      test("runs the main module with each thread's own boot data", async () => {
        const [one, two] = [start('t1', { id: 1 }), start('t2', { id: 2, list: [null, 'x'] })];
        one.send('boot');
        two.send('boot');
        await one.waitFor('boot {"id":1}');
        await two.waitFor('boot {"id":2,"list":[null,"x"]}');
        expect([one.output[0], two.output[0]]).toEqual(['started', 'started']);
      });

      test('gives the thread a copy of the boot data', async () => {
        const boot = { list: [1, 2] };
        const thread = start('t1', boot);
        thread.send('changeBoot');
        thread.send('boot');
        await thread.waitFor('boot {"list":[1,2,99]}');
        expect(boot).toEqual({ list: [1, 2] });
      });

      test('reports "threw" if the boot data cannot be cloned', async () => {
        const thread = start('t1', { call: () => 1 });
        expect(await exitOf(thread)).toMatchObject({ kind: 'threw' });
        expect(thread.output).toEqual([]);
      });

      test('reports "threw" if the main function throws immediately', async () => {
        const exit = await exitOf(start('t1', { isThrowing: true }));
        expect(exit).toMatchObject({ kind: 'threw', message: 'RangeError: thrown at the start' });
      });

      test('gives the thread its own clock and timers', async () => {
        const thread = start('t1');
        thread.send('timer', 10);
        await fixture.driver.until('its timer fires', () => thread.output.length >= 2);
        const [, elapsedMs] = (thread.output[1] ?? '').split(' ');
        expect(Number(elapsedMs)).toBeGreaterThan(8);
      });
    });

    describe('control', () => {
      test('delivers frames in order in both directions, including those sent before the thread runs', async () => {
        const thread = start('t1');
        for (let id = 0; id < 100; id++) thread.send('echo', id);
        await thread.waitFor('echo 99');
        const wanted = Array.from({ length: 100 }, (_, id) => `echo ${id}`);
        expect(thread.output).toEqual(['started', ...wanted]);
      });

      test('copies frames, so each side may reuse its buffer immediately', async () => {
        const thread = start('t1');
        const memory = Buffer.alloc(64);
        for (let id = 0; id < 50; id++) {
          const length = memory.write(`echo ${id}`);
          thread.handle.control.post(memory.subarray(0, length));
          memory.fill(0xff);
        }
        thread.send('count', 50);
        await thread.waitFor('number 49');
        const echoes = Array.from({ length: 50 }, (_, id) => `echo ${id}`);
        expect(thread.output).toEqual(['started', ...echoes, ...numbers(50)]);
      });

      test('delivers everything a thread sent before it exited, then reports the close once', async () => {
        const thread = start('t1');
        thread.send('count', 200);
        thread.send('finish');
        await fixture.driver.until('the close is reported', () => thread.closed.length > 0);
        await exitOf(thread);
        await fixture.driver.pass(10);
        expect(thread.output).toEqual(['started', ...numbers(200)]);
        expect(thread.closed.length).toBe(1);
      });

      test('silently drops frames for a thread that has exited', async () => {
        const thread = start('t1');
        thread.send('finish');
        await exitOf(thread);
        const before = thread.output.length;
        thread.send('echo', 'late');
        await fixture.driver.pass(10);
        expect(thread.output.length).toBe(before);
      });
    });

    describe('exited', () => {
      test('is "stopped" when the main function returns', async () => {
        const thread = start('t1');
        thread.send('finish');
        expect(await exitOf(thread)).toEqual({ kind: 'stopped' });
      });

      test('is "threw", with message and stack, when the main function fails', async () => {
        const thread = start('t1');
        thread.send('fail', 'on-purpose');
        const exit = await exitOf(thread);
        expect(exit).toMatchObject({ kind: 'threw', message: 'RangeError: on-purpose' });
        expect(exit.kind === 'threw' && exit.stack).toContain('RangeError: on-purpose');
      });

      test('is "threw" when the thrown value is not an Error', async () => {
        const thread = start('t1');
        thread.send('failOddly');
        const exit = await exitOf(thread);
        expect(exit).toEqual({ kind: 'threw', message: 'no error at all' });
      });

      test('does not affect the other threads', async () => {
        const [one, two] = [start('t1'), start('t2')];
        await two.waitFor('started');
        one.send('fail', 'alone');
        await exitOf(one);
        two.send('echo', 'still-here');
        await two.waitFor('echo still-here');
        expect(two.closed).toEqual([]);
      });

      test('settles for every thread when the pool is closed', async () => {
        const [one, two] = [start('t1'), start('t2')];
        await one.waitFor('started');
        await two.waitFor('started');
        await settled(fixture.driver, 'the pool is closed', fixture.threads.close());
        const kinds = [(await exitOf(one)).kind, (await exitOf(two)).kind];
        expect(kinds).toEqual(['threw', 'threw']);
        expect([one.closed.length, two.closed.length]).toEqual([1, 1]);
      });
    });

    describe('terminate', () => {
      const hung: ThreadExit = { kind: 'hung', silentMs: 1_234 };

      test('ends the thread with the given reason', async () => {
        const thread = start('t1');
        await thread.waitFor('started');
        thread.handle.terminate(hung);
        expect(await exitOf(thread)).toEqual(hung);
        await fixture.driver.until('the close is reported', () => thread.closed.length > 0);
      });

      test('ends a thread that has not started running yet', async () => {
        const thread = start('t1');
        thread.handle.terminate(hung);
        expect(await exitOf(thread)).toEqual(hung);
        await fixture.driver.until('the close is reported', () => thread.closed.length > 0);
        expect(thread.output).toEqual([]);
      });

      test('has no effect the second time', async () => {
        const thread = start('t1');
        await thread.waitFor('started');
        thread.handle.terminate(hung);
        thread.handle.terminate({ kind: 'stopped' });
        expect(await exitOf(thread)).toEqual(hung);
        thread.handle.terminate({ kind: 'stopped' });
        expect(await exitOf(thread)).toEqual(hung);
      });

      test('has no effect on a thread that has exited', async () => {
        const thread = start('t1');
        thread.send('finish');
        expect(await exitOf(thread)).toEqual({ kind: 'stopped' });
        thread.handle.terminate(hung);
        expect(await exitOf(thread)).toEqual({ kind: 'stopped' });
      });

      test('frees the name for a new thread', async () => {
        const first = start('t1');
        await first.waitFor('started');
        first.handle.terminate(hung);
        await exitOf(first);
        const second = start('t1', { life: 2 });
        second.send('boot');
        await second.waitFor('boot {"life":2}');
        expect(first.output).toEqual(['started']);
      });
    });

    test('heartbeats increase while the thread runs and stop when it exits', async () => {
      const { handle, send, waitFor } = start('t1');
      await waitFor('started');
      const first = handle.heartbeats();
      await fixture.driver.until('two heartbeats', () => handle.heartbeats() >= first + 2);
      send('finish');
      await settled(fixture.driver, 'the thread has exited', handle.exited);
      const last = handle.heartbeats();
      await fixture.driver.pass(600);
      expect(handle.heartbeats()).toBe(last);
    });

    describe('a channel', () => {
      const connected = async (): Promise<readonly [TestThread, TestThread]> => {
        const [one, two] = [start('t1'), start('t2')];
        const [left, right] = fixture.threads.channel();
        one.handle.connect('t2', left);
        two.handle.connect('t1', right);
        await one.waitFor('met t2');
        await two.waitFor('met t1');
        return [one, two];
      };

      test('delivers frames between two threads in order in both directions', async () => {
        const [one, two] = await connected();
        for (let id = 0; id < 100; id++) {
          one.send('to', 't2', id);
          two.send('to', 't1', id);
        }
        await one.waitFor('from t2 99');
        await two.waitFor('from t1 99');
        const from = (peer: string) => Array.from({ length: 100 }, (_, id) => `from ${peer} ${id}`);
        expect(one.output.slice(2)).toEqual(from('t2'));
        expect(two.output.slice(2)).toEqual(from('t1'));
      });

      test('buffers frames until the other thread is connected', async () => {
        const [one, two] = [start('t1'), start('t2')];
        const [left, right] = fixture.threads.channel();
        one.handle.connect('t2', left);
        await one.waitFor('met t2');
        for (let id = 0; id < 10; id++) one.send('to', 't2', id);
        one.send('echo', 'sent');
        await one.waitFor('echo sent');
        two.handle.connect('t1', right);
        await two.waitFor('from t1 9');
        expect(two.output.filter((line) => line.startsWith('from'))).toEqual(
          Array.from({ length: 10 }, (_, id) => `from t1 ${id}`),
        );
      });

      test('can be opened in the parent thread', async () => {
        const thread = start('t1');
        const [near, far] = fixture.threads.channel();
        const port: FramePort = fixture.threads.open(near);
        const output: string[] = [];
        port.onFrame((frame) => output.push(wordsOf(frame).join(' ')));
        thread.handle.connect('main', far);
        port.post(frameOf('hello'));
        await thread.waitFor('from main hello');
        thread.send('to', 'main', 'back');
        await fixture.driver.until('the reply has arrived', () => output.length > 0);
        expect(output).toEqual(['back']);
        port.close();
        await thread.waitFor('closed main');
      });

      test.each(['finish', 'fail'])('is closed when a thread ends by "%s"', async (how) => {
        const [one, two] = await connected();
        one.send('to', 't2', 'last');
        one.send(how, 'gone');
        await two.waitFor('closed t1');
        expect(two.output.slice(-2)).toEqual(['from t1 last', 'closed t1']);
      });

      test('is closed when a thread is terminated', async () => {
        const [one, two] = await connected();
        one.handle.terminate({ kind: 'stopped' });
        await two.waitFor('closed t1');
      });

      test('is closed for both threads when one closes it, and both keep running', async () => {
        const [one, two] = await connected();
        one.send('hangUp', 't2');
        await two.waitFor('closed t1');
        two.send('to', 't1', 'late');
        for (const each of [one, two]) each.send('echo', 'alive');
        await one.waitFor('echo alive');
        await two.waitFor('echo alive');
        expect(one.output.some((line) => line.startsWith('from'))).toBe(false);
      });

      test('is separate for each pair of threads', async () => {
        const all = ['t1', 't2', 't3'].map((thread) => [thread, start(thread)] as const);
        for (const [at, [a, left]] of all.entries()) {
          for (const [b, right] of all.slice(at + 1)) {
            const [one, other] = fixture.threads.channel();
            left.handle.connect(b, one);
            right.handle.connect(a, other);
          }
        }
        for (const [a, sender] of all)
          for (const [b, receiver] of all)
            if (a !== b) {
              await sender.waitFor(`met ${b}`);
              sender.send('to', b, `hello-from-${a}`);
              await receiver.waitFor(`from ${a} hello-from-${a}`);
            }
      });
    });
  });
}
