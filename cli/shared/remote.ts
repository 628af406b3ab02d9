/** Holds the HTTP API that `--url` has selected for the current command. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { RemoteApi } from '../../api/control/remote-api.ts';

const current = new AsyncLocalStorage<RemoteApi>();

/** Returns undefined if the command works on a data directory. */
export const remoteOf = (): RemoteApi | undefined => current.getStore();

export const withRemote = <T>(remote: RemoteApi, command: () => T): T =>
  current.run(remote, command);
