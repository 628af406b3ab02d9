/** How the clients treat more calls than a node can take, on virtual time. */
import { channel } from 'node:diagnostics_channel';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { CLIENT_LIMITS, RequestQueue } from '../../../api/client/request-queue.ts';
import { connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';

const url = 'http://127.0.0.1:1';
const NEVER = new Promise<never>(() => undefined);

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const times = <T>(length: number, each: (index: number) => T): T[] =>
  Array.from({ length }, (_, index) => each(index));
const problem = (code: string, status: number): Response =>
  Response.json({ code, detail: code, retryable: true }, { status });

/** Returns a function that waits until a server that takes `turnMs` for each request has handled one more. */
function serial(turnMs: number): () => Promise<unknown> {
  let freeAtMs = 0;
  return () => {
    freeAtMs = Math.max(freeAtMs, Date.now()) + turnMs;
    return sleep(freeAtMs - Date.now());
  };
}

/** Stands for a node. `handle` gets the body and the headers of a request, and may return a response. */
function nodeWith(handle: (body, headers) => unknown) {
  const node = { requests: 0, open: 0, mostOpen: 0 };
  vi.stubGlobal('fetch', async (target: string, { body = '{}', headers }) => {
    if (target.endsWith('/caller')) return Response.json({});
    node.requests++;
    node.mostOpen = Math.max(node.mostOpen, ++node.open);
    try {
      const answer = await handle(JSON.parse(body), headers);
      return answer instanceof Response ? answer : Response.json({ reply: 1, id: 'id' });
    } finally {
      node.open--;
    }
  });
  const skein = new SkeinClient({ url, key: 'key' });
  const call = (key: unknown, options?: object) =>
    skein.actor('tally', `${key}`).call.add(null, options);
  return { node, skein, call };
}

/** Runs the clock until all calls have settled, and counts them by their error codes. */
async function outcomes(calls: readonly Promise<unknown>[]) {
  const startMs = Date.now();
  const counts: Record<string, number> = {};
  let lastMs = startMs;
  const count = (name: string): void => {
    counts[name] = (counts[name] ?? 0) + 1;
    lastMs = Date.now();
  };
  let isSettled = false;
  void Promise.all(
    calls.map((each) =>
      each.then(
        () => count('ok'),
        ({ code }) => count(code),
      ),
    ),
  ).then(() => {
    isSettled = true;
  });
  while (!isSettled) await vi.advanceTimersByTimeAsync(100);
  return { counts, tookMs: lastMs - startMs };
}

it('a burst of actor calls outlasts the default timeout, in the time that the calls take in turn', async () => {
  const { node, call } = nodeWith(serial(10));
  const { counts, tookMs } = await outcomes(times(1_500, call));
  expect(counts).toEqual({ ok: 1_500 });
  expect(tookMs).toBe(15_000);
  expect(node.requests).toBe(1_500);
  expect(node.mostOpen).toBeLessThanOrEqual(CLIENT_LIMITS.openInBurst);
  expect(vi.getTimerCount()).toBe(0);
});

it('a busy node gets a small window of requests, whatever their kind', async () => {
  const { node, skein, call } = nodeWith(serial(2));
  const calls = [...times(300, call), ...times(300, () => skein.run({ skill: 'hello' }))];
  expect(await outcomes(calls)).toEqual({ counts: { ok: 600 }, tookMs: 1_200 });
  expect(node.mostOpen).toBeLessThanOrEqual(65);
});

it('a distant node gets more requests at once, while its latency does not grow', async () => {
  const { node, call } = nodeWith(() => sleep(100));
  expect((await outcomes(times(2_000, call))).counts).toEqual({ ok: 2_000 });
  expect(node.mostOpen).toBe(CLIENT_LIMITS.openInBurst);
});

it('the calls to a slow actor are sent in order, all succeed, and delay no other actor', async () => {
  const turn = serial(1_000);
  const order: number[] = [];
  const { skein, call } = nodeWith(({ key, payload }) => {
    if (key !== 'slow') return undefined;
    order.push(payload);
    return turn();
  });
  const slow = times(200, (index) => skein.actor('tally', 'slow').call.add(index));
  expect(await outcomes([call('other')])).toEqual({ counts: { ok: 1 }, tookMs: 0 });
  expect((await outcomes(slow)).counts).toEqual({ ok: 200 });
  expect(order).toEqual(times(200, (index) => index));
});

it('a call that an overloaded actor refuses waits for as long as the actor answers others', async () => {
  const turn = serial(1_000);
  const untilMs = Date.now() + 20_000;
  const { skein } = nodeWith(({ payload }) =>
    payload === 0 && Date.now() < untilMs ? problem('ACTOR_OVERLOADED', 429) : turn(),
  );
  const calls = times(30, (index) => skein.actor('tally', 'slow').call.add(index));
  expect((await outcomes(calls)).counts).toEqual({ ok: 30 });
});

/** Stands for a host with a rate limit of 5 per second. A call that cannot get its turn in time is refused. */
function limitedHost(): (body: { timeoutMs: number }) => Promise<Response | undefined> {
  let freeAtMs = 0;
  return async ({ timeoutMs }) => {
    const patienceMs = (timeoutMs * 2) / 3;
    const waitMs = Math.max(0, freeAtMs - Date.now());
    if (waitMs <= patienceMs) freeAtMs = Date.now() + waitMs + 200;
    await sleep(Math.min(waitMs, patienceMs));
    return waitMs <= patienceMs ? undefined : problem('OVERLOADED', 429);
  };
}

it.each([150, 700])(
  '%i calls to actors that share a limited host all succeed, within the retry budget',
  async (count) => {
    const { node, call } = nodeWith(limitedHost());
    const { counts, tookMs } = await outcomes(times(count, call));
    expect(counts).toEqual({ ok: count });
    expect(tookMs).toBeLessThan(count * 200 + 10_000);
    expect(node.requests - count).toBeLessThanOrEqual(100 + count + (20 * tookMs) / 1_000);
  },
);

it('a call that an overloaded node is too slow to refuse is retried while it refuses others', async () => {
  const host = limitedHost();
  const silentUntilMs = Date.now() + 15_000;
  const { call } = nodeWith((body) =>
    body.key % 10 === 0 && Date.now() < silentUntilMs ? NEVER : host(body),
  );
  expect((await outcomes(times(150, call))).counts).toEqual({ ok: 150 });
});

it('a burst to many slow actors is only delayed, although it queues in the node beyond the timeout', async () => {
  const queued = [];
  // The node handles 25 calls per second, and drops those whose callers have gone.
  const worker = setInterval(() => {
    while (queued[0]?.untilMs <= Date.now()) queued.shift();
    queued.shift()?.reply();
  }, 40);
  const { call } = nodeWith(
    ({ timeoutMs }) =>
      new Promise((reply) => queued.push({ reply, untilMs: Date.now() + timeoutMs })),
  );
  const { counts, tookMs } = await outcomes(times(1_000, call));
  clearInterval(worker);
  expect(counts).toEqual({ ok: 1_000 });
  expect(tookMs).toBeLessThan(42_000);
});

it('a call that waits in the client outlasts the refusals of its actor, while others are answered', async () => {
  const untilMs = Date.now() + 30_000;
  const turn = serial(100);
  const { call } = nodeWith(({ key }) =>
    key === 'refused' && Date.now() < untilMs ? problem('OVERLOADED', 429) : turn(),
  );
  // The first call gives up, and a waiting one takes its place.
  const calls = [
    call('refused', { timeoutMs: 20_000 }),
    ...times(20, () => call('refused')),
    ...times(400, (index) => call(index % 2)),
  ];
  expect((await outcomes(calls)).counts).toEqual({ ok: 420, OVERLOADED: 1 });
});

it('a call whose method calls an overloaded actor waits while the node is overloaded and answers others', async () => {
  const untilMs = Date.now() + 20_000;
  const host = limitedHost();
  const { call } = nodeWith((body) =>
    body.key === 'outer' && Date.now() < untilMs ? problem('ACTOR_OVERLOADED', 429) : host(body),
  );
  expect((await outcomes([call('outer'), ...times(300, call)])).counts).toEqual({ ok: 301 });
});

it('a call that gets no reply times out once the overload is over, although others are answered', async () => {
  const overloadedUntilMs = Date.now() + 20_000;
  const { call } = nodeWith(({ key }) => {
    if (key === 'silent') return NEVER;
    return Date.now() < overloadedUntilMs && key === 'refused'
      ? problem('OVERLOADED', 429)
      : undefined;
  });
  const others = setInterval(() => call('other'), 1_000);
  void call('refused');
  const { counts, tookMs } = await outcomes([call('silent')]);
  clearInterval(others);
  expect(counts).toEqual({ ASK_TIMEOUT: 1 });
  expect(tookMs).toBeGreaterThan(20_000);
  expect(tookMs).toBeLessThanOrEqual(30_000);
});

it("overload does not postpone a caller's own timeout", async () => {
  const { call } = nodeWith(limitedHost());
  const { counts, tookMs } = await outcomes(times(150, (key) => call(key, { timeoutMs: 10_000 })));
  expect(Object.keys(counts).toSorted()).toEqual(['OVERLOADED', 'ok']);
  expect(tookMs).toBeLessThanOrEqual(10_000);
});

/** Stands for a node whose actor is busy. It reports each timeout a little after it has passed. */
const reportingTimeouts = async ({ timeoutMs }) => {
  await sleep(timeoutMs + 20);
  const reported = { code: 'ASK_TIMEOUT', detail: 'late', retryable: true, correlationId: 'c1' };
  return Response.json(reported, { status: 504 });
};

it.each([
  ['a busy actor', reportingTimeouts, undefined, 'c1', 'late'],
  ['a busy actor', reportingTimeouts, 1_000, 'c1', 'late'],
  ['a busy actor', reportingTimeouts, 100, undefined, 'before the deadline'],
  ['a silent node', () => NEVER, undefined, undefined, `${url} did not answer`],
])('explains the timeout of %s (case %#)', async (_, handle, timeoutMs, correlationId, reason) => {
  const called = nodeWith(handle).call('a', { timeoutMs });
  expect(await outcomes([called])).toEqual({
    counts: { ASK_TIMEOUT: 1 },
    tookMs: timeoutMs ?? 10_000,
  });
  const error = await called.catch((thrown) => thrown);
  expect(error.message).toContain(reason);
  expect(error.correlationId).toBe(correlationId);
});

it('a call that deadlocks in every attempt fails with that error, and not in doubt', async () => {
  const { node, call } = nodeWith(() => sleep(1_200).then(() => problem('DEADLOCK', 504)));
  expect((await outcomes([call('cycle')])).counts).toEqual({ DEADLOCK: 1 });
  expect(node.requests).toBeGreaterThan(2);
});

it('a reply just before the deadline still arrives', async () => {
  const readyMs = Date.now() + 9_900;
  const { call } = nodeWith((body) =>
    Date.now() + body.timeoutMs < readyMs ? reportingTimeouts(body) : sleep(readyMs - Date.now()),
  );
  expect(await outcomes([call('a')])).toEqual({ counts: { ok: 1 }, tookMs: 9_900 });
});

it('a refused call is not sent again so late that it would end in doubt', async () => {
  const { call } = nodeWith(async ({ timeoutMs }) => {
    await sleep(Math.max(timeoutMs - 900, 950));
    return problem('OVERLOADED', 429);
  });
  expect((await outcomes([call('a')])).counts).toEqual({ OVERLOADED: 1 });
});

it('a call in doubt waits through overload too, but only while the actor remembers its key', async () => {
  let attempts = 0;
  const { call } = nodeWith(({ key }) => {
    if (key === 'other') return undefined;
    return attempts++ === 0 ? problem('ASK_TIMEOUT', 504) : problem('OVERLOADED', 429);
  });
  const others = setInterval(() => call('other'), 2_000);
  const { counts, tookMs } = await outcomes([call('refused')]);
  clearInterval(others);
  expect(counts).toEqual({ ASK_TIMEOUT: 1 });
  expect(tookMs).toBeGreaterThan(590_000);
  expect(tookMs).toBeLessThanOrEqual(600_000);
});

it('a burst whose calls each wait for two further calls of the same client does not deadlock', async () => {
  const { call } = nodeWith(async ({ key }) => {
    await sleep(5);
    if (key.startsWith('inner')) return;
    await call(`inner-1-${key}`);
    await call(`inner-2-${key}`);
  });
  expect((await outcomes(times(1_000, call))).counts).toEqual({ ok: 1_000 });
});

it('a burst that is blocked leaves capacity for the call that releases it', async () => {
  const gate = Promise.withResolvers();
  const { node, call } = nodeWith(({ key }) => (key === 'open' ? gate.resolve(0) : gate.promise));
  const blocked = times(1_000, call);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(node.open).toBe(CLIENT_LIMITS.openInBurst);
  expect(await outcomes([call('open'), ...blocked])).toEqual({ counts: { ok: 1_001 }, tookMs: 0 });
});

it("a caller's own timeout includes the wait in the client, and an unsent call fails as not delivered", async () => {
  const turn = serial(100);
  const { node, call } = nodeWith(turn);
  const calls = times(500, () => call('hot', { timeoutMs: 4_000 }));
  const last = calls.at(-1).catch((thrown) => thrown);
  const { counts, tookMs } = await outcomes(calls);
  expect(tookMs).toBeLessThanOrEqual(4_000);
  expect(counts.ok).toBeGreaterThanOrEqual(36);
  expect(counts.OVERLOADED).toBe(500 - node.requests);
  expect(await last).toMatchObject({
    status: 429,
    retryable: true,
    message: expect.stringContaining('it was not delivered'),
  });
});

it('the calls behind an actor that never answers fail together, as not processed', async () => {
  const { node, call } = nodeWith(() => NEVER);
  expect(await outcomes(times(100, () => call('stuck')))).toEqual({
    counts: { ASK_TIMEOUT: node.requests, VIRTUAL_UNREACHABLE: 100 - node.requests },
    tookMs: 10_000,
  });
});

it('a burst rides out a failover, and fails soon in a lasting outage', async () => {
  let upAtMs = Date.now() + 6_000;
  const { call } = nodeWith(() => (Date.now() < upAtMs ? problem('NODE_AWAY', 503) : sleep(5)));
  expect((await outcomes(times(900, call))).counts).toEqual({ ok: 900 });
  upAtMs = Infinity;
  const { counts, tookMs } = await outcomes(times(2_000, call));
  expect(counts.ok).toBeUndefined();
  expect(tookMs).toBeLessThanOrEqual(20_000);
});

it('a burst of starts that outlasts the timeout succeeds after a short outage', async () => {
  const upAtMs = Date.now() + 2_000;
  const turn = serial(10);
  nodeWith(() => (Date.now() < upAtMs ? problem('NODE_AWAY', 503) : turn()));
  const app = await connect({ url, key: 'key', timeoutMs: 6_000 });
  const starts = times(1_000, (index) => app.start('order', null, { id: `order-${index}` }));
  expect((await outcomes(starts)).counts).toEqual({ ok: 1_000 });
});

it('a backlog of starts delays no signal, and a burst of them no single start', async () => {
  const { node } = nodeWith(serial(10));
  const app = await connect({ url, key: 'key' });
  const start = (id: unknown) => app.start('order', null, { id: `order-${id}` });
  const burst = times(1_500, start);
  await vi.advanceTimersByTimeAsync(3_000);
  expect((await outcomes([start('single')])).tookMs).toBeLessThan(1_000);
  for (let round = 0; round < 5; round++) {
    burst.push(...times(100, (index) => start(`${round}-${index}`)));
    await vi.advanceTimersByTimeAsync(1);
  }
  expect((await outcomes([app.run('order-1').signal('paid', true)])).tookMs).toBeLessThan(1_000);
  expect((await outcomes(burst)).counts).toEqual({ ok: 2_000 });
  expect(node.mostOpen).toBe(64);
});

it('updates that are held delay no result', async () => {
  const gate = Promise.withResolvers();
  nodeWith(({ name }) => (name ? gate.promise : Response.json({ isFinished: true })));
  const app = await connect({ url, key: 'key' });
  const updates = times(300, (index) => app.run(`cart-${index}`).update('pay', null));
  await vi.advanceTimersByTimeAsync(100);
  expect(await outcomes([app.run('order-1').result()])).toEqual({ counts: { ok: 1 }, tookMs: 0 });
  gate.resolve(0);
  await outcomes(updates);
});

it('an application that closes first finishes the actor calls that wait in it', async () => {
  nodeWith(serial(10));
  const app = await connect({ url, key: 'key' });
  const calls = times(200, () => app.actor('tally', 'one').call.add());
  expect((await outcomes([app.close()])).tookMs).toBe(2_000);
  expect((await outcomes(calls)).counts).toEqual({ ok: 200 });
});

it('retries add little to an overload, for actor calls and starts together', async () => {
  const { node } = nodeWith(() => problem('OVERLOADED', 429));
  const app = await connect({ url, key: 'key', timeoutMs: 10_000 });
  const calls = [
    ...times(250, (index) => app.actor('tally', `${index}`).call.add()),
    ...times(250, (index) => app.start('order', null, { id: `order-${index}` })),
  ];
  expect((await outcomes(calls)).counts).toEqual({ OVERLOADED: 500 });
  expect(node.requests - 500).toBeLessThanOrEqual(100 + 20 * 11);
});

it('the tenants of an application share a limit, and blocked ones leave capacity to another', async () => {
  const gate = Promise.withResolvers();
  const { node } = nodeWith(({ key }) => key === 'quiet' || gate.promise);
  const app = await connect({ url, key: 'key' });
  const call = (tenant: string, key: unknown) =>
    app.tenant(tenant).actor('tally', `${key}`).call.add();
  const blocked = ['a', 'b', 'c'].flatMap((name) => times(700, (index) => call(name, index)));
  await vi.advanceTimersByTimeAsync(3_000);
  expect(await outcomes([call('d', 'quiet')])).toEqual({ counts: { ok: 1 }, tookMs: 0 });
  expect(node.mostOpen).toBeLessThan(CLIENT_LIMITS.openInAll);
  gate.resolve(0);
  expect((await outcomes(blocked)).counts).toEqual({ ok: 2_100 });
});

it('a full queue refuses a new call at once, but not a retry', async () => {
  const queue = new RequestQueue();
  const lane = { name: 'hot', limit: 1 };
  for (let count = 0; count < CLIENT_LIMITS.waiting; count++) void queue.enter({ lane });
  const [refused, retry] = [queue.enter({}), queue.enter({ isAccepted: true })];
  await expect(refused).rejects.toMatchObject({
    code: 'OVERLOADED',
    retryable: true,
    message: expect.stringMatching(/500000 calls are waiting.*not delivered/),
  });
  await retry;
});

it('a burst opens no more connections while the handshakes of earlier ones are unfinished', async () => {
  const connecting = { connectParams: new URL(url) };
  const handshake = serial(50);
  let idle = 0;
  const { node, call } = nodeWith(async () => {
    if (idle > 0) idle--;
    else {
      channel('undici:client:beforeConnect').publish(connecting);
      await handshake();
      channel('undici:client:connected').publish(connecting);
    }
    await sleep(20);
    idle++;
  });
  expect((await outcomes(times(2_000, (key) => call(key)))).counts).toEqual({ ok: 2_000 });
  expect(node.mostOpen).toBeLessThan(200);
});

it('a call that no node could deliver does not end in doubt through a last hurried attempt', async () => {
  const { call } = nodeWith(async ({ timeoutMs }) => {
    await sleep(Math.max(timeoutMs, 1_000));
    return problem('VIRTUAL_UNREACHABLE', 503);
  });
  expect((await outcomes([call('a')])).counts).toEqual({ VIRTUAL_UNREACHABLE: 1 });
});

it('an aborted wait leaves the queue', async () => {
  const queue = new RequestQueue();
  const lane = { name: 'hot', limit: 1 };
  const permit = await queue.enter({ lane });
  const controller = new AbortController();
  const aborted = queue.enter({ lane, signal: controller.signal });
  const next = queue.enter({ lane });
  controller.abort('no longer needed');
  await expect(aborted).rejects.toBe('no longer needed');
  permit.release();
  await next;
});
