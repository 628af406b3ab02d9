/**
 * The export format of a ledger: one line for the seal, then one line per entry. Any machine builds
 * a byte-identical settlement from it: all balances under one Merkle root (RFC 6962), which the
 * seal signs.
 */
import Type, { type Static } from 'typebox';
import { canonicalJson, checker, type Json } from '../../../contracts/index.ts';
import { merkleNode, sha256, streamHead } from '../../../store/index.ts';
import {
  isSignedBy,
  keyText,
  type NodeKey,
  nodeIdOf,
  parseKeyText,
} from '../../../transport/index.ts';
import { KeySchema, NameSchema } from './claims.ts';
import { LEDGER_STREAM } from './ledger.ts';
import { type Entry, LedgerState } from './postings.ts';
import { Tables } from './tables.ts';

/** The balances of all accounts after a number of entries. */
export interface Settlement {
  readonly keeper: string;
  readonly entries: number;
  /** The hash of the last entry, which covers all earlier ones. */
  readonly hash: string;
  /**
   * The Merkle root in hex. The first leaf is `KEEPER ENTRIES HASH`, followed by one `ACCOUNT
   * BALANCE` leaf per account.
   */
  readonly root: string;
  readonly accounts: readonly {
    readonly account: string;
    readonly balance: string;
    /** The inclusion proof: the sibling hashes from the leaf up to the root. */
    readonly proof: readonly string[];
  }[];
}

const FORMAT = 'skein books 1';
/**
 * The seal of a ledger that was read from its owner's replicated log. The owner may be gone, so the
 * signature is the one that it made over the last entry, whose hash covers all others.
 */
const REPLICATED_FORMAT = 'skein replicated books 1';
const SealSchema = Type.Object(
  {
    format: Type.Enum([FORMAT, REPLICATED_FORMAT]),
    /** The ID of the node that owns the ledger. */
    keeper: NameSchema,
    /** That node's public key. */
    key: KeySchema,
    /** The Merkle root over the ledger's last entry and its balances, in hex. */
    root: NameSchema,
    /** The number of entries that the seal covers. */
    entries: Type.Integer({ minimum: 0 }),
    /** The node's signature over `root`, or over the last entry of a replicated ledger. */
    signature: Type.String({ maxLength: 100 }),
  },
  { additionalProperties: false },
);
/** A node's signature over the Merkle root of its ledger. */
export type AnySeal = Static<typeof SealSchema>;
/** The signature with which a ledger's owner vouches for an export. */
export type Seal = Omit<AnySeal, 'format'> & { format: typeof FORMAT };
const checkSeal = checker(SealSchema);
const sealed = (root: string): Buffer => Buffer.from(`${FORMAT}\0${root}`);

/** Computes the settlement. The tables must be committed. */
export function settlementOf({ keeper, head, tables }: LedgerState): Settlement {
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

/** Signs the current settlement. */
export function sealOf(state: LedgerState, { publicKey, sign }: NodeKey): Seal {
  const { keeper, entries, root } = settlementOf(state);
  const signature = Buffer.from(sign(sealed(root))).toString('base64url');
  return { format: FORMAT, keeper, entries, root, key: keyText(publicKey), signature };
}

/** Returns the seal of another node's ledger, without that node's signature over the last entry. */
export function replicatedSealOf(state: LedgerState, key: Uint8Array): Omit<AnySeal, 'signature'> {
  const { keeper, entries, root } = settlementOf(state);
  return { format: REPLICATED_FORMAT, keeper, entries, root, key: keyText(key) };
}

/**
 * Verifies an export by replaying every entry, trusting nothing else in it. Returns the settlement,
 * or a description of the problem.
 */
export async function verifyLedgerExport(
  lines: AsyncIterable<string> | Iterable<string>,
  onEntry: (entry: Entry) => void = () => undefined,
): Promise<Settlement | string> {
  const tables = new Tables();
  try {
    let opened: { readonly seal: AnySeal; readonly books: LedgerState } | undefined;
    let last: unknown = null;
    for await (const line of lines) {
      const value = canonicalIn(line);
      if (!opened) {
        const seal = readSeal(value);
        if (typeof seal === 'string') return seal;
        opened = { seal, books: new LedgerState(seal.keeper, tables) };
        continue;
      }
      const { count } = opened.books.head;
      const wrong = value
        ? opened.books.replay(value as Entry)
        : `line ${count + 2} is not a ledger entry`;
      if (wrong) return wrong;
      onEntry(value as Entry);
      last = value;
      if (count % 1_000 === 0) tables.commit();
    }
    if (!opened) return 'the file is empty';
    tables.commit();
    const [found, { entries, root }] = [settlementOf(opened.books), opened.seal];
    if (found.entries !== entries)
      return `the file has ${found.entries} entries, but its seal covers ${entries}`;
    const head = streamHead(LEDGER_STREAM, entries, last as Json);
    if (opened.seal.format === REPLICATED_FORMAT && !isSignatureOf(opened.seal, head))
      return `the last entry was not signed by ${found.keeper}`;
    return found.root === root
      ? found
      : 'the Merkle root of the entries differs from the root in the seal';
  } finally {
    tables.close();
  }
}

function readSeal(value: unknown): AnySeal | string {
  const seal = checkSeal(value);
  if (!seal.ok) return 'the first line is not a seal written by `skein accounts export`';
  const { format, keeper, root } = seal.value;
  return format === REPLICATED_FORMAT || isSignatureOf(seal.value, sealed(root))
    ? seal.value
    : `the seal was not signed by ${keeper}`;
}

function isSignatureOf({ keeper, key: text, signature }: AnySeal, message: Buffer): boolean {
  const [key, bytes] = [parseKeyText(text), Buffer.from(signature, 'base64url')];
  const isOwn = key && nodeIdOf(key) === keeper && bytes.toString('base64url') === signature;
  return Boolean(isOwn && isSignedBy(key, message, bytes));
}

/** Accepts only canonical JSON, because a line with a duplicate key could be read in two ways. */
function canonicalIn(line: string): unknown {
  try {
    const value: unknown = JSON.parse(line);
    return canonicalJson(value) === line ? value : undefined;
  } catch {
    return undefined;
  }
}
