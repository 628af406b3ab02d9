// An actor can run on a worker thread. Its supervisor restarts it when the actor or the thread
// fails. A name lets any node of the cluster find it.
import assert from 'node:assert/strict';
import { startNode, supervisor } from 'skein';
import type { counter } from './actors/counter.ts';

const node = await startNode({ dataDir: 'memory', threads: 2 });
assert(node.ok, node.ok ? '' : node.error.message);
const { system, names } = node.value;

const tree = system.spawn(supervisor, {}, { name: 'counters' });
const url = new URL('./actors/counter.ts', import.meta.url).href;
const started = await system.ask(tree, 'startChild', {
  name: 'first',
  actor: { module: { url, exportName: 'counter' }, thread: 'anywhere', args: { from: 10 } },
});
assert(started.kind === 'answered');
assert((await names.register('visits', started.value)).ok);

const found = await names.lookup<typeof counter>('visits');
assert(found.ok);
const ref = found.value;
assert.match(ref.address, /\/t[12]\//);

assert.deepEqual(await system.ask(ref, 'add', 5), { kind: 'answered', value: 15 });
system.tell(ref, 'fail', undefined);
// The same ref now reaches a new incarnation, which starts from the initial state.
const after = await system.ask(ref, 'add', 1);
assert.deepEqual(after, { kind: 'answered', value: 11 });
console.log(after.kind, after.value);
await node.value.close();
