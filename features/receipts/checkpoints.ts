/**
 * Signs and reads checkpoints of transparency logs (https://c2sp.org/tlog-checkpoint), and verifies
 * consistency proofs.
 */
import { merkleNode, sha256 } from '../../store/index.ts';

/** A named signing key. */
export interface NoteKey {
  readonly name: string;
  readonly publicKey: Uint8Array;
  readonly sign: (bytes: Uint8Array) => Uint8Array;
}

/** A log's signed size and Merkle root. */
export interface Checkpoint {
  /** The signed text. */
  readonly text: string;
  readonly origin: string;
  readonly size: number;
  readonly root: Buffer;
  readonly signatures: readonly string[];
}

const ED25519 = '\x01';
const COSIGNED = '\x04';

const line = ({ name, publicKey }: NoteKey, kind: string, signature: Uint8Array): string => {
  const keyId = sha256(`${name}\n${kind}`, publicKey).subarray(0, 4);
  return `— ${name} ${Buffer.concat([keyId, signature]).toString('base64')}\n`;
};

/** Adds the log's own signature. */
export const signCheckpoint = (text: string, key: NoteKey): string =>
  `${text}\n${line(key, ED25519, key.sign(Buffer.from(text)))}`;

/**
 * Returns a witness's signature, which states that it has seen nothing that contradicts the
 * checkpoint (https://c2sp.org/tlog-cosignature).
 */
export function cosign({ text }: Pick<Checkpoint, 'text'>, key: NoteKey, atMs: number): string {
  const seconds = Math.floor(atMs / 1_000);
  const time = Buffer.alloc(8);
  time.writeBigUInt64BE(BigInt(seconds));
  const message = Buffer.from(`cosignature/v1\ntime ${seconds}\n${text}`);
  return line(key, COSIGNED, Buffer.concat([time, key.sign(message)]));
}

/** Returns undefined if the note is malformed or `isSigned` rejects the log's signature. */
export function readCheckpoint(
  note: string,
  isSigned: (bytes: Uint8Array, signature: Uint8Array) => boolean,
): Checkpoint | undefined {
  const [text = '', signatures = '', more] = note.split('\n\n');
  const [origin = '', digits = '', root = '', ...rest] = text.split('\n');
  const [own = '', ...others] = signatures.split('\n').slice(0, -1);
  const size = Number(digits);
  if (more !== undefined || rest.length > 0 || !Number.isSafeInteger(size)) return undefined;
  const signature = Buffer.from(own.replace(`— ${origin} `, ''), 'base64').subarray(4);
  if (!isSigned(Buffer.from(`${text}\n`), signature)) return undefined;
  return { text: `${text}\n`, origin, size, root: Buffer.from(root, 'base64'), signatures: others };
}

/** Verifies a consistency proof: that `now` extends `before` (RFC 9162, 2.1.4.2). */
export function verifyConsistency(
  before: Pick<Checkpoint, 'size' | 'root'>,
  now: Pick<Checkpoint, 'size' | 'root'>,
  proof: readonly Uint8Array[],
): boolean {
  if (before.size === 0) return proof.length === 0;
  if (before.size === now.size) return proof.length === 0 && before.root.equals(now.root);
  const isPower = Number.isInteger(Math.log2(before.size));
  const [first, ...path] = isPower ? [before.root, ...proof] : proof;
  if (!first || before.size > now.size) return false;
  let [at, last] = [before.size - 1, now.size - 1];
  const up = (): void => {
    [at, last] = [Math.floor(at / 2), Math.floor(last / 2)];
  };
  while (at % 2 === 1) up();
  let [older, newer]: Buffer[] = [Buffer.from(first), Buffer.from(first)] as const;
  for (const hash of path) {
    if (last === 0) return false;
    if (at % 2 === 1 || at === last) {
      [older, newer] = [merkleNode(hash, older), merkleNode(hash, newer)];
      while (at % 2 === 0 && at > 0) up();
    } else newer = merkleNode(newer, hash);
    up();
  }
  return last === 0 && older.equals(before.root) && newer.equals(now.root);
}
