/** Holds the HTTP API that `--url` has selected for the current command. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { RemoteApi } from '../../api/control/remote-api.ts';

type Caller = Readonly<Record<'tenant' | 'role', string>>;

const current = new AsyncLocalStorage<RemoteApi>();

/** Returns undefined if the command works on a data directory. */
export const remoteOf = (): RemoteApi | undefined => current.getStore();

export const withRemote = <T>(remote: RemoteApi, command: () => T): T =>
  current.run(remote, command);

/** Returns whose key the command uses. Returns undefined without `--url`, or if the API does not answer. */
export async function remoteCaller(): Promise<Caller | undefined> {
  const caller = await remoteOf()?.call<Caller>('GET', '/v1/caller');
  return caller?.ok ? caller.value : undefined;
}
