// The durable actor in actors/room.ts runs in this process, and is called through a typed client.
import assert from 'node:assert/strict';
import { startNode } from 'skein';
import room from './actors/room.ts';

const node = await startNode({ dataDir: 'memory', threads: 1, warmHosts: 0 });
assert(node.ok, 'the node starts');
const { actors } = node.value;
assert((await actors.register(room)).ok, 'the actor is registered');

const lobby = actors.actor<typeof room>('room', 'lobby');
assert.equal(await lobby.call.say({ text: 'hello' }), 1);
assert.equal(await lobby.call.say({ text: 'bye' }), 2);
assert.deepEqual(await lobby.call.latest(1), ['bye']);
await assert.rejects(lobby.call.say({ text: 'x'.repeat(501) }), { code: 'INPUT_INVALID' });

for await (const { sequence, payload } of lobby.events({ after: 0 })) {
  console.log(`event ${sequence}: ${payload.text}`);
  if (sequence === 2) break;
}
await node.value.close();
