/** Makes one version of an application available: deploys its workflows and serves its tools. */
import { formatDeployment } from '../../contracts/tenants/deployment.ts';
import type { Connection } from '../client/connection.ts';
import { isForeign } from '../client/http-error.ts';
import { deploy } from './deploy.ts';
import type { ConnectOptions } from './options.ts';
import { Requests } from './requests.ts';
import { report, serveTools, toolSetOf } from './tools/serve-tools.ts';

export interface Publication {
  /** Resolves to the deployment that new runs use, as `NAME@VERSION`. */
  deployment(): Promise<string | undefined>;
  /** Uploads the workflows again, after the cluster has deleted their version. */
  redeploy(): Promise<void>;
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
    ? await serveTools(connection, {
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
    close: async () => replica?.close(),
  };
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
