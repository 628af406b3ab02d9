/** Reads `--url`, the API key and the TLS files of a command that works on a remote cluster. */

import { RemoteApi } from '../../api/control/remote-api.ts';
import { failure, valueIn } from '../../contracts/index.ts';
import { readTextFile } from '../../host/index.ts';
import { printNote } from './output.ts';
import { savedSession } from './saved-sessions.ts';

export interface RemoteOptions {
  readonly url: string;
  readonly keyFile?: string;
}

const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])$/;
const TLS_VARIABLES = { ca: 'SKEIN_CA_FILE', cert: 'SKEIN_CLIENT_CERT', key: 'SKEIN_CLIENT_KEY' };

/** @throws SkeinException with ARGUMENT_INVALID or FILE_UNREADABLE */
export function openRemote({ url: given, keyFile }: RemoteOptions, argument = '--url'): RemoteApi {
  const url = urlOf(given, argument);
  const found =
    keyFile === undefined ? process.env.SKEIN_API_KEY || savedSession(url) : read(keyFile);
  const key = found?.trim() ?? '';
  if (!/^[!-~]+$/.test(key))
    refuse(
      keyFile === undefined ? 'SKEIN_API_KEY' : '--key-file',
      key === '' ? 'no API key' : 'text that is not an API key',
      'a key from `skein keys create`, in SKEIN_API_KEY or in the file that --key-file names, or a session from `skein login`',
    );
  return remoteAt(url, key);
}

/**
 * Returns the base URL, without a trailing slash.
 * @throws SkeinException with ARGUMENT_INVALID
 */
export function urlOf(all: string, argument = '--url'): string {
  // An application's SKEIN_URL may list several nodes, and any of them answers for the cluster.
  const [given = ''] = all.split(/\s*,\s*(?=https?:)/);
  const url = URL.parse(given);
  if (url?.username || url?.password)
    refuse(argument, 'a URL with credentials', 'the API key in SKEIN_API_KEY or --key-file');
  if (!url || !/^https?:$/.test(url.protocol) || url.search || url.hash)
    return refuse(argument, given.slice(0, 100), 'a URL such as https://skein.example.com:7420');
  return url.href.replace(/\/+$/, '');
}

/** @throws SkeinException with FILE_UNREADABLE */
export function remoteAt(url: string, key: string): RemoteApi {
  const { protocol, hostname, host } = new URL(url);
  if (protocol === 'http:' && !LOOPBACK.test(hostname))
    printNote(`warning: the API key is sent to ${host} without encryption`);
  const tls = Object.entries(TLS_VARIABLES).flatMap(([name, variable]) => {
    const file = process.env[variable];
    return file ? [[name, read(file)]] : [];
  });
  return new RemoteApi({ url, key, tls: Object.fromEntries(tls) });
}

const read = (file: string): string => valueIn(readTextFile(file));

const refuse = (argument: string, found: string, expected: string): never =>
  valueIn(failure('ARGUMENT_INVALID', { argument, found, expected }));
