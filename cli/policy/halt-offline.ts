/**
 * `halt --local` and `halt --release` without a responding node: the order is written directly to
 * the halt folder. A stopped node starts under the order. A hung node's worker threads see it
 * within 250 ms, and its main thread when it recovers.
 */
import { basename, join } from 'node:path';
import { ALIVE_PATH, ControlClient } from '../../api/index.ts';
import { failure, type Result, success } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { inspectNodeKey, nodeDirsIn } from '../../runtime/data-directory/index.ts';
import type { HaltAnswer } from '../../runtime/index.ts';
import {
  type Confirmation,
  HaltFolder,
  type HaltOrder,
  type HaltRecord,
  type HaltRecords,
  type HaltRequest,
  NOTHING_STOPPED,
  activeOrders as ordersStandingIn,
  signOrder,
  signReceipt,
  signRelease,
  withRecord,
} from '../../sandbox/index.ts';
import { isInUse } from '../../store/index.ts';
import { type NodeKey, nodeKeyOf } from '../../transport/index.ts';
import { withTimeout } from '../shared/ask-node.ts';

const UNRESPONSIVE_REASON =
  'the node is running but not responding; its threads should read the order within 250 ms, but cannot confirm it; kill the process to be sure';

const LIVENESS_MS = 500;

/**
 * Sends the order directly to each node of a data directory, bypassing the supervisor. A node that does not
 * respond at once gets it on disk, where its threads read it. It may only be busy, so it still has `timeoutMs`
 * to acknowledge. Fails like `orderWithoutNode` if no node got the order.
 */
export async function orderToEach(
  dataDir: string,
  request: HaltRequest & { readonly id: string },
  timeoutMs: number,
): Promise<Result<HaltAnswer>> {
  const [own = dataDir, ...ofGroup] = nodeDirsIn(dataDir);
  const { scope } = request;
  const named = ofGroup.filter((each) => scope.kind === 'node' && basename(each) === scope.name);
  const give = async (each: string): Promise<Result<HaltAnswer>> => {
    // Nodes of a group can be addressed by name.
    const key = named.length > 0 ? inspectNodeKey(each) : undefined;
    const id = key?.ok && key.value ? nodeKeyOf(key.value.seed).id : undefined;
    const order =
      id === undefined ? request : { ...request, scope: { kind: 'node', name: id } as const };
    const client = new ControlClient(each);
    const sign = await withTimeout(client.get(ALIVE_PATH), LIVENESS_MS);
    if (sign !== 'late' && !sign.ok) return orderWithoutNode(each, order);
    const written = sign === 'late' ? await orderWithoutNode(each, order) : undefined;
    const asked = client.post<HaltAnswer>('/v1/halts', { ...order, timeoutMs });
    const answer = await withTimeout(asked, timeoutMs);
    return answer !== 'late' && answer.ok ? answer : (written ?? orderWithoutNode(each, order));
  };
  const wanted = [named, ofGroup, [own]].find((each) => each.length > 0) ?? [];
  const answers = await Promise.all(wanted.map(give));
  const given = answers.flatMap((answer) => (answer.ok ? [answer.value] : []));
  const [first] = given;
  if (!first) return answers[0] ?? orderWithoutNode(own, request);
  return success({ ...first, confirmations: given.flatMap(({ confirmations }) => confirmations) });
}

/**
 * Writes the order for every node under a data directory. Fails with FILE_UNREADABLE,
 * NODE_KEY_UNUSABLE, or NODE_UNREACHABLE if no node has ever run there.
 */
async function orderWithoutNode(
  dataDir: string,
  request: HaltRequest & { readonly id: string },
): Promise<Result<HaltAnswer>> {
  const confirmations: Confirmation[] = [];
  let record: HaltRecord | undefined;
  for (const each of nodeDirsIn(dataDir)) {
    const secret = inspectNodeKey(each);
    if (!secret.ok) return secret;
    if (!secret.value) continue;
    const key = nodeKeyOf(secret.value.seed);
    const order = signOrder({ ...request, atMs: Math.floor(realPorts.clock.wallMs()) }, key);
    record = { id: request.id, order, release: null };
    const kept = new HaltFolder(each).keep(record);
    if (!kept.ok) return kept;
    const isRunning = await isInUse(join(each, 'journal.db'));
    confirmations.push(isRunning ? silent(key) : confirmed(request.id, key));
  }
  if (record) return success({ record, confirmations });
  return failure('NODE_UNREACHABLE', {
    endpoint: dataDir,
    reason: 'no node has ever run in this directory',
  });
}

