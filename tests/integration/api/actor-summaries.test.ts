/** Lists a tenant's actors by the labels of their summaries, through each interface. */
import { afterAll, expect, it } from 'vitest';
import { actorsApi } from '../../../api/app/actor-search.ts';
import { mergeFound, searchAmong } from '../../../cluster/virtual-actors/summaries.ts';
import { valueIn } from '../../../contracts/index.ts';
import { defineDurableActor } from '../../../entry/actor.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { startActorGateway } from '../../support/actor-gateway.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';

const ticket = defineDurableActor({
  kind: 'ticket',
  state: () => ({ status: 'open', owner: null }),
  summary: ({ status, owner, rank }) => ({ status, owner, rank }),
  methods: {
    set: (state, fields) => void Object.assign(state, fields),
    erase: (_state, _input, ctx) => ctx.erase(),
  },
});

const gateway = await startActorGateway();
afterAll(gateway.close);
valueIn(await gateway.node.actors.register(ticket, { expose: true }));
const { url } = await gateway.serve();
const key = gateway.keyOf('default', 'operator');
const skein = new SkeinClient({ url, key });
const set = (name, fields, tenant = 'default') =>
  gateway.node.actors.actor('ticket', name, { tenant }).call.set(fields);
const names = Array.from({ length: 30 }, (_, at) => `t${String(at).padStart(2, '0')}`);
await Promise.all(
  names.map((name, at) =>
    set(name, { status: at % 3 ? 'closed' : 'open', owner: at % 2 ? 'a=b' : null }),
  ),
);
await set('t01', { status: 'open' }, 'eve');
const send = async ({ path }) =>
  (await fetch(url + path, { headers: { authorization: `Bearer ${key}` } })).json();
const app = actorsApi({ send });
const keysIn = ({ actors }) => actors.map((actor) => actor.key);
const open = names.filter((_, at) => at % 3 === 0);

it('pages through the actors that have every label, and shows their summaries', async () => {
  const first = await skein.storedActors('ticket', { labels: ['status=open'], limit: 6 });
  const rest = await skein.storedActors('ticket', {
    labels: ['status=open'],
    limit: 4,
    after: first.next,
  });
  expect([keysIn(first), keysIn(rest), rest.next]).toEqual([open.slice(0, 6), open.slice(6), null]);
  const both = await skein.storedActors('ticket', {
    labels: ['status=open', 'owner=a=b'],
    prefix: 't0',
  });
  expect(both.actors).toMatchObject(
    ['t03', 't09'].map((name) => ({ key: name, summary: { status: 'open', owner: 'a=b' } })),
  );
  expect((await skein.inspectActor('ticket', 't00')).summary).toEqual({ status: 'open' });
  await expect(skein.storedActors('ticket', { labels: ['status'] })).rejects.toThrow('name=value');
});

it('filters on the command line and in skein/app', async () => {
  const ls = (...args) => skeinInProcess(['actors', 'ls', ...args], gateway.dataDir);
  expect((await ls('ticket', '--label', 'status=open', '--tenant', 'eve')).stdout).toMatch(
    /^t01 .* status=open\n$/,
  );
  expect((await ls('--label', 'status=open')).code).toBe(2);
  expect(keysIn(await app.list('ticket', { labels: { status: 'open' } }))).toEqual(open);
});

it('finds a label that is a number by that number', async () => {
  await set('v1', { status: 'closed', rank: 7 });
  expect(keysIn(await app.list('ticket', { labels: { rank: 7 } }))).toEqual(['v1']);
});

it('follows a change, a repair and an erasure', async () => {
  const urgent = async () =>
    keysIn(await skein.storedActors('ticket', { labels: ['status=urgent'] }));
  await set('u1', { status: 'urgent' });
  await skein.actorRepairs.replaceState('ticket', 'u2', { status: 'urgent', owner: null });
  expect(await urgent()).toEqual(['u1', 'u2']);
  await set('u1', { status: 'done' });
  await skein.actor('ticket', 'u2').call.erase();
  expect(await urgent()).toEqual([]);
});

it('keeps the state if a repair has a bad value or a bad label, and takes a Date in either form', async () => {
  const replace = (state) => skein.actorRepairs.replaceState('ticket', 'r1', state);
  const stored = async () => (await skein.inspectActor('ticket', 'r1')).state;
  await replace({ status: 'closed', due: new Date(5) });
  const form = await stored();
  expect(form.value.due).toEqual({ $skein: 'Date', value: new Date(5).toJSON() });
  await replace(form);
  const typo = { ...form, value: { due: { $skein: 'Date', value: '2027-13-45' } } };
  for (const state of [typo, { status: ['open'] }])
    await expect(replace(state)).rejects.toMatchObject({ code: 'VIRTUAL_STATE_INVALID' });
  expect(await stored()).toEqual(form);
});

it('misses no actor when one partition stops its search before another', () => {
  const partition = (parity) =>
    Array.from({ length: 900 }, (_, at) => ({
      key: String(2 * at + parity).padStart(4, '0'),
      summary: { rare: String(at % 400 === 399) },
    }));
  const partitions = [partition(0), partition(1).filter(({ summary }) => summary.rare === 'true')];
  const pages = [];
  for (let after = ''; after !== undefined;) {
    const search = { prefix: '', after, limit: 10, labels: ['rare=true'] };
    const found = mergeFound(
      partitions.map((all) =>
        searchAmong(
          all.filter((actor) => actor.key > after),
          search,
        ),
      ),
      10,
    );
    pages.push(keysIn(found));
    after = found.stoppedAt;
  }
  expect(pages).toEqual([
    ['0798', '0799'],
    ['1598', '1599'],
  ]);
});
