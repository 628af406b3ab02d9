/** Stores the secrets of a tenant. */
import type { SecretView } from '../http/tenants.ts';
import { checkFields, checkText } from './options.ts';
import type { Requests } from './requests.ts';

/** A tenant's own secrets. Its code puts one in a header or an allowed body field as `{{secret.NAME}}`, and nothing can read the value. */
export interface TenantSecrets {
  /** Stores or rotates a secret. It is sent only to `hosts`, and only over https unless `plain` is set. `bodyFields` names the fields of a form or JSON body that may carry it too. */
  set(
    name: string,
    secret: {
      readonly value: string;
      readonly hosts: readonly string[];
      readonly plain?: boolean;
      readonly bodyFields?: readonly string[];
    },
  ): Promise<void>;
  /** Returns the names and hosts. */
  list(): Promise<readonly SecretView[]>;
  /** Deletes a secret, if it exists. */
  delete(name: string): Promise<void>;
}

function pathOf(name: string): string {
  checkText('name', name);
  return `/v1/secrets/${encodeURIComponent(name)}`;
}

export const secretsApi = (requests: Pick<Requests, 'send'>): TenantSecrets => ({
  set: async (name, secret) => {
    // A value that is passed by itself must not appear in the error.
    const body = typeof secret === 'object' ? secret : { value: secret };
    checkFields('secrets.set', body, ['value', 'hosts', 'plain', 'bodyFields']);
    await requests.send({ path: pathOf(name), body });
  },
  list: async () =>
    (await requests.send<{ secrets: SecretView[] }>({ path: '/v1/secrets' })).secrets,
  delete: async (name) => {
    await requests.send({ path: `${pathOf(name)}/delete`, body: {} });
  },
});
