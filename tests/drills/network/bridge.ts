/**
 * A bridge with one network namespace for each host. It has no connection to the machine's own
 * network, and its addresses are reserved for documentation (RFC 5737).
 */
import { spawnSync } from 'node:child_process';
import { outputOf } from '../../support/deployments.ts';

export interface Host {
  readonly name: string;
  readonly namespace: string;
  readonly address: string;
}

export class Network {
  readonly #hosts: Host[] = [];
  /** Has the bridge. Clients and probes run here. */
  readonly #hub: Host;

  constructor() {
    this.#hub = this.#addNamespace('hub');
    ip(this.#hub, 'link add bridge0 type bridge');
    bringUp(this.#hub, 'bridge0');
  }

  add(name: string): Host {
    const host = this.#addNamespace(name);
    const port = `port${this.#hosts.length}`;
    ip(this.#hub, `link add ${port} type veth peer name eth0 netns ${host.namespace}`);
    ip(this.#hub, `link set ${port} master bridge0 up`);
    bringUp(host, 'eth0');
    return host;
  }

  hostsFile(): string {
    const lines = this.#hosts.map(({ address, name }) => `${address} ${name}\n`);
    return `127.0.0.1 localhost\n${lines.join('')}`;
  }

  /** Returns the body of a successful response, and otherwise undefined. */
  request(
    host: Host,
    port: number,
    path: string,
    more: readonly string[] = [],
  ): string | undefined {
    const curl = ['curl', '--fail', '--silent', '--noproxy', '*', '--max-time', '90', ...more];
    const args = ['netns', 'exec', this.#hub.namespace, ...curl];
    const { status, stdout } = spawnSync('ip', [...args, `http://${host.address}:${port}${path}`]);
    return status === 0 ? String(stdout) : undefined;
  }

  remove(): void {
    for (const { namespace } of this.#hosts) spawnSync('ip', ['netns', 'delete', namespace]);
  }

  #addNamespace(name: string): Host {
    const namespace = `skein-bridge-${process.pid}-${name}`;
    const host = { name, namespace, address: `192.0.2.${this.#hosts.length + 1}` };
    outputOf('ip', ['netns', 'add', namespace]);
    this.#hosts.push(host);
    ip(host, 'link set lo up');
    return host;
  }
}

function ip({ namespace }: Host, command: string): void {
  outputOf('ip', ['-n', namespace, ...command.split(' ')]);
}

function bringUp(host: Host, device: string): void {
  ip(host, `address add ${host.address}/24 dev ${device}`);
  ip(host, `link set ${device} up`);
}
