/** The known failures that HTTP services report. */
import type { CatalogPart } from './catalog-entry.ts';

export const SERVICE_FAILURES: CatalogPart = {
  'credential-expired': {
    triage: 'access',
    cause: 'The token, key or session has expired or was revoked.',
    retry: 'no',
    next: 'Renew it, and store it where the code reads it, for example with `skein secrets set`. Code that uses a short-lived token must fetch it on each attempt.',
    wording:
      /\b(?:token|jwt|api key|credentials?|session)(?: included in the request)? (?:is |has |have |has been |was )?(?:expired|revoked)|ExpiredToken|TokenExpired|token_(?:expired|revoked)|expired (?:access )?token|invalid_grant/i,
  },
  'clock-skew': {
    triage: 'infrastructure',
    cause:
      'The service rejected a signed request, because the sender’s clock differs from its own.',
    retry: 'no',
    next: 'Synchronize the clock of the machine that sent it.',
    wording: /RequestTimeTooSkewed|signature (?:expired|not yet current): |clock skew/i,
  },
  'credential-rejected': {
    triage: 'access',
    cause: 'The service did not accept the key or the password, or received none.',
    retry: 'no',
    next: 'Check that the secret is set, belongs to this service and environment, and has no stray whitespace.',
    wording:
      /(?:incorrect|invalid|missing|bad|wrong|no|not supplied an?)[-_ ](?:x-)?(?:api[-_ ]?(?:access )?key|(?:access|auth|bearer)[-_ ]?(?:key|token)|credentials)|(?:api[-_ ]?key|access token).{0,20}(?:not valid|invalid|missing|not found|incorrect)|: unauthori[sz]ed(?:$| [({])|\bunauthenticated\b|invalid_auth\b|token included in the request is invalid|authentication[_ ](?:failed|error)|access denied for user|\bWRONGPASS\b|invalid login: 535/i,
    statuses: [401],
  },
  'permission-missing': {
    triage: 'access',
    cause: 'The service does not allow this operation for this credential.',
    retry: 'no',
    next: 'Give the credential the scope or the role that the message names, at that service.',
    wording:
      /not authorized to perform|AccessDenied|not accessible by (?:integration|personal)|insufficient (?:authentication scopes|permissions?)|(?:missing|insufficient)_scope|permission denied for (?:table|schema|relation)/i,
    statuses: [403],
  },
  'rate-limited': {
    triage: 'dependency',
    cause: 'The service received more requests or tokens than your account may send in a period.',
    retry: 'later',
    next: 'Give the call a `retry` option, which honours `Retry-After`. If that is not enough, send fewer requests at once, or ask the provider for a higher limit.',
    wording:
      /rate[-_ ]?limit(?:ed\b|ing this|[-_ ](?:was |has been )?(?:reached|exceeded|error))|(?:exceed|hit|reach)\w{0,3} .{0,30}rate limit|too many requests|\bthrottl(?:ed|ing)|\brate\b.{0,40}exceeded|rate limits? (?:of )?\d|(?:request|call)s?[_ ](?:limit|quota)[_ ](?:exceeded|reached)|too many (?:calls|tokens, please wait)|reduce your request rate|quota[\s\S]{0,600}(?:retry in \d|per_?minute)|resource[_ ](?:has been )?exhausted/i,
    statuses: [429],
  },
  'service-overloaded': {
    triage: 'dependency',
    cause: 'The service is overloaded or is down for maintenance. Your request is not at fault.',
    retry: 'later',
    next: 'Retry for several minutes, as with `retry: { for: "10m" }`. For a model, `otherwise` names fallbacks.',
    wording:
      /overloaded_error|Error: overloaded\b|\b(?:is|are) (?:currently )?overloaded|service unavailable/i,
    statuses: [503, 529],
  },
  'gateway-failed': {
    triage: 'dependency',
    cause: 'A proxy in front of the service got no valid response from it in time.',
    retry: 'if-idempotent',
    next: 'Check the status of the service. If only slow requests fail, make them smaller or stream them.',
    wording: /bad gateway|gateway time-?out|upstream connect error/i,
    statuses: [502, 504, 520, 522, 524],
  },
  'service-error': {
    triage: 'dependency',
    cause: 'The service failed while it processed the request.',
    retry: 'if-idempotent',
    next: 'If one input always fails, report it to the owner of the service.',
    wording: /internal server error|server had an error while processing/i,
    statuses: [500],
  },
  'request-too-large': {
    triage: 'limit',
    cause: 'The body of the request exceeds the limit of the service or of a proxy.',
    retry: 'no',
    next: 'Send smaller batches, or upload large content separately.',
    wording: /(?:payload|entity) too large|request_too_large/i,
    statuses: [413],
  },
  'resource-not-found': {
    triage: 'request',
    cause: 'The service has nothing at this URL, or hides it from this credential.',
    retry: 'no',
    next: 'Check the base URL, the ID in the path, and that the credential belongs to the right account.',
    statuses: [404, 410],
    isBroad: true,
  },
  'recipient-rejected': {
    triage: 'request',
    cause: 'The mail server does not know the recipient.',
    retry: 'no',
    next: 'Correct the address, or stop sending to it.',
    wording: /\b550[ -]5\.1\.1\b|recipient address rejected|all recipients were rejected/i,
  },
};
