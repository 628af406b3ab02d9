/** `skein keys` creates, lists and revokes API keys. */
import type { ApiKey } from '../../api/http/index.ts';
import { printable, skeinError } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import {
  bold,
  datedTime,
  type GlobalOptions,
  printHint,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
  shortTime,
} from '../shared/output.ts';
import { printTable, type Row } from '../shared/table.ts';
import { keyStoreOf, type ListedKey } from './key-store.ts';

export interface CreateKeyOptions extends GlobalOptions, Pick<ApiKey, 'tenant' | 'role'> {
  readonly for?: number;
  readonly tools?: string[];
  readonly toolTenants?: string[];
}

export async function createKeyCommand(name: string, options: CreateKeyOptions): Promise<number> {
  const { data, json, tenant, role, for: forMs, tools, toolTenants: tenants } = options;
  if (tenants && !tools) {
    const mismatch = { argument: '--tool-tenants', found: 'no --tools', expected: 'both options' };
    return reportError(skeinError('ARGUMENT_INVALID', mismatch), json);
  }
  const serves = tools && { tools, ...(tenants && { tenants }) };
  const created = await keyStoreOf(data).create({
    name,
    tenant,
    role,
    forMs,
    ...(serves && { serves }),
  });
  if (!created.ok) return reportError(created.error, json);
  const { key, reach } = created.value;
  if (json) printJson({ key, nodes: reach.nodes });
  else {
    printLine(key);
    printNote('Store this key now. It cannot be shown again.');
  }
  return 0;
}

export async function listKeysCommand({ data, json }: GlobalOptions): Promise<number> {
  const keys = await keyStoreOf(data).list();
  if (!keys.ok) return reportError(keys.error, json);
  if (json) printJson(keys.value);
  else if (keys.value.length === 0) printHint('No API keys. To create one: skein keys create NAME');
  else
    printTable(keys.value.map(keyRow), {
      header: ['id', 'name', 'role', 'tenant', 'created', 'expires', 'last used'],
    });
  return 0;
}

function keyRow({
  id,
  name,
  tenant,
  role,
  serves,
  createdAtMs,
  expiresAtMs,
  lastUsedAtMs,
}: ListedKey): Row {
  const isExpired = expiresAtMs !== null && expiresAtMs <= realPorts.clock.wallMs();
  const expiry = expiresAtMs === null ? 'never' : datedTime(expiresAtMs, realPorts.clock.wallMs());
  return [
    bold(id),
    printable(name),
    serves
      ? `${role}, serves ${serves.tools}${serves.tenants ? ` for ${serves.tenants}` : ''}`
      : role,
    tenant,
    shortTime(createdAtMs),
    isExpired ? red(`expired ${expiry}`) : expiry,
    typeof lastUsedAtMs === 'number'
      ? shortTime(lastUsedAtMs)
      : lastUsedAtMs === null
        ? 'not seen'
        : 'unknown',
  ];
}

export async function revokeKeyCommand(
  wanted: string,
  { data, json }: GlobalOptions,
): Promise<number> {
  const revoked = await keyStoreOf(data).revoke(wanted);
  if (!revoked.ok) return reportError(revoked.error, json);
  const { id, name, reach } = revoked.value;
  if (json) printJson({ revoked: id, nodes: reach.nodes });
  else printLine(`Revoked ${printable(name)} (${id}).`);
  return reach.isComplete ? 0 : 1;
}
