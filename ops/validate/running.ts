/** Validation checks for a running node. */
import { counted, sleep } from '../../contracts/index.ts';
import { describeUsage, STORAGE_ADVICE } from '../../runs/index.ts';
import type { NodeStatus } from '../../runtime/index.ts';
import {
  fail,
  pass,
  skip,
  type ValidationCheck,
  type ValidationContext,
  type ValidationResult,
} from './check.ts';

/** A warm host that was just leased is replaced within this time. */
const WARM_MS = 5_000;
const POLL_MS = 250;
const NO_NODE = 'no node is running here';
const NO_CLUSTER = 'the node is not in a cluster';

/** Builds a check that is skipped if no node is running. */
const running = (
  id: string,
  run: (
    status: NodeStatus,
    context: ValidationContext,
  ) => ValidationResult | Promise<ValidationResult>,
): ValidationCheck => ({
  id,
  run: async (context) => {
    const status = await context.status();
    return status ? run(status, context) : skip(NO_NODE);
  },
});

export const nodeCheck = running('node', ({ node, pid, readiness: { isReady, reasons } }) =>
  isReady
    ? pass(`${node} is ready (process ${pid})`)
    : fail(
        `${node} responds (process ${pid}) but is not ready: ${reasons.join(', ')}`,
        'Wait for the unavailable dependency, or end a drain with `skein drain --undo`.',
      ),
);

/** A thread counts as alive if its sandbox manager responds. */
export const threadsCheck = running('threads', ({ threads, sandboxes }) => {
  const answered = new Set(sandboxes.map(({ thread }) => thread));
  const silent = threads.map(({ name }) => name).filter((name) => !answered.has(name));
  if (silent.length === 0)
    return pass(counted(threads.length, 'thread responds', 'threads respond'));
  return fail(
    `threads ${silent.join(', ')} do not respond`,
    "Check the node's log, which shows why a thread cannot start.",
  );
});

export const sandboxesCheck = running('sandboxes', async (first, context) => {
  const { clock, timers } = context.ports;
  const endMs = clock.monotonicMs() + WARM_MS;
  for (let status: NodeStatus | undefined = first; status; status = await context.status()) {
    const cold = status.sandboxes.filter(({ warm }) => warm === 0).map(({ thread }) => thread);
    if (cold.length === 0) return pass('every thread has a warm sandbox host');
    if (clock.monotonicMs() > endMs)
      return fail(
        `no warm sandbox host on ${cold.join(', ')}`,
        "Check the node's log for why host processes do not start. The machine may be low on memory.",
      );
    await sleep(timers, POLL_MS);
  }
  return skip(NO_NODE);
});

export const natsCheck = running('nats', ({ cluster }) => {
  if (!cluster) return skip(NO_CLUSTER);
  if (cluster.isConnected) return pass(`connected to ${cluster.nats}`);
  return fail(`no connection to ${cluster.nats}`, 'Run `skein doctor` to find the failing layer.');
});

export const membersCheck = running('members', ({ cluster }) => {
  if (!cluster) return skip(NO_CLUSTER);
  const suspects = cluster.members.filter(({ status }) => status !== 'alive');
  if (suspects.length === 0) return pass(`${counted(cluster.members.length, 'member')}, all alive`);
  return fail(
    `${suspects.map(({ node }) => node).join(', ')} of the ${cluster.members.length} members may be down`,
    'Check that these nodes are running and that the network to them is not overloaded.',
  );
});

/** `partitions.db` is not checked, because a node rebuilds it from the partitions when it is damaged. */
export const partitionsCheck = running('partitions', ({ partitions }) => {
  if (!partitions) return skip(NO_CLUSTER);
  const { count, unowned, storage, isFull, outage } = partitions;
  const advice = 'Run `skein status --wait 1m`, and then `skein doctor`.';
  if (outage !== null || count === 0)
    return fail(`the partitions are unavailable: ${outage ?? 'not connected yet'}`, advice);
  if (unowned.length > 0) return fail(`${unowned.length} of ${count} have no owner`, advice);
  const found = `all ${count} have an owner${storage ? `; storage: ${describeUsage(storage)}` : ''}`;
  return isFull ? fail(`${found}, so new runs are refused`, `${STORAGE_ADVICE}.`) : pass(found);
});

export const refusedPacketsCheck = running('refused-packets', ({ cluster }) => {
  if (!cluster) return skip(NO_CLUSTER);
  // After a node is killed, its last packets and old ones from other nodes are still in flight.
  const all = Object.entries(cluster.refused);
  const refused = all.filter(([reason]) => reason !== 'stale' && reason !== 'replayed');
  const late = all.length === 0 ? 'none' : 'only late packets, which are normal after a restart';
  if (refused.length === 0) return pass(late);
  return fail(
    refused.map(([reason, count]) => `${count} ${reason}`).join(', '),
    "An unauthorised sender or an incompatible version is publishing on the cluster's subjects. The node's log names the senders.",
  );
});

export const deadLettersCheck = running('dead-letters', ({ deadLetters }, { deadLettersMax }) => {
  if (deadLetters <= deadLettersMax) return pass(`${deadLetters} (limit ${deadLettersMax})`);
  return fail(
    `${deadLetters}, above the limit of ${deadLettersMax}`,
    "Check the node's log and traces for the sender and type of the undelivered messages.",
  );
});
