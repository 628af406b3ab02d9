/** A node with a good version of a deployment, and a canary whose runs and turns fail for odd inputs. */
import { ApiKeys } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { realPorts } from '../../../host/index.ts';
import { workflowNode } from '../../support/workflows.ts';
import { ACTOR, folderWith, WORKFLOW } from './shop.ts';

const source = (body: string, state = '') => `${WORKFLOW}${ACTOR}const serve = (n) => { ${body} };
export const order = workflow('order', async (ctx, n) => serve(n));
export const cart = defineDurableActor({ kind: 'cart', state: () => ({ n: 0 }), ${state}
  methods: { add: (state, n) => (state.n = serve(n)) } });`;

export const BROKEN_MIGRATION = {
  'shop.ts': source(
    'return n;',
    "version: 2, migrations: { 2: () => { throw new Error('no'); } },",
  ),
};

export async function startCanary() {
  const dataDir = folderWith();
  const keys = new ApiKeys(dataDir, realPorts);
  const keyOf = (role) =>
    valueIn(keys.create({ name: role, tenant: 'default', role, expiresAtMs: null }));
  const [runner, operator, admin, reader] = ['runner', 'operator', 'admin', 'reader'].map(keyOf);
  const node = await workflowNode({ dataDir, control: true, http: { port: 0 } });
  const app = await connect({ url: node.httpUrl, key: runner });
  const deploy = async (body: string, options = {}) =>
    (await app.deploy({ name: 'shop', files: { 'shop.ts': source(body) } }, options)).version;
  const load = (inputs: number[]) =>
    Promise.allSettled(
      inputs.flatMap((n) => [
        app.start('order', n).then((run) => run.result()),
        app.actor('cart', `${n}`).call.add(n),
      ]),
    );
  const good = await deploy('return n;');
  await load([1, 2]);
  const bad = await deploy("if (n % 2) throw new Error('odd'); return n;", { share: 1 });
  await load([3, 4, 6, 8]);
  const stop = async () => {
    await app.close();
    await node.close();
  };
  return {
    app,
    dataDir,
    url: node.httpUrl,
    keys: { runner, operator, admin, reader },
    good,
    bad,
    stop,
  };
}
