/**
 * Serves the control routes of a node or a group to commands of the same user on the same machine.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { failure, type Ports, type Result, success, within } from '../../contracts/index.ts';
import { realPorts, withWorkingDir } from '../../host/index.ts';
import type { GroupOperator } from '../../ops/index.ts';
import type { FeatureEntry, SkeinNode } from '../../runtime/index.ts';
import type { ChannelHandler } from './channel.ts';
import { type Answerer, dispatchTo, streamReceiversOf } from './dispatch.ts';
import type { Call } from './group-queries.ts';
import { GroupRuns } from './group-runs.ts';
import { PendingResponses, whenSent } from './pending-responses.ts';
import { controlSocket, DISCONNECTED, RUN_STARTS_PATH, WORKING_DIR_HEADER } from './protocol.ts';
import { routeOf } from './route-table.ts';
import { pathParameters, type Route } from './routes/route.ts';
import type { RunStart } from './run-start.ts';
import {
  type ControlServer,
  listenForControl,
  type NextSupervisor,
  readChecked,
  sendResult,
  startLines,
} from './socket.ts';

const openServers = new WeakMap<SkeinNode, ControlServer>();

/**
 * Opens a node's control socket, or returns it if the node already listens there. Fails with
 * NODE_RUNNING, CONFIG_INVALID or FILE_UNWRITABLE.
 */
export const startControlServer = (
  node: SkeinNode,
  dataDir: string,
  nextSupervisor?: NextSupervisor,
): Promise<Result<ControlServer>> => serveNode(node, dataDir, { nextSupervisor });

/**
 * Opens the control socket of a node that stops with its one run. It refuses other runs with
 * NODE_RUNNING, because it would interrupt them. Fails as `startControlServer` does.
 */
export const startSingleRunServer = (
  node: SkeinNode,
  dataDir: string,
): Promise<Result<ControlServer>> => serveNode(node, dataDir, { isSingleRun: true });

/** The run may end before the answer to the signal that ended it has been sent. */
const LAST_RESPONSES_MS = 2_000;

async function serveNode(
  node: SkeinNode,
  dataDir: string,
  {
    nextSupervisor,
    isSingleRun = false,
  }: { readonly nextSupervisor?: NextSupervisor | undefined; readonly isSingleRun?: boolean },
): Promise<Result<ControlServer>> {
  const open = openServers.get(node);
  if (open?.path === controlSocket(dataDir).path) return success(open);
  const pending = new PendingResponses();
  node.onDrain(() => pending.allSent());
  const answer = (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const route = routeOf(request.method, pathOf(request));
    if (!route.node) return Promise.resolve(sendResult(response, needsGroup()));
    if (isSingleRun && (route.path === '/v1/runs' || route.path === RUN_STARTS_PATH))
      return serve(request, response, route, () =>
        failure('NODE_RUNNING', { dataDir, pid: process.pid }),
      );
    if (isSingleRun || holdsDrain(route)) pending.add(whenSent(response));
    return serve(request, response, route, (call) => route.node?.(node, call));
  };
  const answerFrequent: Answerer = (route, call) =>
    isSingleRun && route.isLines ? undefined : route.node?.(node, call);
  const listening = await listenForControl(
    dataDir,
    answer,
    nextSupervisor,
    channelHandler(answerFrequent, pending),
    streamReceiversOf(node),
  );
  if (!listening.ok) return listening;
  let closed: Promise<void> | undefined;
  const server: ControlServer = {
    path: listening.value.path,
    close: () => {
      if (openServers.get(node) === server) openServers.delete(node);
      closed ??= isSingleRun
        ? within(realPorts.timers, LAST_RESPONSES_MS, pending.allSent()).then(listening.value.close)
        : listening.value.close();
      return closed;
    },
  };
  openServers.set(node, server);
  return success(server);
}

/** Opens the control socket of a group's supervisor. Fails as `startControlServer` does. */
export function startGroupServer(
  operator: GroupOperator,
  dataDir: string,
  ports: Pick<Ports, 'clock' | 'timers' | 'random'>,
  features: readonly FeatureEntry[],
): Promise<Result<ControlServer>> {
  const group = { operator, runs: new GroupRuns(operator, ports), timers: ports.timers, features };
  const answer = (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const route = routeOf(request.method, pathOf(request));
    return serve(request, response, route, (call) => route.group(group, call));
  };
  const onChannelRequest = channelHandler((route, call) => route.group(group, call));
  return listenForControl(dataDir, answer, undefined, onChannelRequest);
}

const needsGroup = (): Result<never> =>
  failure('ARGUMENT_INVALID', {
    argument: '--data',
    found: `a single node (process ${process.pid}), which only its owner can stop or restart`,
    expected: 'the directory of a node group, as `skein up --nodes` starts it',
  });

/** A drain does not wait for followers, because they can get the remaining events from another node. */
const holdsDrain = ({ isLines, path }: Route): boolean => isLines && !path.endsWith('/follow');

const awaitsOutput = ({ path }: Route, { body }: Call): boolean =>
  path === RUN_STARTS_PATH && (body as RunStart).start.outputMs !== undefined;

const channelHandler =
  (answer: Answerer, pending?: PendingResponses): ChannelHandler =>
  (path, body, signal, lines) => {
    const dispatch = dispatchTo((route, call) => {
      if (route.isLines && !lines) return undefined;
      if (!lines || !pending || !holdsDrain(route)) return answer(route, call);
      if (!awaitsOutput(route, call)) {
        pending.add(lines.sent);
        return answer(route, call);
      }
      // The caller can get the output from another node, so a drain waits only until it knows of the start.
      const started = Promise.withResolvers<void>();
      pending.add(Promise.race([lines.sent, started.promise]));
      const write = (line: object): void => {
        call.write(line);
        started.resolve();
      };
      return answer(route, { ...call, write });
    });
    return dispatch(path, body, { signal, write: lines?.write, isFrequent: true });
  };

const pathOf = ({ url }: IncomingMessage): string => new URL(url ?? '/', 'http://skein').pathname;

function workingDirOf({ headers }: IncomingMessage): string | undefined {
  const encoded = headers[WORKING_DIR_HEADER];
  return typeof encoded === 'string' ? Buffer.from(encoded, 'base64').toString() : undefined;
}

async function serve(
  request: IncomingMessage,
  response: ServerResponse,
  route: Route,
  answer: (call: Call) => ReturnType<Route['group']> | undefined,
): Promise<void> {
  const path = pathOf(request);
  const body = await readChecked(request, route);
  if (!body.ok) return sendResult(response, body);
  const write = route.isLines ? startLines(response) : () => undefined;
  const disconnect = new AbortController();
  response.once('close', () => disconnect.abort(DISCONNECTED));
  const call = {
    ...pathParameters(route, path),
    body: body.value,
    write,
    signal: disconnect.signal,
  };
  const result = await withWorkingDir(workingDirOf(request), () => answer(call));
  if (!result) return;
  if (!route.isLines) return sendResult(response, result);
  write(result.ok ? (result.value as object) : { error: result.error });
  response.end();
}
