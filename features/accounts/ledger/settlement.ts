/**
 * Books as they leave their node: a file of lines, first a seal and then each entry. From it any machine builds the same settlement, to the byte: who
 * has what, under one Merkle root (RFC 6962), which the seal signs.
 */
import Type, { type Static } from 'typebox';
import { canonicalJson, checker } from '../../../contracts/index.ts';
import { merkleNode, sha256 } from '../../../store/index.ts';
import {
  isSignedBy,
  keyText,
  type NodeKey,
  nodeIdOf,
  parseKeyText,
} from '../../../transport/index.ts';
import { KeySchema, NameSchema } from './claims.ts';
import { Books, type Entry } from './postings.ts';
import { Tables } from './tables.ts';

/** Who has what after so many entries. */
export interface Settlement {
  readonly keeper: string;
  readonly entries: number;
  /** Of the last entry, and so of all. */
  readonly hash: string;
  /** Hex. Its first leaf is `KEEPER ENTRIES HASH`; then each account has one, `ACCOUNT BALANCE`. */
  readonly root: string;
  readonly accounts: readonly {
    readonly account: string;
    readonly balance: string;
    /** What stands beside its leaf on the way to the root, from below. */
    readonly proof: readonly string[];
  }[];
}

const FORMAT = 'skein books 1';
const SealSchema = Type.Object(
  {
    format: Type.Literal(FORMAT),
    keeper: NameSchema,
    key: KeySchema,
    root: NameSchema,
    entries: Type.Integer({ minimum: 0 }),
    signature: Type.String({ maxLength: 100 }),
  },
  { additionalProperties: false },
);
/** The word of a node that its books came to this root. */
export type Seal = Static<typeof SealSchema>;
const checkSeal = checker(SealSchema);
const sealed = (root: string): Buffer => Buffer.from(`${FORMAT}\0${root}`);

/** Of books whose tables are committed. */
export function settlementOf({ keeper, head, tables }: Books): Settlement {
  const rows = tables.all('account').map(([account, { balance }]) => ({ account, balance }));
  const leaves = rows.map(({ account, balance }) => `${account} ${balance}`);
  let level = [`${keeper} ${head.count} ${head.hash}`, ...leaves].map((leaf) => sha256('\0', leaf));
  const levels: Buffer[][] = [];
  while (level.length > 1) {
    levels.push(level);
    level = level.flatMap((left, at, all) => {
      const right = all[at + 1];
      return at % 2 === 1 ? [] : [right ? merkleNode(left, right) : left];
    });
  }
  const proofOf = (leaf: number) =>
    levels.flatMap((hashes, up) => hashes[(leaf >> up) ^ 1]?.toString('hex') ?? []);
  const accounts = rows.map((row, at) => ({ ...row, proof: proofOf(at + 1) }));
  const root = Buffer.concat(level).toString('hex');
  return { keeper, entries: head.count, hash: head.hash, root, accounts };
}

/** Signs what the books come to now. */
export function sealOf(books: Books, { publicKey, sign }: NodeKey): Seal {
  const { keeper, entries, root } = settlementOf(books);
  const signature = Buffer.from(sign(sealed(root))).toString('base64url');
  return { format: FORMAT, keeper, entries, root, key: keyText(publicKey), signature };
}

/** Books every entry of a file again, and believes nothing else in it. @returns what is wrong with it, if it is no settlement */
export async function checkBooks(
  lines: AsyncIterable<string> | Iterable<string>,
  onEntry: (entry: Entry) => void = () => undefined,
): Promise<Settlement | string> {
  const tables = new Tables();
  try {
    let opened: { readonly seal: Seal; readonly books: Books } | undefined;
    for await (const line of lines) {
      const value = canonicalIn(line);
      if (!opened) {
        const seal = readSeal(value);
        if (typeof seal === 'string') return seal;
        opened = { seal, books: new Books(seal.keeper, tables) };
        continue;
      }
      const { count } = opened.books.head;
      const wrong = value ? opened.books.replay(value as Entry) : `line ${count + 2} is no entry`;
      if (wrong) return wrong;
      onEntry(value as Entry);
      if (count % 1_000 === 0) tables.commit();
    }
    if (!opened) return 'it is empty';
    tables.commit();
    const [found, { entries, root }] = [settlementOf(opened.books), opened.seal];
    if (found.entries !== entries)
      return `it has ${found.entries} entries, and its seal ${entries}`;
    return found.root === root ? found : 'its entries come to another root than its seal';
  } finally {
    tables.close();
  }
}

function readSeal(value: unknown): Seal | string {
  const seal = checkSeal(value);
  if (!seal.ok) return 'it does not begin as a file of `skein accounts export` does';
  const { keeper, root, signature } = seal.value;
  const [key, bytes] = [parseKeyText(seal.value.key), Buffer.from(signature, 'base64url')];
  const isOwn = key && nodeIdOf(key) === keeper && bytes.toString('base64url') === signature;
  return isOwn && isSignedBy(key, sealed(root), bytes) ? seal.value : `${keeper} did not seal it`;
}

/** A line that has a key twice could be read in two ways. */
function canonicalIn(line: string): unknown {
  try {
    const value: unknown = JSON.parse(line);
    return canonicalJson(value) === line ? value : undefined;
  } catch {
    return undefined;
  }
}
