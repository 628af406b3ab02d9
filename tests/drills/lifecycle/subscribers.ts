/** The deployments that subscribe to failure events: one of a tenant, and one of the platform. */
import {
  DEFAULT_TENANT,
  FAILURE_EVENTS,
  type Json,
  success,
  valueIn,
} from '../../../contracts/index.ts';
import { compress, readUpload, versionOf } from '../../../skills/index.ts';
import type { World } from './execution.ts';
import { REPAIRED_TENANT, SUBSCRIBER } from './scenario.ts';

/** A node looks for the cluster's first subscriber more often than this. */
const UPKEEP_MS = 6_000;

/** A handler fails after it has reported its event, unless that is about a handler. */
export const SUBSCRIBER_SOURCE = `
  import { workflow } from 'skein/workflow';
  export default workflow('${SUBSCRIBER}', async (ctx, event) => {
    await ctx.call('notify', { ...event, name: ctx.event.name, handler: ctx.runId });
    if (event.workflow !== '${SUBSCRIBER}') throw new Error('the handler fails');
  });`;

async function uploadOf(scope: 'own' | 'any') {
  const on = Object.values(FAILURE_EVENTS).map((names) => names[scope]);
  const reporter = JSON.stringify(on);
  const files = [{ file: 'watch.ts', kind: 'workflow', source: SUBSCRIBER }];
  const code = await compress({ reporter, files });
  const upload = { name: 'main', version: versionOf(reporter), code };
  const workflows = [{ data: { name: SUBSCRIBER, on }, options: [], files: ['watch.ts'] }];
  // The process remembers this report, so a node starts no real sandbox to evaluate the upload.
  const evaluate = async () => success(success({ actors: [], workflows } as Json));
  valueIn(await readUpload(upload, { evaluate }));
  return upload;
}

/** The first reading of an upload takes real time, so it must not happen in a scenario. */
export const buildSubscribers = async () => ({
  [REPAIRED_TENANT]: await uploadOf('own'),
  [DEFAULT_TENANT]: await uploadOf('any'),
});
export type Subscribers = Awaited<ReturnType<typeof buildSubscribers>>;

/** Resolves when every node knows of the subscribers. */
export async function deploySubscribers(
  { fleet, sleep }: World,
  uploads: Subscribers,
): Promise<void> {
  const { deployments } = await fleet.anyNode();
  for (const [tenant, upload] of Object.entries(uploads))
    valueIn(await deployments.deploy(tenant, { ...upload, access: 'all' }));
  await sleep(UPKEEP_MS);
}
