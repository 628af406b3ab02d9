/** The known failures of connections. */
import type { CatalogPart } from './catalog-entry.ts';

export const NETWORK_FAILURES: CatalogPart = {
  'connection-refused': {
    triage: 'dependency',
    cause: 'Nothing listens at this address and port. The request was not sent.',
    retry: 'later',
    next: 'Check that the service runs, and its port. In a container, `localhost` is the container itself.',
    wording: /ECONNREFUSED|connection refused/i,
  },
  'connection-lost': {
    triage: 'dependency',
    cause: 'The other side closed the connection before it answered.',
    retry: 'if-idempotent',
    next: 'Check whether the service restarted. If this follows idle periods, close idle connections sooner than the service does.',
    wording:
      /ECONNRESET|\bEPIPE\b|socket hang up|other side closed|connection (?:reset by peer|terminated unexpectedly|lost: the server)/i,
  },
  'dns-unavailable': {
    triage: 'infrastructure',
    cause: 'The name server did not answer.',
    retry: 'later',
    next: 'Check the resolver of the machine or of the container.',
    wording: /EAI_AGAIN|temporary failure in name resolution/i,
  },
  'host-unknown': {
    triage: 'configuration',
    cause: 'The host name could not be resolved.',
    retry: 'no',
    next: 'Check its spelling, and that it resolves on the machine that makes the request.',
    wording: /\bENOTFOUND\b|failed: \S{1,255} (?:cannot be resolved|has no address)|no such host/i,
  },
  'host-unreachable': {
    triage: 'infrastructure',
    cause: 'No connection could be opened, because a route is missing or a firewall drops it.',
    retry: 'later',
    next: 'Check the firewall, the proxy settings and the service’s list of allowed addresses.',
    wording: /E(?:HOST|NET)UNREACH|connect ETIMEDOUT|connect timeout error|no route to host/i,
  },
  'certificate-expired': {
    triage: 'dependency',
    cause: 'The TLS certificate of the service has expired.',
    retry: 'no',
    next: 'Ask its owner to renew it. If it is valid, correct the clock of your machine.',
    wording: /certificate has expired|CERT_HAS_EXPIRED/i,
  },
  'certificate-untrusted': {
    triage: 'configuration',
    cause: 'The TLS certificate is not signed by an authority that this machine trusts.',
    retry: 'no',
    next: 'Name the authority’s PEM file in NODE_EXTRA_CA_CERTS, or have the service send its whole chain. Do not turn verification off.',
    wording:
      /self[- ]signed certificate|unable to (?:verify the first|get local issuer) certificate|signed by unknown authority/i,
  },
  'certificate-wrong-host': {
    triage: 'configuration',
    cause: 'The TLS certificate is for another host name.',
    retry: 'no',
    next: 'Use a name that the certificate lists, and not an IP address.',
    wording: /does not match certificate's altnames|ERR_TLS_CERT_ALTNAME_INVALID/i,
  },
  'tls-to-plain-port': {
    triage: 'configuration',
    cause: 'The client used TLS on a port that does not.',
    retry: 'no',
    next: 'Correct the scheme or the port of the URL.',
    wording: /wrong[_ ]version[_ ]number|packet length too long/i,
  },
  'request-timeout': {
    triage: 'dependency',
    cause: 'The service did not answer within the time that the client allows.',
    retry: 'if-idempotent',
    next: 'If the operation is slow by nature, raise the client’s timeout. Otherwise check the load of the service.',
    codes: ['EGRESS_TIMEOUT'],
    wording:
      /timeout of \d+ ?ms exceeded|aborted due to timeout|request timed out|(?:headers|body) timeout error|\bE(?:SOCKET)?TIMEDOUT\b|no response within \d+ ms|deadline[_ ]exceeded/i,
    statuses: [408],
  },
};
