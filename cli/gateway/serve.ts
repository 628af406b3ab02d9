/** `skein serve` runs the HTTP gateway. */

import { existsSync, readFileSync, watchFile } from 'node:fs';
import { type HttpServer, type HttpTls, startGateway } from '../../api/http/index.ts';
import type { AccessSettings } from '../../api/index.ts';
import { decodeText, failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { loadHttpExtensions } from '../../features/index.ts';
import { openParentPipe, parentSocketChannel } from '../../host/index.ts';
import {
  bold,
  type GlobalOptions,
  printJson,
  printLine,
  printNote,
  reportError,
} from '../shared/output.ts';
import { onStopSignal } from '../shared/stop-signals.ts';

const RENEWAL_MS = 2_000;

export interface ServeOptions extends GlobalOptions, AccessSettings {
  readonly host: string;
  readonly port: number;
  readonly name: readonly string[];
  readonly behindProxy?: boolean;
  readonly supervised?: boolean;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsClientCa?: string;
}

export async function serveCommand(options: ServeOptions): Promise<number> {
  const { data, json, host, port } = options;
  const parent = options.supervised ? openParentPipe() : undefined;
  if (parent && !parent.ok) return reportError(parent.error, json);
  // The gateway exits with its parent, because the next parent starts its own.
  let closeServer = async (): Promise<void> => undefined;
  parent?.value.onClose(() => void closeServer().finally(() => process.exit(0)));
  // The environment variable holds all names in one string.
  const names = options.name.flatMap((each) => each.split(/[\s,]+/));
  if (!existsSync(data)) {
    const reason = 'the directory does not exist; `skein up` creates it';
    return reportError(failure('FILE_UNREADABLE', { file: data, reason }).error, json);
  }
  const tls = tlsFrom(options);
  if (!tls.ok) return reportError(tls.error, json);
  const started = await startGateway({
    dataDir: data,
    host,
    port,
    names,
    tls: tls.value,
    behindProxy: options.behindProxy,
    trustedProxies: options.trustedProxies,
    loginFile: options.loginFile,
    auditReads: options.auditReads,
    toNode: parent && parentSocketChannel(),
    extensions: await loadHttpExtensions(),
    warn: (message) => printNote(`warning: ${message}`),
  });
  if (!started.ok) return reportError(started.error, json);
  const { url, close, renew, hasKeys } = started.value;
  closeServer = close;
  watchTls(options, renew);
  if (json) printJson({ ready: { url, pid: process.pid } });
  else printLine(`Serving ${data} at ${bold(url)}. Press Ctrl-C to stop.`);
  if (!hasKeys && !parent && options.loginFile === undefined)
    printNote(`There are no API keys yet. To create one: skein keys create NAME --data ${data}`);
  await new Promise<void>((stopped) => onStopSignal(async () => stopped()));
  await close();
  return 0;
}

/**
 * Reloads the TLS files when they change. A reload can fail until both certificate and key have
 * been replaced.
 */
function watchTls(options: ServeOptions, renew: HttpServer['renew']): void {
  const reload = (): void => {
    const read = tlsFrom(options);
    if (read.ok && !read.value) return;
    const renewed = read.ok && read.value ? renew(read.value) : read;
    if (renewed.ok) printNote('Reloaded the TLS certificate.');
    else printNote(`warning: ${renewed.error?.message}; keeping the previous certificate`);
  };
  for (const file of [options.tlsCert, options.tlsKey, options.tlsClientCa])
    if (file !== undefined) watchFile(file, { interval: RENEWAL_MS, persistent: false }, reload);
}

/** Returns undefined if TLS is not configured. Fails with ARGUMENT_INVALID or FILE_UNREADABLE. */
function tlsFrom({ tlsCert, tlsKey, tlsClientCa }: ServeOptions): Result<HttpTls | undefined> {
  if (tlsCert === undefined && tlsKey === undefined && tlsClientCa === undefined)
    return success(undefined);
  if (tlsCert === undefined || tlsKey === undefined) {
    const found = 'only one of them';
    return failure('ARGUMENT_INVALID', {
      argument: '--tls-cert and --tls-key',
      found,
      expected: 'both',
    });
  }
  let file = tlsCert;
  const readIn = (wanted: string): string => {
    file = wanted;
    const decoded = decodeText(readFileSync(wanted));
    if (!decoded.ok) throw new Error(decoded.reason);
    return decoded.text;
  };
  try {
    const own = { cert: readIn(tlsCert), key: readIn(tlsKey) };
    return success(tlsClientCa === undefined ? own : { ...own, clientCa: readIn(tlsClientCa) });
  } catch (thrown) {
    return failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
  }
}
