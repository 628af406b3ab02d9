/** Finds the tenant of a command that has no `--tenant`. */
import { DEFAULT_TENANT } from '../../contracts/index.ts';
import { remoteCaller } from './remote.ts';

/** Every API key but an admin's is confined to its own tenant. Returns undefined if the command may act on any. */
export async function confinedTenant(): Promise<string | undefined> {
  // If the request has failed, the command's next one reports why.
  const caller = await remoteCaller();
  return caller && caller.role !== 'admin' ? caller.tenant : undefined;
}

export const defaultTenant = async (): Promise<string> =>
  (await confinedTenant()) ?? DEFAULT_TENANT;
