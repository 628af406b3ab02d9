/**
 * A workflow that executes the program in its input, so that one bundle serves all programs. Each
 * expression has a path, `at`, which names its effects and signals and is the message of its error.
 */
import { type WorkflowContext as Context, workflow } from 'skein/workflow';
import type { Ending, Expression, Fetch, Handled, Program } from './program.ts';

const FOREVER = '400d';
const LONGEST_TIMEOUT_MS = 2 ** 31 - 1;
const RETRY = { retry: { attempts: 3 } };
const SLOW_RETRY = { retry: { attempts: 10, minMs: 60_000, maxMs: 60_000 } };

/** The time and a random number are part of each input, so a replay that gets others diverges. */
const call = (ctx: Context, tool: string, at: string, more = {}, options = {}) =>
  ctx.call(tool, { at, nowMs: Date.now(), random: Math.random(), ...more }, options);

const send = (ctx: Context, name: string, afterMs = 0, to = ctx.runId) =>
  call(ctx, 'idempotent', name, { signal: { to, afterMs } });

/** A call that keeps failing, and has its own run cancelled. */
const cancelledCall = (ctx: Context, at: string, afterMs: number) =>
  call(
    ctx,
    'idempotent',
    at,
    { cancel: { to: ctx.runId, afterMs }, throws: 'stopped' },
    SLOW_RETRY,
  );

const reasonOf = (thrown): string => (thrown.code === 'RUN_CANCELLED' ? 'stopped' : thrown.message);

async function evaluate(ctx: Context, node: Expression, at: string): Promise<unknown> {
  const inner = (part: Expression, name: string | number) => evaluate(ctx, part, `${at}.${name}`);
  switch (node.kind) {
    case 'call':
      return call(ctx, 'idempotent', at, { takesMs: node.takesMs, failures: node.failures }, RETRY);
    case 'once':
      return call(ctx, 'once', at, { takesMs: node.takesMs }).catch((thrown) => {
        if (thrown.code !== 'EFFECT_UNKNOWN') throw thrown;
        return call(ctx, 'unknown', at);
      });
    case 'handler':
    case 'update':
    case 'refusal': {
      const handling = await handle(ctx, node, at);
      await ctx.until(() => handling.isDone, { timeout: FOREVER });
      return [handling.count, handling.value];
    }
    case 'echo': {
      const child = ctx.child(echo, at);
      await ctx.runs.signal(child, 'ping', at);
      await child;
      return [await ctx.signal(at), (await ctx.signal(at, { timeout: 5 })) ?? 'once'];
    }
    case 'patch':
      return ctx.patched(at) && call(ctx, 'idempotent', at);
    case 'abort':
      return aborted(ctx, node, at).catch(reasonOf);
    case 'abandon': {
      const input = {
        at,
        request: { signal: { to: ctx.runId, afterMs: 0 } },
        cleanUp: node.cleanUp,
      };
      const signal = abortedBy(ctx, at);
      return node.by === 'signal'
        ? ctx.child(waiter, input, { signal }).catch(reasonOf)
        : ctx.child(waiter, input, { timeout: '1m' }).catch(({ code }) => code);
    }
    case 'fetch':
      return request(ctx, node, at);
    case 'throw':
      if (node.by === 'code') throw new Error(at);
      return call(ctx, 'idempotent', at, { throws: at });
    case 'sleep': {
      const untilMs = Date.now() + node.ms;
      await (node.by === 'ctx' ? ctx.sleep(node.ms) : new Promise((go) => setTimeout(go, node.ms)));
      return Date.now() >= untilMs ? at : 'woke early';
    }
    case 'signal':
      await send(ctx, at, node.afterMs);
      return ctx.signal(at);
    case 'sequence':
    case 'loop': {
      const parts = node.kind === 'loop' ? Array(node.times).fill(node.body) : node.parts;
      const values = [];
      for (const [index, part] of parts.entries()) values.push(await inner(part, index));
      return values;
    }
    case 'all': {
      const started = node.parts.map(inner);
      return Promise.all(started).finally(() => Promise.allSettled(started));
    }
    case 'tie': {
      const started = node.parts.map(inner);
      const winner = await Promise.race(started.map((each, index) => each.then(() => index)));
      const recorded = await call(ctx, 'idempotent', at, { returns: winner });
      return [recorded === winner, await Promise.all(started)];
    }
    case 'race':
    case 'any':
      return race(ctx, node, at);
    case 'catch':
      try {
        return await inner(node.body, 'body');
      } catch (thrown) {
        return [reasonOf(thrown), await inner(node.handler, 'handler')];
      }
    case 'finally':
      try {
        return await inner(node.body, 'body');
      } finally {
        await inner(node.handler, 'handler');
      }
    case 'child':
      return ctx.child(interpreter, { program: node.program, at });
    case 'detached':
      await ctx.child(interpreter, { program: node.program, at }, { detached: true });
      return at;
    case 'orphan': {
      const request = { signal: { to: ctx.runId, afterMs: 0 } };
      return Promise.race([
        ctx.child(waiter, { at, request, cleanUp: node.cleanUp }),
        ctx.signal(at),
      ]);
    }
  }
}

