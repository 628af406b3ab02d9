/** Asks a node when API keys were last used. */
import { within } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { ControlClient } from '../control/client.ts';
import type { ApiKey } from './api-keys.ts';

const PATIENCE_MS = 5_000;

/** Returns the time for each key, or null if no use is recorded. The list is empty if no node can tell. */
export async function lastUsesOf(
  node: Pick<ControlClient, 'post'>,
  all: readonly Pick<ApiKey, 'id' | 'tenant'>[],
): Promise<readonly (number | null)[]> {
  if (all.length === 0) return [];
  const keys = all.map(({ id, tenant }) => ({ id, tenant }));
  const asked = node.post<readonly (number | null)[]>('/v1/key-uses', { keys });
  const uses = await within(realPorts.timers, PATIENCE_MS, asked);
  return uses !== 'late' && uses.ok ? uses.value : [];
}
