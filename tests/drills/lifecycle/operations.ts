/** What clients, operators and the environment do. To add an operation, add an entry to the table. */

import { BREAK_CALLS } from './call-faults.ts';
import type { Draws } from './draws.ts';
import type { World } from './execution.ts';
import { isOpen } from './history.ts';
import { limitsOf, RELEASES } from './releases.ts';
import { REPAIR_OPERATIONS } from './repairs.ts';
import { reuseId } from './reuse.ts';
import { rootOf } from './scenario.ts';
import { hasLabel, labelsOfJob, throughJob } from './through-job.ts';

export interface OperationType<Args = object> {
  /** How often it is drawn, relative to the others. */
  readonly weight: number;
  readonly needsTills?: true;
  readonly draw: (draws: Draws) => Args;
  /** It must be valid in any state, because shrinking removes the operations before it. */
  readonly apply: (world: World, args: Args) => unknown;
}

const by = 'operator';
/** The node that takes a pause of a tool may crash before it answers. */
const PAUSE_MS = 30_000;
const define = <Args>(type: OperationType<Args>) => type;
const aJob = (draws: Draws) => ({ job: draws.recentJob() });
const someJobs = (draws: Draws) => ({ jobs: draws.list(1, 4, () => draws.recentJob()) });
const aDowntime = (draws: Draws) => ({
  node: draws.between(0, 2),
  ms: draws.pick([100, 2_000, 15_000]),
});

/**
 * Waits for the end of the latest call, and returns its job. In the milliseconds around it, a run
 * records a result, ends or continues as new.
 */
async function endOfCall({ history, time, sleep }: World, afterMs: number): Promise<string> {
  await sleep(200);
  const { untilMs = 0, path = '' } = history.calls.at(-1) ?? {};
  await sleep(Math.max(0, untilMs + afterMs - time.clock.wallMs()));
  return rootOf(path);
}

