/**
 * The configuration of the nats-server that Skein manages. An operator can take the file over: if
 * its first line is not Skein's, it is used unchanged. Users are in a separate file, which Skein
 * rewrites whenever the members change.
 * https://docs.nats.io/running-a-nats-service/configuration
 */
import { renameSync, writeFileSync } from 'node:fs';
import { chmod, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { accountsConfig, type ServerAccess, usersConfig } from './users.ts';

/** The name of the managed server's configuration file. */
export const CONFIG_FILE = 'nats-server.conf';
export const USERS_FILE = 'users.conf';
/**
 * Marks the file as generated. Existing files are compared with this exact text, so it must not
 * change.
 */
export const CONFIG_FIRST_LINE =
  '# Written by Skein at each start of its nats-server. Change this line, and Skein uses the file as it is.';

/** The name of a managed server that syncs every write. Clients cannot see that setting, but see the name. */
export const SYNCING_SERVER = 'skein-sync-always';

export interface ServerConfig {
  readonly dataDir: string;
  /** The client port, or -1 for any free port. */
  readonly port: number;
  /** Without it, any client that can reach the port has full access. */
  readonly access: ServerAccess | undefined;
  readonly syncsAlways?: boolean | undefined;
}

export function serverConfig({ dataDir, port, access, syncsAlways }: ServerConfig): string {
  const lines = [
    CONFIG_FIRST_LINE,
    `host: "127.0.0.1"`,
    `port: ${port}`,
    'max_payload: 1MB',
    'max_pending: 64MB',
    ...(access ? accountsConfig(access) : []),
    ...(syncsAlways ? [`server_name: ${SYNCING_SERVER} # Remove this with sync_interval.`] : []),
    'jetstream {',
    ...(syncsAlways ? ['  sync_interval: always'] : []),
    // The default limit is the free space at startup, so a group that started on a full disk could
    // never store state. Each stream has its own limit, and this one is above any sum of them.
    '  max_file_store: 256TB',
    `  store_dir: ${JSON.stringify(join(dataDir, 'jetstream'))}`,
    '}',
  ];
  return `${lines.join('\n')}\n`;
}

/**
 * Replaces the users file atomically. It applies when the server next reloads.
 * @throws if writing fails.
 */
export function writeUsers(dataDir: string, access: ServerAccess): void {
  const file = join(dataDir, USERS_FILE);
  writeFileSync(`${file}.new`, usersConfig(access), { mode: 0o600 });
  renameSync(`${file}.new`, file);
}

/** Returns the port of the previous start, where clients expect the server. */
export async function lastPort(dataDir: string): Promise<number | undefined> {
  const text = await readFile(join(dataDir, CONFIG_FILE), 'utf8').catch(() => '');
  const port = Number(/^port: (\d+)$/m.exec(text)?.[1]);
  return port > 0 ? port : undefined;
}

/**
 * Writes the configuration unless an operator maintains it.
 * @throws if reading or writing fails.
 */
export async function writeServerConfig(
  config: ServerConfig,
): Promise<{ readonly file: string; readonly isKept: boolean }> {
  const file = join(config.dataDir, CONFIG_FILE);
  const found = await readFile(file, 'utf8').catch((thrown: { readonly code?: string }) => {
    if (thrown.code === 'ENOENT') return undefined;
    throw thrown;
  });
  if (found !== undefined && found.trim() !== '' && found.split('\n')[0] !== CONFIG_FIRST_LINE)
    return { file, isKept: true };
  await writeFile(file, serverConfig(config), { mode: 0o600 });
  await chmod(file, 0o600);
  return { file, isKept: false };
}
