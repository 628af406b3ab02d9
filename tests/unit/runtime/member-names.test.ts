import { expect, it } from 'vitest';
import { memberNamed, withUniqueNames } from '../../../runtime/members/member-names.ts';

const member = (node: string, name: string) => ({ node, name, status: 'alive', isOwn: true });
const namesOf = (...members: object[]) => withUniqueNames(members as never).map(({ name }) => name);

it('sorts members by name, and tells those of one name apart by their IDs', () => {
  expect(
    namesOf(
      member('n-aaaaaaaaaaaaaaaa', 'web-10'),
      member('n-bbbbbbbbbbbbbbbb', 'web-9'),
      member('n-cccccccccccccccc', 'host'),
      member('n-dddddddddddddddd', 'host'),
    ),
  ).toEqual(['host-cccccc', 'host-dddddd', 'web-9', 'web-10']);
});

it('finds a member by ID even if another has taken that ID as its name', () => {
  const members = [member('n-b', 'n-a'), member('n-a', 'alpha')] as never;
  expect(memberNamed('n-a', members)).toMatchObject({ value: { name: 'alpha' } });
  expect(memberNamed('alpha', members)).toMatchObject({ value: { node: 'n-a' } });
  expect(memberNamed('beta', members)).toMatchObject({
    error: { code: 'ARGUMENT_INVALID', details: { expected: 'n-a, alpha' } },
  });
});

it('selects by a shared name only its one running member, and never a guest', () => {
  const [old, current] = [member('n-aaaaaaaa', 'web'), member('n-bbbbbbbb', 'web')];
  const dead = { ...old, status: 'dead' };
  const find = (name: string, ...all: object[]) => memberNamed(name, withUniqueNames(all as never));
  expect(find('web', dead, current)).toMatchObject({ value: { node: current.node } });
  expect(find('web-aaaaaa', dead, current)).toMatchObject({ value: { node: old.node } });
  expect(find('web', old, current).ok).toBe(false);
  expect(find('web', dead, { ...current, isOwn: false }).ok).toBe(false);
});
