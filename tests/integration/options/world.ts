/** A node with some of everything that a filter can select, in two tenants. */
import { startExampleNode } from '../../../dev/api-examples/example-node.ts';
import { recordAll } from '../../../dev/api-examples/record.ts';
import { Recorder } from '../../../dev/api-examples/recorder.ts';
import { routes } from '../../support/openapi.ts';
import { workflowSource } from '../../support/tenants.ts';

const at = (id: string, body?: unknown) => ({ parameters: { id }, body });
/** Each list needs two entries, so that a limit of one changes it. */
const NAMES = ['first', 'second'];
const BROKEN = {
  plan: 'broken',
  steps: [
    { id: 'greet', skill: 'hello', input: { name: 'Ada' } },
    { id: 'miss', skill: 'signal', needs: ['greet'], input: { name: 'go', within: '1ms' } },
  ],
};

export async function startWorld() {
  const node = await startExampleNode();
  const api = new Recorder(node, routes);
  await recordAll(api, node);
  const start = async (body: object, state: string): Promise<string> => {
    const { id } = await api.prepare('createRun', { body });
    await api.until('getRun', at(id), (run) => run.state === state);
    return id;
  };
  const activateRooms = async (): Promise<void> => {
    for (const name of NAMES) {
      const payload = { name, text: 'Hello.' };
      await api.prepare('askActor', at('room', { key: name, type: 'say', payload }));
    }
  };
  await activateRooms();
  const ids = {};
  for (const name of NAMES) {
    ids.FAILED = await start({ plan: BROKEN }, 'failed');
    ids.WAITING = await start({ workflow: 'refund', input: { order: 1 } }, 'waiting');
    ids.DONE = await start({ skill: 'hello', input: { name } }, 'succeeded');
    await api.prepare('setSchedule', at(name, { workflow: 'hello', cron: '0 2 29 2 *' }));
    const files = { 'sync.ts': workflowSource('sync', `return '${name}';`) };
    await api.prepare('createDeployment', { body: { name: 'main', files } });
    const headers = { 'skein-tenant': name };
    await api.prepare('setTenant', { headers, body: { settings: {} } });
    await start(
      { skill: 'remember', input: { agent: 'helper', text: `The ${name} kettle is blue.` } },
      'succeeded',
    );
  }
  // A search by keywords misses this text, so the mode changes the results.
  const text = 'The teapot boils water.';
  await start({ skill: 'remember', input: { agent: 'helper', text } }, 'succeeded');
  const documents = [
    { id: 'kettle', text: 'The kettle boils water.' },
    { id: 'teapot', text },
  ];
  await start({ skill: 'index_add', input: { index: 'helper', documents } }, 'succeeded');
  const cancelled = await start({ workflow: 'refund', input: { order: 2 } }, 'waiting');
  await api.prepare('cancelRun', at(cancelled, {}));
  await api.until('getRun', at(cancelled), ({ state }) => state === 'failed');
  const retry = { action: 'retry', filter: { ids: [ids.FAILED] }, dryRun: true };
  ids.JOB = (await api.prepare('createJob', { body: retry })).id;
  await api.until('getJob', at(ids.JOB), ({ state }) => state === 'done');
  await api.prepare('halt', { body: { scope: 'tenant', name: 'halted', reason: 'A key leaked.' } });
  return { node, api, ids, activateRooms };
}
