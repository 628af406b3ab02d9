/**
 * `skein peers`: lists peer clusters with their current reachability. `init` and `add` write
 * `peers.yaml`.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument, stringify } from 'yaml';
import {
  bold,
  formatDuration,
  type GlobalOptions,
  green,
  printHint,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
} from '../../../cli/shared/output.ts';
import { printTable } from '../../../cli/shared/table.ts';
import {
  failure,
  type Mismatch,
  printable,
  type Result,
  reasonOf,
  type SkeinError,
  success,
} from '../../../contracts/index.ts';
import { readTextFile, realHttpClient, realPorts } from '../../../host/index.ts';
import { groupDirOf, keySeedOf } from '../../../runtime/data-directory/index.ts';
import { writeFileDurably } from '../../../store/index.ts';
import { silentLog } from '../../../telemetry/index.ts';
import { newSeed, withoutPassword } from '../../../transport/index.ts';
import { type PeerKey, peerKeyOf } from '../envelope.ts';
import { cardAt, offersIn, type PeerCard } from '../peer-card.ts';
import { askPeer } from '../peer-client.ts';
import {
  type Federation,
  PEER_KEY_FILE,
  PEERS_FILE,
  type Peer,
  parsePeers,
  readFederation,
} from '../peers-file.ts';

const folderOf = (data: string): string => groupDirOf(data) ?? data;

/** @returns 1 if a peer with a URL is unreachable */
export async function peersCommand({ data, json }: GlobalOptions): Promise<number> {
  const read = federationIn(data);
  if (!read.ok) return reportError(read.error, json);
  const { name, key, offers = [], gateway, peers } = read.value;
  const seen = await Promise.all(peers.map((peer) => probe(read.value, peer)));
  if (json) printJson({ name, key: key.text, offers, peers: seen });
  else {
    printLine(`${bold(printable(name))} (this cluster)`);
    row('key', key.text);
    row('offers', offers.join(', ') || 'nothing');
    if (gateway !== undefined) row('gateway', withoutPassword(gateway));
    for (const peer of seen) show(peer);
    if (peers.length === 0) printNote('No peers. To add one: skein peers add NAME --url URL');
  }
  return seen.some(({ problem }) => problem !== null) ? 1 : 0;
}

async function probe(federation: Federation, peer: Peer) {
  const { clock } = realPorts;
  const url = peer.url === undefined ? null : withoutPassword(peer.url);
  const known = { name: peer.name, key: peer.key, url, offers: null, answerMs: null };
  if (url === null) return { ...known, problem: null };
  const log = silentLog(clock);
  const ports = { ...realPorts, http: realHttpClient, log, left: new AbortController().signal };
  const sinceMs = clock.monotonicMs();
  const answer = await askPeer(federation, peer, { wish: 'card' }, ports);
  if ('silence' in answer) return { ...known, problem: answer.silence };
  if (!answer.ok) return { ...known, problem: answer.message };
  const offers = offersIn(answer.value);
  return { ...known, offers, answerMs: clock.monotonicMs() - sinceMs, problem: null };
}

function show({ name, key, url, offers, answerMs, problem }: Awaited<ReturnType<typeof probe>>) {
  const answers = answerMs === null ? 'may send work to this cluster' : green('responded');
  const took = answerMs === null ? '' : ` in ${formatDuration(answerMs)}`;
  printLine(`\n${bold(name)} ${problem === null ? `${answers}${took}` : red('is unavailable')}`);
  row('key', key);
  if (problem !== null) row('error', problem);
  else if (url !== null) row('url', url);
  if (offers) row('offers', offers.join(', ') || 'nothing');
}

const row = (name: string, text: string): void =>
  printTable([[name, printable(text)]], { indent: 2, widths: [7], fit: 'wrap' });

export interface InitPeersOptions extends GlobalOptions {
  readonly offer?: readonly string[];
  readonly gateway?: string;
}

/** Creates the key on first use. Later calls only replace the settings that they pass. */
export async function initPeersCommand(name: string, options: InitPeersOptions): Promise<number> {
  const { data, json, offer: offers, gateway } = options;
  const seed = keySeedOf(folderOf(data), { ...realPorts.random, bytes: plainSeed }, PEER_KEY_FILE);
  if (!seed.ok) return reportError(seed.error, json);
  const key = peerKeyOf(seed.value);
  const changed = change(data, key, [
    [['name'], name],
    [['offers'], offers?.flatMap((each) => each.split(','))],
    [['gateway'], gateway],
  ]);
  if (!changed.ok) return reportChangeError(changed.error, json);
  if (json) printJson({ name, key: key.text });
  else {
    printLine(key.text);
    if (offers) printNote(`This cluster now offers only: ${offers.join(', ')}`);
    printNote("This is the cluster's public key. Peers add it with:");
    printNote('  skein peers add NAME KEY --url URL');
  }
  return 0;
}

/** Avoids keys that start with a hyphen, which would be parsed as a flag. */
function plainSeed(): Uint8Array {
  const seed = newSeed(realPorts.random);
  return peerKeyOf(seed).text.startsWith('-') ? plainSeed() : seed;
}

