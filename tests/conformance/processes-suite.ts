/**
 * The contract of every `Processes` implementation. The child programs are in `process-main.ts`.
 */
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { ProcessExit, ProcessHandle } from '../../contracts/index.ts';
import type { TimeDriver } from './time-driver.ts';

export interface ProcessOptions {
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
}

export interface ProcessesFixture {
  readonly driver: TimeDriver;
  /** Starts a process that runs the named program. */
  readonly start: (main: string, options?: ProcessOptions) => ProcessHandle;
  /** Starts an executable that does not exist. */
  readonly startMissing: () => ProcessHandle;
}

export interface ProcessesImplementation {
  readonly name: string;
  /** An existing directory other than the suite's working directory. */
  readonly folder: string;
  readonly open: () => ProcessesFixture;
}

interface Watched {
  readonly handle: ProcessHandle;
  readonly events: string[];
  readonly exits: ProcessExit[];
  readonly bytes: () => Buffer;
  readonly stderr: () => string;
}

export function processesSuite({ name, folder, open }: ProcessesImplementation): void {
  describe(`processes: ${name}`, () => {
    let fixture: ProcessesFixture;
    let running: ProcessHandle[] = [];
    beforeEach(() => {
      fixture = open();
    });
    afterEach(() => {
      for (const handle of running) handle.kill();
      running = [];
    });

    const watch = (handle: ProcessHandle): Watched => {
      running.push(handle);
      const [data, stderrChunks]: Uint8Array[][] = [[], []];
      const events: string[] = [];
      const exits: ProcessExit[] = [];
      handle.onData((bytes) => {
        data?.push(Uint8Array.from(bytes));
        events.push('data');
      });
      handle.onStderr((bytes) => stderrChunks?.push(Uint8Array.from(bytes)));
      handle.onExit((exit) => {
        exits.push(exit);
        events.push('exit');
      });
      return {
        handle,
        events,
        exits,
        bytes: () => Buffer.concat(data ?? []),
        stderr: () => Buffer.concat(stderrChunks ?? []).toString(),
      };
    };
    const start = (main: string, options?: ProcessOptions) => watch(fixture.start(main, options));
    const has = (child: Watched, count: number) =>
      fixture.driver.until(`${count} bytes have arrived`, () => child.bytes().byteLength >= count);
    const ended = (child: Watched) =>
      fixture.driver.until('the process has exited', () => child.exits.length > 0);
    const waitBriefly = () => fixture.driver.pass(20);

    test('runs a program and reports its PID', async () => {
      const [one, two] = [start('deaf'), start('deaf')];
      await has(one, 1);
      await has(two, 1);
      expect(one.handle.pid).toBeGreaterThan(0);
      expect(two.handle.pid).not.toBe(one.handle.pid);
    });

    test('delivers bytes intact and in order in both directions', async () => {
      const child = start('echo');
      const sent = Buffer.from(Uint8Array.from({ length: 400_000 }, (_, at) => at % 251));
      for (let at = 0; at < sent.byteLength; at += 9_001)
        expect(child.handle.write(sent.subarray(at, at + 9_001))).toBe(true);
      await has(child, sent.byteLength);
      expect(Buffer.compare(child.bytes(), sent)).toBe(0);
      expect(child.exits).toEqual([]);
    });

    test('passes the arguments, the working directory and only the given environment', async () => {
      const args = ['one', 'two words', '$HOME', '"quoted"'];
      const child = start('report', { args, env: { SAID: 'yes' }, cwd: folder });
      let report: { args?: string[]; env?: Record<string, string>; cwd?: string } = {};
      await fixture.driver.until('the process reports', () => {
        try {
          report = JSON.parse(child.bytes().toString());
          return true;
        } catch {
          return false;
        }
      });
      expect(report).toEqual({ args, env: { SAID: 'yes' }, cwd: folder });
    });

    test('delivers stderr separately from the data pipe', async () => {
      const child = start('complain');
      await ended(child);
      expect([child.stderr(), child.bytes().byteLength]).toEqual(['it is broken\n', 0]);
    });

    test.each([0, 1, 7, 255])('reports exit code %i once', async (exitCode) => {
      const child = start('exitWith');
      child.handle.write(Uint8Array.of(exitCode));
      await ended(child);
      await waitBriefly();
      expect(child.exits).toEqual([{ exitCode, signal: null }]);
    });

    test('reports the exit after the last data', async () => {
      const child = start('shout');
      await ended(child);
      expect(child.bytes().byteLength).toBe(1_000_000);
      expect(child.events.at(-1)).toBe('exit');
      expect(child.exits).toEqual([{ exitCode: 3, signal: null }]);
    });

    test('reports the exit to every listener, including those added later', async () => {
      const child = start('exitWith');
      const others: ProcessExit[] = [];
      child.handle.onExit((exit) => others.push(exit));
      child.handle.write(Uint8Array.of(5));
      await ended(child);
      child.handle.onExit((exit) => others.push(exit));
      await fixture.driver.until('all listeners are notified', () => others.length === 2);
      expect(others).toEqual([...child.exits, ...child.exits]);
    });

    test('returns false without throwing for a write to an exited process', async () => {
      const child = start('exitWith');
      child.handle.write(Uint8Array.of(0));
      await ended(child);
      expect(child.handle.write(Uint8Array.of(1))).toBe(false);
      child.handle.kill();
      await waitBriefly();
      expect(child.exits.length).toBe(1);
    });

    test.each(['deaf', 'spin', 'echo'])('kills a process that runs "%s"', async (main) => {
      const child = start(main);
      if (main === 'echo') child.handle.write(Uint8Array.of(1));
      await has(child, 1);
      child.handle.kill();
      child.handle.kill();
      await ended(child);
      expect(child.exits).toEqual([{ exitCode: null, signal: 'SIGKILL' }]);
      expect(child.handle.write(Uint8Array.of(1))).toBe(false);
    });

    test('kills a process that has only just started', async () => {
      const child = start('spin');
      child.handle.kill();
      await ended(child);
      expect(child.exits).toEqual([{ exitCode: null, signal: 'SIGKILL' }]);
    });

    test('counts the bytes that the process has not read', async () => {
      const child = start('deaf');
      await has(child, 1);
      expect(child.handle.backlogBytes()).toBe(0);
      let sent = 0;
      for (let each = 0; each < 8; each++)
        child.handle.write(new Uint8Array(1_000_000), () => sent++);
      await waitBriefly();
      expect(sent).toBeLessThan(8);
      expect(child.handle.backlogBytes()).toBeGreaterThan(1_000_000);
      expect(child.handle.backlogBytes()).toBeLessThanOrEqual(8_000_000);
      child.handle.kill();
      await ended(child);
    });

    test('has no backlog when the process has read everything', async () => {
      const child = start('echo');
      let sentBytes = 0;
      child.handle.write(new Uint8Array(500_000), () => {
        sentBytes += 500_000;
      });
      expect(sentBytes).toBe(0);
      await has(child, 500_000);
      expect(sentBytes).toBe(500_000);
      await fixture.driver.until('the backlog is empty', () => child.handle.backlogBytes() === 0);
    });

    test('has no PID and exits immediately if the executable does not exist', async () => {
      const child = watch(fixture.startMissing());
      expect(child.handle.pid).toBeUndefined();
      await ended(child);
      await waitBriefly();
      expect(child.exits).toEqual([{ exitCode: null, signal: null }]);
      expect(child.handle.write(Uint8Array.of(1))).toBe(false);
      child.handle.kill();
      expect(child.bytes().byteLength).toBe(0);
    });

    test('kills one process without affecting the others', async () => {
      const [one, two] = [start('echo'), start('echo')];
      one.handle.kill();
      await ended(one);
      two.handle.write(Uint8Array.of(9));
      await has(two, 1);
      expect(two.exits).toEqual([]);
    });
  });
}
