/** Customers of a platform, who have nothing but a key of their tenant and the platform's URL. */
import { vi } from 'vitest';
import { ControlClient } from '../../../api/control/client.ts';
import { RemoteApi } from '../../../api/control/remote-api.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';

/** Returns a client that sends control requests as the CLI does. */
export const controlOf = ({ app: { url } }, key) =>
  ControlClient.through(new RemoteApi({ url, key, tls: {} }));

export async function customerOf(platform, tenant, role = 'runner') {
  const { key } = await tenant.createKey(`${role}-of-${tenant.name}`, { role });
  const { url } = platform.app;
  return {
    key,
    control: controlOf(platform, key),
    skein(...args) {
      vi.stubEnv('SKEIN_API_KEY', key);
      vi.stubEnv('SKEIN_URL', url);
      return skeinInProcess(args, '/nonexistent');
    },
  };
}

/** Starts a run, and returns its view once it has failed. */
export async function failedRun(tenant, name, input, options) {
  const run = await tenant.start(name, input, options);
  await run.result().catch(() => undefined);
  return run.status();
}