export const OPERATIONS = {
  start: define({
    weight: 4,
    draw: (draws) => ({
      workflow: draws.pick(draws.workflows),
      tenant: draws.chance(0.75) ? 'acme' : 'globex',
      jobs: draws.list(1, 3, () => draws.newJob()),
    }),
    apply: async ({ client, time }, { workflow, tenant, jobs }) => {
      const target = { kind: 'skill', skill: workflow };
      for (const { startWithinMs, ...job } of jobs) {
        // The rules of the debounce expect the latest run to start.
        const deadline = startWithinMs &&
          !limitsOf(workflow).debounce && { startByMs: time.clock.wallMs() + startWithinMs };
        await client.start(
          { kind: 'start', job: job.id },
          {
            target,
            tenant,
            input: { ...job, ...deadline },
            idempotencyKey: job.id,
            labels: labelsOfJob(job.id),
            context: { job: job.id },
            ...deadline,
          },
        );
      }
    },
  }),
  wait: define({
    weight: 6,
    draw: (draws) => ({ ms: draws.pick([10, 50, 200, 1_000, 3_000, 3_000, 8_000, 42_000]) }),
    apply: (world, { ms }) => world.sleep(ms),
  }),
  'repeat starts': define({
    weight: 2,
    draw: () => ({}),
    apply: async ({ client, history }) => {
      for (const [job, { request }] of client.started) {
        const latest = (await client.observe()) && history.latest(job);
        // The key of a finished workflow may have expired.
        if (request && latest && isOpen(latest))
          await client.start({ kind: 'repeat start', job }, request);
      }
    },
  }),
  'reuse ID': define({
    weight: 3,
    draw: (draws) => ({
      after: draws.pick(['erasure', 'retention'] as const),
      job: draws.newJobId(),
    }),
    apply: (world, { after, job }) => reuseId(world, after, job),
  }),
  signal: define({
    weight: 4,
    draw: (draws) => ({ ...someJobs(draws), signal: draws.pick(['s1', 's1', 's2', 's3']) }),
    apply: async (world, { jobs, signal }) => {
      for (const job of jobs) {
        const key = `${job}/${signal}`;
        await world.client.control({ kind: 'signal', job, signal }, (runs, id) =>
          signal === 's3' && hasLabel(world, job)
            ? throughJob(world, job, {
                action: 'signal',
                signal: { name: 'go', value: signal },
                runKey: key,
              })
            : runs.signal(id, 'go', { by, value: signal, idempotencyKey: key }),
        );
      }
    },
  }),
  deposit: define({
    weight: 3,
    draw: (draws) => ({ ...someJobs(draws), signal: `d${draws.between(1, 4)}` }),
    apply: async ({ client }, { jobs, signal }) => {
      for (const job of jobs)
        if (client.started.get(job)?.request?.input.deposits)
          await client.control({ kind: 'deposit', job, signal }, (runs, id) =>
            runs.signal(id, 'deposit', { by, value: signal, idempotencyKey: `${job}/${signal}` }),
          );
    },
  }),
  'signal with start': define({
    weight: 2,
    draw: (draws) => ({
      tenant: draws.chance(0.75) ? 'acme' : 'globex',
      jobs: draws.list(1, 3, () => draws.newJob()),
      times: draws.between(1, 2),
    }),
    apply: async ({ client }, { tenant, jobs, times }) => {
      const inbox = { target: { kind: 'skill', skill: 'plain' }, tenant, key: 'inbox' };
      for (const {
        id,
        key,
        rounds: [first = [], ...later],
      } of jobs) {
        const rounds = [[{ kind: 'receive' }, ...first], ...later];
        const input = { id, key, rounds, isInbox: true, hasHandlers: true };
        const request = {
          ...inbox,
          input,
          signal: { name: 'mail', value: id },
          idempotencyKey: id,
        };
        for (let sent = 0; sent < times; sent++)
          await client.start({ kind: 'keyed start', job: id }, request);
      }
    },
  }),
  update: define({
    weight: 4,
    draw: (draws) => ({
      ...someJobs(draws),
      signal: draws.pick(['u1', 'u1', 'u2']),
      timeoutMs: draws.pick([50, 50, 2_000]),
    }),
    apply: async ({ client }, { jobs, signal, timeoutMs = 50 }) => {
      for (const job of jobs) {
        const { request } = client.started.get(job) ?? {};
        if (request && !request.input.hasHandlers) continue;
        const value = `${signal} of ${job}`;
        await client.control({ kind: 'update', job, signal }, (runs, id) =>
          runs.update(id, 'add', { by, value, idempotencyKey: `${job}/add/${signal}`, timeoutMs }),
        );
      }
    },
  }),
  'repeat updates': define({
    weight: 1,
    draw: () => ({}),
    apply: async (world) => {
      const updates = world.history.requests.filter(({ kind }) => kind === 'update');
      const byKey = Map.groupBy(updates, ({ job, signal }) => `${job} ${signal}`);
      for (const [{ job, signal }] of byKey.values())
        await OPERATIONS.update.apply(world, { jobs: [job], signal, timeoutMs: 2_000 });
    },
  }),
  cancel: define({
    weight: 1,
    draw: aJob,
    apply: ({ client }, { job }) =>
      client.control({ kind: 'cancel', job }, (runs, id) => runs.cancel(id, by)),
  }),
  pause: define({
    weight: 1,
    draw: aJob,
    apply: ({ client }, { job }) =>
      client.control({ kind: 'pause', job }, (runs, id) => runs.pause(id, by)),
  }),
  'resume all': define({
    weight: 1,
    draw: () => ({}),
    apply: async ({ client, history, sleep }) => {
      const paused = new Set<string>();
      for (const { kind, job, error } of history.requests) {
        if (kind === 'pause') paused.add(job);
        if (kind === 'resume' && !error) paused.delete(job);
      }
      for (const job of paused) {
        // A job whose ID has been reused gets no request, so the latest one would be another's.
        if (!client.started.has(job)) continue;
        const resume = () => client.control({ kind: 'resume', job }, (runs, id) => runs.resume(id));
        await resume();
        while (history.requests.at(-1).error?.retryable) await sleep(1_000).then(resume);
      }
    },
  }),
  outage: define({
    weight: 2,
    draw: () => ({}),
    apply: ({ services }) => {
      services.isDown = true;
    },
  }),
  'break calls': BREAK_CALLS,
  'pause tool': define({
    weight: 1,
    draw: () => ({}),
    apply: async ({ fleet, history, time, sleep }) => {
      if (!history.scenario.limitsShip) return;
      const { control } = (await fleet.anyNode()).callLimits;
      const paused = await Promise.race([
        control.setPaused('default', 'ship', by),
        sleep(PAUSE_MS),
      ]);
      if (paused?.ok) history.toolPauses.push({ fromMs: time.clock.wallMs(), untilMs: Infinity });
    },
  }),
  'resume tool': define({
    weight: 1,
    draw: () => ({}),
    apply: async ({ fleet, history, time, sleep }) => {
      for (const pause of history.toolPauses)
        pause.untilMs = Math.min(pause.untilMs, time.clock.wallMs());
      while (history.scenario.limitsShip) {
        const { control } = (await fleet.anyNode()).callLimits;
        const resuming = control.setPaused('default', 'ship', undefined);
        if ((await Promise.race([resuming, sleep(PAUSE_MS)]))?.ok) return;
        await sleep(1_000);
      }
    },
  }),
  'recover and retry': define({
    weight: 2,
    draw: (draws) => ({ afterMs: draws.pick([0, 2_000, 10_000]) }),
    apply: async (world, { afterMs }) => {
      const { client, history, services, sleep } = world;
      await sleep(afterMs);
      services.isDown = false;
      if (!(await client.observe())) return;
      for (const job of client.started.keys()) {
        // Retrying a run that reports an effect in doubt is a request to repeat that effect.
        const isInDoubt = history.runs.some(
          ({ input, run }) => rootOf(input.id) === job && run.code === 'EFFECT_UNKNOWN',
        );
        const { run } = history.latest(job) ?? {};
        if (run?.state === 'failed' && !isInDoubt)
          await client.control({ kind: 'retry', job }, (runs) =>
            afterMs === 10_000 && hasLabel(world, job) && run.code !== 'RUN_CANCELLED'
              ? throughJob(world, job, { action: 'retry' })
              : runs.retry(run.runId, { by }),
          );
      }
    },
  }),
  upgrade: define({
    weight: 2,
    draw: someJobs,
    apply: async ({ client }, { jobs }) => {
      for (const job of jobs)
        await client.control({ kind: 'upgrade', job }, (runs, id) => runs.upgrade(id, { by }));
    },
  }),
  drain: define({
    weight: 1,
    draw: aDowntime,
    apply: ({ fleet }, { node, ms }) => fleet.takeDown(node, 'drain', ms),
  }),
  election: define({
    weight: 1,
    draw: (draws) => ({ ms: draws.pick([4_000, 9_000]) }),
    apply: ({ fleet }, { ms }) => fleet.holdElection(ms),
  }),
  crash: define({
    weight: 1,
    draw: aDowntime,
    apply: ({ fleet }, { node, ms }) => fleet.takeDown(node, 'crash', ms),
  }),
  'crash after call': define({
    weight: 1,
    draw: (draws) => ({ ...aDowntime(draws), afterMs: draws.between(0, 12) }),
    apply: async (world, { node, ms, afterMs }) => {
      await world.fleet.recovered;
      await endOfCall(world, afterMs);
      await world.fleet.takeDown(node, 'crash', ms);
    },
  }),
  'request after call': define({
    weight: 3,
    draw: (draws) => ({
      request: draws.pick(['pause', 'cancel', 'upgrade', 'signal', 'update']),
      afterMs: draws.between(-6, 10),
    }),
    apply: async (world, { request, afterMs }) => {
      const job = await endOfCall(world, afterMs);
      await OPERATIONS[request].apply(world, { job, jobs: [job], signal: 's4' });
    },
  }),
  deploy: define({
    weight: 2,
    draw: (draws) => ({
      ...aDowntime(draws),
      release: draws.pick(RELEASES),
      hasInvoice: draws.chance(0.6),
    }),
    apply: ({ fleet }, { node, ms, release, hasInvoice }) =>
      fleet.takeDown(node, 'close', ms, { release, hasInvoice }),
  }),
  visit: define({
    weight: 2,
    draw: (draws) => ({
      ending: draws.pick(['stays', 'leaves', 'is kicked', 'vanishes']),
      calls: draws.between(1, 6),
      gapMs: draws.pick([0, 300, 4_000]),
    }),
    apply: (world, args) => world.visitors.visit(world, args),
  }),
  ...REPAIR_OPERATIONS,
};
