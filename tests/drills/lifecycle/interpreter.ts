/** The workflow code of the lifecycle model. It executes the job in its input, and catches only the errors that it provokes. */
import type { WorkflowContext } from 'skein/workflow';
import type { Job, Step } from './scenario.ts';

const BACKOFF = { attempts: 3, minMs: 1_500, maxMs: 4_000 };
const SHIELD_MS = 1_500;
const SILENCE_MS = 2_500;

/** Returns a rejection handler that turns the errors with these codes or names into false. */
const expecting =
  (...kinds: string[]) =>
  (thrown) => {
    if (kinds.includes(thrown.code) || kinds.includes(thrown.name)) return false;
    throw thrown;
  };

async function mail(ctx: WorkflowContext, path: string) {
  const id = `from-${path.replaceAll('/', '-')}`;
  const rounds = [[{ kind: 'receive' }, { kind: 'sleep', ms: 500 }]];
  const job = { id, key: 'a', rounds, isInbox: true, hasHandlers: true };
  const { runId: inbox } = await ctx.runs.start('plain', job, {
    key: 'inbox',
    signal: { name: 'mail', value: id },
  });
  const hasNoted = await ctx.runs
    .signal(inbox, 'note', path)
    .then(() => true, expecting('RUN_CONFLICT', 'RUN_NOT_FOUND'));
  return ctx.call('record', { path, mailed: id, inbox, hasNoted });
}

/** The new run may outlive the retention of the one that starts it. */
async function spawn(ctx: WorkflowContext, path: string) {
  const id = `by-${path.replaceAll('/', '-')}`;
  await ctx.runs.start('plain', { id, key: 'a', rounds: [[{ kind: 'sleep', ms: 45_000 }]] });
  return ctx.call('record', { path, spawned: id });
}

/** The last wait finds an event only if one was published or received twice. */
async function listen(ctx: WorkflowContext, path: string, isEarly: boolean) {
  const next = (timeout?: number) => ctx.waitForEvent('echo', { match: { path }, timeout });
  const early = isEarly && next();
  await ctx.runs.publish('echo', { path, from: 'run' });
  await ctx.actor('wallet', 'shared').echo(path);
  const echoes = [await (early || next()), await next(), await next(SILENCE_MS)];
  return ctx.call('record', { path, heard: echoes.flatMap((echo) => echo?.from ?? []) });
}

async function consult(ctx: WorkflowContext, path: string) {
  const messages = [
    { role: 'user', content: `${path} is forbidden` },
    { role: 'tool', tool_call_id: 'c', content: 'a forbidden page' },
  ];
  const { body } = await ctx.http.request({
    url: 'https://model.test/v1/chat/completions',
    method: 'POST',
    body: JSON.stringify({ model: 'm', messages }),
  });
  return ctx.call('record', { path, answer: JSON.parse(body).choices[0].message.content });
}

function addHandlers(ctx: WorkflowContext, run: string): void {
  let count = 0;
  const handle = async (message: string) => {
    const path = `${run}.message${++count}`;
    await ctx.call('record', { path, message, ms: 300 });
    return path;
  };
  ctx.on('add', handle);
  ctx.on('note', handle);
}

async function collectDeposits(ctx: WorkflowContext, deposits: string[]): Promise<void> {
  try {
    for (;;) deposits.push(await ctx.signal('deposit'));
  } catch (thrown) {
    expecting('CancelledError')(thrown);
  }
}

export async function interpret(ctx: WorkflowContext, job: Job, release: number) {
  const { round = 0, rounds, key } = job;
  // All runs of a schedule have the same input.
  const id = job.isScheduled ? ctx.runId : job.id;

  const execute = async (step: Step, path: string): Promise<unknown> => {
    switch (step.kind) {
      case 'call':
        return ctx.call(step.tool, { path, ms: step.ms }, step.retries ? { retry: BACKOFF } : {});
      case 'sleep':
        return ctx.sleep(step.ms);
      case 'signal':
        return ctx.call('record', { path, signal: await ctx.signal('go') });
      case 'mail':
        return mail(ctx, path);
      case 'receive':
        return ctx.call('record', { path, message: await ctx.signal('mail') });
      case 'credit':
        return ctx.call('record', { path, balance: await ctx.actor('wallet', 'shared').credit() });
      case 'book':
        return ctx.call('record', {
          path,
          isBooked: await ctx.actor('till', key).book({ id: path }),
        });
      case 'spawn':
        return spawn(ctx, path);
      case 'listen':
        return listen(ctx, path, step.isEarly);
      case 'consult':
        return consult(ctx, path);
      case 'patch':
        return release === 2 && ctx.patched(path) && ctx.call('record', { path });
      case 'abort':
        return ctx
          .sleep('9d', { signal: AbortSignal.timeout(step.ms) })
          .catch(expecting('TimeoutError'));
      case 'timeout': {
        const endless = { id: path, key, rounds: [[{ kind: 'signal' }]], isTimed: true };
        return ctx.child('plain', endless, { timeout: step.ms }).catch(expecting('TOOL_TIMEOUT'));
      }
      case 'child':
        return ctx.child(step.workflow, { id: path, key, rounds: step.rounds });
      case 'parallel':
        return Promise.all(step.branches.map((steps, at) => sequence(steps, `${path}.${at}`)));
    }
  };
  const sequence = async (steps: readonly Step[], path: string): Promise<void> => {
    for (const [at, step] of steps.entries()) await execute(step, `${path}.${at}`);
  };

  await ctx.call('record', { path: `${id}/${round}`, startedAtMs: Date.now() });
  if (job.hasHandlers) addHandlers(ctx, `${id}/${round}`);
  if (job.deposits) void collectDeposits(ctx, job.deposits);
  await sequence(rounds[round] ?? [], `${id}/${round}`);
  if (round + 1 >= rounds.length) return { release, deposits: job.deposits ?? [] };
  if (job.deposits) void ctx.shield(() => ctx.sleep(SHIELD_MS));
  return ctx.continueAsNew({ ...job, round: round + 1 });
}
