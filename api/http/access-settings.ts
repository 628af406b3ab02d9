/** The settings for who may use a gateway, which a command checks before it starts one in another process. */
import type { Result } from '../../contracts/index.ts';
import { readLoginFile } from '../../runtime/index.ts';
import { addressReader } from './client-address.ts';

/** How a gateway identifies its clients, and what it records of them. */
export interface AccessSettings {
  /** The addresses or ranges of the proxies whose `X-Forwarded-For` is believed. */
  readonly trustedProxies?: readonly string[] | undefined;
  /** The file that names the identity provider. */
  readonly loginFile?: string | undefined;
  /** Checks reads against the policy and records them in the audit log. */
  readonly auditReads?: boolean | undefined;
}

/** Fails with ARGUMENT_INVALID, or as `readLoginFile` does. */
export function checkAccessSettings({
  trustedProxies,
  loginFile,
}: AccessSettings): Result<unknown> {
  const proxies = addressReader(false, trustedProxies);
  return proxies.ok && loginFile !== undefined ? readLoginFile(loginFile) : proxies;
}
