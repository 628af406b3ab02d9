/** A real PostgreSQL server in a temporary folder, on a free port. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { freePort } from './ports.ts';
import { until } from './until.ts';

export interface Postgres {
  readonly url: string;
  /** Runs SQL and returns the unaligned output of `psql`. */
  readonly ask: (sql: string) => string;
  readonly stop: () => Promise<void>;
}

const PACKAGES = '/usr/lib/postgresql';

export const INSTALL_POSTGRES = 'apt-get install -y postgresql';

/** Returns the folder of the server's programs: Debian's newest version, or one on the PATH. */
export function postgresFolder(): string | undefined {
  const versions = existsSync(PACKAGES) ? readdirSync(PACKAGES).toSorted().toReversed() : [];
  const debian = versions.map((version) => join(PACKAGES, version, 'bin'));
  const folders = [...debian, ...(process.env.PATH ?? '').split(delimiter)];
  return folders.find((folder) => existsSync(join(folder, 'initdb')));
}

/** Throws an error that names the package to install if PostgreSQL is missing. */
export async function startPostgres(): Promise<Postgres> {
  const programs = postgresFolder();
  if (!programs) throw new Error(`PostgreSQL is not installed: ${INSTALL_POSTGRES}`);
  const program = (name: string): string => join(programs, name);
  const folder = mkdtempSync(join(tmpdir(), 'skein-postgres-'));
  // PostgreSQL refuses to run as root.
  const owner = process.getuid?.() === 0 ? idsOf('nobody') : undefined;
  if (owner) chownSync(folder, owner.uid, owner.gid);
  const data = join(folder, 'data');
  const options = { ...owner, cwd: folder, stdio: 'ignore' } as const;
  execFileSync(program('initdb'), ['-D', data, '-U', 'skein', '-A', 'trust', '-N'], options);
  const port = await freePort();
  const args = ['-D', data, '-p', `${port}`, '-k', folder, '-c', 'listen_addresses=127.0.0.1'];
  const server: ChildProcess = spawn(program('postgres'), args, options);
  const url = `postgres://skein@127.0.0.1:${port}/postgres`;
  const ask = (sql: string): string =>
    execFileSync(program('psql'), ['-qtA', url, '-c', sql], { stdio: ['ignore', 'pipe', 'ignore'] })
      .toString()
      .trim();
  const isReady = (): boolean => {
    try {
      return ask('select 1') === '1';
    } catch {
      return false;
    }
  };
  await until('PostgreSQL answers', isReady, 60_000);
  const stop = (): Promise<void> =>
    new Promise((resolve) => {
      server.once('close', () => {
        rmSync(folder, { recursive: true, force: true });
        resolve();
      });
      server.kill('SIGINT');
    });
  return { url, ask, stop };
}

const idsOf = (user: string): { readonly uid: number; readonly gid: number } => {
  const id = (kind: string): number => Number(execFileSync('id', [kind, user]).toString());
  return { uid: id('-u'), gid: id('-g') };
};
