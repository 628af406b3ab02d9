/** Gives the members of a cluster unique names, and finds a member by its name or ID. */
import {
  failure,
  findMember,
  type NodeId,
  type Result,
  success,
  suffixedName,
} from '../../contracts/index.ts';

/** A member of the cluster, as one node sees it. */
export interface NamedMember {
  readonly node: NodeId;
  /** Unique among the listed members. It is the ID if the member has no name. */
  readonly name: string;
  /** A dead member is listed until it returns or is removed. */
  readonly status: 'alive' | 'suspect' | 'dead';
  /** False for a guest, which belongs to another operator. */
  readonly isOwn: boolean;
}

const NAMES_SHOWN = 20;
const collator = new Intl.Collator('en', { numeric: true });

/** Adds the start of its ID to each name that several members share, and sorts them by name. */
export function withUniqueNames(members: readonly NamedMember[]): readonly NamedMember[] {
  const byName = Map.groupBy(members, ({ name }) => name);
  return members
    .map((member) =>
      byName.get(member.name)?.length === 1
        ? member
        : { ...member, name: suffixedName(member.name, member.node) },
    )
    .sort((one, other) => collator.compare(one.name, other.name));
}

/** Like `findMember`, but fails with ARGUMENT_INVALID. */
export function memberNamed(wanted: string, members: readonly NamedMember[]): Result<NamedMember> {
  const found = findMember(wanted, members);
  if (found) return success(found);
  const names = members.slice(0, NAMES_SHOWN).map(({ name }) => name);
  const more = members.length > NAMES_SHOWN ? ', or another that `skein status` lists' : '';
  const expected = `${names.join(', ')}${more}`;
  return failure('ARGUMENT_INVALID', { argument: 'node', found: wanted.slice(0, 100), expected });
}
