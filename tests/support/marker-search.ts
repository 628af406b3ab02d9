/**
 * Searches disks, NATS and backups for marker texts, through encryption and compression. A marker may be followed by a
 * tag, as in `MARKER-input`. Each hit has the form `MARKER-input in PLACE`.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { join, relative } from 'node:path';
import { brotliDecompressSync, constants, inflateRawSync, zstdDecompressSync } from 'node:zlib';
import { jetstreamManager } from '@nats-io/jetstream';
import { realPorts } from '../../host/index.ts';
import { PACK_DICTIONARY } from '../../store/journal/pack-dictionary.ts';
import { SealedValues } from '../../store/state/sealed-values.ts';
import { dialTest } from './jetstream.ts';
import { startTestNats } from './nats.ts';
import { skein, dataDir as temporaryFolder } from './skein-command.ts';

const ZSTD_MAGIC = Buffer.from('28b52ffd', 'hex');
/** A batch of a node's log follows its key and signature, and the head of a record or an object. */
const BATCH_OFFSETS = [97, 100];
const DEPTH_MAX = 4;

function attempt(decode: () => Buffer): Buffer[] {
  try {
    return [decode()];
  } catch {
    return [];
  }
}

/** Returns what some bytes may encode. Data that is cut off is decoded as far as it goes. */
function* decodings(bytes: Buffer, text: string): Generator<Buffer> {
  yield* packsIn(bytes);
  const zstdAt = bytes.subarray(0, 16).indexOf(ZSTD_MAGIC);
  if (zstdAt >= 0)
    yield* attempt(() =>
      zstdDecompressSync(bytes.subarray(zstdAt), { finishFlush: constants.ZSTD_e_flush }),
    );
  for (const offset of BATCH_OFFSETS) yield* attempt(() => inflateRawSync(bytes.subarray(offset)));
  yield* attempt(() =>
    brotliDecompressSync(bytes, { finishFlush: constants.BROTLI_OPERATION_FLUSH }),
  );
  for (const [base64] of text.matchAll(/(?<=[",])[A-Za-z0-9+/]{100,}/g))
    yield Buffer.from(base64, 'base64');
}

/** Returns the packs of journal events that begin anywhere in some bytes, such as in the free pages of a database. */
function* packsIn(bytes: Buffer): Generator<Buffer> {
  const options = { dictionary: PACK_DICTIONARY, finishFlush: constants.ZSTD_e_flush };
  for (let at = bytes.indexOf(ZSTD_MAGIC); at >= 0; at = bytes.indexOf(ZSTD_MAGIC, at + 1))
    yield* attempt(() => zstdDecompressSync(bytes.subarray(at), options));
}

/** Reads a file of a data directory for a search: its bytes, followed by the journal events that they compress. */
export function readUnpacked(file: string): Buffer {
  const bytes = fs.readFileSync(file);
  return Buffer.concat([bytes, ...packsIn(bytes)]);
}

function* markersIn(bytes: Buffer, markers: readonly string[], depth = 0): Generator<string> {
  const text = bytes.toString('latin1');
  yield* text.match(new RegExp(`(${markers.map(RegExp.escape).join('|')})(-[a-z]+)?`, 'g')) ?? [];
  if (depth < DEPTH_MAX)
    for (const decoded of decodings(bytes, text)) yield* markersIn(decoded, markers, depth + 1);
}

const hitsIn = (place: string, bytes: Buffer, markers: readonly string[]): string[] =>
  [...new Set(markersIn(bytes, markers))].map((marker) => `${marker} in ${place}`);

/** Searches the name and every byte of each file, and so the free pages and write-ahead logs of SQLite. */
export function searchFolder(folder: string, markers: readonly string[]): string[] {
  const files = fs
    .readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile());
  return files.flatMap(({ parentPath, name }) => {
    const path = join(parentPath, name);
    // Closing a database file in this process would release the locks of a node that runs in it.
    const { stdout } = spawnSync('cat', [path], { maxBuffer: 2 ** 29 });
    return hitsIn(
      relative(join(folder, '..'), path),
      Buffer.concat([stdout, Buffer.from(path)]),
      markers,
    );
  });
}

/** Searches every message of every stream. `dataDir` is that of a member, and has the cluster secret. */
export async function searchNats(
  url: string,
  dataDir: string,
  markers: readonly string[],
): Promise<string[]> {
  const { secret } = JSON.parse(fs.readFileSync(join(dataDir, 'cluster.json'), 'utf8'));
  const values = new SealedValues({
    secret: Buffer.from(secret, 'base64url'),
    random: realPorts.random,
    onForeign: () => undefined,
  });
  const nats = await dialTest(url);
  const hits: string[] = [];
  try {
    const { streams } = await jetstreamManager(nats.connection);
    for (const { config, state } of await Array.fromAsync(streams.list())) {
      const bySubject = new Map<string, Buffer>();
      for (let seq = 1; seq <= state.last_seq; seq++) {
        const message = await streams.getMessage(config.name, { seq, next_by_subj: '>' });
        if (!message) break;
        const { subject, data } = message;
        seq = message.seq;
        const bytes = values.openBytes(subject, data) ?? Buffer.from(data);
        bySubject.set(subject, bytes);
        // The first chunk of an object is written last.
        const chunks = [bytes];
        while (subject.endsWith('.0') && bySubject.has(subject.slice(0, -1) + chunks.length))
          chunks.push(bySubject.get(subject.slice(0, -1) + chunks.length));
        for (const each of [Buffer.concat(chunks), Buffer.from(subject)])
          hits.push(...hitsIn(config.name, each, markers));
      }
    }
  } finally {
    await nats.close();
  }
  return [...new Set(hits)];
}

/** Takes a backup of a cluster on an external NATS, and searches its files and the streams that it restores. */
export async function searchNewBackup(
  dataDir: string,
  markers: readonly string[],
): Promise<string[]> {
  const [folder, empty] = [temporaryFolder(), await startTestNats()];
  const backup = join(folder.path, 'backup');
  const run = async (args: readonly string[], from: string): Promise<void> => {
    const { code, stderr } = await skein(args, from);
    if (code !== 0) throw new Error(`skein ${args[0]} failed: ${stderr}`);
  };
  try {
    await run(['backup', backup], dataDir);
    await run(['restore', backup, '--nats', empty.url], join(folder.path, 'unused'));
    return [...searchFolder(backup, markers), ...(await searchNats(empty.url, dataDir, markers))];
  } finally {
    await empty.close();
    folder.remove();
  }
}
