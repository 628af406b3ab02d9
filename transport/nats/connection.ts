/**
 * A NATS connection that reconnects indefinitely and reports disconnects and reconnects.
 * https://github.com/nats-io/nats.js
 */
import {
  delay,
  errors,
  type NatsConnection,
  type NodeConnectionOptions,
} from '@nats-io/transport-node';
import {
  failure,
  type Log,
  type Result,
  reasonOf,
  type SkeinError,
  success,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { nodeKeyOf } from '../identity/node-key.ts';
import { credentialsOf } from './credentials.ts';
import { PAYLOAD_BYTES_MIN } from './server-info.ts';
import {
  checkServerUrls,
  serverUrlsOf,
  userInfoOf,
  withoutPassword,
  withoutUserInfo,
} from './server-urls.ts';
import { type ConnectOptions, isRefusal } from './socket-transport.ts';
import { connectInEitherOrder } from './tls-order.ts';
import { inboxOf } from './users.ts';

/** The address of NATS and the credentials for it. The URL may contain a user and a password. */
export interface NatsAccess {
  /** `nats://HOST:PORT`, or `tls://HOST:PORT` to require TLS. Commas separate several servers. */
  readonly url: string;
  /** A `.creds` file, or a file with an nkey seed. */
  readonly credsFile?: string;
  /** The secret key of a node or group. A managed server accepts it as a credential. */
  readonly keySeed?: Uint8Array;
  /**
   * A PEM file of trusted certificate authorities. Setting it requires TLS. Defaults to those of
   * Node.js.
   */
  readonly caFile?: string;
}

/** The options of one NATS connection. */
export interface NatsOptions extends NatsAccess {
  /** The name shown in the server's connection list. */
  readonly name: string;
  readonly log: Log;
  /**
   * Logs disconnects and reconnects at `debug` level, because another connection of the node
   * reports them.
   */
  readonly isSecond?: boolean;
  /** Retries the first connection until a server responds. By default it fails instead. */
  readonly isPatient?: boolean;
  /** Receives its own publications. Defaults to false. */
  readonly isEchoed?: boolean;
  /** The URL is that of a blob store or a peer, so errors do not refer to `--nats`. */
  readonly isForeign?: boolean;
}

/** A NATS connection, for callers that need more than a packet bus. */
export interface Nats {
  readonly connection: NatsConnection;
  /** The URL without credentials, for logs and errors. */
  readonly url: string;
  /**
   * The prefix of this connection's reply subjects. Undefined means the client library's default.
   */
  readonly inbox: string | undefined;
  readonly isConnected: () => boolean;
  /** Whether the server rejected the credentials on the latest attempt. */
  readonly isRefused: () => boolean;
  /** `onLost` and `onReturn` each return a function that removes the listener. */
  readonly onLost: (tell: () => void) => () => void;
  readonly onReturn: (tell: () => void) => () => void;
  readonly close: () => Promise<void>;
}

/**
 * An attempt made during a partition must not outlast it by much: TCP retransmits a SYN after 1 s
 * and 3 s.
 */
const CONNECT_TIMEOUT_MS = 3_000;
/**
 * The third unanswered ping closes the connection. After a 10 s partition, TCP alone would
 * retransmit only every 6 s.
 */
const PING_MS = 1_000;
const RECONNECT_MS = 250;
const RECONNECT_JITTER_MS = 100;
/** Each refusal of the credentials lengthens the pause between attempts on a server, up to a limit. */
const REFUSED_BACKOFF = { factor: 1.5, maxMs: 10_000 };
const AUTH_ATTEMPTS = 10;
const TIMEOUT_ATTEMPTS = 3;
const AUTH_RETRY_MS = 250;

/**
 * Connects to NATS. Fails with ARGUMENT_INVALID, NATS_CREDENTIALS_UNUSABLE, or NATS_FAILED, which
 * quotes the client's or server's error.
 */
export async function dialNats(options: NatsOptions): Promise<Result<Nats>> {
  const { url, name, isPatient = false, isEchoed = false } = options;
  const checked = options.isForeign ? success(undefined) : checkServerUrls(url);
  if (!checked.ok) return checked;
  const shown = withoutPassword(url);
  const key = options.keySeed && nodeKeyOf(options.keySeed);
  const authenticator = credentialsOf({
    url: options.url,
    credsFile: options.credsFile,
    ...(key ? { key } : {}),
  });
  if (!authenticator.ok) return authenticator;
  // A managed server may learn of a new member slightly later than the member does.
  const usesKey = key && !options.credsFile && !userInfoOf(url);
  const attempts = usesKey && !isPatient ? AUTH_ATTEMPTS : 1;
  let refusals = 0;
  // The client takes `user:password@host:port` for an IPv6 address if it contains no dot.
  const servers = [...serverUrlsOf(withoutUserInfo(url))];
  try {
    const connection = await connectWithRetries(attempts, {
      servers,
      name,
      timeout: CONNECT_TIMEOUT_MS,
      pingInterval: PING_MS,
      maxReconnectAttempts: -1,
      reconnectDelayHandler: () => reconnectDelayMs(refusals),
      onRefused: () => void refusals++,
      noEcho: !isEchoed,
      // Otherwise the client captures two stack traces for every request.
      noAsyncTraces: true,
      waitOnFirstConnect: isPatient,
      // Keep reconnecting after a rejection: the node may be added to the member list meanwhile.
      ignoreAuthErrorAbort: true,
      ...(key ? { inboxPrefix: inboxOf(key) } : {}),
      ...tlsOf(options),
      ...(authenticator.value ? { authenticator: authenticator.value } : {}),
    });
    // The client drops the servers that were down during the first attempt.
    if (servers.length > 1) connection.setServers(servers);
    const monitored = monitorConnection(connection, options, shown);
    refusals = 0;
    monitored.onReturn(() => {
      refusals = 0;
    });
    return success({ ...monitored, inbox: key && inboxOf(key) });
  } catch (thrown) {
    const advice = isRefusal(thrown) ? `. ${refusalAdvice(options)}` : '';
    const reason = `${shown}: ${reasonOf(thrown)}${advice}`;
    return failure('NATS_FAILED', { reason, layer: layerOf(thrown) });
  }
}

function reconnectDelayMs(refusals: number): number {
  const { factor, maxMs } = REFUSED_BACKOFF;
  const [byte = 0] = realPorts.random.bytes(1);
  return Math.min(RECONNECT_MS * factor ** refusals, maxMs) + (byte % RECONNECT_JITTER_MS);
}

function refusalAdvice({ url, credsFile, isForeign }: NatsOptions): string {
  const refused = 'The server refused the credentials';
  if (credsFile !== undefined) return `${refused} in ${credsFile}`;
  if (isForeign) return refused;
  const again = 'is not stored, so pass it again each time, in SKEIN_NATS_URL or --nats';
  return userInfoOf(url)
    ? `${refused} in the URL. Check the password or token, which ${again}`
    : `${refused}. If it needs a password or token: one in a URL ${again}`;
}

async function connectWithRetries(
  attempts: number,
  options: ConnectOptions,
  timeouts = TIMEOUT_ATTEMPTS,
): Promise<NatsConnection> {
  let refusal: Error | undefined;
  const onRefused = (error: Error): void => {
    refusal = error;
    options.onRefused?.(error);
  };
  try {
    return await connectInEitherOrder({ ...options, onRefused });
  } catch (last) {
    // The client reports only the last server that it tried, which may merely be down.
    const thrown = refusal ?? last;
    // A heavily loaded machine may miss the timeout.
    if (thrown instanceof errors.TimeoutError && timeouts > 1)
      return connectWithRetries(attempts, options, timeouts - 1);
    if (attempts <= 1 || layerOf(thrown) !== 'credentials') throw thrown;
  }
  await delay(AUTH_RETRY_MS);
  return connectWithRetries(attempts - 1, options, timeouts);
}

/** Returns the size limit of a message with its headers. Without a connection, it is the least that Skein accepts. */
export const payloadBytesOf = ({ connection }: Pick<Nats, 'connection'>): number =>
  connection.info?.max_payload ?? PAYLOAD_BYTES_MIN;

/** Returns whether the connection must use TLS. */
export const isTlsWanted = ({ url, caFile }: NatsAccess): boolean =>
  serverUrlsOf(url).some((each) => each.startsWith('tls://')) || caFile !== undefined;

function tlsOf(access: NatsAccess): Pick<NodeConnectionOptions, 'tls'> {
  if (!isTlsWanted(access)) return {};
  return { tls: access.caFile === undefined ? {} : { caFile: access.caFile } };
}

/** The stage at which a connection attempt failed. */
export type NatsLayer = 'server' | 'tls' | 'credentials';

/** Returns whether `dialNats` reached a server, which then rejected the credentials. */
export const isAuthFailure = ({ details }: SkeinError): boolean =>
  (details as { readonly layer?: NatsLayer }).layer === 'credentials';

function layerOf(thrown: unknown): NatsLayer {
  if (isRefusal(thrown)) return 'credentials';
  const { code = '', message = '' } = thrown as {
    readonly code?: unknown;
    readonly message?: unknown;
  };
  // Match the certificate error codes of Node.js and OpenSSL, and the NATS client's messages.
  const isTls = /TLS|SSL|CERT|SELF_SIGNED|UNABLE_TO|ISSUER/.test(String(code));
  return isTls || /\btls\b|certificate/i.test(String(message)) ? 'tls' : 'server';
}

function monitorConnection(
  connection: NatsConnection,
  { log, isSecond = false }: NatsOptions,
  url: string,
): Omit<Nats, 'inbox'> {
  const tell = isSecond ? log.debug : log.warn;
  let isConnected = true;
  let isRefused = false;
  /**
   * The last error since connecting. Every retry may fail the same way, and is logged only once.
   */
  let lastError = '';
  const onLost = listeners();
  const onReturn = listeners();
  const follow = async (): Promise<void> => {
    for await (const status of connection.status()) {
      if (status.type === 'disconnect') {
        // Each rejected reconnect attempt reports another disconnect.
        if (!isConnected) continue;
        isConnected = false;
        tell('NATS disconnected; messages are queued until it reconnects', { url });
        onLost.tell();
      } else if (status.type === 'reconnect') {
        isConnected = true;
        isRefused = false;
        lastError = '';
        tell('NATS reconnected', { url });
        onReturn.tell();
      } else if (status.type === 'error') {
        const reason = status.error.message;
        if (status.error instanceof errors.AuthorizationError) isRefused = true;
        if (reason !== lastError) log.error('NATS reported an error', { url, reason });
        lastError = reason;
      }
    }
  };
  follow().catch((thrown: unknown) =>
    log.error('NATS status monitoring failed', { reason: reasonOf(thrown) }),
  );
  return {
    connection,
    url,
    isConnected: () => isConnected && !connection.isClosed(),
    isRefused: () => isRefused,
    onLost: onLost.add,
    onReturn: onReturn.add,
    close: async () => {
      if (!connection.isClosed()) await connection.close();
    },
  };
}

function listeners() {
  const all = new Set<() => void>();
  return {
    tell: () => {
      for (const tell of [...all]) tell();
    },
    add: (tell: () => void) => {
      all.add(tell);
      return () => void all.delete(tell);
    },
  };
}
