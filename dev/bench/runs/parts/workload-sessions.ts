/** Runs a workload on Skein and on Restate, whose steps are closures without a sandbox. */
import { join } from 'node:path';
import { z } from 'zod';
import type { Session } from '../../harness/contest.ts';
import { APP, type Prepare } from './application.ts';
import { briefSessionOf, type Start } from './load.ts';
import { type Context, startRestateWith } from './restate.ts';
import { startNode, temporaryFolder, unwrap } from './skein.ts';
import { next, type Order, requestsOf, type Workload, writeWorkflows } from './workloads.ts';

const PLAIN: Workload = { types: 1, rows: 0, validates: false };
const loadApp = (): Promise<typeof import('../../../../entry/app.ts')> => import(APP);

/** An earlier release, which `--against` adds, refuses the option even if it is false. */
const settingsOf = ({ reuseContext }: Workload) => reuseContext && { reuseContext };

const embedded =
  (workload: Workload): Start =>
  async (cleanup) => {
    const folder = temporaryFolder(cleanup);
    const [workflows, key] = [join(folder, 'workflows'), crypto.randomUUID().repeat(2)];
    writeWorkflows(workflows, workload);
    const http = { port: 0, ownKey: key };
    const node = await startNode({ dataDir: join(folder, 'data'), tools: { next }, http });
    cleanup.defer(() => node.close());
    const options = { url: node.httpUrl ?? '', key, workflows, ...settingsOf(workload) };
    cleanup.use(await (await loadApp()).connect(options));
    const request = requestsOf(workload);
    return async () => {
      const [skill, input] = request();
      return unwrap(
        await node.execute({ target: { kind: 'skill', skill }, input: input as never }),
      );
    };
  };

export const overHttp =
  (prepare: Prepare) =>
  (workload: Workload): Start =>
  async (cleanup) => {
    const workflows = join(temporaryFolder(cleanup), 'workflows');
    writeWorkflows(workflows, workload);
    const options = {
      ...(await prepare(cleanup, {})),
      workflows,
      tools: { next },
      ...settingsOf(workload),
    };
    const app = cleanup.use(await (await loadApp()).connect(options));
    const request = requestsOf(workload);
    return async () => (await app.start(...request())).result();
  };

const restate =
  (workload: Workload, servers: number): Start =>
  async (cleanup) => {
    const schema = z.object({ calls: z.number() });
    const handler = async (ctx: Context, given: Order) => {
      if (workload.validates) schema.parse(given);
      let order = given;
      for (let call = 0; call < 3; call++) order = await ctx.run('next', () => next(order));
      return order.calls % 4 === 3 && { greeting: `Hello, ${order.name}!` };
    };
    const names = Array.from({ length: workload.types }, (_, type) => `type${type}`);
    const call = await startRestateWith(cleanup, names, handler, servers);
    const request = requestsOf(workload);
    return () => call(...request());
  };

/** `differences` are those from one plain workflow type. */
export function workloadSession(
  name: string,
  differences: Partial<Workload>,
  skein = embedded,
  servers = 1,
): Session {
  const workload = { ...PLAIN, ...differences };
  return briefSessionOf({ Skein: skein(workload), Restate: restate(workload, servers) }, name);
}
