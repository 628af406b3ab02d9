/**
 * Executes the steps of a Containerfile in local root file systems. No registry is used: a base
 * image is replaced by the same Debian release from debootstrap, plus this Node.js for `node`.
 */
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { outputOf } from '../../support/deployments.ts';
import { Container, DEFAULT_CAPABILITIES } from './runtime.ts';

export interface Image {
  rootfs: string;
  env: Record<string, string>;
  cwd: string;
  uid: number;
  gid: number;
  entrypoint: readonly string[];
  cmd: readonly string[];
  healthcheck: readonly string[];
}

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const BASE = /^docker\.io\/library\/(?:debian:|node:([\d.]+)-)([a-z]+)-slim$/;
/** These describe the image and do not change its files or its process. */
const METADATA = ['EXPOSE', 'VOLUME'];

const instructionsOf = (containerfile: string): readonly (readonly [string, string])[] =>
  Array.from(
    containerfile.replaceAll('\\\n', '').matchAll(/^([A-Z]+) +(.*)$/gm),
    ([, name = '', rest = '']) => [name, rest],
  );

export class ImageBuilder {
  readonly #context: string;
  readonly #folder: string;
  readonly #stages = new Map<string, Image>();

  /** @param folder holds the root file systems, and keeps the Debian base for the next build */
  constructor(context: string, folder: string) {
    this.#context = context;
    this.#folder = folder;
  }

  async build(containerfile: string, onStep: (step: string) => void): Promise<Image> {
    let image: Image | undefined;
    for (const [name, rest] of instructionsOf(readFileSync(containerfile, 'utf8'))) {
      onStep(`${name} ${rest}`);
      if (name === 'FROM') image = this.#from(rest);
      else if (image) await this.#apply(image, name, rest);
    }
    if (!image) throw new Error(`${containerfile} has no FROM`);
    return image;
  }

  async #apply(image: Image, name: string, rest: string): Promise<void> {
    const words = rest.split(/ +/);
    if (name === 'RUN') await this.#run(image, rest);
    else if (name === 'COPY') this.#copy(image, words);
    else if (name === 'ENV')
      Object.assign(image.env, Object.fromEntries(words.map((pair) => pair.split('='))));
    else if (name === 'USER') [image.uid = 0, image.gid = 0] = rest.split(':').map(Number);
    else if (name === 'ENTRYPOINT') image.entrypoint = JSON.parse(rest);
    else if (name === 'CMD') image.cmd = JSON.parse(rest);
    else if (name === 'HEALTHCHECK') image.healthcheck = JSON.parse(rest.replace(/^.* CMD /, ''));
    else if (name === 'WORKDIR') {
      image.cwd = rest;
      mkdirSync(join(image.rootfs, rest), { recursive: true });
    } else if (!METADATA.includes(name)) throw new Error(`the drill cannot execute ${name}`);
  }

  #from(rest: string): Image {
    const [reference = '', , stage = 'final'] = rest.split(' ');
    const [, nodeVersion, suite] = BASE.exec(reference) ?? [];
    if (suite === undefined) throw new Error(`the drill has no replacement for ${reference}`);
    const base = join(this.#folder, suite);
    if (!existsSync(base)) outputOf('debootstrap', ['--variant=minbase', suite, base]);
    const rootfs = join(this.#folder, `stage-${stage}`);
    rmSync(rootfs, { recursive: true, force: true });
    outputOf('cp', ['-a', base, rootfs]);
    if (nodeVersion !== undefined) addNode(rootfs, nodeVersion);
    const process = { env: { PATH }, cwd: '/', uid: 0, gid: 0 };
    const image = { rootfs, ...process, entrypoint: [], cmd: [], healthcheck: [] };
    this.#stages.set(stage, image);
    return image;
  }

  #copy(image: Image, words: readonly string[]): void {
    const stage = /^--from=(.*)/.exec(words[0] ?? '')?.[1];
    const from = stage === undefined ? this.#context : this.#stages.get(stage)?.rootfs;
    if (from === undefined) throw new Error(`there is no stage ${stage}`);
    const destination = words.at(-1) ?? '';
    const target = join(image.rootfs, destination.startsWith('/') ? '' : image.cwd, destination);
    const ignored = stage === undefined ? this.#ignoredPaths() : new Set();
    for (const source of words.slice(stage === undefined ? 0 : 1, -1)) {
      const path = join(from, source);
      const isIntoFolder = destination.endsWith('/') && statSync(path).isFile();
      cpSync(path, isIntoFolder ? join(target, basename(path)) : target, {
        recursive: true,
        verbatimSymlinks: true,
        filter: (each) => !ignored.has(each),
      });
    }
  }

  #ignoredPaths(): ReadonlySet<string> {
    const patterns = readFileSync(join(this.#context, '.dockerignore'), 'utf8').trim().split('\n');
    const paths = globSync(patterns, { cwd: this.#context });
    return new Set(paths.map((path) => join(this.#context, path)));
  }

  /** A step resolves names and trusts certificates as this machine does. */
  async #run(image: Image, command: string): Promise<void> {
    const { NODE_EXTRA_CA_CERTS: certificates } = process.env;
    const trusted = '/run/build-ca.pem';
    const container = new Container(
      {
        rootfs: image.rootfs,
        hostname: 'build',
        args: ['/bin/sh', '-c', command],
        env: { ...image.env, ...(certificates ? { NODE_EXTRA_CA_CERTS: trusted } : {}) },
        cwd: image.cwd,
        uid: image.uid,
        gid: image.gid,
        binds: {},
        readOnlyBinds: {
          '/etc/resolv.conf': '/etc/resolv.conf',
          '/etc/hosts': '/etc/hosts',
          ...(certificates ? { [trusted]: certificates } : {}),
        },
        capabilities: DEFAULT_CAPABILITIES,
        isReadOnly: false,
        noNewPrivileges: false,
        masksProc: true,
      },
      this.#folder,
    );
    if ((await container.exitCode) !== 0)
      throw new Error(`RUN ${command} failed:\n${container.output.slice(-4_000)}`);
  }
}

/** Adds what the official `node` image adds to Debian. */
function addNode(rootfs: string, version: string): void {
  if (process.versions.node !== version)
    throw new Error(`the Containerfile names Node.js ${version}, but this is ${process.version}`);
  const onPath = outputOf('sh', ['-c', 'command -v npm']).trim();
  const npm = dirname(dirname(realpathSync(onPath)));
  cpSync(process.execPath, join(rootfs, 'usr/local/bin/node'));
  cpSync(npm, join(rootfs, 'usr/local/lib/node_modules/npm'), { recursive: true });
  symlinkSync('../lib/node_modules/npm/bin/npm-cli.js', join(rootfs, 'usr/local/bin/npm'));
  const libraries = outputOf('ldd', [process.execPath]).match(/\/\S*libatomic\S*/g) ?? [];
  for (const library of libraries)
    cpSync(realpathSync(library), join(rootfs, 'usr/lib', basename(library)));
}
