/** `skein peers`: the clusters that this one works with, each as it answers now; `init` and `add` write `peers.yaml`. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument, stringify } from 'yaml';
import {
  bold,
  folded,
  type GlobalOptions,
  green,
  milliseconds,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
} from '../../../cli/shared/output.ts';
import { failure, printable, type Result, reasonOf, success } from '../../../contracts/index.ts';
import { realHttpClient, realPorts } from '../../../host/index.ts';
import { groupDirOf, keySeedOf } from '../../../runtime/index.ts';
import { writeFileDurably } from '../../../store/index.ts';
import { silentLog } from '../../../telemetry/index.ts';
import { newSeed, type PeerKey, peerKeyOf, withoutPassword } from '../../../transport/index.ts';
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

/** @returns 1 when a peer that has an address does not answer */
export async function peersCommand({ data, json }: GlobalOptions): Promise<number> {
  const read = federationIn(data);
  if (!read.ok) return reportError(read.error, json);
  const { name, key, offers = [], gateway, peers } = read.value;
  const seen = await Promise.all(peers.map((peer) => look(read.value, peer)));
  if (json) printJson({ name, key: key.text, offers, peers: seen });
  else {
    printLine(`${bold(printable(name))}, this cluster`);
    row('key', key.text);
    row('offers', offers.join(', ') || 'nothing');
    if (gateway !== undefined) row('gateway', withoutPassword(gateway));
    for (const peer of seen) show(peer);
    if (peers.length === 0) printNote('it has no peers yet: skein peers add NAME KEY --url URL');
  }
  return seen.some(({ problem }) => problem !== null) ? 1 : 0;
}

async function look(federation: Federation, peer: Peer) {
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
  const { skills } = Object(answer.value) as { readonly skills?: unknown };
  const offers = (Array.isArray(skills) ? skills : []).map((skill) => String(Object(skill).id));
  return { ...known, offers, answerMs: clock.monotonicMs() - sinceMs, problem: null };
}

function show({ name, key, url, offers, answerMs, problem }: Awaited<ReturnType<typeof look>>) {
  const answers = answerMs === null ? 'may give work to this cluster' : green('answers');
  const took = answerMs === null ? '' : ` in ${milliseconds(answerMs)}`;
  printLine(`\n${bold(name)} ${problem === null ? `${answers}${took}` : red('takes no work')}`);
  row('key', key);
  if (problem !== null) row('why', problem);
  else if (url !== null) row('at', url);
  if (offers) row('offers', offers.join(', ') || 'nothing');
}

const row = (name: string, text: string): void =>
  printLine(`  ${name.padEnd(8)}${folded(printable(text), 10)}`);

export interface InitPeersOptions extends GlobalOptions {
  readonly offer?: readonly string[];
  readonly gateway?: string;
}

/** The key is made once; what is said again replaces what was said before. */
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
  if (!changed.ok) return reportError(changed.error, json);
  if (json) printJson({ name, key: key.text });
  else {
    printLine(key.text);
    if (offers) printNote(`it offers ${offers.join(', ')} now, and nothing else`);
    printNote('this is the key of this cluster. It is no secret: its peers are told it with');
    printNote('  skein peers add NAME KEY --url URL');
  }
  return 0;
}

/** A key that begins with a hyphen would be taken for a flag wherever it is typed. */
function plainSeed(): Uint8Array {
  const seed = newSeed(realPorts.random);
  return peerKeyOf(seed).text.startsWith('-') ? plainSeed() : seed;
}

export interface AddPeerOptions extends GlobalOptions {
  readonly url?: string;
}

export async function addPeerCommand(
  [name, key]: readonly [string, string],
  { data, json, url }: AddPeerOptions,
): Promise<number> {
  const read = federationIn(data);
  if (!read.ok) return reportError(read.error, json);
  const changed = change(data, read.value.key, [
    [['peers', name, 'key'], key],
    [['peers', name, 'url'], url],
  ]);
  if (!changed.ok) return reportError(changed.error, json);
  const before = read.value.peers.find((each) => each.name === name)?.key ?? key;
  if (before !== key) printNote(`${name} had another key, which is a peer no more: ${before}`);
  if (json) printJson({ name, key });
  else printLine(`${name} is a peer now; skein peers shows whether it answers`);
  return 0;
}

/** Failures: FILE_UNREADABLE without the file too, and those of `readFederation`. */
function federationIn(data: string): Result<Federation> {
  const read = readFederation(folderOf(data));
  if (!read.ok || read.value) return read as Result<Federation>;
  const reason = 'there is none yet: `skein peers init NAME` makes it';
  return failure('FILE_UNREADABLE', { file: join(folderOf(data), PEERS_FILE), reason });
}

/** Comments and all else stay. Nothing is written that would not be read. Failures: CONFIG_INVALID, FILE_UNWRITABLE. */
function change(
  data: string,
  key: PeerKey,
  values: readonly (readonly [path: readonly string[], value: unknown])[],
): Result<void> {
  const file = join(folderOf(data), PEERS_FILE);
  try {
    const before = existsSync(file) ? readFileSync(file, 'utf8') : stringify({ name: 'new' });
    const sound = parsePeers(before, file, key);
    if (!sound.ok) return sound;
    const document = parseDocument(before);
    for (const [path, value] of values) if (value !== undefined) document.setIn(path, value);
    const read = parsePeers(String(document), file, key);
    if (!read.ok) return read;
    writeFileDurably(file, String(document));
    return success(undefined);
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
  }
}
