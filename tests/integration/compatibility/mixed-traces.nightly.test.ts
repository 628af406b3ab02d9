/** Requests with a `traceparent` work in a cluster of this release and the previous one, whichever node receives them. */
import fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { connect } from '../../../entry/app.ts';
import { startTestNats } from '../../support/nats.ts';
import { freePort } from '../../support/ports.ts';
import { previousRelease, START_MS } from '../../support/releases.ts';
import { dataDir, finished, root, startSkein } from '../../support/skein-command.ts';
import { traceparentOf } from '../../support/traced-shop.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const CODE = `import { defineDurableActor } from 'skein/actor';
  import { workflow } from 'skein/workflow';
  export const counter = defineDurableActor({
    kind: 'counter', state: () => ({ n: 0 }), methods: { add: (state, by) => (state.n += by) },
  });
  export const order = workflow('order', (ctx, key) => ctx.actor('counter', key).add(1), {
    capabilities: { actor: { kinds: ['counter'] } },
  });`;

async function startMember(release: string, data: string, flags: readonly string[]) {
  const port = await freePort();
  const child = startSkein(['node', '--threads=1', `--http-port=${port}`, ...flags], data, release);
  const ended = finished(child);
  onTestFinished(async () => {
    child.kill('SIGTERM');
    await ended;
  });
  const skein = (...args: string[]) => finished(startSkein(args, data, release));
  const isReady = async () => (await skein('status', '--wait', '5s')).code === 0;
  await until('the node is ready', async () => child.exitCode !== null || isReady(), START_MS);
  if (child.exitCode !== null) throw new Error((await ended).stderr);
  const { node } = JSON.parse((await skein('status', '--json')).stdout);
  return { url: `http://127.0.0.1:${port}`, node, skein };
}

withNats.it(
  'a run start and an actor call with a traceparent cross between the releases in both directions',
  async () => {
    const release = previousRelease();
    const folder = dataDir();
    onTestFinished(folder.remove);
    const nats = await startTestNats();
    onTestFinished(nats.close);
    const secret = join(folder.path, 'secret');
    fs.writeFileSync(secret, 'a join secret of more than thirty-two characters', { mode: 0o600 });
    const flags = [`--nats=${nats.url}`, `--join-secret-file=${secret}`];
    const previous = await startMember(release, join(folder.path, 'previous'), flags);
    const current = await startMember(root, join(folder.path, 'current'), flags);
    const key = (await previous.skein('keys', 'create', 'ops', '--role=admin')).stdout.trim();
    await using app = await connect({ url: previous.url, key, timeoutMs: START_MS });
    await app.tenant('default').deploy({ files: { 'shop.ts': CODE } });

    const traceparent = traceparentOf('ab'.repeat(16));
    const headers = { authorization: `Bearer ${key}`, traceparent };
    const send = async (url: string, path: string, body?: object) => {
      const post = body && { method: 'POST', body: JSON.stringify(body) };
      return (await fetch(`${url}/v1/${path}`, { headers, ...post })).json();
    };
    const ownerOf = async (actor: string) =>
      (await send(current.url, `actor-types/counter/actor?key=${actor}`)).node;

    for (const [from, to] of [
      [previous, current],
      [current, previous],
    ]) {
      let tried = 0;
      const actor = await until(
        'the other node owns an actor',
        async () => {
          const name = `${from.node}-${tried++}`;
          // A call makes the nodes host the actor type.
          await send(from.url, 'actors/counter', { key: name, type: 'add', payload: 0 });
          return (await ownerOf(name)) === to.node && name;
        },
        START_MS,
      );
      const call = { key: actor, type: 'add', payload: 1, timeoutMs: 60_000 };
      expect(await send(from.url, 'actors/counter', call)).toEqual({ reply: 1 });
      const run = await send(from.url, 'runs?waitMs=60000', { workflow: 'order', input: actor });
      expect(run).toMatchObject({ state: 'succeeded', output: 2 });
      expect(await send(to.url, `runs/${run.id}`)).toMatchObject({ output: 2 });
      expect(await ownerOf(actor)).toBe(to.node);
    }
  },
  600_000,
);
