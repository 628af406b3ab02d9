/** The secrets of `skein dev`: those that the application has stored, and those in the project's secrets file. */
import { writeFile } from 'node:fs/promises';
import { relative } from 'node:path';
import { parseDocument } from 'yaml';
import type { ControlClient } from '../../api/control/client.ts';
import { DEFAULT_TENANT, type SkillManifest } from '../../contracts/index.ts';
import { readTextFile } from '../../host/index.ts';
import { printNote } from '../shared/output.ts';
import { isLoopbackHost } from './consent.ts';

const PLACEHOLDER = 'replace-this-text';

/** Returns the names of the secrets that `app.secrets.set` has stored. */
export async function tenantSecretsOf(client: ControlClient): Promise<readonly string[]> {
  const path = `/v1/tenants/${DEFAULT_TENANT}/secrets`;
  const found = await client.get<readonly { readonly name: string }[]>(path);
  return found.ok ? found.value.map(({ name }) => name) : [];
}

/**
 * Adds a placeholder to the secrets file for each secret that the code requests and the application has not stored.
 * @returns the requested secrets that have only a placeholder in the file
 */
export async function addPlaceholders(
  file: string,
  { capabilities: { secret, http } = {} }: SkillManifest,
  stored: readonly string[],
): Promise<readonly string[]> {
  const text = secret && readTextFile(file);
  if (!secret || !text?.ok) return [];
  const document = parseDocument(text.value);
  if (document.errors.length > 0) return [];
  const missing = secret.names.filter(
    (name) => name !== '*' && !document.has(name) && !stored.includes(name),
  );
  const hosts = (http && 'hosts' in http ? http.hosts : []).filter((host) => host !== '*');
  const plain = hosts.some(isLoopbackHost) ? { plain: true } : {};
  for (const name of missing)
    document.set(name, document.createNode({ value: PLACEHOLDER, hosts, ...plain }));
  if (missing.length > 0) {
    await writeFile(file, document.toString());
    printNote(`Set ${missing.join(', ')} in ${relative('.', file)}`);
  }
  return secret.names.filter((name) => document.getIn([name, 'value']) === PLACEHOLDER);
}

/**
 * Returns the manifest whose requests the author is asked to grant. A workflow gets the application's secrets, as it will once
 * it is deployed. A granted secret of the file would come first, so a mere placeholder is not granted.
 */
export function withTenantSecrets(
  manifest: SkillManifest,
  stored: readonly string[],
  placeholders: readonly string[],
): SkillManifest {
  const { capabilities = {}, workflow } = manifest;
  const { http, secret } = capabilities;
  if (!http || stored.length === 0) return manifest;
  const isHiding = (name: string): boolean => placeholders.includes(name) && stored.includes(name);
  const widened = {
    ...capabilities,
    http: { ...http, ...(workflow && { tenantSecrets: true }) },
    ...(secret && { secret: { ...secret, names: secret.names.filter((name) => !isHiding(name)) } }),
  };
  return { ...manifest, capabilities: widened };
}
