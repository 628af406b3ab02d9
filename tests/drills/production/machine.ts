/**
 * A machine of the guide: a network namespace with its own host name, boot ID, temporary folder and
 * `/var`. Paths under `/var`, `/etc/skein` and `/mnt` are mapped into the drill's folder. All machines
 * share the last two.
 */
import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Host } from '../network/bridge.ts';

const ENTER = [
  'mount --bind "$1/boot-id" /proc/sys/kernel/random/boot_id',
  'mount --bind "$1/../hosts" /etc/hosts',
  'hostname "$2"',
  'shift 2',
  'exec "$@"',
].join(' && ');

export class Machine {
  readonly name: string;
  readonly folder: string;
  /** The variables of the operator's shell. */
  readonly env: Record<string, string> = {};
  readonly #host: Host;

  constructor(host: Host, root: string) {
    this.name = host.name;
    this.#host = host;
    this.folder = join(root, host.name);
    for (const folder of ['tmp', 'home', 'var/lib/skein', 'var/lib/nats', 'var/cache'])
      mkdirSync(join(this.folder, folder), { recursive: true });
    writeFileSync(join(this.folder, 'boot-id'), `${randomUUID()}\n`);
  }

  /** Replaces the guide's absolute paths in a text. */
  mapped(text: string): string {
    return text.replace(/(?<![\w/])\/(var|etc(?=\/skein)|mnt)(?=\/)/g, (path) =>
      join(path === '/var' ? this.folder : dirname(this.folder), path),
    );
  }

  spawn(command: readonly string[], env: object, stdio: StdioOptions): ChildProcess {
    const inside = ['unshare', '--uts', 'sh', '-c', ENTER, 'sh', this.folder, this.name];
    return spawn('ip', ['netns', 'exec', this.#host.namespace, ...inside, ...command], {
      cwd: join(this.folder, 'home'),
      stdio,
      detached: true,
      env: {
        PATH: `${join(dirname(this.folder), 'bin')}:${process.env.PATH}:/usr/sbin`,
        HOME: join(this.folder, 'home'),
        TMPDIR: join(this.folder, 'tmp'),
        NO_COLOR: '1',
        ...env,
      },
    });
  }

  async shell(command: string): Promise<{ readonly isOk: boolean; readonly output: string }> {
    const script = `exec 2>&1; ${this.mapped(command)}`;
    const child = this.spawn(['sh', '-c', script], this.env, ['ignore', 'pipe', 'inherit']);
    let output = '';
    child.stdout?.setEncoding('utf8').on('data', (chunk) => {
      output += chunk;
    });
    const [code] = await once(child, 'close');
    return { isOk: code === 0, output };
  }
}
