/**
 * An invitation is a single-use token that must be kept as secret as a password. It holds the
 * cluster's address, the inviter's key and a one-time key. That key stays on the inviter's member
 * list until the first group to redeem it takes its place.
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
import { tryLock, writeFileDurably } from '../../store/index.ts';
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
    /** The NATS URL without credentials, which must be passed on separately. */
    nats: Type.String({ maxLength: 2_000 }),
    /** The public key of the inviting group. */
    by: key,
    /** The inviter's name in the joining group's list: its host name. */
    from: Type.String({ pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$' }),
    seed: key,
    /** The joining group's name in the inviter's list. */
    name: Type.String({ minLength: 1, maxLength: 64 }),
    /**
     * If the cluster has cohorts, what the joining group must disclose: its number of nodes, or its
     * device as well.
     */
    asks: Type.Optional(Type.Enum(['nodes', 'device'])),
  },
  { additionalProperties: false },
);
/** The decoded contents of an invitation. */
export type Invitation = Static<typeof InvitationSchema>;
const check = checker(InvitationSchema);

/** Returns the invitation's public key, which identifies it in the member list. */
export const ticketOf = ({ seed }: Invitation): string | undefined => {
  const secret = parseKeyText(seed);
  return secret && keyText(nodeKeyOf(secret).publicKey);
};

const writeInvitation = (invitation: Invitation): string =>
  withChecksum(`${PREFIX}${Buffer.from(JSON.stringify(invitation)).toString('base64url')}`);

/** Appends a checksum, because one mistyped character would otherwise yield a different key. */
const withChecksum = (text: string): string => `${text}.${hash('sha256', text).slice(0, 8)}`;

/** Parses an invitation. Fails with INVITATION_REFUSED, which never quotes it. */
export function readInvitation(given: string): Result<Invitation> {
  const trimmed = given.trim();
  const damaged = () =>
    failure('INVITATION_REFUSED', {
      reason: `the text is not a complete invitation; an invitation starts with "${PREFIX}" and contains no spaces`,
    });
  const text = trimmed.slice(0, trimmed.lastIndexOf('.'));
  if (!trimmed.startsWith(PREFIX) || withChecksum(text) !== trimmed) return damaged();
  try {
    const bytes = Buffer.from(text.slice(PREFIX.length), 'base64url');
    const checked = check(JSON.parse(bytes.toString('utf8')));
    return checked.ok ? success(checked.value) : damaged();
  } catch {
    return damaged();
  }
}

/** The name of the generated file that lists all members. */
export const ALL_MEMBERS = 'members';
/** The name of the group's own member list, which operators may edit. */
export const OWN_LIST = 'member-keys';
/**
 * The header of `member-keys`. `skein nuke` recognises existing files by it, so it must not change.
 */
export const OWN_HEAD = `# The members that this directory admits to its cluster. Changes apply immediately.
#   node KEY NAME     one node
#   group KEY NAME    a group, with the nodes on its own list
# \`skein invite NAME\` adds a line when the invitation is redeemed.`;
const INVITATION_TTL_MS = 24 * 60 * 60 * 1_000;

/**
 * Reads a data directory's own list and the resulting list of all members. An unreadable file gives
 * an empty list.
 */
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
  /** The public key of the inviting group. */
  readonly by: string;
  /** The NATS URL that the joining group will use. */
  readonly nats: string;
  readonly name: string;
  readonly ports: Ports;
  readonly readGuard: ReadJoinGuard;
}

/**
 * Creates an invitation and adds it to the group's list. Fails with ARGUMENT_INVALID,
 * FILE_UNWRITABLE, INVITATION_REFUSED or an error from `readGuard`.
 */
export function invite(options: InviteOptions): Result<string> {
  const { dataDir, cluster, by, nats, name, ports, readGuard } = options;
  if (!isSafeName(name)) {
    const expected = 'a name for the joining node or group: up to 64 letters, digits and "._-"';
    return failure('ARGUMENT_INVALID', { argument: 'name', found: name.slice(0, 100), expected });
  }
  const seed = newSeed(ports.random);
  const key = keyText(nodeKeyOf(seed).publicKey);
  const nowMs = ports.clock.wallMs();
  const line = writeMemberLine({ kind: 'invited', key, name, untilMs: nowMs + INVITATION_TTL_MS });
  const isExpired = (text: string): boolean => (readMemberLine(text)?.untilMs ?? nowMs) < nowMs;
  const guard = readGuard(dataDir);
  if (!guard.ok) return guard;
  const asks = guard.value?.asks;
  const { own, all } = memberListsOf(dataDir);
  if (all.some((each) => each.key === by && each.seats !== undefined))
    return failure('INVITATION_REFUSED', {
      reason: 'a group with a seat limit cannot invite others',
    });
  const unexpired = own.filter((each) => (each.untilMs ?? nowMs) >= nowMs);
  if (!isPublishable([...unexpired, ...parseMemberList(line).lines])) {
    const reason = `${OWN_LIST} is full; wait for open invitations to be used, or remove lines from it`;
    return failure('INVITATION_REFUSED', { reason });
  }
  const added = changeList(join(dataDir, OWN_LIST), (lines) => [
    ...lines.filter((each) => !isExpired(each)),
    line,
  ]);
  if (!added.ok) return added;
  const from = machineName();
  return success(writeInvitation({ cluster, nats, by, from, seed: keyText(seed), name, asks }));
}

/** Returns the host name in the form of a member's name. */
export const machineName = (): string =>
  hostname()
    .replace(/[^A-Za-z0-9-]+/g, '-')
    .replace(/^-+/, '')
    .slice(0, 64) || 'first';

const LOCK_WAIT_MS = 5_000;

/**
 * Rewrites a member list file durably, creating it if necessary. The node and any number of commands
 * may do so at once. Fails with FILE_UNWRITABLE.
 */
export function changeList(
  file: string,
  change: (lines: readonly string[]) => readonly string[],
): Result<void> {
  try {
    using lock = tryLock(`${file}.lock`, LOCK_WAIT_MS);
    if (!lock) throw new Error('another process is changing it');
    const list = fs.existsSync(file) ? readMemberFile(file) : OWN_HEAD;
    writeFileDurably(file, `${change(list.trimEnd().split('\n')).join('\n')}\n`);
    return success(undefined);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
  }
}
