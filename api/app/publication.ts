/** Makes one version of an application available: deploys its workflows and serves its tools. */
import { formatDeployment } from '../../contracts/tenants/deployment.ts';
import { inEmptyContext } from '../../host/async-context.ts';
import type { Connection } from '../client/connection.ts';
import { isForeign } from '../client/http-error.ts';
import { REQUEST_SOCKET } from '../client/socket-protocol.ts';
import { deploy } from './deploy.ts';
import { NodeSockets } from './node-sockets.ts';
import { socketOpener } from './open-socket.ts';
import type { ConnectOptions } from './options.ts';
import { Requests } from './requests.ts';
import { report, type ServeOptions, serveTools, toolSetOf } from './tools/serve-tools.ts';

export interface Publication {
  /** Resolves to the deployment that new runs use, as `NAME@VERSION`. */
  deployment(): Promise<string | undefined>;
  /** Uploads the workflows again, after the cluster has deleted their version. */
  redeploy(): Promise<void>;
  /** Returns the request sockets, if the application is a replica. */
  sockets?(): NodeSockets | undefined;
  /** Finishes the tool calls in flight, and takes no further ones. */
  close(): Promise<void>;
}

/** With the backoff, this answer comes after about a second. */
const REPORTED_ANSWER = 6;

/** Rejects with a `SkeinHttpError`. */
export async function publish(
  connection: Connection,
  key: string,
  options: ConnectOptions,
): Promise<Publication> {
  const { workflows, name, share, reuseContext, concurrency, onError } = options;
  const tools = toolSetOf(options.tools, options.aroundTool);
  const requests = new Requests(connection, key, options.timeoutMs);
  await greet(requests, options);
  let deployed =
    workflows === undefined
      ? undefined
      : await deploy(requests, { workflows, name, share, reuseContext });
  for (const { message } of deployed?.impact ?? []) report(options, new Error(message));
  // An embedded node calls the tools itself.
  const isReplica = options.url !== undefined && (tools.size > 0 || deployed);
  const replica = isReplica
    ? await connectReplica(connection, {
        key,
        tools,
        name: name ?? deployed?.name ?? 'app',
        deployment: deployed && formatDeployment(deployed),
        concurrency,
        timeoutMs: requests.timeoutMs,
        onError,
      })
    : undefined;
  return {
    deployment: async () => deployed && formatDeployment(deployed),
    redeploy: async () => {
      deployed = await deployed?.redeploy();
    },
    sockets: () => replica?.sockets,
    close: async () => replica?.close(),
  };
}

/** Only a replica has request sockets. It is a long-lived process, and its path to the nodes passes WebSockets. */
async function connectReplica(
  connection: Connection,
  options: ServeOptions,
): Promise<Pick<Publication, 'close'> & { readonly sockets: NodeSockets }> {
  const open = socketOpener(connection, options.key);
  // A program may connect while it serves a request, whose async context the sockets must not keep.
  const sockets = inEmptyContext(
    () => new NodeSockets(connection.urls, (url, events) => open(url, REQUEST_SOCKET.path, events)),
  );
  await sockets.settled();
  const served = await serveTools({ connection, open, sockets }, options).catch(
    (thrown: unknown) => {
      sockets.close();
      throw thrown;
    },
  );
  return { sockets, close: () => served.close().finally(() => sockets.close()) };
}

/** Checks the URL and the key. A wrong URL looks like an outage, so it is reported long before the timeout. */
async function greet(requests: Requests, options: ConnectOptions): Promise<void> {
  let foreignAnswers = 0;
  await requests.send({
    path: '/v1/caller',
    onRetry: (error) => {
      if (!isForeign(error) || ++foreignAnswers !== REPORTED_ANSWER) return;
      const waiting = `connect keeps trying for up to ${requests.timeoutMs} ms`;
      report(options, new Error(`${waiting}: ${error.message}`));
    },
  });
}
