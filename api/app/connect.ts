/** Connects an application: reaches or starts a node, deploys the workflows and serves the tools. */

import type { Workflow } from '../../contracts/authoring/workflow/index.ts';
import { Connection } from '../client/connection.ts';
import { embedNode } from './embedded-node.ts';
import { publishWithReload } from './hot-reload.ts';
import { closeBeforeNextExits } from './next-shutdown.ts';
import { type ConnectOptions, checkOptions, urlsIn } from './options.ts';
import { publish } from './publication.ts';
import { listTenants } from './tenant-admin.ts';
import { TenantClients } from './tenant-clients.ts';
import type { App } from './types.ts';
import { listUsage } from './usage.ts';

/**
 * Connects to Skein with `url` and `key`, or starts a node in this process with `dataDir`. Resolves once
 * the workflows are deployed and the tools are served. Rejects with a `SkeinHttpError`, such as
 * ARGUMENT_INVALID, API_KEY_REFUSED, or after `timeoutMs` API_UNREACHABLE or, if another server answers, HTTP_STATUS.
 *
 * @example
 * await using app = await connect({ dataDir: '.skein' });
 * const run = await app.start('hello', { name: 'Ada' }, { id: 'greeting-1' });
 * console.log(await run.result());
 */
export async function connect<Workflows = Workflow>(
  options: ConnectOptions,
): Promise<App<Workflows>> {
  checkOptions(options);
  const { url, key, node } = await endpointOf(options);
  // The requests to an embedded node never go through a forward proxy.
  const direct: typeof fetch = (input, init) => fetch(input, init);
  const connection = new Connection({ url, key, ...(node && { fetch: direct }) });
  const publishOwn = () => publish(connection, key, options);
  const publishing =
    process.env.NODE_ENV === 'development' ? publishWithReload(options, publishOwn) : publishOwn();
  const publication = await publishing.catch(async (thrown: unknown) => {
    await node?.release();
    throw thrown;
  });
  const clients = new TenantClients(connection, key, options.timeoutMs, () =>
    publication.sockets?.(),
  );
  const own = clients.open(publication);

  /** Requests end after the tools, because a tool that is finishing may still send some. */
  const disconnect = async (): Promise<void> => {
    await publication.close();
    await node?.finishCalls();
    await clients.close();
    await node?.release();
  };
  let closed: Promise<void> | undefined;
  const close = (): Promise<void> => {
    closed ??= disconnect().finally(unregister);
    return closed;
  };
  const unregister = closeBeforeNextExits({ drain: () => publication.close(), close });
  const app: App = {
    url: connection.url,
    ...own.client,
    tenant: (name) => clients.of(name),
    tenants: () => listTenants(own.requests),
    usageByTenant: (period) => listUsage(own.requests, period),
    close,
    [Symbol.asyncDispose]: close,
  };
  return app as App<Workflows>;
}

async function endpointOf(options: ConnectOptions) {
  if (options.url !== undefined)
    return { url: urlsIn(options.url), key: options.key?.trim() ?? '' };
  const node = await embedNode(options);
  return { url: node.url, key: node.key, node };
}
