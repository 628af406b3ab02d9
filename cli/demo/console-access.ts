/** Gives the user who started a demo full access to its console and HTTP API. */
import { ApiKeys } from '../../api/http/index.ts';
import type { Result } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';

/** The demo takes another port if this one is in use. */
export const HTTP_PORT = 7_420;
const DAY_MS = 86_400_000;
const KEY_NAME = 'demo';

/** Creates a key that expires after a day, or when the demo restarts. */
export function consoleKeyOf(dataDir: string): Result<string> {
  const keys = new ApiKeys(dataDir, realPorts);
  keys.revoke(KEY_NAME);
  const expiresAtMs = realPorts.clock.wallMs() + DAY_MS;
  return keys.create({ name: KEY_NAME, tenant: 'default', role: 'operator', expiresAtMs });
}
