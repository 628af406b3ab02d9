/** Finds the tenant of a command that has no `--tenant`. */
import { DEFAULT_TENANT } from '../../contracts/index.ts';
import { remoteCaller } from './remote.ts';

/** Every API key but an admin's is confined to its own tenant. */
export async function defaultTenant(): Promise<string> {
  // If the request has failed, the command's next one reports why.
  const caller = await remoteCaller();
  return caller && caller.role !== 'admin' ? caller.tenant : DEFAULT_TENANT;
}
