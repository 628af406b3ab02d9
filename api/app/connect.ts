/** Connects an application: reaches or starts a node, deploys the workflows and serves the tools. */

import { formatDeployment } from '../../contracts/deployment.ts';
import type { Workflow } from '../../workflow.ts';
import { actorClient } from '../client/actor-client.ts';
import { Connection } from '../client/connection.ts';
import { deploy, isNotDeployed } from './deploy.ts';
import { embedNode } from './embedded-node.ts';
import { type ConnectOptions, checkOptions } from './options.ts';
import { Requests } from './requests.ts';
import { AppRuns } from './runs.ts';
import { serveTools, toolSetOf } from './tools/serve-tools.ts';
import type { App, StartOptions } from './types.ts';

/**
 * Connects to Skein with `url` and `key`, or starts a node in this process with `dataDir`. Resolves once
 * the workflows are deployed and the tools are served. Rejects with a `SkeinHttpError`, such as
 * ARGUMENT_INVALID, API_KEY_REFUSED, or API_UNREACHABLE after `timeoutMs`.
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
  const tools = toolSetOf(options.tools);
  const { url, key, release } =
    options.url === undefined
      ? await embedNode(options)
      : { url: options.url, key: options.key?.trim() ?? '', release: undefined };
  const connection = new Connection({ url, key });
  const requests = new Requests(connection, key, options.timeoutMs);
  const runs = new AppRuns(requests);
  /** What `close` does, in this order. A tool that is finishing may still send requests. */
  const closers = [() => runs.close(), release];
  let closed: Promise<void> | undefined;
  const close = (): Promise<void> => {
    closed ??= inOrder(closers);
    return closed;
  };

  try {
    await requests.send({ path: '/v1/caller' });
    const { workflows } = options;
    let deployed =
      workflows === undefined
        ? undefined
        : await deploy(requests, { workflows, name: options.name });
    const start = async (name: string, input: unknown, how?: StartOptions) => {
      const attempt = () =>
        runs.start({ name, deployment: deployed && formatDeployment(deployed) }, input, how);
      return attempt().catch(async (thrown: unknown) => {
        if (!deployed || !isNotDeployed(thrown)) throw thrown;
        deployed = await deployed.redeploy();
        return attempt();
      });
    };
    // An embedded node calls the tools itself.
    if (!release && (tools.size > 0 || deployed)) {
      const { name = deployed?.name ?? 'app', concurrency, onError } = options;
      const { timeoutMs } = requests;
      const replica = await serveTools(connection, {
        key,
        tools,
        name,
        deployment: deployed && formatDeployment(deployed),
        concurrency,
        timeoutMs,
        onError,
      });
      closers.unshift(() => replica.close());
    }
    const app: App = {
      url: connection.url,
      start: (name, ...[input, how]) => start(name, input, how) as never,
      run: (id) => runs.handle(id) as never,
      actor: (kind, actorKey) => actorClient(connection, kind, actorKey),
      close,
      [Symbol.asyncDispose]: close,
    };
    return app as App<Workflows>;
  } catch (thrown) {
    await close();
    throw thrown;
  }
}

async function inOrder(steps: readonly ((() => Promise<void>) | undefined)[]): Promise<void> {
  for (const step of steps) await step?.();
}
