/** Tenants that have each deployed a workflow and three kinds of actor. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TenantId } from '../../../../contracts/index.ts';
import { scanDeployment } from '../../../../skills/index.ts';
import { unwrap } from '../../runs/parts/skein.ts';
import { progress, type Run, repeat } from './load.ts';
import { type Bench, scriptsOn } from './workloads.ts';

export const KINDS = ['cart', 'room', 'meter'] as const;
const DEPLOYS_AT_ONCE = 2;

const WORKFLOW = `import { workflow } from 'skein/workflow';
export default workflow('count', async (ctx, { count, ...rest }) => {
  for (let step = 0; step < 3; step++) ({ count } = await ctx.call('add', { count, ...rest }));
  return count;
});
`;
const actorOf = (kind: string): string => `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({
  kind: '${kind}',
  state: () => ({ calls: 0 }),
  methods: { add: (state, value) => ({ ...value, count: value.count + 1, calls: ++state.calls }) },
});
`;

export const tenantAt = (index: number): TenantId => `tenant-${index}` as TenantId;

/**
 * Deploys the code for `tenants` tenants. One unit of the returned load is a run of three calls, and then a
 * call of an actor, whose kinds take turns. `padding` travels with every value.
 */
export async function deploymentsOn(
  { node, folder }: Bench,
  tenants: number,
  padding = '',
): Promise<Run> {
  const code = join(folder, 'shop');
  mkdirSync(code);
  writeFileSync(join(code, 'package.json'), '{ "name": "shop" }');
  writeFileSync(join(code, 'count.ts'), WORKFLOW);
  for (const kind of KINDS) writeFileSync(join(code, `${kind}.ts`), actorOf(kind));
  const upload = unwrap(await unwrap(await scanDeployment(code, {})).build());
  let next = 0;
  await repeat(
    DEPLOYS_AT_ONCE,
    () => next < tenants,
    async () => {
      const index = next++;
      unwrap(await node.deployments.deploy(tenantAt(index), { ...upload, access: 'all' }));
      if (index % 100 === 99) progress(`${index + 1} of ${tenants} have deployed`);
    },
  );
  const sent = new Map<number, number>();
  return async (index) => {
    const [tenant, count] = [tenantAt(index), sent.get(index) ?? 0];
    sent.set(index, count + 1);
    const target = { kind: 'skill', skill: 'count' } as const;
    const counted = unwrap(await node.execute({ target, input: { count, padding }, tenant }));
    const actor = { skill: KINDS[count % KINDS.length] ?? '', key: String(count % 32), tenant };
    const payload = { count: Number(counted), padding };
    const reply = unwrap(
      await node.actors.ask({ ...actor, type: 'add', payload, timeoutMs: 60_000 }),
    );
    if (Object(reply).count !== count + 4) throw new Error(`tenant ${index} miscounted ${count}`);
  };
}

/** A kind of code that many tenants execute. */
export interface Load {
  readonly name: string;
  readonly start: (bench: Bench, tenants: number) => Run | Promise<Run>;
}

export const LOADS: readonly Load[] = [
  { name: 'scripts', start: ({ node }) => scriptsOn(node) },
  { name: 'deployments', start: deploymentsOn },
];
