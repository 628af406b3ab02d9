/** Checks the connection to NATS: reachability, TLS, credentials and the payload limit. */

import { readClusterPlace } from '../../cluster/index.ts';
import { type SkeinError, success } from '../../contracts/index.ts';
import { readGreeting } from '../../host/index.ts';
import {
  dialNats,
  isTlsWanted,
  natsInfoIn,
  PAYLOAD_BYTES_MIN,
  serverUrlsOf,
  withoutPassword,
} from '../../transport/index.ts';
import {
  type Check,
  type DoctorContext,
  type Finding,
  fail,
  NO_CLUSTER,
  ok,
  skipped,
  warn,
} from './check.ts';

const DEFAULT_PORT = 4222;
const URL_ADVICE = 'Write it as nats://HOST:PORT or tls://HOST:PORT.';
const LOOPBACK = ['127.0.0.1', 'localhost', '[::1]'];

export const serverCheck: Check = {
  layer: 'server',
  needs: [],
  run: async (context) => {
    const { access } = context;
    if (!access) return skipped(NO_CLUSTER);
    const urls = serverUrlsOf(access.url);
    if (urls.length === 0) return fail('--nats contains no URL', URL_ADVICE);
    const findings = await Promise.all(urls.map((url) => greet(context, url)));
    const found = findings.map((each) => each.found).join('; ');
    const failed = findings.find(({ verdict }) => verdict === 'fail');
    if (!failed) return ok(found);
    // One server is enough to connect, but the client rejects a list with an invalid URL.
    const isUsable = context.info !== undefined && urls.every((url) => URL.canParse(url));
    return { ...failed, verdict: isUsable ? 'warn' : 'fail', found };
  },
};

/** Reads the greeting of one server. */
async function greet(context: DoctorContext, url: string): Promise<Finding> {
  const shown = withoutPassword(url);
  if (!URL.canParse(url)) return fail(`${shown} is not a valid URL`, URL_ADVICE);
  const { hostname, port } = new URL(url);
  const host = hostname.replace(/^\[(.*)\]$/, '$1');
  const greeting = await readGreeting({ host, port: Number(port || DEFAULT_PORT) });
  if (!greeting.ok) {
    const { reason } = greeting.error.details as { readonly reason: string };
    const place = readClusterPlace(context.dataDir);
    const isJoined =
      place.ok && place.value?.invitation && place.value.nats === context.access?.url;
    return fail(
      `no server responds at ${shown}: ${reason}`,
      isJoined
        ? 'Start the node or group that invited this node; it runs that server or knows its address. Substituting another server would split the cluster.'
        : 'Start nats-server at that address, or correct --nats. A firewall may be blocking the connection.',
    );
  }
  const { line } = greeting.value;
  if (line === undefined && context.access && isTlsWanted(context.access)) {
    const finding = await greetAfterHandshake(context, url);
    if (finding) return finding;
  }
  const info = line === undefined ? undefined : natsInfoIn(line);
  if (!info)
    return fail(
      `the service at ${shown} did not respond as a NATS server`,
      'Check whether nats-server is hung; a node or group replaces its own server within a minute. With --nats, use the client port, not the monitoring or route port. A server with handshake_first needs tls:// in its URL.',
    );
  context.info ??= info;
  return ok(`nats-server ${info.version} at ${shown}`);
}

/** A server with `handshake_first` greets only over TLS. Returns undefined if it stays silent. */
async function greetAfterHandshake(
  context: DoctorContext,
  url: string,
): Promise<Finding | undefined> {
  const shown = withoutPassword(url);
  const access = { ...context.access, url: url.replace(/^nats:/, 'tls:') };
  const dialled = await dialNats({ ...access, name: 'skein doctor', log: context.log });
  if (!dialled.ok) {
    if (layerIn(dialled.error) === 'server') return undefined;
    return layerIn(dialled.error) === 'tls'
      ? handshakeFailed(dialled.error)
      : refused(context, dialled.error);
  }
  const info = natsInfoIn(`INFO ${JSON.stringify(dialled.value.connection.info)}`);
  await dialled.value.close();
  if (!info) return undefined;
  context.info ??= info;
  return ok(`nats-server ${info.version} at ${shown}`);
}

