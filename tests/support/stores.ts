/** The real blob store backends: a folder, nats-server, and SeaweedFS and Kubo if they are installed. */

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { findProgram } from '../../host/index.ts';
import { freePort } from './ports.ts';
import { hasSeaweed, seaweedIn } from './seaweed.ts';
import { until } from './until.ts';

export interface TestStore {
  readonly address: string;
  readonly stop: () => Promise<void>;
  /** Starts the store with its existing data. */
  readonly start: () => Promise<void>;
}

const [nats, ipfs] = await Promise.all([
  findProgram({ program: 'nats-server', debianPackage: 'nats-server' }),
  findProgram({ program: 'ipfs', debianPackage: 'kubo', isFetched: false }),
]);

/** A store served by a program that prints when it is ready. */
function served(address: string, [program = '', ...args]: readonly string[], env = {}): TestStore {
  let end = async (): Promise<unknown> => undefined;
  return {
    address,
    stop: async () => void (await end()),
    start: async () => {
      const child = spawn(program, args, { env: { ...process.env, ...env } });
      const ended = once(child, 'close');
      end = () => {
        child.kill('SIGKILL');
        return ended;
      };
      let output = '';
      for (const stream of [child.stdout, child.stderr])
        stream.on('data', (text) => {
          output += text;
        });
      await until(`${program} is ready`, () => /(Server|Daemon) is ready/.test(output), 120_000);
    },
  };
}

/** `make` creates a store in an empty folder without starting it. */
export const STORES = [
  {
    kind: 'a folder',
    isThere: true,
    make: async (folder: string): Promise<TestStore> => {
      const [address, away] = [join(folder, 'mounted'), join(folder, 'away')];
      mkdirSync(away);
      const stop = async () => renameSync(address, away);
      return { address, stop, start: async () => renameSync(away, address) };
    },
  },
  {
    kind: 'an object store of JetStream',
    isThere: nats.ok,
    make: async (folder: string): Promise<TestStore> => {
      const port = await freePort();
      const args = `-js -a 127.0.0.1 -p ${port} --user ada --pass hunter2 -sd`.split(' ');
      const address = `nats://ada:hunter2@127.0.0.1:${port}/large`;
      return served(address, [nats.ok ? nats.value : '', ...args, folder]);
    },
  },
  { kind: 'S3', isThere: hasSeaweed, make: seaweedIn },
  {
    kind: 'IPFS',
    isThere: ipfs.ok,
    make: async (folder: string): Promise<TestStore> => {
      const [program, port] = [ipfs.ok ? ipfs.value : '', await freePort()];
      const env = { IPFS_PATH: folder, IPFS_TELEMETRY: 'off' };
      const run = (...args: string[]) => execFileSync(program, args, { env });
      run('init', '--profile', 'test');
      const login = { ada: { AuthSecret: 'basic:ada:hunter2', AllowedPaths: ['/api/v0/files'] } };
      run('config', 'Addresses.API', `/ip4/127.0.0.1/tcp/${port}`);
      run('config', '--json', 'API.Authorizations', JSON.stringify(login));
      const address = `ipfs+http://ada:hunter2@127.0.0.1:${port}/skein`;
      return served(address, [program, 'daemon', '--offline'], env);
    },
  },
];
