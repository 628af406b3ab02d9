/**
 * An invitation to a cluster, as text that is passed on like a password: where it is, whose it is, and a key that stands on the list of
 * whoever gave it until the first to come has taken its place.
 */
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import {
  checker,
  failure,
  isSafeName,
  type Ports,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import { writeFileDurably } from '../../store/index.ts';
import {
  keyText,
  type MemberLine,
  newSeed,
  nodeKeyOf,
  parseKeyText,
  parseMemberList,
  readMemberFile,
  readMemberLine,
  writeMemberLine,
} from '../../transport/index.ts';
import { isPublishable } from '../member-lists.ts';
import type { ReadJoinGuard } from './join-guard.ts';

const PREFIX = 'skein-invitation-';
const key = Type.String({ pattern: '^[A-Za-z0-9_-]{43}$' });

const InvitationSchema = Type.Object(
  {
    cluster: Type.String({ pattern: '^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$' }),
    /** Without a password: who needs one is told it another way. */
    nats: Type.String({ maxLength: 2_000 }),
    /** Whose list will have the guest. */
    by: key,
    /** What they are called there: the name of their machine. */
    from: Type.String({ pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$' }),
    seed: key,
    /** What the guest is called there. */
    name: Type.String({ minLength: 1, maxLength: 64 }),
    /** Where the cluster has cohorts: what the guest has to tell, its number of nodes or its device as well. */
    asks: Type.Optional(Type.Enum(['nodes', 'device'])),
  },
  { additionalProperties: false },
);
export type Invitation = Static<typeof InvitationSchema>;
const check = checker(InvitationSchema);

/** By which an invitation is known where it counts. */
export const ticketOf = ({ seed }: Invitation): string | undefined => {
  const secret = parseKeyText(seed);
  return secret && keyText(nodeKeyOf(secret).publicKey);
};

const writeInvitation = (invitation: Invitation): string =>
  withSum(`${PREFIX}${Buffer.from(JSON.stringify(invitation)).toString('base64url')}`);

/** One wrong character would make another key of it. */
const withSum = (text: string): string => `${text}.${hash('sha256', text).slice(0, 8)}`;

/** Failure: INVITATION_REFUSED, which does not quote it. */
export function readInvitation(given: string): Result<Invitation> {
  const said = given.trim();
  const damaged = () =>
    failure('INVITATION_REFUSED', {
      reason: `what was given is none, or only a part of one: it begins with "${PREFIX}" and has no spaces`,
    });
  const text = said.slice(0, said.lastIndexOf('.'));
  if (!said.startsWith(PREFIX) || withSum(text) !== said) return damaged();
  try {
    const bytes = Buffer.from(text.slice(PREFIX.length), 'base64url');
    const checked = check(JSON.parse(bytes.toString('utf8')));
    return checked.ok ? success(checked.value) : damaged();
  } catch {
    return damaged();
  }
}

export const ALL_MEMBERS = 'members';
export const OWN_LIST = 'member-keys';
export const OWN_HEAD = `# Whom this group lets into its cluster; docs/operating.md has more. A line counts as soon as it is here.
#   node KEY NAME     one node
#   group KEY NAME    a group of nodes: those on its own list come with it
# \`skein invite NAME\` writes such a line for whoever uses the invitation.`;
const INVITED_MS = 24 * 60 * 60 * 1_000;

/** The list of a data directory, and who that adds up to, as the files say it now; what cannot be read is empty. */
export function memberListsOf(dataDir: string): Record<'own' | 'all', readonly MemberLine[]> {
  const linesOf = (name: string): readonly MemberLine[] => {
    try {
      return parseMemberList(readMemberFile(join(dataDir, name))).lines;
    } catch {
      return [];
    }
  };
  return { own: linesOf(OWN_LIST), all: linesOf(ALL_MEMBERS) };
}

export interface InviteOptions {
  readonly dataDir: string;
  readonly cluster: string;
  /** The key of the group that invites. */
  readonly by: string;
  /** Where the guest finds the cluster. */
  readonly nats: string;
  readonly name: string;
  readonly ports: Ports;
  readonly readGuard: ReadJoinGuard;
}

/** Writes the line of an invitation into the list of a group. Failures: ARGUMENT_INVALID, FILE_UNWRITABLE, INVITATION_REFUSED, and those of `readGuard`. */
export function invite(options: InviteOptions): Result<string> {
  const { dataDir, cluster, by, nats, name, ports, readGuard } = options;
  if (!isSafeName(name)) {
    const expected = 'a name for who comes: up to 64 letters, digits and "._-"';
    return failure('ARGUMENT_INVALID', { argument: 'name', found: name.slice(0, 100), expected });
  }
  const seed = newSeed(ports.random);
  const key = keyText(nodeKeyOf(seed).publicKey);
  const nowMs = ports.clock.wallMs();
  const line = writeMemberLine({ kind: 'invited', key, name, untilMs: nowMs + INVITED_MS });
  const isOver = (text: string): boolean => (readMemberLine(text)?.untilMs ?? nowMs) < nowMs;
  const guard = readGuard(dataDir);
  if (!guard.ok) return guard;
  const asks = guard.value?.asks;
  const { own, all } = memberListsOf(dataDir);
  if (all.some((each) => each.key === by && each.seats !== undefined))
    return failure('INVITATION_REFUSED', { reason: 'a guest that has seats lets nobody in' });
  const standing = own.filter((each) => (each.untilMs ?? nowMs) >= nowMs);
  if (!isPublishable([...standing, ...parseMemberList(line).lines])) {
    const reason = `${OWN_LIST} has no room for one more: let those be used that are out, or take lines away`;
    return failure('INVITATION_REFUSED', { reason });
  }
  const added = changeList(join(dataDir, OWN_LIST), (lines) => [
    ...lines.filter((each) => !isOver(each)),
    line,
  ]);
  if (!added.ok) return added;
  const from =
    hostname()
      .replace(/[^A-Za-z0-9-]+/g, '-')
      .replace(/^-+/, '')
      .slice(0, 64) || 'first';
  return success(writeInvitation({ cluster, nats, by, from, seed: keyText(seed), name, asks }));
}

/** Failure: FILE_UNWRITABLE. */
export function changeList(
  file: string,
  change: (lines: readonly string[]) => readonly string[],
): Result<void> {
  try {
    const list = fs.existsSync(file) ? readMemberFile(file) : OWN_HEAD;
    writeFileDurably(file, `${change(list.trimEnd().split('\n')).join('\n')}\n`);
    return success(undefined);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
  }
}
