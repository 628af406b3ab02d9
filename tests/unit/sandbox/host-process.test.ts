/**
 * A fake host process lies, floods, stalls or dies in virtual time. The node ends it with a typed
 * exit each time.
 */

import { describe, expect, test } from 'vitest';
import { type SimulatedTime, simulatedTime } from '../../../chaos/environment/index.ts';
import {
  failure,
  type ProcessHandle,
  type Result,
  type TenantId,
} from '../../../contracts/index.ts';
import { HostProcess } from '../../../sandbox/hosts/host-process.ts';
import type { RunReport } from '../../../sandbox/index.ts';
import { encodeFrame } from '../../../sandbox/protocol/frame-codec.ts';
import { type AttackOptions, runRequest } from '../../support/sandbox.ts';
import { fakeProcesses, READY } from '../../support/sandbox-fakes.ts';

async function startRun(options: AttackOptions = {}, machine: Partial<ProcessHandle> = {}) {
  const time: SimulatedTime = simulatedTime();
  const { processes, hosts } = fakeProcesses();
  const { clock, timers } = time;
  const spec = { file: 'node', args: [], env: {} };
  const host = new HostProcess({
    processes: { start: (wanted) => ({ ...processes.start(wanted), ...machine }) },
    clock,
    timers,
    spec,
    memoryClassMiB: 64,
    startMs: 1_000,
  });
  expect((await host.ready).ok).toBe(true);
  const lease = host.lease('mallory' as TenantId);
  const report: Promise<RunReport> = lease.run(runRequest('source', options));
  const [played] = hosts;
  if (!played) throw new Error('no process was started');
  await time.settle();
  return { time, played, lease, report, host };
}

const done = (part: object = {}) => ({
  kind: 'done',
  run: 1,
  cpuMs: 1,
  heapBytes: 1,
  limitTouched: false,
  ending: { kind: 'value', value: 1 },
  ...part,
});
const call = (seq: number, part: object = {}) => ({
  kind: 'call',
  run: 1,
  seq,
  name: 'kv.get',
  args: ['k'],
  ...part,
});

