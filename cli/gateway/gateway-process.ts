/**
 * Runs the HTTP gateway for `up`, `node` and `demo`: `skein serve` in a child process that is
 * restarted when it exits.
 */
import { type AddressInfo, connect, createServer } from 'node:net';
import { checkAccessSettings, checkListenAddress, serveReplicasOf } from '../../api/index.ts';
import {
  failure,
  type ProcessHandle,
  type Result,
  type Settings,
  sleep,
  success,
  type TimerHandle,
  within,
} from '../../contracts/index.ts';
import { realPorts, realProcesses, signalProcess } from '../../host/index.ts';
import { directUrl, type SkeinNode } from '../../runtime/index.ts';
import type { HttpFlags } from './http-flags.ts';

const RESTART_MS = 1_000;
const RESTART_MS_MAX = 30_000;
/** A process that ran this long started successfully, which resets the backoff. */
const STABLE_MS = 5_000;
const OPEN_MS = 10_000;
const POLL_MS = 20;
/** The gateway of a node that was killed takes a moment to exit. */
const RELEASE_MS = 3_000;

export interface GatewayProcess {
  /** Undefined if the gateway failed to start. It has printed the reason and will be retried. */
  readonly url: string | undefined;
  /** Lets the gateway answer its open requests, and ends it. */
  readonly close: () => Promise<void>;
}

const hostOf = ({ httpHost }: HttpFlags): string =>
  httpHost ?? process.env.SKEIN_HTTP_HOST ?? '127.0.0.1';
const hasTls = (): boolean => process.env.SKEIN_HTTP_TLS_CERT !== undefined;

/** Fails with ARGUMENT_INVALID if the gateway would refuse the address on every start. */
export function checkHttpFlags(flags: HttpFlags): Result<void> {
  if (flags.httpPort === undefined) return success(undefined);
  return checkListenAddress({
    host: hostOf(flags),
    hasTls: hasTls(),
    behindProxy: flags.behindProxy,
  });
}

/** Fails with PORT_UNAVAILABLE or as `checkAccessSettings` does if the gateway could not start, so that the node's start fails instead. */
export async function checkHttpPort(flags: HttpFlags): Promise<Result<void>> {
  const { clock, timers } = realPorts;
  const [host, port] = [hostOf(flags), flags.httpPort];
  const access = port === undefined ? undefined : checkAccessSettings(flags);
  if (access?.ok === false) return access;
  if (!port) return success(undefined);
  for (const untilMs = clock.monotonicMs() + RELEASE_MS; ; await sleep(timers, POLL_MS)) {
    const error = await new Promise<NodeJS.ErrnoException | undefined>((resolve) => {
      const server = createServer((socket) => socket.destroy()).once('error', resolve);
      server.listen(port, host, () => server.close(() => resolve(undefined)));
    });
    if (!error) return success(undefined);
    if (error.code !== 'EADDRINUSE' || clock.monotonicMs() >= untilMs)
      return failure('PORT_UNAVAILABLE', { host, port, reason: error.message });
  }
}

/** Returns the gateway's own address as the default of `--public-url`, if callers can use it. */
export function gatewayDefaults(flags: HttpFlags): Pick<Settings, 'publicUrl'> {
  const { httpPort: port = 0, behindProxy } = flags;
  const publicUrl = directUrl({ host: hostOf(flags), port, tls: hasTls(), behindProxy });
  return publicUrl === undefined ? {} : { publicUrl };
}

/**
 * Resolves when the gateway is listening, or with undefined if no port is configured. The TLS
 * settings come from the environment, as for `skein serve`. `node` is given if it runs in this process.
 */
export async function startGatewayProcess(
  options: HttpFlags & { readonly data: string },
  node?: SkeinNode,
): Promise<GatewayProcess | undefined> {
  const {
    data,
    httpPort,
    httpName = [],
    behindProxy,
    trustedProxies,
    loginFile,
    auditReads,
  } = options;
  const host = hostOf(options);
  if (httpPort === undefined) return undefined;
  const port = httpPort === 0 ? await freePort(0, host) : httpPort;
  let child: ProcessHandle | undefined;
  let restart: TimerHandle | undefined;
  let isClosed = false;
  const open = (waitMs: number): void => {
    const beganMs = realPorts.clock.monotonicMs();
    const args = [
      ...process.execArgv,
      process.argv[1] ?? 'skein',
      'serve',
      '--supervised',
      '--data',
      data,
      '--port',
      `${port}`,
      `--host=${host}`,
      ...httpName.map((name) => `--name=${name}`),
      ...(behindProxy ? ['--behind-proxy'] : []),
      ...(trustedProxies ? [`--trusted-proxies=${trustedProxies}`] : []),
      ...(loginFile === undefined ? [] : [`--login-file=${loginFile}`]),
      ...(auditReads ? ['--audit-reads'] : []),
    ];
    child = realProcesses.start({
      file: process.execPath,
      args,
      env: process.env as Record<string, string>,
      sharesStderr: true,
      sharesSockets: node !== undefined,
    });
    if (node && child.sockets) serveReplicasOf(node, child.sockets);
    child.onExit(() => {
      child = undefined;
      if (isClosed) return;
      const hasWorked = realPorts.clock.monotonicMs() - beganMs > STABLE_MS;
      const nextMs = hasWorked ? RESTART_MS : Math.min(2 * waitMs, RESTART_MS_MAX);
      restart = realPorts.timers.after(waitMs, () => open(nextMs));
    });
  };
  // If the port is taken, another program would answer the readiness check.
  const isTaken = (await freePort(port, host)) !== port;
  open(RESTART_MS);
  const ended = new Promise<false>((resolve) => child?.onExit(() => resolve(false)));
  const isOpen = !isTaken && (await Promise.race([ended, waitForPort(host, port)]));
  const close = async (): Promise<void> => {
    isClosed = true;
    restart?.cancel();
    if (!child?.pid) return;
    const exited = new Promise((resolve) => child?.onExit(resolve));
    signalProcess(child.pid, 'SIGTERM');
    await within(realPorts.timers, RELEASE_MS, exited);
    child?.kill();
  };
  return { url: isOpen ? gatewayUrl(host, port) : undefined, close };
}

export const isListening = (host: string, port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, host, () => resolve(true));
    socket.once('error', () => resolve(false));
    socket.once('connect', () => socket.destroy());
  });

/** Waits for the port to accept connections. Returns false on timeout. */
async function waitForPort(host: string, port: number): Promise<boolean> {
  const { clock, timers } = realPorts;
  for (const untilMs = clock.monotonicMs() + OPEN_MS; clock.monotonicMs() < untilMs;) {
    if (await isListening(host, port)) return true;
    await sleep(timers, POLL_MS);
  }
  return false;
}

/** Returns the port if it is free, and otherwise any free port. */
export async function freePort(wanted: number, host = '127.0.0.1'): Promise<number> {
  for (const port of [wanted, 0]) {
    const server = createServer();
    const isFree = await new Promise<boolean>((resolve) => {
      server.once('error', () => resolve(false));
      server.listen(port, host, () => resolve(true));
    });
    const found = isFree ? (server.address() as AddressInfo).port : undefined;
    server.close();
    if (found !== undefined) return found;
  }
  return wanted;
}

/** Returns the gateway's URL as seen from this machine. */
function gatewayUrl(host: string, port: number): string {
  const name = host.includes(':') ? `[${host}]` : host;
  return `${hasTls() ? 'https' : 'http'}://${name}:${port}`;
}