const handshakeFailed = (error: SkeinError): Finding =>
  fail(
    `the TLS handshake failed: ${reasonIn(error)}`,
    "Pass the server's certificate authority with --nats-ca, and connect with the host name in its certificate.",
  );

export const tlsCheck: Check = {
  layer: 'tls',
  needs: ['server'],
  run: async (context) => {
    const { access, info } = context;
    if (!access || !info) return skipped('nothing to check');
    if (isTlsWanted(access) && !info.isTlsOffered)
      return fail(
        'TLS is required, but the server does not offer it',
        'Configure a certificate on the server (the tls block), or remove tls:// and --nats-ca.',
      );
    if (!info.isTlsOffered) {
      const hosts = serverUrlsOf(access.url).map((url) => new URL(url).hostname);
      return hosts.every((host) => LOOPBACK.includes(host))
        ? ok('not used; the server is on this machine')
        : warn(
            'not used; traffic between nodes can be read in transit',
            'Configure a certificate on the server.',
          );
    }
    const dialled = await dial(context);
    if (!dialled.ok && layerIn(dialled.error) === 'tls') return handshakeFailed(dialled.error);
    return ok("the server's certificate is trusted");
  },
};

export const credentialsCheck: Check = {
  layer: 'credentials',
  needs: ['server', 'tls'],
  run: async (context) => {
    const { access, info } = context;
    if (!access || !info) return skipped('nothing to check');
    const dialled = context.nats ? success(context.nats) : await dial(context);
    if (!dialled.ok) return refused(context, dialled.error);
    if (info.isAuthRequired) return ok(`accepted: ${access.credsFile ?? 'the node key'}`);
    return warn(
      'the server requires no authentication, so any client that reaches its port has full access',
      "Enable authentication in the server's configuration. Servers that Skein starts have it enabled.",
    );
  },
};

function refused({ access, status, asked = [] }: DoctorContext, error: SkeinError): Finding {
  const without = access?.credsFile === undefined && !access?.url.includes('@');
  const isInUse = [status, ...asked.map((node) => node.status)].some(
    (each) =>
      each?.cluster?.isConnected && each.cluster.nats === withoutPassword(access?.url ?? ''),
  );
  if (without && isInUse)
    return skipped(
      'the server accepts the running node, whose password is not stored; set SKEIN_NATS_URL to check further',
    );
  const advice = without
    ? 'A server started by Skein accepts only members of its cluster, and this node is not one. Run `skein invite` on a member to add it. For any other server, pass credentials with --nats-creds or in --nats.'
    : 'Use credentials that the server accepts: --nats-creds, or a user and password in the URL.';
  return fail(`the server rejected this node: ${reasonIn(error)}`, advice);
}

export const payloadCheck: Check = {
  layer: 'payload limit',
  needs: ['credentials'],
  run: async ({ nats, info }) => {
    const bytes = nats?.connection.info?.max_payload ?? info?.maxPayloadBytes ?? 0;
    if (bytes >= PAYLOAD_BYTES_MIN) return ok(`${bytes} bytes per message`);
    return fail(
      `the server accepts ${bytes} bytes per message, but Skein sends up to ${PAYLOAD_BYTES_MIN}`,
      "Raise max_payload in the server's configuration to 1MB.",
    );
  },
};

async function dial(context: DoctorContext) {
  const { access, log } = context;
  const dialled = await dialNats({ url: '', ...access, name: 'skein doctor', log, isEchoed: true });
  if (dialled.ok) context.nats = dialled.value;
  return dialled;
}

const reasonIn = ({ details, message }: SkeinError): string =>
  'reason' in details ? String(details.reason) : message;

const layerIn = (error: SkeinError): unknown =>
  'layer' in error.details ? error.details.layer : undefined;
