/** The kill switch of a group: an order goes by one of its nodes to the whole cluster; what is for each node alone goes to each. */
import {
  failure,
  type NodeId,
  type Ports,
  type Result,
  sleep,
  success,
  within,
} from '../../contracts/index.ts';
import type { GroupOperator } from '../../ops/index.ts';
import {
  type HaltAnswer,
  type HaltReleased,
  type HaltStatus,
  inspectNodeKey,
} from '../../runtime/index.ts';
import type { Confirmation, HaltRequest } from '../../sandbox/index.ts';
import { nodeKeyOf } from '../../transport/index.ts';
import { ControlClient } from './client.ts';
import type { Call, Group } from './group-queries.ts';
import { RELEASE_GRACE_MS } from './protocol.ts';

type Node = ReturnType<GroupOperator['nodes']>[number];

/** A node that has not answered by then is not waited for: the next one is given the same order, of the same ID. */
const STAGGER_MS = 300;
/** On top of the time that receipts have. */
const GRACE_MS = 500;

const running = ({ operator }: Group): readonly Node[] =>
  operator.nodes().filter(({ pid }) => pid !== null);

/** What each node says of its orders; null of one that does not answer. */
export async function groupHalts(group: Group): Promise<Result<unknown>> {
  const ask = async ({ name, dataDir }: Node) => {
    const asked = new ControlClient(dataDir).get<HaltStatus>('/v1/halts');
    const status = await answerWithin(group.timers, GRACE_MS, asked);
    return { name, halts: status.ok ? status.value : null };
  };
  return success({ nodes: await Promise.all(running(group).map(ask)) });
}

export async function haltGroup(
  group: Group,
  { path, body }: Call<HaltRequest & { readonly timeoutMs: number }>,
): Promise<Result<HaltAnswer>> {
  const nodes = running(group);
  const scope = scopeIn(group.operator, body.scope);
  if (scope === undefined) return unknownNode(group.operator, body.scope);
  const order = { ...body, scope };
  const give = ({ dataDir }: Node): Promise<Result<HaltAnswer>> =>
    answerWithin(
      group.timers,
      order.timeoutMs + GRACE_MS,
      new ControlClient(dataDir).post(path, order),
    );
  if (order.reach === 'cluster') {
    const answer = await first(nodes, group.timers, give);
    return answer.ok ? success(withSilent(answer.value, nodes)) : answer;
  }
  const answers = await Promise.all(nodes.map(give));
  const all = answers.flatMap((answer) => (answer.ok ? [answer.value] : []));
  const [one] = all;
  if (!one) return answers[0] ?? nobody();
  const failed = nodes.flatMap((node, at) => {
    const answer = answers[at];
    return answer && !answer.ok ? [silent(node, answer.error.message)] : [];
  });
  const confirmations = [...all.flatMap((answer) => answer.confirmations), ...failed];
  return success({ ...one, confirmations });
}

export async function releaseGroup(
  group: Group,
  { path, body }: Call<{ readonly timeoutMs: number }>,
): Promise<Result<HaltReleased>> {
  const patienceMs = body.timeoutMs + RELEASE_GRACE_MS;
  const release = ({ dataDir }: Node): Promise<Result<HaltReleased>> =>
    answerWithin(group.timers, patienceMs, new ControlClient(dataDir).post(path, body));
  return releasedBy(await Promise.all(running(group).map(release)));
}

/** Orders name nodes by their ID; in a group they have names too. */
function scopeIn<S extends { readonly kind: string; readonly name?: string }>(
  group: GroupOperator,
  scope: S,
): S | undefined {
  if (scope.kind !== 'node') return scope;
  const named = group.nodes().find(({ name }) => name === scope.name);
  const id = named && (named.node ?? keptId(named.dataDir));
  if (id) return { ...scope, name: id };
  return NODE_ID.test(scope.name ?? '') ? scope : undefined;
}

/** Of a node that has not run since its group began. */
function keptId(dataDir: string): NodeId | undefined {
  const key = inspectNodeKey(dataDir);
  return key.ok && key.value ? nodeKeyOf(key.value.seed).id : undefined;
}

const unknownNode = (
  group: GroupOperator,
  scope: { readonly kind: string; readonly name?: string },
) =>
  failure('ARGUMENT_INVALID', {
    argument: '--node',
    found: `${scope.name}, which no node is called: nothing is halted`,
    expected: `${group
      .nodes()
      .map(({ name }) => name)
      .join(', ')}, or the ID of another member`,
  });

/** Whoever gathered the receipts may not know of all nodes of this group: one that hangs since before it began, for example. */
export function withSilent(answer: HaltAnswer, nodes: readonly Node[]): HaltAnswer {
  const heard = new Set<string>(answer.confirmations.map(({ node }) => node));
  const missing = nodes.filter(({ node, state }) => !BEGINS.has(state) && !heard.has(node ?? ''));
  const why = (node: Node) => silent(node, `it is ${node.state} and has not confirmed`);
  return { ...answer, confirmations: [...answer.confirmations, ...missing.map(why)] };
}

/** It reads the orders of its cluster before it takes work. */
const BEGINS: ReadonlySet<Node['state']> = new Set(['starting', 'joining']);
const NODE_ID = /^n-[a-z2-7]{16}$/;

/** The first good answer; nodes that are ready are asked first, each a little after the one before. */
async function first(
  nodes: readonly Node[],
  timers: Ports['timers'],
  give: (node: Node) => Promise<Result<HaltAnswer>>,
): Promise<Result<HaltAnswer>> {
  const inOrder = nodes.toSorted(
    (a, b) => Number(b.state === 'ready') - Number(a.state === 'ready'),
  );
  const { promise, resolve } = Promise.withResolvers<Result<HaltAnswer>>();
  let isOver = false;
  let last: Result<HaltAnswer> = nobody();
  const tries = inOrder.map(async (node, at) => {
    await sleep(timers, at * STAGGER_MS);
    if (isOver) return;
    last = await give(node);
    if (!last.ok) return;
    isOver = true;
    resolve(last);
  });
  void Promise.all(tries).then(() => resolve(last));
  return promise;
}

/** All that was released by whichever node knew it; the first failure when none did. */
function releasedBy(answers: readonly Result<HaltReleased>[]): Result<HaltReleased> {
  const good = answers.flatMap((answer) => (answer.ok ? [answer.value] : []));
  if (good.length === 0) return answers[0] ?? nobody();
  const byId = new Map<string, HaltAnswer>();
  for (const answer of good.flatMap(({ released }) => released)) {
    const { id, order } = answer.record;
    const before = byId.get(id);
    // An order of one node alone was given to each under one ID, and is confirmed by each.
    const isLocal = order?.reach === 'local';
    if (!before || !isLocal) byId.set(id, before ?? answer);
    else
      byId.set(id, {
        ...before,
        confirmations: [...before.confirmations, ...answer.confirmations],
      });
  }
  const setAside = good.flatMap((each) => each.setAside);
  return success({ released: [...byId.values()], setAside });
}

const silent = ({ name, node }: Node, reason: string): Confirmation => ({
  node: (node ?? name) as NodeId,
  receipt: null,
  elapsedMs: null,
  reason,
});

const nobody = () => failure('NODE_AWAY', { reason: 'no node of the group runs' });

async function answerWithin<T>(
  timers: Ports['timers'],
  timeoutMs: number,
  asked: Promise<Result<T>>,
): Promise<Result<T>> {
  const answer = await within(timers, timeoutMs, asked);
  if (answer !== 'late') return answer;
  return failure('NODE_UNRESPONSIVE', { endpoint: 'its control socket', waitedMs: timeoutMs });
}
