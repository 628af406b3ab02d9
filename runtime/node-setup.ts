/** The settings of a node that the production checklist asks about. It holds no addresses or secrets. */
import type { NodeOptions } from './node-options.ts';

/** How a node was started, as `skein doctor --production` needs to know it. */
export interface NodeSetup {
  readonly servesHttp: boolean;
  /** People can log in to its HTTP API with OpenID Connect. */
  readonly hasLogin: boolean;
  /** Whether other machines can reach the URL that its callbacks and webhooks start with. */
  readonly publicUrl: 'reachable' | 'loopback' | 'missing';
  /** Whether other machines can scrape its metrics. */
  readonly metrics: 'reachable' | 'loopback' | 'missing';
  readonly sendsAlerts: boolean;
  /** The retention of audit records, or null if they are never deleted. */
  readonly keepAuditMs: number | null;
  readonly hasMasterKey: boolean;
}

function reachOf(host: string | undefined): NodeSetup['metrics'] {
  if (host === undefined) return 'missing';
  return /^(localhost|127\.[\d.]+|\[?::1\]?)$/.test(host) ? 'loopback' : 'reachable';
}

/** `http` describes the endpoints that the node has opened. */
export function setupOf(
  { metrics, alertsTo, keep, cluster = {} }: NodeOptions,
  http: Partial<Record<'httpUrl' | 'publicUrl', string | undefined>> & { hasLogin?: boolean },
): NodeSetup {
  return {
    servesHttp: http.httpUrl !== undefined,
    hasLogin: http.hasLogin ?? false,
    publicUrl: reachOf(URL.parse(http.publicUrl ?? '')?.hostname),
    metrics: reachOf(metrics && (metrics.host ?? 'localhost')),
    sendsAlerts: alertsTo !== undefined,
    keepAuditMs: keep?.auditMs ?? null,
    hasMasterKey:
      (cluster.masterKey ?? cluster.masterKeyFile ?? cluster.masterKeyCommand) !== undefined,
  };
}