/**
 * Releases one order, or `all`, on stopped nodes. A running node would not notice the change, so
 * `others` states whether running nodes have already been told.
 */
export async function releaseWithoutNode(
  dataDir: string,
  wanted: string,
  {
    others,
    ...author
  }: { readonly reason: string; readonly by: string; readonly others: 'told' | 'away' },
): Promise<Result<readonly HaltAnswer[]>> {
  const released = new Map<string, { record: HaltRecord; confirmations: Confirmation[] }>();
  const stopped: string[] = [];
  for (const each of nodeDirsIn(dataDir)) {
    const isRunning = await isInUse(join(each, 'journal.db'));
    if (!isRunning) stopped.push(each);
    // Nothing is released in this case, because a partial release would be reported as a failure.
    else if (others === 'away')
      return failure('NODE_UNREACHABLE', { endpoint: each, reason: UNRESPONSIVE_REASON });
  }
  for (const each of stopped) {
    const secret = inspectNodeKey(each);
    if (!secret.ok) return secret;
    if (!secret.value) continue;
    const key = nodeKeyOf(secret.value.seed);
    const folder = new HaltFolder(each);
    for (const record of folder.read().records) {
      if (record.release || (wanted !== 'all' && wanted !== record.id)) continue;
      const atMs = Math.floor(realPorts.clock.wallMs());
      const release = signRelease({ ...author, id: record.id, atMs }, key);
      const kept = folder.keep({ ...record, release });
      if (!kept.ok) return kept;
      const facts = { order: record.id, act: 'release', atMs } as const;
      const receipt = signReceipt({ ...facts, elapsedMs: 0, stopped: NOTHING_STOPPED }, key);
      const answer = released.get(record.id) ?? {
        record: { ...record, release },
        confirmations: [],
      };
      answer.confirmations.push({ node: key.id, receipt, elapsedMs: 0, reason: null });
      released.set(record.id, answer);
    }
  }
  return success([...released.values()]);
}

/** Returns a group's stopped nodes with the orders that will apply when they start. */
export async function haltedWithoutNode(dataDir: string) {
  const halted: { readonly name: string; readonly standing: readonly HaltOrder[] }[] = [];
  for (const each of nodeDirsIn(dataDir).slice(1)) {
    const standing = activeOrdersIn(each);
    if (standing.length > 0 && !(await isInUse(join(each, 'journal.db'))))
      halted.push({ name: basename(each), standing });
  }
  return halted;
}

/** Returns the active orders in the data directory and in those of its nodes. */
export const activeOrdersOnDisk = (dataDir: string): readonly HaltOrder[] =>
  activeOrdersIn(...nodeDirsIn(dataDir));

function activeOrdersIn(...dataDirs: readonly string[]): readonly HaltOrder[] {
  let records: HaltRecords = new Map();
  const folders = dataDirs.map((each) => new HaltFolder(each).read());
  for (const record of folders.flatMap((each) => each.records))
    records = withRecord(records, record);
  return [...folders.flatMap(({ damage }) => damage), ...ordersStandingIn(records)];
}

const silent = ({ id: node }: NodeKey): Confirmation => ({
  node,
  receipt: null,
  elapsedMs: null,
  reason: UNRESPONSIVE_REASON,
});

/** Acknowledges on the node's behalf, which is safe because no process has its journal open. */
function confirmed(order: string, key: NodeKey): Confirmation {
  const facts = { order, act: 'halt', atMs: Math.floor(realPorts.clock.wallMs()) } as const;
  const receipt = signReceipt({ ...facts, elapsedMs: 0, stopped: NOTHING_STOPPED }, key);
  return { node: key.id, receipt, elapsedMs: 0, reason: null };
}
