/** A virtual machine in software emulation, without a network. Commands reach it through the QEMU guest agent. */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, realpathSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { outputOf } from '../../support/deployments.ts';
import { until } from '../../support/until.ts';

const BOOT_MS = 900_000;
const POLL_MS = 500;
/** The disk is sparse, and larger than the storage that `deploy/nats.conf` offers. */
const DISK_SIZE = '40G';

const decoded = (base64 = ''): string => Buffer.from(base64, 'base64').toString();

export class Machine {
  readonly #qemu: ChildProcess;
  readonly #replies = new Map<number, (reply: { return?: unknown; error?: unknown }) => void>();
  readonly #socket: string;
  #agent: Socket | undefined;
  #requests = 0;

  /** @param folder receives the disk and the console's log */
  constructor(rootfs: string, folder: string) {
    const disk = join(folder, 'guest.ext4');
    this.#socket = join(folder, 'agent.sock');
    for (const file of [disk, this.#socket]) rmSync(file, { force: true });
    outputOf('mkfs.ext4', ['-q', '-d', rootfs, disk, DISK_SIZE]);
    const options = {
      accel: 'tcg,thread=multi',
      cpu: 'Nehalem',
      smp: '2',
      m: '6G',
      nic: 'none',
      display: 'none',
      kernel: realpathSync(join(rootfs, 'vmlinuz')),
      initrd: realpathSync(join(rootfs, 'initrd.img')),
      append:
        'root=/dev/vda rw console=ttyS0 mitigations=off systemd.hostname=guest systemd.default_device_timeout_sec=600',
      drive: `file=${disk},format=raw,if=virtio,cache=unsafe`,
      serial: `file:${join(folder, 'console.log')}`,
      chardev: `socket,id=agent,path=${this.#socket},server=on,wait=off`,
    };
    const devices = [
      'virtio-rng',
      'virtio-serial',
      'virtserialport,chardev=agent,name=org.qemu.guest_agent.0',
    ];
    const args = [
      ...Object.entries(options).flatMap(([name, value]) => [`-${name}`, value]),
      ...devices.flatMap((device) => ['-device', device]),
    ];
    this.#qemu = spawn('qemu-system-x86_64', args, { stdio: ['ignore', 'inherit', 'inherit'] });
    this.#qemu.once('exit', (code) => {
      throw new Error(`qemu exited with code ${code}`);
    });
  }

  /** Resolves once the guest executes commands. */
  async booted(): Promise<void> {
    await until('qemu listens', () => existsSync(this.#socket));
    this.#agent = connect(this.#socket);
    createInterface({ input: this.#agent }).on('line', (line) => {
      const reply = JSON.parse(line);
      this.#replies.get(reply.id)?.(reply);
    });
    const answers = () =>
      Promise.race([this.#request('guest-ping').then(() => true), delay(5_000, false)]);
    await until('the guest has booted', answers, BOOT_MS);
  }

  /** Executes a shell script as root, and returns its stdout. @throws if one of its commands fails */
  async run(script: string): Promise<string> {
    const { pid } = await this.#request('guest-exec', {
      path: '/bin/bash',
      arg: ['-euo', 'pipefail', '-c', script],
      env: ['HOME=/root', 'PATH=/usr/local/bin:/usr/sbin:/usr/bin'],
      'capture-output': true,
    });
    for (;;) {
      await delay(POLL_MS);
      const status = await this.#request('guest-exec-status', { pid });
      if (!status.exited) continue;
      const stdout = decoded(status['out-data']);
      if (status.exitcode === 0) return stdout.trim();
      throw new Error(`${script}\nfailed in the guest:\n${stdout}${decoded(status['err-data'])}`);
    }
  }

  stop(): void {
    this.#qemu.removeAllListeners('exit');
    this.#qemu.kill('SIGKILL');
  }

  #request(execute: string, args: object = {}) {
    const id = ++this.#requests;
    this.#agent?.write(`${JSON.stringify({ execute, arguments: args, id })}\n`);
    return new Promise((resolve, reject) =>
      this.#replies.set(id, (reply) => {
        this.#replies.delete(id);
        if (reply.error) reject(new Error(`${execute}: ${JSON.stringify(reply.error)}`));
        else resolve(reply.return);
      }),
    );
  }
}
