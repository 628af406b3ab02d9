/** Errors of the HTTP API. They are part of the table in `error-table.ts`. */
import { badInput, denied, missing, row } from './error-row.ts';

/**
 * The quotas of a tenant, in the words that follow the limit in the error message. The error's public
 * type accepts any text.
 */
export type Quota =
  | 'concurrent runs'
  | 'runs started per second'
  | 'bytes of storage'
  | 'bytes of agent memory'
  | 'tokens per day'
  | 'per day in model cost';

/** The limits of a tenant that protect a node from overload. No operator has set them as quotas. */
export type TenantCapacity =
  | 'concurrent requests'
  | 'subscriptions on this gateway'
  | 'unfinished erasures'
  | 'unfinished jobs'
  | 'bytes of waiting events';

export const HTTP_ERRORS = {
  API_KEY_REFUSED: row(
    'input',
    401,
    2,
    'final',
  )<{ reason: string }>(
    (d) => `the request has no valid API key: ${d.reason}`,
    'Send the header `Authorization: Bearer KEY`, or give the CLI the key in SKEIN_API_KEY or --key-file. Create a key with `skein keys create NAME`. A person can run `skein login` instead.',
  ),
  LOGIN_FAILED: row(
    'input',
    401,
    2,
    'final',
  )<{ reason: string }>(
    (d) => `the login failed: ${d.reason}`,
    'Log in again. If it fails again, an administrator can compare the login file with the registration at the identity provider; see docs/guides/access.md.',
  ),
  TOKEN_INVALID: row(
    'input',
    401,
    2,
    'final',
  )<{ reason: string }>(
    (d) => `the token is not valid: ${d.reason}`,
    'Send the token exactly as `POST /v1/actors/{id}/tokens` returned it, to a node of the same cluster.',
  ),
  TOKEN_EXPIRED: row(
    'input',
    401,
    2,
    'final',
  )<{ expiredAt: string }>(
    (d) => `the token expired at ${d.expiredAt}`,
    'Fetch a new token. The client does so by itself if its `token` option is a function.',
  ),
  TOKEN_OUT_OF_SCOPE: denied<{ wanted: string; allowed: string }>(
    (d) => `the token does not allow ${d.wanted}; it allows ${d.allowed}`,
    'Create a token for this run, or this actor and method, or use an API key.',
  ),
  ROLE_MISSING: denied<{ role: string; has: string }>(
    (d) =>
      `this operation needs an API key with the role ${d.role}, but the key has the role ${d.has}`,
    'Create a key with the required role: `skein keys create NAME --role ROLE`.',
  ),
  TENANT_NOT_FOUND: missing<{ tenant: string }>(
    (d) => `the tenant ${d.tenant} does not exist`,
    'Create it with `app.tenant(name).configure()` or `POST /v1/tenant`.',
  ),
  TENANT_SUSPENDED: denied<{ tenant: string; isDeleting: boolean }>(
    (d) => `the tenant ${d.tenant} is ${d.isDeleting ? 'being deleted' : 'suspended'}`,
    'An admin can resume a suspended tenant with `app.tenant(name).resume()`. The name of a deleted tenant is free once its data has been erased.',
  ),
  WORKER_REFUSED: denied<{ reason: string }>(
    (d) => `the cluster refused this worker: ${d.reason}`,
    'Trying again will not help until the cluster changes. Pass the message on to its operator.',
  ),
  ERASURE_NOT_FOUND: row(
    'input',
    404,
    2,
    'final',
  )<{ id: string }>(
    (d) => `the tenant has no erasure ${d.id}`,
    'A report is kept for seven days. The audit log records every erasure.',
  ),
  JOB_NOT_FOUND: row(
    'input',
    404,
    2,
    'final',
  )<{ id: string }>(
    (d) => `job ${d.id} was not found`,
    "Name the same tenant as the job's filter did, or none for a job on all tenants. The newest 100 reports are kept for 30 days.",
  ),
  QUOTA_EXCEEDED: row(
    'input',
    429,
    1,
    'retryable',
  )<{ tenant: string; quota: string; limit: number }>(
    (d) => `tenant ${d.tenant} has reached its quota of ${d.limit} ${d.quota}`,
    'Retry later, or ask the operator to raise the quota in tenants.yaml.',
  ),
  STRANGER_REFUSED: denied<{ header: string; found: string }>(
    (d) => `the ${d.header} header is ${d.found}, which is not an allowed name for this server`,
    'Use the address that `skein serve` prints, or allow another name with `skein serve --name NAME` or `--http-name NAME`.',
  ),
  TRIGGER_LIMIT_EXCEEDED: row(
    'input',
    409,
    1,
    'final',
  )<{ tenant: string; limit: number; unit: string }>(
    (d) => `tenant ${d.tenant} has reached its limit of ${d.limit} ${d.unit}`,
    "Delete some of them. The operator can raise the number of schedules with the tenant's limit `schedules`.",
  ),
  WEBHOOK_NOT_FOUND: missing<Record<never, never>>(
    () => 'this webhook URL is incomplete or unknown',
    'Use the URL that `webhooks.set` returned. A webhook that is deleted and set again has a new one.',
  ),
  WEBHOOK_REFUSED: row(
    'input',
    403,
    2,
    'final',
  )<{ reason: string }>(
    (d) => `the webhook request was refused: ${d.reason}`,
    "Check the webhook's scheme and secret, the sender's clock, and that no proxy changes the body.",
  ),
  PATH_UNKNOWN: missing<{ found: string; expected: string }>(
    (d) => `the API does not serve ${d.found}: expected ${d.expected}`,
    '/v1/openapi.json lists every route.',
  ),
  METHOD_REFUSED: row(
    'input',
    405,
    2,
    'final',
  )<{ found: string; expected: string }>(
    (d) => `the HTTP method is not allowed for ${d.found}: expected ${d.expected}`,
    '/v1/openapi.json lists the methods of every route.',
  ),
  IDEMPOTENCY_KEY_REUSED: badInput<{ key: string }>(
    (d) => `Idempotency-Key ${d.key} was already used for a different request`,
    'Use a new key for each distinct request. Reuse a key only to retry the same request.',
  ),
  REPLY_NOT_STORED: row(
    'input',
    409,
    2,
    'final',
  )<{ key: string }>(
    (d) =>
      `the message with Idempotency-Key ${d.key} was already processed, and its reply is not stored`,
    'Do not send the message again. Ask the actor for its current state instead.',
  ),
};
