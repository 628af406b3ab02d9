/**
 * Decides whether a request may leave the node, before any byte or DNS query is sent. The URL is
 * parsed once, by the URL standard, and its host and port must match a grant exactly. The name is
 * resolved once, every address is checked, and the connection goes to a checked address. Each
 * redirect is checked as a new request.
 */
import { isIP } from 'node:net';
import {
  type CapabilityGrants,
  type ErrorDetails,
  type Failure,
  failure,
  type Result,
  requesterOf,
  type SkillManifest,
  success,
} from '../../contracts/index.ts';
import { type HttpClient, ProxyError, RESOLVED_BY_PROXY } from '../../host/index.ts';
import { addressRefusal } from './addresses.ts';

export type HttpGrant = NonNullable<CapabilityGrants['http']>;

export interface Destination {
  readonly url: URL;
  /** An IPv6 address has no brackets here. */
  readonly hostname: string;
  readonly port: number;
  /** The checked address to connect to. */
  readonly address: string;
  /** The host's other checked addresses, if it has several. */
  readonly otherAddresses?: readonly string[];
}

export type Resolve = HttpClient['resolve'];

const NOT_GRANTED_HOST = ' is not granted';
const URL_LENGTH_MAX = 8_192;
export const DEFAULT_PORTS: Readonly<Record<string, number>> = { 'http:': 80, 'https:': 443 };
/**
 * Characters that URL parsers disagree about: whitespace, control characters, backslash and
 * non-ASCII.
 */
const AMBIGUOUS = /[^\u0021-\u005b\u005d-\u007e]/;
/** Up to the start of the path. After it, spaces and letters are only percent-encoded. */
const BEFORE_PATH = /^(?:https?:\/\/[^/?#]+)?\/(?!\/)/;

export function isAmbiguous(text: string): boolean {
  const [start = text] = BEFORE_PATH.exec(text) ?? [];
  return AMBIGUOUS.test(start) || /[\p{Cc}\\]/u.test(text);
}

const refused = (url: string, reason: string): Failure =>
  failure('EGRESS_REFUSED', { url: url.slice(0, 200), reason });

/** Returns the refusal that follows from the URL alone, without a DNS query. */
export function refuseUrl(text: string, grant: HttpGrant): Failure | undefined {
  const target = parseTarget(text, grant.hosts);
  if (typeof target === 'string') return refused(text, target);
  const reason = isIP(target.hostname) ? refusalOf(target.hostname, target, grant) : undefined;
  return reason === undefined ? undefined : refused(text, reason);
}

type Target = Pick<Destination, 'url' | 'port'>;

const isAmong = (hosts: readonly string[], { url, port }: Target): boolean =>
  hosts.some((host) => grantedTarget(host, url.protocol) === `${url.hostname}:${port}`);

function refusalOf(address: string, target: Target, grant: HttpGrant): string | undefined {
  const privateAddresses = grant.privateAddresses || isAmong(grant.privateHosts ?? [], target);
  return addressRefusal(address, { privateAddresses });
}

export async function checkEgress(
  text: string,
  grant: HttpGrant,
  resolve: Resolve,
): Promise<Result<Destination>> {
  const target = parseTarget(text, grant.hosts);
  if (typeof target === 'string') return refused(text, target);
  const { url, hostname, port } = target;

  let addresses: readonly string[];
  try {
    addresses = isIP(hostname) ? [hostname] : await resolve(hostname, url);
  } catch (thrown) {
    const reason = thrown instanceof ProxyError ? thrown.message : `${hostname} cannot be resolved`;
    return failure('EGRESS_FAILED', { url: url.href, reason });
  }
  for (const address of addresses.filter((each) => each !== RESOLVED_BY_PROXY)) {
    // A skill must not learn which addresses internal names resolve to.
    const label = address === hostname ? address : `the address of ${hostname}`;
    const reason = refusalOf(address, target, grant)?.replace(address, label);
    if (reason !== undefined) return refused(text, reason);
  }
  const [address, ...otherAddresses] = addresses;
  if (address === undefined) {
    return failure('EGRESS_FAILED', { url: url.href, reason: `${hostname} has no address` });
  }
  return success({
    url,
    hostname,
    port,
    address,
    ...(otherAddresses.length > 0 ? { otherAddresses } : {}),
  });
}

/** Returns the target, or the reason why it is refused. Performs no I/O. */
function parseTarget(
  text: string,
  hosts: readonly string[],
): Omit<Destination, 'address'> | string {
  if (text.length > URL_LENGTH_MAX) return `the URL is longer than ${URL_LENGTH_MAX} characters`;
  if (isAmbiguous(text)) return 'the URL contains characters that must be percent-encoded';
  if (!URL.canParse(text)) return 'the URL is not valid';
  const url = new URL(text);
  const defaultPort = DEFAULT_PORTS[url.protocol];
  if (defaultPort === undefined) return 'only http and https may be used';
  if (url.username || url.password) return 'the URL must not contain credentials';
  const port = url.port === '' ? defaultPort : Number(url.port);
  if (!isAmong(hosts, { url, port })) return `${url.hostname}:${port}${NOT_GRANTED_HOST}`;
  return { url, hostname: url.hostname.replace(/^\[|\]$/g, ''), port };
}

/**
 * Returns a granted host as `host:port`. A grant without a port means the scheme's default port.
 */
export function grantedTarget(host: string, protocol: string): string | undefined {
  if (/[/?#@\\\s]/.test(host) || !URL.canParse(`${protocol}//${host}`)) return undefined;
  const { hostname, port } = new URL(`${protocol}//${host}`);
  return `${hostname}:${port === '' ? DEFAULT_PORTS[protocol] : port}`;
}

/**
 * Extends a refusal to tell the author whether the host is missing from `skill.json` or from the
 * grant.
 */
export function explainEgressRefusal(refused: Failure, manifest: SkillManifest): Failure {
  // Submitted code requests exactly what it was granted.
  if (manifest.workflow?.sealed) return refused;
  const requester = requesterOf(manifest);
  const { url, reason } = refused.error.details as ErrorDetails['EGRESS_REFUSED'];
  if (reason.startsWith('method '))
    return failure('EGRESS_REFUSED', {
      url,
      reason: `${reason}: both the grant and capabilities.http.methods in ${requester} must list it`,
    });
  if (!reason.endsWith(NOT_GRANTED_HOST) || !URL.canParse(url)) return refused;
  const target = reason.slice(0, -NOT_GRANTED_HOST.length);
  const { hosts = [] } = manifest.capabilities?.http ?? {};
  const isAsked = hosts.some(
    (host) => host === '*' || grantedTarget(host, new URL(url).protocol) === target,
  );
  const asked = `${requester} does not request it: capabilities.http.hosts lists ${hosts.join(', ')}`;
  const why = isAsked
    ? `${requester} requests it, but the caller does not grant it: add it to \`grants.http.hosts\` in the ${manifest.workflow ? 'request' : 'plan'}`
    : asked;
  return failure('EGRESS_REFUSED', { url, reason: `${reason}; ${why}` });
}
