/** Calls of one skill share a host process, which the test fakes in virtual time. */
import { describe, expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { type Json, skeinError, type TenantId } from '../../../contracts/index.ts';
import { HostProcess } from '../../../sandbox/hosts/host-process.ts';
import { RunQueue } from '../../../sandbox/run/run-queue.ts';
import { SPARE_IDLE_MS, SPARE_RETRY_MS } from '../../../sandbox/run/spare-host.ts';
import { type AttackOptions, runRequest } from '../../support/sandbox.ts';
import { type FakeHost, fakeProcesses } from '../../support/sandbox-fakes.ts';

const GRANTS = { kv: true, log: true };
const KILLED = { exitCode: null, signal: 'SIGKILL' };

function world() {
  const leases = { areRefused: false };
  const time = simulatedTime();
  const { clock, timers } = time;
  const { processes, hosts } = fakeProcesses();
  const queue = new RunQueue({
    ports: time,
    onClose: () => undefined,
    lease: async () => {
      if (leases.areRefused) throw new Error('no more processes');
      const spec = { file: 'node', args: [], env: {} };
      const options = { processes, clock, timers, spec, memoryClassMiB: 64, startMs: 1_000 };
      const host = new HostProcess(options);
      await host.ready;
      return { ok: true, value: host.lease('mallory' as TenantId) };
    },
  });
  /** Resolvers for pending key-value reads, by key. The test decides when each is answered. */
  const asked = new Map<string, (value: Json) => void>();
  const lines: string[] = [];
  const run = (input: string, options: AttackOptions = {}) => {
    const kv = {
      get: (_space: string, key: string) =>
        new Promise<{ ok: true; value: Json }>((resolve) => {
          if (asked.has(key)) throw new Error(`${key} was asked for twice`);
          asked.set(key, (value) => resolve({ ok: true, value: { value, version: 1 } } as never));
        }),
    };
    const log = ({ message }: { readonly message: string }) => lines.push(message);
    const effects = { kv, log } as unknown as NonNullable<AttackOptions['effects']>;
    return queue.run(runRequest('source', { input, effects, grants: GRANTS, ...options }));
  };
  const { skill } = runRequest('source');
  const offer = (input: Json, changes = {}) => {
    const effects = { log: ({ message }) => lines.push(message) };
    return queue.offer({ ...runRequest('source', { input, effects }), skill, ...changes });
  };
  const host = (index = 0): FakeHost => {
    const played = hosts[index];
    if (!played) throw new Error(`host ${index} was not started`);
    return played;
  };
  /** Lists the runs sent to a host, as `number:input`. */
  const runsOf = (index = 0) =>
    host(index)
      .received.filter(({ kind }) => kind === 'run')
      .map(({ run: number, input }) => `${number}:${input}`);
  const say = async (frame: object, index = 0) => {
    host(index).say(frame);
    await time.settle();
  };
  return { time, queue, run, offer, hosts, host, runsOf, say, asked, lines, leases };
}

const call = (run: number, seq: number, key: string) =>
  ({ kind: 'call', run, seq, name: 'kv.get', args: [key] }) as const;
const waits = (run: number, answered = 0) => ({ kind: 'waits', run, answered });
const done = (run: number, value: Json) => ({
  kind: 'done',
  run,
  cpuMs: 1,
  heapBytes: 1,
  limitTouched: false,
  ending: { kind: 'value', value },
});

describe('calls that share a host', () => {
  it('take turns: a waiting call is suspended and resumes when its answer arrives', async () => {
    const { time, run, runsOf, say, asked, host } = world();
    const [one, two] = [run('one'), run('two')];
    await time.settle();
    expect(runsOf()).toEqual(['1:one']);
    await say(call(1, 1, 'a'));
    expect(runsOf()).toEqual(['1:one']);
    await say(waits(1));
    expect(runsOf()).toEqual(['1:one', '2:two']);
    asked.get('a')?.('A');
    await time.settle();
    expect(runsOf()).toHaveLength(2);
    await say(done(2, 'two is over'));
    expect(await two).toMatchObject({ result: { value: 'two is over' } });
    expect(runsOf()).toEqual(['1:one', '2:two', '3:one']);
    // The call is re-executed and receives its recorded answer.
    await say(call(3, 1, 'a'));
    expect(host().received.at(-1)).toMatchObject({ kind: 'answer', run: 3, seq: 1, value: 'A' });
    await say(done(3, 'one is over'));
    const { result, usage, tape } = await one;
    expect(result).toEqual({ ok: true, value: 'one is over' });
    expect(usage.hostCalls).toBe(1);
    expect(tape.effects).toHaveLength(1);
  });

  it('keep the host while no other call needs it', async () => {
    const { time, run, runsOf, say, asked, host } = world();
    const one = run('one');
    await time.settle();
    await say(call(1, 1, 'a'));
    await say(waits(1));
    asked.get('a')?.('A');
    await time.settle();
    expect(host().received.at(-1)).toMatchObject({ kind: 'answer', run: 1, seq: 1 });
    await say(done(1, null));
    expect((await one).result.ok).toBe(true);
    expect(runsOf()).toEqual(['1:one']);
  });

  it('receive answers that arrived during suspension in their original order', async () => {
    const { time, run, say, asked, host } = world();
    void run('one');
    void run('two');
    await time.settle();
    for (const [seq, key] of ['a', 'b', 'c'].entries()) await say(call(1, seq + 1, key));
    asked.get('b')?.('B');
    await time.settle();
    await say(waits(1, 1));
    asked.get('c')?.('C');
    asked.get('a')?.('A');
    await say(done(2, null));
    const before = host().received.length;
    for (const [seq, key] of ['a', 'b', 'c'].entries()) await say(call(3, seq + 1, key));
    expect(
      host()
        .received.slice(before)
        .map(({ value }) => value),
    ).toEqual(['B', 'C', 'A']);
  });

  it('are not suspended by a wait notice that an answer has overtaken', async () => {
    const { time, run, runsOf, say, asked } = world();
    void run('one');
    void run('two');
    await time.settle();
    await say(call(1, 1, 'a'));
    asked.get('a')?.('A');
    await time.settle();
    await say(waits(1, 0));
    expect(runsOf()).toEqual(['1:one']);
  });

  it('write each log line once', async () => {
    const { time, run, say, asked, lines } = world();
    void run('one');
    void run('two');
    await time.settle();
    const line = (number: number, message: string) =>
      say({ kind: 'log', run: number, level: 'info', message });
    await line(1, 'begins');
    await say(call(1, 1, 'a'));
    await say(waits(1));
    asked.get('a')?.('A');
    await say(done(2, null));
    await line(3, 'begins');
    await say(call(3, 1, 'a'));
    await line(3, 'ends');
    expect(lines).toEqual(['begins', 'ends']);
  });

  it('fail at the wall-clock limit even while suspended', async () => {
    const { time, run, say, hosts } = world();
    const one = run('one', { resources: { wallMs: 2_000 } });
    const two = run('two');
    await time.settle();
    await say(call(1, 1, 'a'));
    await say(waits(1));
    await say(done(2, null));
    await two;
    await time.advance(1_999);
    expect(hosts[0]?.killed()).toBe(false);
    await time.advance(1);
    expect(await one).toMatchObject({
      result: { error: { code: 'SKILL_WALL_EXCEEDED' } },
      limitTouched: true,
    });
    expect((await one).exit).toBeUndefined();
    expect(hosts[0]?.killed()).toBe(false);
  });
});

describe('when a host is killed externally', () => {
  it('its call resumes in another host and repeats no host call', async () => {
    const { time, run, say, host, runsOf, asked } = world();
    const one = run('one');
    await time.settle();
    await say(call(1, 1, 'a'));
    asked.get('a')?.('A');
    await time.settle();
    host().exit(KILLED);
    await time.settle();
    expect(runsOf(1)).toEqual(['1:one']);
    await say(call(1, 1, 'a'), 1);
    expect(host(1).received.at(-1)).toMatchObject({ kind: 'answer', seq: 1, value: 'A' });
    await say(done(1, 'over'), 1);
    expect((await one).result).toEqual({ ok: true, value: 'over' });
  });

  it('its call fails after repeated kills without progress', async () => {
    const { time, run, host, hosts } = world();
    const one = run('one');
    for (let index = 0; index < 4; index++) {
      await time.settle();
      host(index).exit(KILLED);
    }
    expect(await one).toMatchObject({ result: { error: { code: 'SANDBOX_DIED' } } });
    expect(hosts).toHaveLength(4);
  });

  it('its call survives any number of kills while it makes progress', async () => {
    const { time, run, say, host, asked } = world();
    const one = run('one');
    for (let index = 0; index < 8; index++) {
      await time.settle();
      for (let seq = 1; seq <= index + 1; seq++) await say(call(1, seq, `key ${seq}`), index);
      asked.get(`key ${index + 1}`)?.(index);
      await time.settle();
      host(index).exit(KILLED);
    }
    await time.settle();
    await say(done(1, 'over'), 8);
    expect((await one).result).toEqual({ ok: true, value: 'over' });
  });

  it('its call fails if the re-execution diverges', async () => {
    const { time, run, say, host } = world();
    const one = run('one');
    await time.settle();
    await say(call(1, 1, 'a'));
    host().exit(KILLED);
    await time.settle();
    await say(call(1, 1, 'b'), 1);
    expect(await one).toMatchObject({ result: { error: { code: 'SANDBOX_DIED' } } });
  });
});

describe('suspended calls', () => {
  async function withOneSuspended() {
    const made = world();
    const one = made.run('one', { manifest: { name: 'patient' } });
    const two = made.run('two');
    await made.time.settle();
    await made.say(call(1, 1, 'a'));
    await made.say(waits(1));
    return { ...made, one, two };
  }

  it('are listed with what they are waiting for', async () => {
    const { queue } = await withOneSuspended();
    expect(queue.underWay()).toMatchObject([{ skill: 'patient', waitsFor: 'kv.get a' }]);
  });

  it('are ended by the kill switch', async () => {
    const { queue, one } = await withOneSuspended();
    const error = skeinError('HALTED', {
      order: 'o',
      scope: 'skill patient',
      reason: 'a drill',
      by: 'an operator',
      atMs: 0,
    });
    expect(queue.halt(({ skill }) => (skill === 'patient' ? error : undefined))).toEqual({
      runs: 1,
      hostCalls: 1,
    });
    expect(await one).toMatchObject({ result: { error: { code: 'HALTED' } } });
    expect(queue.underWay()).toEqual([]);
  });

  it('fail when their queue closes', async () => {
    const { queue, one, two, run } = await withOneSuspended();
    queue.close();
    const late = run('late');
    for (const each of [one, two, late])
      expect(await each).toMatchObject({ result: { error: { code: 'SANDBOX_DIED' } } });
  });
});

describe('offered calls', () => {
  const results = (...values: Json[]) => values.map((value) => ({ value, logs: [] }));
  const valuesOf = async (reports) =>
    (await Promise.all(reports)).map((report) => report?.result.value ?? report?.result.error.code);

  it('go to the host 16 at a time, and alone if their input is large or their limits differ', async () => {
    const { time, offer, runsOf, say } = world();
    const large = 'x'.repeat(20_000);
    const { resources } = runRequest('source', { resources: { memoryMiB: 32 } });
    const numbers = Array.from({ length: 18 }, (_, at) => at);
    const reports = [offer(large), offer('other', { resources }), ...numbers.map((n) => offer(n))];
    await time.settle();
    await say(done(1, 'large'));
    await say(done(2, 'other'));
    await say(done(3, results(...numbers.slice(0, 16))));
    await say(done(4, results(16, 17)));
    expect(runsOf()).toEqual([`1:${large}`, '2:other', `3:${numbers.slice(0, 16)}`, '4:16,17']);
    expect(await valuesOf(reports)).toEqual(['large', 'other', ...numbers]);
  });

  it('are declined after 50 ms behind a call that computes', async () => {
    const { time, run, offer, say } = world();
    const slow = run('slow');
    await time.settle();
    let isDeclined = false;
    void offer('short').then((report) => {
      isDeclined = report === undefined;
    });
    await time.advance(49);
    expect(isDeclined).toBe(false);
    await time.advance(1);
    expect(isDeclined).toBe(true);
    await say(done(1, 'over'));
    expect(await valuesOf([slow])).toEqual(['over']);
  });

  it('each pass the policy', async () => {
    const { time, offer, runsOf, say } = world();
    const reports = [offer('a'), offer('b', { policy: undefined }), offer('c')];
    await time.settle();
    expect(runsOf()).toEqual(['1:a,c']);
    await say(done(1, results('A', 'C')));
    expect(await valuesOf(reports)).toEqual(['A', 'POLICY_DENIED', 'C']);
  });

  it('end at their own deadline, which spares the rest of the batch', async () => {
    const { time, offer, say, lines } = world();
    const reports = [offer('a', { timeLeftMs: 5 }), offer('b')];
    await time.advance(5);
    const logs = [{ level: 'info', message: 'too late' }];
    await say(done(1, [{ value: 'A', logs }, ...results('B')]));
    expect(await valuesOf(reports)).toEqual(['RUN_CANCELLED', 'B']);
    expect(lines).toEqual([]);
  });

  it.each([
    ['a host call', call(1, 1, 'key')],
    ['the end of another run', done(2, results('A', 'B'))],
    ['more results than calls', done(1, results('A', 'B', 'C'))],
    ['a result without its log lines', done(1, [{ value: 'A' }])],
    ['no list', done(1, 'A')],
    [
      'more log output than allowed',
      done(1, [{ value: 'A', logs: [{ level: 'info', message: 'x'.repeat(1_000_000) }] }]),
    ],
  ])('are declined, and their host is replaced, if it sends %s', async (_name, frame) => {
    const { time, offer, say, hosts, asked } = world();
    const reports = [offer('a'), offer('b')];
    await time.settle();
    await say(frame);
    expect(await Promise.all(reports)).toEqual([undefined, undefined]);
    void offer('c');
    await time.settle();
    expect([hosts.length, asked.size]).toEqual([2, 0]);
  });

  it('are declined if their host stays silent', async () => {
    const { time, offer } = world();
    const reports = [offer('a'), offer('b')];
    await time.advance(5_000);
    expect(await Promise.all(reports)).toEqual([undefined, undefined]);
  });
});

describe('a resident turn', () => {
  const manifest = { actor: { resident: true, messages: { go: { input: true } } } };
  const turnOf = (input: string) => ({
    ...runRequest('source', { input, manifest }),
    entry: { kind: 'actor', message: 'go' } as const,
  });
  const sleeps = { kind: 'call', run: 1, seq: 1, name: 'timer.wait', args: [29_000] };

  it('holds its host, and the others get a spare one as soon as possible and until it is idle', async () => {
    const { time, queue, hosts, runsOf, say, leases } = world();
    const [one, two] = [queue.run(turnOf('one')), queue.run(turnOf('two'))];
    await time.settle();
    leases.areRefused = true;
    await say(sleeps);
    await say(waits(1));
    leases.areRefused = false;
    expect(hosts).toHaveLength(1);
    await time.advance(SPARE_RETRY_MS);
    expect([runsOf(0), runsOf(1)]).toEqual([['1:one'], ['1:two']]);
    await say(done(1, 2), 1);
    await time.advance(2 * SPARE_IDLE_MS);
    await say(done(1, 1));
    expect([(await one).result.ok, (await two).result.ok]).toEqual([true, true]);
    expect(hosts.map((each) => each.killed())).toEqual([false, true]);
  });

  it('does not get an offered call declined that runs in the spare host', async () => {
    const { time, queue, offer, runsOf, say } = world();
    void queue.run(turnOf('one'));
    await time.settle();
    const offered = offer('two');
    await say(sleeps);
    await say(waits(1));
    await time.advance(100);
    expect(runsOf(1)).toEqual(['1:two']);
    await say(done(1, 2), 1);
    expect(await offered).toMatchObject({ result: { value: 2 } });
  });

  it('restarts once, with the rest of its CPU time', async () => {
    const { time, queue, host, say } = world();
    const turn = turnOf('one');
    const report = queue.run(turn);
    await time.settle();
    const restart = { kind: 'restart', run: 1, cpuMs: 100 };
    await say(restart);
    const { resident, holdsHost, resources } = host().received.at(-1);
    const cpuMs = turn.resources.cpuMs - 100;
    expect([resident, holdsHost, resources.cpuMs]).toEqual([undefined, undefined, cpuMs]);
    await say(restart);
    expect((await report).exit).toMatchObject({ kind: 'protocol' });
  });
});
