/** Gives work to the tills of one tenant, and repairs them. */
import { INJECTED_FAILURE } from '../../../actors/faults/application-faults.ts';
import { type ActorRepair, type Result, valueIn, within } from '../../../contracts/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import type { Draws } from './draws.ts';
import type { World } from './execution.ts';
import type { ListedWork } from './history.ts';
import type { OperationType } from './operations.ts';
import { REPAIRED_TENANT, TENANTS } from './scenario.ts';
import { type Work, workIn } from './till.ts';

const KEYS = ['a', 'b'];
const OPERATOR = { tenant: REPAIRED_TENANT, isOperator: true };
const REQUEST_MS = 30_000;
const POLL_MS = 2_000;
/** This exceeds the longest reminder, and the longest delay between two deliveries of a message. */
const WORK_MS = 120_000;
/** These answers are not caused by a node that is down. */
const FINAL = ['ACTOR_PAUSED', 'FAILING_WORK_NOT_FOUND'];

/** The node that takes a request may crash, so the request is repeated until it gets a final answer. */
export async function persist<T>(
  { fleet, time, sleep }: World,
  send: (node: SkeinNode) => Promise<Result<T>>,
): Promise<Result<T>> {
  for (let attempt = 1; ; attempt++) {
    const answer = await within(time.timers, REQUEST_MS, send(await fleet.anyNode()));
    if (answer !== 'late' && (answer.ok || FINAL.includes(answer.error.code))) return answer;
    if (attempt === 30)
      throw new Error(
        `a request keeps failing: ${answer === 'late' ? answer : answer.error.message}`,
      );
    await sleep(POLL_MS);
  }
}

async function repair(
  world: World,
  key: string,
  change: ActorRepair,
  work?: string,
): Promise<void> {
  const { history, time } = world;
  const fromMs = time.clock.wallMs();
  const { ok } = await persist(world, ({ actorRepairs }) =>
    actorRepairs.repair(OPERATOR, { kind: 'till', key }, change, 'operator'),
  );
  history.repairs.push({ ...change, key, work, ok, fromMs, untilMs: time.clock.wallMs() });
}

async function listFailing(world: World, key: string): Promise<readonly ListedWork[]> {
  const { failing } = valueIn(
    await persist(world, (node) => node.actorRepairs.failing(OPERATOR, { kind: 'till', key })),
  );
  const listed = failing.map((each) => ({ ...each, work: workIn(each.reason) }));
  world.history.listed.push(...listed);
  return listed;
}

async function give(world: World, key: string, type: string, payload: { work: Work }) {
  const { id } = payload.work;
  const message = {
    skill: 'till',
    tenant: REPAIRED_TENANT,
    key,
    type,
    payload,
    idempotencyKey: id,
  };
  if ((await persist(world, ({ actors }) => actors.ask(message))).ok)
    world.history.accepted.push(id);
}

const aKey = (draws: Draws) => ({ key: draws.chance(0.8) ? 'a' : 'b' });
const someWork = (draws: Draws) => ({
  ...aKey(draws),
  work: draws.list(1, 3, () => ({ id: draws.newWorkId(), isPoison: draws.chance(0.5) })),
});
const onTills = <Args>(weight: number, type: Pick<OperationType<Args>, 'draw' | 'apply'>) =>
  ({ ...type, weight, needsTills: true }) as OperationType<Args>;
const onFailingWork = (action: 'retry' | 'discard') =>
  onTills(3, {
    draw: (draws) => ({
      ...aKey(draws),
      at: draws.between(0, 5),
      afterMs: draws.pick([0, 1_100, 4_000]),
    }),
    apply: async (world, { key, at, afterMs = 0 }) => {
      await world.sleep(afterMs);
      const listed = await listFailing(world, key);
      const { trigger, id, work, reason } = listed[at % listed.length] ?? {};
      // An injected failure does not name its work, so the rules could not excuse the loss of that.
      if (action === 'discard' && reason?.includes(INJECTED_FAILURE)) return;
      if (id) await repair(world, key, { action, [trigger]: id }, work);
    },
  });

export const REPAIR_OPERATIONS = {
  remind: onTills(3, {
    draw: (draws) => ({ ...someWork(draws), ms: draws.pick([0, 500, 3_000, 20_000]) }),
    apply: async (world, { key, work, ms }) => {
      for (const each of work) await give(world, key, 'remind', { work: each, ms });
    },
  }),
  send: onTills(3, {
    draw: someWork,
    apply: async (world, { key, work }) => {
      for (const each of work) await give(world, 'sender', 'send', { work: each, to: key });
    },
  }),
  'pause actor': onTills(2, {
    draw: aKey,
    apply: (world, { key }) => repair(world, key, { action: 'pause' }),
  }),
  'resume actor': onTills(2, {
    draw: aKey,
    apply: (world, { key }) => repair(world, key, { action: 'resume' }),
  }),
  'retry work': onFailingWork('retry'),
  'discard work': onFailingWork('discard'),
  'replace state': onTills(2, {
    draw: aKey,
    apply: (world, { key }) => {
      const state = { epoch: world.history.repairs.length + 1, turns: 0 };
      return repair(world, key, { action: 'replaceState', state });
    },
  }),
};

/** Resumes the tills, and ends the backoff of their failing work. */
export async function healTills(world: World): Promise<void> {
  for (const key of KEYS) {
    await listFailing(world, key);
    await repair(world, key, { action: 'resume' });
    await repair(world, key, { action: 'retry' });
  }
}

/** Reads what has taken effect, until that is all accepted work or it must be. */
export async function settleTills(world: World): Promise<void> {
  const { history, time, sleep } = world;
  for (const untilMs = time.clock.wallMs() + WORK_MS; ; await sleep(5 * POLL_MS)) {
    for (const [tenant, key] of TENANTS.flatMap((tenant) => KEYS.map((key) => [tenant, key]))) {
      const message = { skill: 'till', tenant, key, type: 'read' };
      const counts = valueIn(await persist(world, ({ actors }) => actors.ask(message)));
      for (const [work, count] of counts as [string, number][]) history.booked.set(work, count);
    }
    if (history.missingWork().length === 0 || time.clock.wallMs() > untilMs) return;
  }
}