describe('a host', () => {
  test('that responds correctly yields the result', async () => {
    const { played, report } = await startRun();
    expect(played.received).toMatchObject([
      { kind: 'module', source: 'source' },
      { kind: 'run', input: { i: 4 } },
    ]);
    played.say(done());
    expect(await report).toMatchObject({ result: { ok: true, value: 1 }, usage: { cpuMs: 1 } });
    expect(played.killed()).toBe(false);
  });

  test('is timed from when its call was written, and must read the call in time', async () => {
    const { time, played, report, lease } = await startRun();
    played.say(done());
    await report;
    const unread: (() => void)[] = [];
    played.reads = (sent) => unread.push(sent);
    const resources = { cpuMs: 100, inputBytes: 1_024, outputBytes: 1_024 };
    const long = lease.run(runRequest('long', { resources }));
    await time.advance(900);
    expect(played.killed()).toBe(false);
    for (const sent of unread) sent();
    await time.advance(199);
    expect(played.killed()).toBe(false);
    played.say(done({ run: 2 }));
    expect((await long).result.ok).toBe(true);
    const deaf = lease.run(runRequest('another'));
    await time.advance(1_001);
    expect(await deaf).toMatchObject({ exit: { reason: 'a call that the host did not read' } });
  });

  test('receives a module once for repeated runs', async () => {
    const { played, report, lease, time } = await startRun();
    played.say(done());
    await report;
    for (const [run, source] of [
      [2, 'source'],
      [3, 'another'],
    ] as const) {
      const again = lease.run(runRequest(source));
      await time.settle();
      played.say(done({ run }));
      expect((await again).result.ok).toBe(true);
    }
    const kinds = played.received.map((frame) => Object(frame).kind);
    expect(kinds).toEqual(['module', 'run', 'run', 'module', 'run']);
  });

  test.each<[string, unknown]>([
    ['sends done for another run', done({ run: 2 })],
    ['adds a key', done({ tenant: 'victim' })],
    ['adds a key to its ending', done({ ending: { kind: 'value', value: 1, more: 1 } })],
    ['sends an unknown frame kind', { kind: 'exec', run: 1 }],
    ['reports negative time', done({ cpuMs: -1 })],
    ['sends ready twice', READY],
    ['makes an unknown call', call(1, { name: 'process.exit' })],
    ['calls out of order', call(2)],
    [
      'invents an error code',
      done({ ending: { kind: 'call-refused', code: 'INTERNAL', capability: 'kv', reason: '' } }),
    ],
    [
      'sends a key that sets a prototype',
      done({ ending: JSON.parse('{"kind":"value","value":{"__proto__":{}}}') }),
    ],
    ['sends a lone surrogate', done({ ending: { kind: 'value', value: { a: ['\ud800'] } } })],
    [
      'sends nesting over the depth limit',
      done({ ending: { kind: 'value', value: JSON.parse('['.repeat(80) + ']'.repeat(80)) } }),
    ],
    [
      'sends a long message',
      done({ ending: { kind: 'threw', name: 'E', message: 'x'.repeat(5_000) } }),
    ],
  ])('that %s is killed for a protocol violation', async (_, frame) => {
    const { played, report, lease } = await startRun();
    played.say(frame);
    expect(await report).toMatchObject({
      result: { ok: false, error: { code: 'SANDBOX_DIED' } },
      exit: { kind: 'protocol' },
    });
    expect(played.killed()).toBe(true);
    expect(lease.isAlive()).toBe(false);
  });

  test.each<[string, Uint8Array]>([
    ['invalid JSON', encodeFrame('{"kind":')],
    ['invalid UTF-8', Buffer.from([0, 0, 0, 3, 0x22, 0xff, 0x22])],
    ['a frame of four gigabytes', Buffer.from([0xff, 0xff, 0xff, 0xff])],
    ['an empty frame', Buffer.from([0, 0, 0, 0])],
  ])('that sends %s is killed', async (_, bytes) => {
    const { played, report } = await startRun();
    played.sayBytes(bytes);
    expect((await report).exit).toMatchObject({ kind: 'protocol' });
  });

  test('has no call served until beforeCalls succeeds, and none if it fails', async () => {
    const asked: string[] = [];
    const get = async () => {
      asked.push('served');
      return { ok: true, value: { value: 1, revision: 1 } };
    };
    const { promise, resolve } = Promise.withResolvers<Result<null>>();
    const beforeCalls = () => {
      asked.push('announced');
      return promise;
    };
    const { played, time } = await startRun({
      grants: { kv: true },
      effects: { kv: { get } as never },
      beforeCalls,
    });
    played.say(call(1));
    played.say(call(2));
    await time.settle();
    expect(asked).toEqual(['announced']);
    resolve(failure('RUN_CANCELLED', { reason: 'it is over' }));
    await time.settle();
    expect(asked).toEqual(['announced']);
    expect(played.received[2]).toMatchObject({ kind: 'answer', seq: 1 });
    expect(JSON.stringify(played.received[2])).toContain('RUN_CANCELLED');
  });

  test('that exceeds the limit on calls in flight is killed', async () => {
    const { played, report } = await startRun({
      grants: { kv: true },
      resources: { hostCallsInFlight: 3 },
      effects: { kv: { get: () => new Promise(() => {}) } as never },
    });
    for (let seq = 1; seq <= 4; seq++) played.say(call(seq));
    expect((await report).exit).toEqual({
      kind: 'protocol',
      reason: 'more calls in flight than allowed',
    });
  });

  test('that makes more calls than its contract allows is killed, however slowly', async () => {
    const get = async () => ({ ok: true, value: { value: 1, revision: 1 } });
    const { played, report, time } = await startRun({
      grants: { kv: true },
      resources: { hostCalls: 3, cpuMs: 60_000 },
      effects: { kv: { get } as never },
    });
    for (let seq = 1; seq <= 4; seq++) {
      expect(played.killed()).toBe(false);
      played.say(call(seq));
      await time.advance(1_000);
    }
    expect((await report).exit).toEqual({
      kind: 'protocol',
      reason: 'more calls than the contract allows',
    });
  });

  test('that exceeds the call rate limit is killed', async () => {
    const get = async () => ({ ok: true, value: { value: 1, revision: 1 } });
    const { played, report, time } = await startRun({
      grants: { kv: true },
      resources: { hostCallsPerSecond: 10, cpuMs: 60_000 },
      effects: { kv: { get } as never },
    });
    let seq = 0;
    const sayCalls = async (count: number): Promise<void> => {
      for (let each = 0; each < count; each++) played.say(call(++seq));
      await time.settle();
    };
    // The allowance is a full bucket, a refill by the first answer, and one call for rounding.
    await sayCalls(21);
    await time.advance(2_000);
    await sayCalls(20);
    expect(played.killed()).toBe(false);
    await sayCalls(1);
    expect((await report).exit).toEqual({
      kind: 'protocol',
      reason: 'more calls per second than allowed',
    });
  });

  test('that floods the log is killed', async () => {
    const { played, report } = await startRun({ resources: { logBytes: 1_000 } });
    for (let line = 0; line < 100; line++) {
      played.say({ kind: 'log', run: 1, level: 'info', message: 'x'.repeat(100) });
    }
    expect((await report).exit).toMatchObject({ kind: 'protocol' });
  });

  test('that makes a call after done is killed, and the call is not served', async () => {
    let served = 0;
    const { played, report, host } = await startRun({
      grants: { kv: true },
      effects: {
        kv: { get: async () => ({ ok: served++ >= 0, value: undefined }) } as never,
      },
    });
    const frames = [done(), call(1)].map((frame) => encodeFrame(JSON.stringify(frame)));
    played.sayBytes(Buffer.concat(frames));
    expect((await report).result).toEqual({ ok: true, value: 1 });
    expect((await host.gone).kind).toBe('protocol');
    expect(served).toBe(0);
  });

  test('that floods stderr is killed', async () => {
    const { played, report } = await startRun();
    for (let chunk = 0; chunk < 20; chunk++) played.sayStderr('x'.repeat(64 * 1024));
    expect((await report).exit).toMatchObject({ kind: 'protocol' });
  });

  test('cannot crash the node through a listener that throws', async () => {
    const { played, report } = await startRun({
      effects: {
        log: () => {
          throw new Error('the log is full');
        },
      },
    });
    played.say({ kind: 'log', run: 1, level: 'info', message: 'x' });
    played.say(done());
    expect((await report).result.ok).toBe(true);
  });

  test('that sends a frame while idle is killed', async () => {
    const { played, report, host } = await startRun();
    played.say(done());
    await report;
    played.say(done());
    expect(await host.gone).toMatchObject({ kind: 'protocol' });
  });

  test('that stays silent is killed shortly after its CPU time could have run out', async () => {
    const resources = { cpuMs: 400, inputBytes: 1_024, outputBytes: 1_024 };
    const { time, played, report } = await startRun({ resources });
    await time.advance(1_499);
    expect(played.killed()).toBe(false);
    await time.advance(2);
    expect(await report).toMatchObject({
      result: { error: { code: 'SKILL_WALL_EXCEEDED' } },
      exit: { kind: 'wall' },
      limitTouched: true,
    });
  });

  test('that reports a limit is killed, and the call fails with it', async () => {
    const { played, report } = await startRun();
    played.say(done({ cpuMs: 250.4, ending: { kind: 'limit', limit: 'cpu' } }));
    expect(await report).toMatchObject({
      result: { error: { code: 'SKILL_CPU_EXCEEDED' } },
      exit: { kind: 'cpu' },
    });
    expect(played.killed()).toBe(true);
  });

  test.each([
    [
      'out of memory',
      '# Fatal process out of memory: Zone',
      'SIGTRAP',
      'heap',
      'SKILL_HEAP_EXCEEDED',
    ],
    [
      'out of memory with only the GC list on stderr',
      "\n<--- Last few GCs --->\n\nnode: Assertion `environment != nullptr' failed.",
      'SIGABRT',
      'heap',
      'SKILL_HEAP_EXCEEDED',
    ],
    [
      'by an abort',
      '# Fatal error in , line 0\n\u001b[2Jx',
      'SIGABRT',
      'native-abort',
      'SANDBOX_DIED',
    ],
    ['by an external signal', '', 'SIGKILL', 'killed', 'SANDBOX_DIED'],
  ])(
    'that dies %s is classified from its stderr and signal',
    async (_, words, signal, kind, code) => {
      const { played, report, host } = await startRun();
      played.sayStderr(words);
      played.exit({ exitCode: null, signal });
      expect(await report).toMatchObject({ result: { error: { code } }, exit: { kind } });
      expect((await host.gone).kind).toBe(kind);
    },
  );

  test('that is disposed of fails its run and reports its exit once', async () => {
    const { report, lease } = await startRun();
    const exits: unknown[] = [];
    lease.onExit((exit) => exits.push(exit));
    lease.dispose();
    lease.dispose();
    expect((await report).exit).toEqual({ kind: 'killed', signal: 'SIGKILL' });
    await Promise.resolve();
    expect(exits).toEqual([{ kind: 'killed', signal: 'SIGKILL' }]);
  });

  test('is sent no answer that arrives after the run has settled', async () => {
    const late = Promise.withResolvers<never>();
    const { played, report, time } = await startRun({
      grants: { kv: true },
      effects: { kv: { get: () => late.promise } as never },
    });
    played.say(call(1));
    played.say(done());
    late.resolve({ ok: true, value: undefined } as never);
    await time.settle();
    expect((await report).tape.effects).toEqual([{ seq: 1, name: 'kv.get', args: ['k'] }]);
    expect(played.received.filter(({ kind }) => kind === 'answer')).toEqual([]);
  });

  test('runs one call at a time, and only for its tenant', async () => {
    const { lease, played, report } = await startRun();
    expect((await lease.run(runRequest('x'))).result).toMatchObject({
      error: { code: 'SANDBOX_UNAVAILABLE' },
    });
    played.say(done());
    await report;
    const stranger = await lease.run(runRequest('x', { tenant: 'victim' }));
    expect(stranger.result).toMatchObject({ error: { code: 'SANDBOX_UNAVAILABLE' } });
    expect(played.received).toHaveLength(2);
  });

  test('is deprioritized after using much CPU, but not after waiting for it', async () => {
    const times = { ranMs: 50_000, delayedMs: 0, isStopped: false };
    const yielded: number[] = [];
    const { time, played, report, lease } = await startRun(
      { resources: { cpuMs: 60_000 } },
      { processorTimes: () => ({ ...times }), yieldProcessor: (nice) => void yielded.push(nice) },
    );
    const compute = async (seconds: number, { shareRatio }: { shareRatio: number }) => {
      for (let second = 0; second < seconds; second++) {
        times.ranMs += 1_000 * shareRatio;
        await time.advance(1_000);
      }
    };
    await compute(4, { shareRatio: 0.01 });
    expect(yielded).toEqual([]);
    await compute(10, { shareRatio: 0.01 });
    expect(yielded).toEqual([5]);
    await compute(2, { shareRatio: 0.1 });
    expect(yielded).toEqual([5, 10]);
    played.say(done());
    await report;
    void lease.run(runRequest('source'));
    expect(yielded).toEqual([5, 10, 0]);
  });

  test('that never becomes ready is killed', async () => {
    const time = simulatedTime();
    const { processes, hosts } = fakeProcesses([]);
    const spec = { file: 'node', args: [], env: {} };
    const host = new HostProcess({
      processes,
      clock: time.clock,
      timers: time.timers,
      spec,
      memoryClassMiB: 64,
      startMs: 1_000,
    });
    await time.advance(1_000);
    expect(await host.ready).toMatchObject({ ok: false, error: { code: 'SANDBOX_UNAVAILABLE' } });
    expect(hosts[0]?.killed()).toBe(true);
  });
});
