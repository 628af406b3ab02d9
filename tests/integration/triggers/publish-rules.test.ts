/** What keeps workflows and actors from publishing: the policy, and an upgrade that is not finalised. */
import { afterAll, expect, it } from 'vitest';
import { success, valueIn } from '../../../contracts/index.ts';
import { defineDurableActor } from '../../../entry/actor.ts';
import { NODE_FEATURES } from '../../../features/index.ts';
import { startNodeWith } from '../../../runtime/index.ts';
import { realNode } from '../../../runtime/node-ports.ts';
import { writePolicy } from '../../support/approver.ts';
import { dataDir } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { runWorkflow, workflowFiles } from '../../support/workflows.ts';

const files = workflowFiles();
const data = dataDir();
const caller = files.make(`const codeOf = (call) => call.then(() => 'done', ({ code }) => code);
  return [await codeOf(ctx.runs.publish(input)), await codeOf(ctx.waitForEvent(input, { timeout: 0 }))];`);
const relay = defineDurableActor({
  kind: 'relay',
  methods: { publish: (_, name, ctx) => ctx.runs.publish(name) },
});

let format = 6;
writePolicy(
  data.path,
  'permit (principal, action == Action::"runs.publish", resource == Event::"open");',
);
const node = valueIn(
  await startNodeWith(
    NODE_FEATURES,
    { dataDir: data.path, threads: 1, control: false, log: { level: 'silent' } },
    {
      ...realNode,
      openStores: async (...args) =>
        success({ ...valueIn(await realNode.openStores(...args)), activeFormat: () => format }),
    },
  ),
);
valueIn(await node.actors.register(relay));
const fromActor = (name) => node.actors.actor('relay', 'one').call.publish(name);
const fromWorkflow = async (input) => valueIn(await runWorkflow(node, caller, { input }));
afterAll(async () => {
  await node.close();
  files.remove();
  data.remove();
});

it('the policy decides on each event, and the audit log has its decisions', async () => {
  expect(await fromWorkflow('open')).toEqual(['done', 'done']);
  expect(await fromWorkflow('closed')).toEqual(['POLICY_DENIED', 'done']);
  await fromActor('open');
  await fromActor('closed');
  const decisions = await until('all decisions are recorded', async () => {
    const entries = valueIn(await node.query({ kind: 'audit', limit: 100 }));
    const own = entries.filter(({ body }) => body.request?.resource.type === 'Event');
    return own.length === 4 && own.map(({ type, body }) => `${body.request.resource.id} ${type}`);
  });
  expect(new Set(decisions)).toEqual(new Set(['open policy.permitted', 'closed policy.denied']));
});

it('before an upgrade is finalised, the calls fail and no turn stores an event', async () => {
  format = 5;
  expect(await fromWorkflow('open')).toEqual(['ARGUMENT_INVALID', 'ARGUMENT_INVALID']);
  await expect(fromActor('open')).rejects.toThrow('skein upgrade finalize');
});

it('before an upgrade is finalised, no run starts with guards, which an old node would skip', async () => {
  format = 5;
  const guarded = files.make('return 1;', { options: "{ guards: ['screen'] }" });
  expect(await runWorkflow(node, guarded)).toMatchObject({
    error: { code: 'ARGUMENT_INVALID', details: { argument: 'guards' } },
  });
});