/** Has a message sent to a new handler, and waits until it has arrived. */
async function handle(ctx: Context, { kind, afterMs, body }: Handled, at: string) {
  const handling = { count: 0, isDone: kind === 'refusal', value: null as unknown };
  const validate = () => {
    handling.count++;
    return kind !== 'refusal';
  };
  const handler = async () => {
    try {
      handling.value = await evaluate(ctx, body, `${at}.body`);
      return handling.value;
    } finally {
      handling.isDone = true;
    }
  };
  ctx.on(at, handler, { validate });
  if (kind === 'handler') await send(ctx, at, afterMs);
  else await call(ctx, 'idempotent', at, { update: { to: ctx.runId, afterMs } });
  await ctx.until(() => handling.count > 0);
  return handling;
}

function abortedBy(ctx: Context, name: string): AbortSignal {
  const controller = new AbortController();
  ctx.on(name, () => controller.abort(new Error(name)));
  return controller.signal;
}

async function aborted(ctx: Context, node: Extract<Expression, { kind: 'abort' }>, at: string) {
  const signal = abortedBy(ctx, at);
  const request = { signal: { to: ctx.runId, afterMs: node.afterMs }, throws: at };
  if (node.of === 'call') return call(ctx, 'idempotent', at, request, { ...SLOW_RETRY, signal });
  await send(ctx, at, node.afterMs);
  return node.of === 'sleep' ? ctx.sleep(FOREVER, { signal }) : ctx.until(() => false, { signal });
}

const echo = workflow('echo', async (ctx, at: string) => {
  await ctx.runs.signal(ctx.parentRunId, at, await ctx.signal('ping'));
});

const READERS = {
  json: (response: Response) => response.json(),
  text: async (response: Response) => JSON.parse(await response.text()),
  bytes: async (response: Response) => JSON.parse(new TextDecoder().decode(await response.bytes())),
  stream: async (response: Response) => {
    let text = '';
    for await (const chunk of response.body) text += new TextDecoder().decode(chunk);
    return JSON.parse(text);
  },
};

async function request(ctx: Context, node: Fetch, at: string): Promise<unknown> {
  const { method, status, padding } = node;
  try {
    const response = await fetch(`https://example.com/${at}?${Date.now()}-${Math.random()}`, {
      method,
      headers: { 'x-fetch': JSON.stringify(node) },
      ...(method === 'POST' && { body: at }),
    });
    const { echo, filler } = await READERS[node.read](response);
    return [response.status, response.ok, response.headers.get('x-method'), echo, filler.length];
  } catch (thrown) {
    if (thrown.code === 'EGRESS_FAILED') return thrown.code;
    if (thrown.code !== 'EFFECT_UNKNOWN' || method === 'GET') throw thrown;
    // As a careful program does, this one asks the other system what became of its request.
    const returns =
      status === 'reset' ? thrown.code : [status, status === 200, method, at, padding];
    return call(ctx, 'unknown', at, { returns });
  }
}