export interface AddPeerOptions extends GlobalOptions {
  readonly url?: string;
}

export async function addPeerCommand(
  [name, given]: readonly [string, string | undefined],
  { data, json, url }: AddPeerOptions,
): Promise<number> {
  const read = federationIn(data);
  if (!read.ok) return reportError(read.error, json);
  const before = read.value.peers.find((each) => each.name === name)?.key;
  const found: Result<Pick<PeerCard, 'key'> & Partial<PeerCard>> =
    given === undefined ? await cardOfPeer(url, before) : success({ key: given });
  if (!found.ok) return reportError(found.error, json);
  const { key, offers } = found.value;
  const known = read.value.peers.find((each) => each.key === key && each.name !== name);
  if (known && given === undefined) {
    const [found, expected] = [`the cluster that is already the peer ${known.name}`, 'another one'];
    const { error } = failure('ARGUMENT_INVALID', { argument: '--url', found, expected });
    return reportChangeError(error, json);
  }
  const changed = change(data, read.value.key, [
    [['peers', name, 'key'], key],
    [['peers', name, 'url'], url],
  ]);
  if (!changed.ok) return reportChangeError(changed.error, json);
  if (before !== undefined && before !== key)
    printNote(`Replaced the key of ${name}. The old key is no longer trusted: ${before}`);
  if (offers && URL.parse(url ?? '')?.protocol === 'http:')
    printNote(
      'warning: the card came without TLS. Compare its key with what `skein peers` shows there.',
    );
  if (json) printJson({ name, key, offers });
  else if (!offers) printHint(`Added peer ${name}. To check that it is reachable: skein peers`);
  else {
    printLine(`Added peer ${name} from its signed card.`);
    row('key', key);
    row('offers', offers.join(', ') || 'nothing');
    printNote(`It accepts work once it has run: skein peers add NAME ${read.value.key.text}`);
  }
  return 0;
}

/** A card never replaces a key, because whoever holds the address could then pose as the peer. */
async function cardOfPeer(
  url: string | undefined,
  known: string | undefined,
): Promise<Result<PeerCard>> {
  const card = await cardAt(url, { http: realHttpClient });
  if (!card.ok || known === undefined || card.value.key === known) return card;
  return failure('ARGUMENT_INVALID', {
    argument: '--url',
    found: `a card with the key ${card.value.key}`,
    expected: `the known key ${known}; to replace it, pass the new one as KEY`,
  });
}

const INVALID_ARGUMENT = 'invalid argument';
/** The arguments by the field of `peers.yaml` that they set. Any other field comes from NAME. */
const ARGUMENTS: readonly (readonly [RegExp, string])[] = [
  [/^\/peers\/[^/]+\/key$/, 'KEY'],
  [/^\/peers\/[^/]+\/url$/, '--url'],
  [/^\/offers/, '--offer'],
  [/^\/gateway$/, '--gateway'],
];

/** The file was valid before the edit, so the message names the argument instead of a line. */
function blameArgument(error: SkeinError): SkeinError {
  const { pointer = '', found, expected } = error.details as Partial<Mismatch>;
  const argument = ARGUMENTS.find(([field]) => field.test(pointer))?.[1] ?? 'NAME';
  return {
    ...error,
    message: `${INVALID_ARGUMENT} ${argument}: found ${found}, expected ${expected}`,
  };
}

const reportChangeError = (error: SkeinError, json: boolean): number =>
  error.message.startsWith(INVALID_ARGUMENT)
    ? reportError(error, json, `Correct the argument. ${PEERS_FILE} was not changed.`)
    : reportError(error, json);

/** Fails like `readFederation`, or with FILE_UNREADABLE if the file does not exist. */
function federationIn(data: string): Result<Federation> {
  const read = readFederation(folderOf(data));
  if (!read.ok || read.value) return read as Result<Federation>;
  const reason = 'the file does not exist; create it with `skein peers init NAME`';
  return failure('FILE_UNREADABLE', { file: join(folderOf(data), PEERS_FILE), reason });
}

/**
 * Edits `peers.yaml`, preserving comments, and writes it only if the result is valid. Fails with
 * CONFIG_INVALID or FILE_UNWRITABLE.
 */
function change(
  data: string,
  key: PeerKey,
  values: readonly (readonly [path: readonly string[], value: unknown])[],
): Result<void> {
  const file = join(folderOf(data), PEERS_FILE);
  try {
    const text = existsSync(file) ? readTextFile(file) : success(stringify({ name: 'new' }));
    if (!text.ok) return text;
    const before = text.value;
    const current = parsePeers(before, file, key);
    if (!current.ok) return current;
    const document = parseDocument(before);
    for (const [path, value] of values) if (value !== undefined) document.setIn(path, value);
    const read = parsePeers(String(document), file, key);
    if (!read.ok) return { ok: false, error: blameArgument(read.error) };
    writeFileDurably(file, String(document));
    return success(undefined);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
  }
}
