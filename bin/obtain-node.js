/** Finds a Node that can run sandboxes when the running one cannot: in the project, in the user's cache, or else from the npm registry. */
import { spawnSync } from 'node:child_process';
import { accessSync, constants, existsSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cachePath, ensureFolder, homeFolder } from './cache-folder.js';
import { DOWNLOAD_RANGE, runsSandboxes, SANDBOX_VERSIONS } from './node-versions.js';

const PLATFORM = `${process.platform}-${process.arch}`;
/** The npm package `node` installs its binaries from packages with these names. */
const BINARY_PACKAGE = PLATFORM === 'darwin-arm64' ? `node-bin-${PLATFORM}` : `node-${PLATFORM}`;
const DOWNLOAD_TIMEOUT_MS = 600_000;
/** npm's defaults would retry an unreachable registry for over a minute. */
const RETRY_FLAGS = ['--fetch-retries=1', '--fetch-retry-mintimeout=1000'];

/**
 * @returns {string} the path of the binary
 * @throws {Error} when there is none and none can be downloaded
 */
export function obtainNode() {
  if (usesMusl()) throw new Error("npm's Node binaries need glibc, and this system uses musl");
  const installed = installedNode();
  if (installed) return installed;
  const name = `node-${DOWNLOAD_RANGE.slice(1)}-or-later-${PLATFORM}`;
  // Containers often have no writable home directory.
  const beside = fileURLToPath(new URL(`../node_modules/.cache/${name}`, import.meta.url));
  const files = [cachePath(name), beside].flatMap((folder) => (folder ? join(folder, 'node') : []));
  const cached = files.find((file) => existsSync(file));
  if (cached) return cached;
  if (process.env.SKEIN_NO_NODE_DOWNLOAD) throw new Error('SKEIN_NO_NODE_DOWNLOAD is set');
  const file = files.find((each) => isWritableFolder(dirname(each)));
  if (!file) throw new Error('there is no writable cache folder (set XDG_CACHE_HOME)');
  download(file);
  return file;
}

/** @returns {string} what to do when `obtainNode` has failed */
export const installAdvice = () =>
  usesMusl()
    ? 'Install a supported Node that is built for musl, as in the image node:26-alpine.'
    : 'Install a supported Node, or add one to the project: npm install node@26';

/** @returns {boolean} */
function usesMusl() {
  if (process.platform !== 'linux') return false;
  const { header } = /** @type {{ header: object }} */ (process.report.getReport());
  return !('glibcVersionRuntime' in header);
}

/** @returns {string | undefined} the binary of a suitable `node` package beside Skein or in the working project */
function installedNode() {
  for (const start of [() => import.meta.url, () => join(process.cwd(), 'package.json')]) {
    try {
      const load = createRequire(start());
      const manifest = load.resolve('node/package.json');
      const file = join(dirname(manifest), 'bin/node');
      if (runsSandboxes(load(manifest).version) && existsSync(file)) return file;
    } catch {
      // The package is not installed there.
    }
  }
  return undefined;
}

/**
 * @param {string | undefined} folder
 * @returns {boolean}
 */
function isWritableFolder(folder) {
  try {
    if (folder === undefined || !ensureFolder(folder)) return false;
    accessSync(folder, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/**
 * The binary is renamed into place once it has run, so an interrupted or concurrent download leaves no broken cache entry.
 * npm applies the user's registry and proxy settings and verifies the checksum. No package script runs.
 * @param {string} file
 * @returns {void}
 */
function download(file) {
  const wanted = `${BINARY_PACKAGE}@${DOWNLOAD_RANGE}`;
  console.error(
    `Skein needs ${SANDBOX_VERSIONS}, but this is Node ${process.versions.node}. Downloading ${wanted} from npm, once...`,
  );
  const work = mkdtempSync(`${file}.download-`);
  try {
    const flags = ['--ignore-scripts', '--loglevel=error', '--json=false', ...RETRY_FLAGS];
    // npm fails without a writable home directory.
    const ownHome = isWritableFolder(homeFolder()) ? {} : { HOME: work, npm_config_cache: work };
    const env = { ...ownHome, ...process.env };
    const packed = run('npm', ['pack', wanted, '--pack-destination', work, ...flags], env);
    const tarball = join(work, packed.split('\n').pop() ?? '');
    run('tar', ['-xzf', tarball, '-C', work, '--no-same-owner', 'package/bin/node']);
    const binary = join(work, 'package/bin/node');
    const version = run(binary, ['--version']);
    renameSync(binary, file);
    console.error(
      `Skein now uses Node ${version.slice(1)} at ${file}. Your own Node is unchanged.`,
    );
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

/**
 * @param {string} program
 * @param {readonly string[]} args
 * @param {NodeJS.ProcessEnv} [env]
 * @returns {string} its standard output
 */
function run(program, args, env) {
  const { status, signal, stdout, stderr, error } = spawnSync(program, args, {
    env,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: DOWNLOAD_TIMEOUT_MS,
  });
  if (status === 0) return stdout.trim();
  const reason = error?.message ?? (stderr.trim() || `it exited with ${signal ?? status}`);
  throw new Error(`${program} ${args[0]} failed: ${reason.split('\n').slice(0, 4).join('\n')}`);
}