async function race(ctx: Context, node: Extract<Expression, { winner: unknown }>, at: string) {
  const { loser, rejected } = node;
  const gate = `${at}.gate`;
  const late = loser && ctx.signal(gate).then(() => evaluate(ctx, loser, `${at}.loser`));
  const losers = late ? [late] : [ctx.sleep(FOREVER), ctx.signal('never')];
  const failing = rejected ? [evaluate(ctx, rejected, `${at}.rejected`)] : [];
  const entrants = [...losers, ...failing, evaluate(ctx, node.winner, `${at}.winner`)];
  let value: unknown;
  try {
    value = await (node.kind === 'any' ? Promise.any(entrants) : Promise.race(entrants));
  } finally {
    if (late) await send(ctx, gate);
    await Promise.allSettled([late, ...failing]);
  }
  return [value, (await late) ?? null];
}

/** The waits that only a cancellation ends. */
const ENDLESS = {
  sleep: (ctx: Context) => ctx.sleep(FOREVER),
  signal: (ctx: Context) => ctx.signal('never'),
  until: (ctx: Context) => ctx.until(() => false, { timeout: FOREVER }),
  setTimeout: () => new Promise((go) => setTimeout(go, LONGEST_TIMEOUT_MS)),
  /** The shield stays open until the wait beside it has been cancelled. */
  shield: async (ctx: Context, at: string) => {
    const shielded = ctx.shield(() => ctx.signal(at));
    try {
      await ctx.sleep(FOREVER);
    } finally {
      await ctx.shield(() => ctx.runs.signal(ctx.runId, at, at));
      await shielded;
      await ctx.shield(() => call(ctx, 'idempotent', `${at}.spared`));
    }
  },
};

async function cancelled(ctx: Context, ending: Extract<Ending, { kind: 'cancel' }>, at: string) {
  const { during, afterMs, cleanUp } = ending;
  const request = { cancel: { to: ctx.runId, afterMs } };
  if (during === 'child') return ctx.child(waiter, { at, request, cleanUp });
  try {
    if (during === 'retry') return await cancelledCall(ctx, at, afterMs);
    await ctx.shield(() => call(ctx, 'idempotent', at, request));
    return await ENDLESS[during](ctx, at);
  } finally {
    await ctx.shield(() => evaluate(ctx, cleanUp, `${at}.cleanUp`));
  }
}

/** Sends a request to its parent, and then waits until it is cancelled. */
const waiter = workflow('waiter', async (ctx, { at, request, cleanUp }) => {
  try {
    await ctx.shield(() => call(ctx, 'idempotent', at, request));
    await ctx.sleep(FOREVER);
  } finally {
    await ctx.shield(() => evaluate(ctx, cleanUp, `${at}.cleanUp`));
  }
});

interface Input {
  readonly program: Program;
  readonly at: string;
  /** The value of the run that this one continues. */
  readonly before?: unknown;
}

async function interpret(ctx: Context, { program, at, before }: Input): Promise<unknown> {
  const { body, last, ending } = program;
  const inherited = before === undefined ? [] : [before, await ctx.signal(at)];
  const value = [...inherited, await evaluate(ctx, body, `${at}.body`)];
  const end = `${at}.end`;
  if (ending.kind === 'continue') await send(ctx, end, ending.signalAfterMs);
  const handling = last && (await handle(ctx, last, `${at}.last`));
  if (ending.kind === 'continue') {
    const next = { program: ending.next, at: end, before: value };
    if (!handling) return ctx.continueAsNew(next);
    return ctx.continueAsNew(() => ({
      ...next,
      before: [value, [handling.count, handling.value]],
    }));
  }
  if (ending.kind === 'cancel')
    return cancelled(ctx, ending, end).catch((thrown) => {
      if (!ending.isCaught) throw thrown;
      return [...value, reasonOf(thrown), ctx.isCancelled];
    });
  if (ending.kind === 'return') return value;
  if (ending.cancelAfterMs === undefined) void call(ctx, 'idempotent', end, { failures: 1 }, RETRY);
  else void cancelledCall(ctx, end, ending.cancelAfterMs);
  return value;
}

const interpreter = workflow('interpreter', interpret, {
  capabilities: { http: { hosts: ['example.com'], methods: ['GET', 'POST'] } },
});

export default interpreter;
