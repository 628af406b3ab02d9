/**
 * The application's clients, in a process on `admin`. They start runs and write to actors through
 * all nodes, remember what was acknowledged and when, and look for it again on request.
 */
import { setTimeout as delay } from 'node:timers/promises';

export type Order =
  | { readonly kind: 'start'; readonly key: string; readonly perSecond: number }
  | { readonly kind: 'stop' }
  /** Checks what was acknowledged before this Unix time in milliseconds. */
  | { readonly kind: 'check'; readonly beforeMs: number };

export interface Findings {
  readonly runs: number;
  readonly writes: number;
  readonly retries: number;
  readonly slowestMs: number;
  readonly problems: readonly string[];
}

interface Acknowledged {
  readonly name: string;
  /** The ID of the run, or the key of the actor. */
  readonly at: string;
  readonly atMs: number;
}

const NODES = 6;
const LEDGERS = 200;
const IN_FLIGHT_MAX = 64;
const GIVE_UP_MS = 180_000;

const runs: Acknowledged[] = [];
const writes: Acknowledged[] = [];
const refusals: string[] = [];
const inFlight = new Set<Promise<void>>();
let key = '';
let turn = 0;
let retries = 0;
let slowestMs = 0;
let timer: NodeJS.Timeout | undefined;

/** Repeats a request on the next node until it succeeds or is refused for good. */
async function send(path: string, body?: object, idempotencyKey?: string) {
  for (const endMs = Date.now() + GIVE_UP_MS; Date.now() < endMs; await delay(20)) {
    const answer = await fetch(`https://skein-${(turn++ % NODES) + 1}:7420${path}`, {
      method: body ? 'POST' : 'GET',
      body: body && JSON.stringify(body),
      signal: AbortSignal.timeout(30_000),
      headers: {
        authorization: `Bearer ${key}`,
        'content-type': 'application/json',
        ...(idempotencyKey ? { 'idempotency-key': idempotencyKey } : {}),
      },
    })
      .then(async (response) => ({ isOk: response.ok, json: await response.json() }))
      .catch(() => undefined);
    if (answer?.isOk) return answer.json;
    if (answer?.json.retryable === false)
      throw new Error(`${answer.json.code}: ${answer.json.detail}`);
    if (answer) retries++;
  }
  throw new Error('no node answered');
}

async function request(count: number): Promise<void> {
  const name = `request-${count}`;
  const sinceMs = Date.now();
  if (count % 3 === 0) {
    const { id } = await send('/v1/runs', { skill: 'order', input: name }, name);
    runs.push({ name, at: id, atMs: Date.now() });
  } else {
    const at = `ledger-${count % LEDGERS}`;
    await send('/v1/actors/ledger', { key: at, type: 'add', payload: name }, name);
    writes.push({ name, at, atMs: Date.now() });
  }
  slowestMs = Math.max(slowestMs, Date.now() - sinceMs);
}

function start(perSecond: number): void {
  let count = 0;
  timer = setInterval(() => {
    if (inFlight.size >= IN_FLIGHT_MAX) return;
    const number = count++;
    const pending: Promise<void> = request(number)
      .catch((thrown) => void refusals.push(`request-${number} failed: ${thrown.message}`))
      .finally(() => inFlight.delete(pending));
    inFlight.add(pending);
  }, 1_000 / perSecond);
}

async function checkRun({ name, at }: Acknowledged): Promise<readonly string[]> {
  const run = await send(`/v1/runs/${at}?waitMs=25000`);
  const isRight = run.state === 'succeeded' && JSON.stringify(run.output).includes(`${name}!`);
  return isRight ? [] : [`${name}: ${JSON.stringify(run).slice(0, 400)}`];
}

async function checkLedger(at: string, all: readonly Acknowledged[]): Promise<readonly string[]> {
  const { reply } = await send('/v1/actors/ledger', { key: at, type: 'list' });
  const times = (name: string): number => reply.filter((entry: string) => entry === name).length;
  return all.flatMap(({ name }) =>
    times(name) === 1 ? [] : `${at} has ${name} ${times(name)} times`,
  );
}

async function check(beforeMs: number): Promise<Findings> {
  const [dueRuns = [], dueWrites = []] = [runs, writes].map((all) =>
    all.filter(({ atMs }) => atMs < beforeMs),
  );
  const checks = [
    ...dueRuns.map((run) => () => checkRun(run)),
    ...[...Map.groupBy(dueWrites, ({ at }) => at)].map(
      ([at, all]) =>
        () =>
          checkLedger(at, all),
    ),
  ].values();
  const problems = refusals.splice(0);
  const work = async (): Promise<void> => {
    for (const each of checks) problems.push(...(await each().catch((thrown) => [thrown.message])));
  };
  await Promise.all(Array.from({ length: 16 }, work));
  return { runs: dueRuns.length, writes: dueWrites.length, retries, slowestMs, problems };
}

process.on('disconnect', () => process.exit());
process.on('message', async (order: Order) => {
  if (order.kind === 'start') {
    key = order.key;
    start(order.perSecond);
  } else if (order.kind === 'stop') {
    clearInterval(timer);
    await Promise.all(inFlight);
  }
  process.send?.(order.kind === 'check' ? await check(order.beforeMs) : null);
});
