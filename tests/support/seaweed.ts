/** S3-compatible storage: a SeaweedFS server on loopback, if `weed` is installed. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { AwsClient } from 'aws4fetch';
import { findProgram, S3Client } from '../../host/index.ts';
import { freePort } from './ports.ts';
import { until } from './until.ts';

const weed = await findProgram({ program: 'weed', debianPackage: 'seaweedfs', isFetched: false });
export const hasSeaweed = weed.ok;

const [accessKey, secretKey] = ['ada', 'hunter2'];
const PORTS = ['master', 'volume', 'filer', 's3'].flatMap((part) => [
  `${part}.port`,
  `${part}.port.grpc`,
]);

/** Prepares a server with one bucket in an empty folder, without starting it. */
export async function seaweedIn(folder: string) {
  const ports = await Promise.all(PORTS.map(freePort));
  const host = `127.0.0.1:${ports[PORTS.indexOf('s3.port')]}`;
  const address = `s3+http://${accessKey}:${secretKey}@${host}/skein`;
  const identity = { name: 'ada', credentials: [{ accessKey, secretKey }], actions: ['Admin'] };
  writeFileSync(join(folder, 's3.json'), JSON.stringify({ identities: [identity] }));
  const args = [
    `-logdir=${folder}`,
    'server',
    `-dir=${folder}`,
    '-ip=127.0.0.1',
    '-ip.bind=127.0.0.1',
    '-master.telemetry=false',
    '-master.electionTimeout=500ms',
    '-master.volumeSizeLimitMB=64',
    '-volume.max=30',
    '-volume.minFreeSpace=0',
    '-s3',
    `-s3.config=${join(folder, 's3.json')}`,
    '-s3.port.iceberg=0',
    `-s3.localSocket=${join(folder, 's3.sock')}`,
    `-filer.localSocket=${join(folder, 'filer.sock')}`,
    ...PORTS.map((name, at) => `-${name}=${ports[at]}`),
  ];
  const admin = new AwsClient({
    accessKeyId: accessKey,
    secretAccessKey: secretKey,
    service: 's3',
    retries: 0,
  });
  const isWritable = async (): Promise<boolean> => {
    const signal = AbortSignal.timeout(10_000);
    await admin.fetch(`http://${host}/skein`, { method: 'PUT', signal });
    await new S3Client(address).put('ready', Buffer.alloc(100_000), signal);
    return true;
  };
  let end = async (): Promise<unknown> => undefined;
  return {
    address,
    stop: async (): Promise<void> => void (await end()),
    start: async (): Promise<void> => {
      const child = spawn(weed.ok ? weed.value : '', args, { cwd: folder, stdio: 'ignore' });
      const ended = once(child, 'close');
      end = () => {
        child.kill('SIGKILL');
        return ended;
      };
      await until('SeaweedFS accepts objects', () => isWritable().catch(() => false), 120_000);
    },
  };
}
