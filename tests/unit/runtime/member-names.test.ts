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
