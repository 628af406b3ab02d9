/** Which node may fetch the code of this node's release, and what it learns. */
import { expect, it } from 'vitest';
import { failure, success } from '../../../contracts/index.ts';
import { CodeOffers } from '../../../runs/cluster/code-offers.ts';

const path = import.meta.filename;
const origin = {
  plan: { steps: [{ id: 'a', skill: path }] },
  folder: process.cwd(),
  names: { [path]: 'flow' },
};
const offering = (read) => new CodeOffers({ registry: { read: async () => read } });
const refused = { error: { code: 'SKILL_REFUSED' } };

it('only the owner gets the code, and only during the request', async () => {
  const skill = { manifest: { name: 'flow' } };
  const offers = offering(success(skill));
  expect(await offers.during('n-1', () => offers.serve(origin, 'n-1'))).toEqual(
    success({ [path]: skill }),
  );
  expect(await offers.during('n-1', () => offers.serve(origin, 'n-2'))).toMatchObject(refused);
  expect(await offers.serve(origin, 'n-1')).toMatchObject(refused);
});

it.each([{ name: 'other' }, { name: 'flow', sandbox: false }])(
  'the package %j is not offered',
  async (manifest) => {
    const offers = offering(success({ manifest }));
    expect(await offers.during('n-1', () => offers.serve(origin, 'n-1'))).toEqual(success(null));
  },
);

it('the caller learns why the code cannot be loaded, and the owner does not', async () => {
  const broken = failure('FILE_UNREADABLE', { file: path, reason: 'a private detail' });
  const offers = offering(broken);
  const reply = await offers.during('n-1', async () => {
    const served = await offers.serve(origin, 'n-1');
    expect(served).toMatchObject(refused);
    return served;
  });
  expect(reply).toEqual(broken);
});
