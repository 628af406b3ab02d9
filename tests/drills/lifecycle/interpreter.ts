/** The workflow code of the lifecycle model. It executes the job in its input, and catches no error. */
import type { WorkflowContext } from 'skein/workflow';
import type { Job, Step } from './scenario.ts';

const BACKOFF = { attempts: 3, minMs: 1_500, maxMs: 4_000 };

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
  await sequence(rounds[round] ?? [], `${id}/${round}`);
  return round + 1 < rounds.length ? ctx.continueAsNew({ ...job, round: round + 1 }) : { release };
}
