/** Creates, limits and suspends tenants. */
import type { ErasureReport } from '../../contracts/tenants/erasure.ts';
import { invalidArgument } from '../client/http-error.ts';
import { queryOf } from '../client/request-parts.ts';
import type { TenantView } from '../http/tenants.ts';
import { type EraseOptions, erase } from './erasures.ts';
import { checkFields, checkText, isBaseUrl, refusingDryRuns, shown } from './options.ts';
import type { Requests } from './requests.ts';

/** The limits of a tenant, and what its code is offered. A field that is left out has the value of `tenants.yaml`. */
export type TenantSettings = TenantView['settings'];

/** The operations on a tenant that need an admin key, and `status`. */
export interface TenantAdmin {
  /** Creates the tenant, or replaces its settings. */
  configure(settings?: TenantSettings): Promise<TenantView>;
  /** Returns the state, the settings in effect and the keys. Rejects with TENANT_NOT_FOUND. */
  status(): Promise<TenantView>;
  /** Refuses new work, and holds the open runs. The tenant's keys can still read. */
  suspend(): Promise<void>;
  /** Ends a suspension. The open runs continue. */
  resume(): Promise<void>;
  /** Erases all data of the tenant, and then frees its name. */
  delete(options?: EraseOptions): Promise<ErasureReport>;
  /** Creates a key for the customer, which is returned only this once. By default it has the role `runner` and does not expire. */
  createKey(
    name: string,
    options?: { readonly role?: 'reader' | 'runner'; readonly forMs?: number },
  ): Promise<{ readonly id: string; readonly key: string }>;
  /** Revokes a key by its ID, and returns whether the tenant had it. */
  revokeKey(id: string): Promise<boolean>;
  /** Creates a link that logs the named person into the console of this tenant, once. */
  consoleLink(
    name: string,
    options?: ConsoleLinkOptions,
  ): Promise<{ readonly url: string; readonly expires: string }>;
}

/** The options of `consoleLink`. */
export interface ConsoleLinkOptions {
  /** Default: `reader`. */
  readonly role?: 'reader' | 'runner';
  /** How long the link is valid. Default: 5 minutes. */
  readonly forMs?: number;
  /** How long its session lasts. Default: 1 hour. */
  readonly sessionMs?: number;
  /** The address at which the person reaches the console. Default: the URL that the application uses. */
  readonly url?: string;
}

const path = '/v1/tenant';
const PAGE = 1_000;

export const tenantAdmin = (
  requests: Pick<Requests, 'send'>,
  tenant: string,
  urlOf: () => string,
): TenantAdmin =>
  refusingDryRuns<TenantAdmin>({
    delete: (options) => erase(requests, `${path}/delete`, { name: tenant }, options),
    configure: (settings = {}) => requests.send({ path, body: { settings } }),
    status: () => requests.send({ path }),
    suspend: async () => void (await requests.send({ path, body: { isSuspended: true } })),
    resume: async () => void (await requests.send({ path, body: { isSuspended: false } })),
    createKey: async (name, options = {}) => {
      checkFields('createKey', options, ['role', 'forMs']);
      return requests.send({ path: `${path}/keys`, body: { name, ...options } });
    },
    revokeKey: async (id) => {
      checkText('id', id);
      const revocation = { path: `${path}/keys/${encodeURIComponent(id)}/revoke`, body: {} };
      return (await requests.send<{ wasFound: boolean }>(revocation)).wasFound;
    },
    consoleLink: async (name, options = {}) => {
      checkFields('consoleLink', options, ['role', 'forMs', 'sessionMs', 'url']);
      const { url = urlOf(), ...terms } = options;
      if (!isBaseUrl(url))
        throw invalidArgument('url', shown(url), 'a URL such as https://skein.example.com');
      const request = { path: `${path}/links`, body: { name, ...terms } };
      const { link, expires } = await requests.send<Record<'link' | 'expires', string>>(request);
      return { url: `${url.replace(/\/$/, '')}/#link=${link}`, expires };
    },
  });

export type ListedTenant = Pick<TenantView, 'name' | 'state'>;

export async function* listTenants(
  requests: Pick<Requests, 'send'>,
): AsyncGenerator<ListedTenant, void> {
  let after: string | undefined;
  do {
    const page = { path: `/v1/tenants?${queryOf({ after, limit: PAGE })}` };
    const { tenants } = await requests.send<{ tenants: ListedTenant[] }>(page);
    yield* tenants;
    after = tenants[PAGE - 1]?.name;
  } while (after !== undefined);
}
