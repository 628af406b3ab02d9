/**
 * Chooses between the environment's forward proxy and a direct connection to a node. Many machines name a proxy
 * for the internet, which cannot reach a node in their own network. A probe without credentials decides, so no
 * request is ever sent on both routes.
 */
import type { Agent, IncomingMessage, RequestOptions } from 'node:http';
import type { SecureContextOptions } from 'node:tls';
import { proxyOfUrl, requestVia, tunnelAgent } from './proxy-agent.ts';
import type { ForwardProxy } from './proxy-settings.ts';

type TlsOptions = Pick<SecureContextOptions, 'ca' | 'cert' | 'key'>;
type Route = 'proxy' | 'direct';

interface Target {
  /** The base URL of the node's HTTP API. */
  readonly base: string;
  readonly tls: TlsOptions;
  /** Many proxies pass plain HTTP to any port, but allow a tunnel only to port 443. */
  readonly needsTunnel: boolean;
}

interface Choice {
  /** The route on which the node answered last. */
  route?: Route;
  probedMs: number;
  probing?: Promise<void> | undefined;
}

const PROBE_PATH = '/v1/health';
/** A proxy that is silent for this long competes with the direct connection. */
const HEAD_START_MS = 2_000;
const PROBE_MS = 5_000;
/** An older choice is still used, while a probe checks it in the background. */
const FRESH_MS = 10_000;
const choices = new Map<string, Choice>();
const warnings = new Set<string>();

/**
 * Returns the proxy for requests to a node, or undefined for a direct connection.
 * @throws ProxyError if the variable is invalid and the node does not answer directly
 */
export const proxyToNode = (
  base: string,
  tls: TlsOptions = {},
  signal?: AbortSignal | null,
): Promise<ForwardProxy | undefined> => choose({ base, tls, needsTunnel: false }, signal);

/** Like `proxyToNode`, but returns the agent for a WebSocket. */
export async function webSocketAgent(
  base: string,
  tls: TlsOptions = {},
): Promise<Agent | undefined> {
  const isSecure = /^https:/i.test(base);
  const proxy = await choose({ base, tls, needsTunnel: !isSecure });
  return proxy && tunnelAgent(proxy, isSecure);
}

/** Returns whether the environment names a proxy for a URL, even an invalid one. */
export const hasProxy = (url: string): boolean => settingFor(url) !== undefined;

function settingFor(url: string): ForwardProxy | Error | undefined {
  try {
    return proxyOfUrl(url);
  } catch (thrown) {
    return thrown as Error;
  }
}

async function choose(
  target: Target,
  signal?: AbortSignal | null,
): Promise<ForwardProxy | undefined> {
  const setting = settingFor(target.base);
  if (setting === undefined) return undefined;
  const key = JSON.stringify([target.base, target.needsTunnel, setting]);
  const choice = choices.get(key) ?? { probedMs: 0 };
  choices.set(key, choice);
  if (!choice.route || performance.now() - choice.probedMs > FRESH_MS)
    choice.probing ??= update(choice, target, setting);
  if (!choice.route) await unlessAborted(choice.probing, signal);
  if (choice.route === 'direct') return undefined;
  if (setting instanceof Error) throw setting;
  return setting;
}

function unlessAborted(
  work: Promise<void> | undefined,
  signal: AbortSignal | null | undefined,
): Promise<void> {
  signal?.throwIfAborted();
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal?.reason);
    signal?.addEventListener('abort', onAbort);
    Promise.resolve(work)
      .then(resolve, reject)
      .finally(() => signal?.removeEventListener('abort', onAbort));
  });
}

async function update(
  choice: Choice,
  target: Target,
  setting: ForwardProxy | Error,
): Promise<void> {
  const route = await workingRoute(target, setting instanceof Error ? undefined : setting);
  if (route === 'direct') warnOnce(target.base, setting);
  if (route) choice.route = route;
  choice.probedMs = performance.now();
  choice.probing = undefined;
}

function warnOnce(base: string, setting: ForwardProxy | Error): void {
  const reason = setting instanceof Error ? setting.message : `${setting.label} does not reach it`;
  const { host, hostname } = new URL(base);
  const warning = `Skein connects to ${host} directly, because ${reason}. Add ${hostname} to NO_PROXY to skip the proxy.`;
  if (!warnings.has(warning)) process.emitWarning(warning);
  warnings.add(warning);
}

/** Returns undefined if the node answers on neither route. */
async function workingRoute(
  target: Target,
  proxy: ForwardProxy | undefined,
): Promise<Route | undefined> {
  const probes = new AbortController();
  const deadline = setTimeout(() => probes.abort(), PROBE_MS);
  let headStart: NodeJS.Timeout | undefined;
  const proxied = proxy ? probe(target, proxy, probes.signal) : Promise.reject();
  const direct = new Promise((resolve) => {
    headStart = setTimeout(resolve, HEAD_START_MS);
    proxied.catch(resolve);
  }).then(() => probe(target, undefined, probes.signal));
  const route = await Promise.any([proxied, direct]).catch(() => undefined);
  clearTimeout(deadline);
  clearTimeout(headStart);
  probes.abort();
  return route;
}

/** Rejects unless the node answers. */
function probe(
  { base, tls, needsTunnel }: Target,
  proxy: ForwardProxy | undefined,
  signal: AbortSignal,
): Promise<Route> {
  return new Promise((resolve, reject) => {
    // A request that waits for its tunnel does not report the abort.
    signal.addEventListener('abort', reject);
    const agent = proxy && tunnelAgent(proxy, /^https:/i.test(base), signal);
    const isTunnelled = needsTunnel || /^https:/i.test(base);
    const options: RequestOptions = { ...tls, agent: agent ?? false, signal };
    requestVia(isTunnelled ? undefined : proxy, `${base}${PROBE_PATH}`, options, (response) => {
      if (isFromNode(response)) resolve(proxy ? 'proxy' : 'direct');
      else reject();
      response.destroy();
    })
      .on('error', reject)
      .end();
  });
}

/** A node that is not ready answers 503, and its reverse proxy may redirect to HTTPS. */
function isFromNode({ statusCode, headers }: IncomingMessage): boolean {
  const { 'content-type': type = '', 'cache-control': caching = '', location = '' } = headers;
  if (location.startsWith('https:') && location.endsWith(PROBE_PATH)) return true;
  const isJson = /^application\/(problem\+)?json/.test(type);
  return isJson && (statusCode === 200 || caching.includes('no-store'));
}
