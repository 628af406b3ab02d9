/**
 * The list of a cluster's members: a text with a line for each, who it is, its public key and its name.
 *
 *     node KEY n1
 *     group KEY machine-2                              its own list counts too
 *     group KEY volunteer 2                            of its list two nodes count, and nobody else
 *     invited KEY machine-3 2026-12-18T10:00:00.000Z   the first to use the invitation takes its place, until then
 */
import fs from 'node:fs';
import {
  failure,
  isSafeName,
  type NodeId,
  type Result,
  reasonOf,
  success,
} from '../contracts/index.ts';
import { nodeIdOf, parseKeyText } from './node-key.ts';

const MAX_BYTES = 4_194_304;
/** More are not written down: of a name of the greatest length so many fit. */
export const MEMBERS_MAX = 20_000;

/** One line of the list of members. */
export interface MemberLine {
  readonly kind: 'node' | 'group' | 'invited';
  /** As `keyText` writes it. */
  readonly key: string;
  readonly name: string;
  /** Of a group: so many of its nodes count, and nobody whom it lets in. Default: all. */
  readonly seats?: number;
  /** Of an invitation: when it ends. */
  readonly untilMs?: number;
  /** The name of the group on the own list through which it came; none for what the own list has as a node. */
  readonly through?: string;
}

/** Of the nodes that the own list names one by one. No group can have this name. */
export const OWN_OPERATOR = 'this/group';
/** Of a node that two guests have on their lists: nobody can say whom it is independent of. */
export const CONTESTED = 'several/groups';
const THROUGH = '# through ';

/** Lines under headings that say through whom they came. To a reader that does not know those they are comments. */
export const writeMemberLines = (lines: readonly MemberLine[]): readonly string[] =>
  lines.flatMap((line, at) => [
    ...(line.through === lines[at - 1]?.through ? [] : [THROUGH + (line.through ?? OWN_OPERATOR)]),
    writeMemberLine(line),
  ]);

const LINE = /^(node|group|invited) (\S+) (\S+)(?: (\S+))?$/;

/** @returns undefined for what is no line of a list */
export function readMemberLine(text: string): MemberLine | undefined {
  const [, said, key = '', name = '', more] = LINE.exec(text.trim().replace(/\s+/g, ' ')) ?? [];
  const kind = said as MemberLine['kind'];
  if (!parseKeyText(key) || !isSafeName(name)) return undefined;
  if (kind !== 'invited' && more === undefined) return { kind, key, name };
  if (kind !== 'invited')
    return kind === 'group' && /^[1-9]\d{0,3}$/.test(more ?? '')
      ? { kind, key, name, seats: Number(more) }
      : undefined;
  const untilMs = Date.parse(more ?? '');
  return Number.isNaN(untilMs) ? undefined : { kind, key, name, untilMs };
}

/** The text of one line of the list. */
export const writeMemberLine = ({ kind, key, name, seats, untilMs }: MemberLine): string =>
  [kind, key, name, untilMs === undefined ? (seats ?? []) : new Date(untilMs).toISOString()]
    .flat()
    .join(' ');

export interface MemberList {
  readonly lines: readonly MemberLine[];
  /** What is neither a line nor a comment, with where it stands. It counts for nobody. */
  readonly wrong: readonly { readonly at: number; readonly text: string }[];
}

/** Reads a list of members. */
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

/** @throws what the file system threw, and for a file that is none or too large */
export function readMemberFile(file: string): string {
  const found = fs.statSync(file);
  if (!found.isFile()) throw new Error('it is no regular file');
  if (found.size > MAX_BYTES) throw new Error(`it is larger than ${MAX_BYTES} bytes`);
  return fs.readFileSync(file, 'utf8');
}

/** Failures: FILE_UNREADABLE, and CONFIG_INVALID with the first line that is wrong. */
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
    expected: '`node KEY NAME` or `group KEY NAME [SEATS]`, with a key as `skein status` shows it',
  });

/** Who is on a list, now: the file is looked at whenever a key is, so a line counts as soon as it is there, and no longer. */
export class MemberKeys {
  readonly #file: string;
  #seen = '';
  /** Each with its operator. */
  #keys: ReadonlyMap<string, string> = new Map();
  #nodes: ReadonlyMap<NodeId, string> | undefined;

  constructor(file: string) {
    this.#file = file;
  }

  /** @param key as `keyText` writes it. A file that is gone holds nobody; one that cannot be read, whom it held before. */
  has(key: string): boolean {
    return this.#now().has(key);
  }

  /** All whom a guest lets in count as that guest: nobody makes more operators of himself. Undefined: it is no member. */
  operatorOf(node: NodeId): string | undefined {
    const keys = this.#now();
    this.#nodes ??= new Map(
      [...keys].map(([key, by]) => [nodeIdOf(Buffer.from(key, 'base64url')), by]),
    );
    return this.#nodes.get(node);
  }

  #now(): ReadonlyMap<string, string> {
    try {
      const { ino, size, mtimeMs } = fs.statSync(this.#file);
      const seen = `${ino} ${size} ${mtimeMs}`;
      if (seen !== this.#seen) {
        const { lines } = parseMemberList(readMemberFile(this.#file));
        this.#keys = new Map(
          lines.filter(isMember).map(({ key, through = OWN_OPERATOR }) => [key, through]),
        );
        this.#seen = seen;
        this.#nodes = undefined;
      }
    } catch {
      if (fs.existsSync(this.#file)) return this.#keys;
      this.#seen = '';
      this.#keys = new Map();
      this.#nodes = undefined;
    }
    return this.#keys;
  }
}

/** An invitation is none yet. */
export const isMember = ({ kind }: MemberLine): boolean => kind !== 'invited';
