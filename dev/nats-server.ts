/**
 * Provides the nats-server versions that the tests run on. Each is unpacked from a Debian suite into
 * `node_modules/.cache`, so nothing is installed. `node dev/nats-server.ts CHOICE` prints its folder.
 */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gte } from 'semver';
import { NATS_VERSIONS } from '../contracts/index.ts';
import { findProgram } from '../host/index.ts';
import { root } from './run.ts';

/** The Debian suite of each choice. */
const SUITES = { '2.9': 'bookworm', '2.10': 'trixie', newest: 'sid' } as const;
const NATS_RELEASES = Object.keys(SUITES) as readonly (keyof typeof SUITES)[];

/** `supported` is the machine's own server if Skein supports its version, and otherwise 2.10. */
export const NATS_CHOICES = [...NATS_RELEASES, 'supported'] as const;
export type NatsChoice = (typeof NATS_CHOICES)[number];

export interface NatsBinary {
  readonly version: string;
  readonly file: string;
}

const CACHE = join(root, 'node_modules/.cache/nats');
const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg';
const DEBIAN_ARCHIVE = 'http://deb.debian.org/debian/';
/** The newest server is looked up again after a day. */
const NEWEST_KEPT_MS = 86_400_000;

const run = (file: string, args: readonly string[], cwd = root): string =>
  execFileSync(file, args, { cwd, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }).trim();

const binaryAt = (file: string): NatsBinary => ({
  file,
  version: /\d+\.\d+\.\d+/.exec(run(file, ['--version']))?.[0] ?? '0.0.0',
});

/** @throws if the server has to be downloaded and that fails. */
export async function natsServer(choice: NatsChoice): Promise<NatsBinary> {
  if (choice === 'supported') {
    const wanted = { program: 'nats-server', debianPackage: 'nats-server', isFetched: false };
    const found = await findProgram(wanted);
    const own = found.ok ? binaryAt(found.value) : undefined;
    return own && gte(own.version, NATS_VERSIONS.supported) ? own : natsServer('2.10');
  }
  const file = join(CACHE, choice, 'nats-server');
  const fetchedAtMs = fs.statSync(file, { throwIfNoEntry: false })?.ctimeMs;
  const isOutdated = choice === 'newest' && Date.now() - (fetchedAtMs ?? 0) > NEWEST_KEPT_MS;
  if (fetchedAtMs === undefined || isOutdated) download(SUITES[choice], file);
  return binaryAt(file);
}

/** apt gets package lists of its own, and verifies them with Debian's archive keys. */
function download(suite: string, file: string): void {
  if (!fs.existsSync(KEYRING))
    throw new Error(
      `Downloading nats-server needs apt and the package debian-archive-keyring. Without them, put nats-server ${NATS_VERSIONS.supported} or newer on the PATH.`,
    );
  process.stderr.write(`Downloading nats-server from Debian ${suite}\n`);
  using work = fs.mkdtempDisposableSync(join(tmpdir(), 'skein-nats-download-'));
  const at = (name: string): string => join(work.path, name);
  // As root, apt downloads as another user.
  fs.chmodSync(work.path, 0o1777);
  fs.mkdirSync(at('lists/partial'), { recursive: true });
  fs.writeFileSync(at('sources.list'), `deb [signed-by=${KEYRING}] ${archive()} ${suite} main\n`);
  const options = Object.entries({
    'Dir::Etc::SourceList': at('sources.list'),
    'Dir::Etc::SourceParts': '-',
    'Dir::State::Lists': at('lists'),
    'Dir::Cache': work.path,
    'Acquire::Retries': 3,
  }).flatMap(([name, value]) => ['-o', `${name}=${value}`]);
  run('apt-get', ['-qq', ...options, 'update']);
  run('apt-get', ['-qq', ...options, 'download', `nats-server/${suite}`], work.path);
  run('dpkg-deb', ['-x', ...fs.globSync(at('*.deb')), at('tree')]);
  const [unpacked = ''] = fs.globSync(at('tree/usr/*bin/nats-server'));
  fs.mkdirSync(dirname(file), { recursive: true });
  fs.copyFileSync(unpacked, `${file}.new`);
  fs.renameSync(`${file}.new`, file);
}

/** Returns the Debian mirror that the machine uses, if it has one. */
const archive = (): string =>
  run('apt-get', ['indextargets', '--no-release-info', '--format', '$(REPO_URI)'])
    .split('\n')
    .find((uri) => uri.endsWith('/debian/')) ?? DEBIAN_ARCHIVE;

if (import.meta.main) {
  const choice = NATS_CHOICES.find((each) => each === process.argv[2]);
  if (choice === undefined) {
    process.stderr.write(`Usage: node dev/nats-server.ts ${NATS_CHOICES.join('|')}\n`);
    process.exit(2);
  }
  process.stdout.write(`${dirname((await natsServer(choice)).file)}\n`);
}
