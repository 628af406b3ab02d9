/**
 * The member list of a cluster: a text file with one line per member, giving its kind, public key
 * and name.
 *
 *     node KEY n1
 *     group KEY machine-2                              the group's own list is trusted too
 *     group KEY volunteer 2                            only two nodes of its list are trusted
 *     invited KEY machine-3 2026-12-18T10:00:00.000Z   single use, valid until that time
 */
import fs from 'node:fs';
import {
  failure,
  isSafeName,
  type NodeId,
  parseTimestamp,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import { FileChanges } from '../../host/index.ts';
import { nodeIdOf, parseKeyText } from './node-key.ts';

const MAX_BYTES = 4_194_304;
/** The most members in a list. This many fit the file size limit even with the longest names. */
export const MEMBERS_MAX = 20_000;

/** One entry of a member list. */
export interface MemberLine {
  readonly kind: 'node' | 'group' | 'invited';
  /** The public key, in the format of `keyText`. */
  readonly key: string;
  readonly name: string;
  /**
   * For a group: trust only this many of its nodes, and no group that it admits. The default is no
   * limit.
   */
  readonly seats?: number;
  /** For an invitation: when it expires. */
  readonly untilMs?: number;
  /** The group on the local list that introduced this member. Unset for nodes on the local list. */
  readonly through?: string;
}

/** The operator of the nodes that the local list names directly. No group can have this name. */
export const OWN_OPERATOR = 'this/group';
/**
 * The operator of a node that several groups list. Such a node cannot be shown to be independent of
 * any of them.
 */
export const CONTESTED = 'several/groups';
const THROUGH = '# through ';

/**
 * Formats entries under headings that name the introducing group. Older readers treat the headings
 * as comments.
 */
export const writeMemberLines = (lines: readonly MemberLine[]): readonly string[] =>
  lines.flatMap((line, at) => [
    ...(line.through === lines[at - 1]?.through ? [] : [THROUGH + (line.through ?? OWN_OPERATOR)]),
    writeMemberLine(line),
  ]);

const LINE = /^(node|group|invited) (\S+) (\S+)(?: (\S+))?$/;

/** Parses one line of a member list. Returns undefined if it is invalid. */
export function readMemberLine(text: string): MemberLine | undefined {
  const [, said, key = '', name = '', more] = LINE.exec(text.trim().replace(/\s+/g, ' ')) ?? [];
  const kind = said as MemberLine['kind'];
  if (!parseKeyText(key) || !isSafeName(name)) return undefined;
  if (kind !== 'invited' && more === undefined) return { kind, key, name };
  if (kind !== 'invited')
    return kind === 'group' && /^[1-9]\d{0,3}$/.test(more ?? '')
      ? { kind, key, name, seats: Number(more) }
      : undefined;
  const untilMs = parseTimestamp(more ?? '', { date: true, local: true });
  return untilMs === undefined ? undefined : { kind, key, name, untilMs };
}

/** Formats one line of a member list. */
export const writeMemberLine = ({ kind, key, name, seats, untilMs }: MemberLine): string =>
  [kind, key, name, untilMs === undefined ? (seats ?? []) : new Date(untilMs).toISOString()]
    .flat()
    .join(' ');

export interface MemberList {
  readonly lines: readonly MemberLine[];
  /**
   * The lines that are neither entries nor comments, with their line numbers. They admit no member.
   */
  readonly wrong: readonly { readonly at: number; readonly text: string }[];
}

/** Parses a member list, collecting invalid lines separately. */
export function parseMemberList(text: string): MemberList {
  const lines: MemberLine[] = [];
  const wrong: { at: number; text: string }[] = [];
  let heading: Pick<MemberLine, 'through'> = {};
  for (const [at, each] of text.split('\n').entries()) {
    const said = each.trim();
    if (said.startsWith(THROUGH)) heading = { through: said.slice(THROUGH.length) };
    if (said === '' || said.startsWith('#')) continue;
    const line = readMemberLine(said);
    if (line) lines.push({ ...line, ...heading });
    else wrong.push({ at: at + 1, text: said });
  }
  return { lines, wrong };
}

/**
 * Reads a member list file.
 * @throws if reading fails, or the file is too large or not a regular file.
 */
export function readMemberFile(file: string): string {
  const found = fs.statSync(file);
  if (!found.isFile()) throw new Error('the path is not a regular file');
  if (found.size > MAX_BYTES) throw new Error(`the file is larger than ${MAX_BYTES} bytes`);
  return fs.readFileSync(file, 'utf8');
}

/**
 * Reads and validates a member list. Fails with FILE_UNREADABLE, or CONFIG_INVALID for the first
 * invalid line.
 */
export function openMemberList(file: string): Result<MemberList> {
  try {
    const list = parseMemberList(readMemberFile(file));
    const [wrong] = list.wrong;
    return wrong ? wrongLine(file, wrong) : success(list);
  } catch (thrown) {
    return failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
  }
}

export const wrongLine = (file: string, { at, text }: MemberList['wrong'][number]) =>
  failure('CONFIG_INVALID', {
    file,
    line: at,
    pointer: '',
    found: JSON.stringify(text.slice(0, 80)),
    expected:
      '`node KEY NAME` or `group KEY NAME [SEATS]`, with a key as printed by `skein status`',
  });

/**
 * A live view of a member list file. Every lookup checks the file, so changes apply immediately.
 */
export class MemberKeys {
  readonly #file: string;
  readonly #changes: FileChanges;
  /** False after a failed read, which is retried even if the file has not changed. */
  #isLoaded = false;
  #keys: ReadonlyMap<string, MemberLine> = new Map();
  #nodes: ReadonlyMap<NodeId, MemberLine> | undefined;

  constructor(file: string) {
    this.#file = file;
    this.#changes = new FileChanges(file);
  }

  /**
   * Takes a key in the format of `keyText`. A missing file has no members. An unreadable file keeps
   * its previous members.
   */
  has(key: string): boolean {
    return this.#current().has(key);
  }

  /**
   * Returns the node's operator, or undefined for a non-member. Every node that a group admits
   * counts as that group, so a group cannot pose as several operators.
   */
  operatorOf(node: NodeId): string | undefined {
    const line = this.#byNode().get(node);
    return line && (line.through ?? OWN_OPERATOR);
  }

  /** Lists the members, whether or not they are running. */
  nodes(): readonly NodeId[] {
    return [...this.#byNode().keys()];
  }

  /** Returns the node's name, prefixed with that of its group if it is a guest's: `machine-2.n1`. */
  nameOf(node: NodeId): string | undefined {
    const { name, through = OWN_OPERATOR } = this.#byNode().get(node) ?? {};
    if (name === undefined || [OWN_OPERATOR, CONTESTED, name].includes(through)) return name;
    return `${through}.${name}`;
  }

  #byNode(): ReadonlyMap<NodeId, MemberLine> {
    const keys = this.#current();
    this.#nodes ??= new Map(
      [...keys].map(([key, line]) => [nodeIdOf(Buffer.from(key, 'base64url')), line]),
    );
    return this.#nodes;
  }

  #current(): ReadonlyMap<string, MemberLine> {
    if (!this.#changes.hasChanged() && this.#isLoaded) return this.#keys;
    try {
      const { lines } = parseMemberList(readMemberFile(this.#file));
      this.#keys = new Map(lines.filter(isMember).map((line) => [line.key, line]));
      this.#isLoaded = true;
    } catch {
      this.#isLoaded = false;
      if (fs.existsSync(this.#file)) return this.#keys;
      this.#keys = new Map();
    }
    this.#nodes = undefined;
    return this.#keys;
  }
}

/** Returns false for an invitation, which is not a member until it is used. */
export const isMember = ({ kind }: MemberLine): boolean => kind !== 'invited';
