/** Serves the tools of an application over WebSockets. */

import { hostname } from 'node:os';
import { checkTools, type ToolSet } from '../../../actors/workflow/tool-definitions.ts';
import type { Tool, Tools } from '../../../contracts/authoring/workflow/index.ts';
import { limitsIn } from '../../../contracts/runs/call-limits.ts';
import {
  type ServedTool,
  TOOL_PROTOCOL,
  type ToolRequest,
} from '../../../contracts/runs/tool-protocol.ts';
import { inTraceOf } from '../../../contracts/tracing/active-trace.ts';
import { inEmptyContext } from '../../../host/async-context.ts';
import { hasProxy } from '../../../host/proxy-route.ts';
import { ProxyError } from '../../../host/proxy-settings.ts';
import { describeFunction } from '../../../runs/code/describe-function.ts';
import type { Connection } from '../../client/connection.ts';
import { invalidArgument, SkeinHttpError } from '../../client/http-error.ts';
import { backoffMs } from '../../client/waiting.ts';
import type { NodeSockets } from '../node-sockets.ts';
import { addressOf, type OpenSocket } from '../open-socket.ts';
import { type AroundTool, withHook } from './around-tool.ts';
import { executeTool, toolError } from './execute-tool.ts';
import type { Replica } from './replica.ts';
import type { LinkPorts } from './replica-link.ts';
import { ReplicaShards, type ShardsParts } from './replica-shards.ts';
import type { CallControls } from './served-call.ts';
import { type StandInTarget, startStandInThread } from './stand-in-thread.ts';

export interface ServeOptions {
  readonly key: string;
  readonly tools: ToolSet;
  readonly name: string;
  readonly deployment?: string | undefined;
  readonly concurrency?: number | undefined;
  /** How long the first connection may take. Later ones are retried without a limit. */
  readonly timeoutMs: number;
  readonly onError?: ((error: Error) => void) | undefined;
}

const DEFAULT_CONCURRENCY = 100;
/** A node that restarts or is replaced is not worth a report. A longer outage is reported about once a minute. */
const REPORTS = { first: 6, every: 80 };
const PROBE_MS = 5_000;
const STAND_IN_TICK_MS = 1_000;

/** These timers keep the process alive while it reconnects. */
const TIMERS: LinkPorts['timers'] = {
  after: (delayMs, fire) => {
    const timer = setTimeout(fire, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
};

/** Throws ARGUMENT_INVALID. */
export function toolSetOf(tools: Tools | undefined, around?: AroundTool): ToolSet {
  const checked = checkTools(tools);
  if ('tools' in checked) return withHook(checked.tools, around);
  throw invalidArgument(`tools${checked.pointer ?? ''}`, checked.found, checked.expected);
}

/** The ways from an application to its cluster. */
export interface ClusterAccess {
  readonly connection: Connection;
  readonly open: OpenSocket;
  readonly sockets: NodeSockets;
}

/** Resolves once the cluster sends calls to this replica. Rejects with a `SkeinHttpError`. */
export async function serveTools(
  { connection, open, sockets }: ClusterAccess,
  options: ServeOptions,
): Promise<Pick<Replica, 'close'>> {
  let socketError: Error | undefined;
  const onError = (error: Error): void => {
    socketError = error;
  };
  const welcomed = Promise.withResolvers<void>();
  const deadlineMs = performance.now() + options.timeoutMs;
  let hasConnected = false;
  const onFailure: ShardsParts['onFailure'] = async (url, failures, refusal) => {
    const isLate = !hasConnected && performance.now() > deadlineMs;
    const isRefused = !hasConnected && refusal?.retryable === false;
    if (!isLate && !isRefused && failures % REPORTS.every !== REPORTS.first) return;
    const error = refusal
      ? new SkeinHttpError(refusal)
      : await explain(connection, url, options.key, socketError);
    if (!hasConnected && (isLate || !error.retryable)) welcomed.reject(error);
    else report(options, error);
  };
  let standInTarget: StandInTarget | undefined;
  // A program may connect while it serves a request, whose async context the tools must not inherit.
  const shards = inEmptyContext(
    () =>
      new ReplicaShards({
        identity: identityOf(options),
        urls: connection.urls,
        cluster: sockets,
        random: Math.random,
        open: ({ url, node }, isExtra, events) =>
          open(url, replicaPath(node, isExtra), { ...events, onError }),
        onFailure,
        onWelcome: () => {
          hasConnected = true;
          welcomed.resolve();
        },
        shared: {
          timers: TIMERS,
          soon: (act) => process.nextTick(act),
          nowMs: () => performance.now(),
          backoffMs,
          execute: (request, controls) => inEmptyContext(() => execute(options, request, controls)),
          startStandIn: (data, events) => {
            standInTarget ??= standInTargetOf(connection, options);
            return startStandInThread(standInTarget, data, events);
          },
        },
      }),
  );
  await welcomed.promise.catch((error: unknown) => {
    shards.leave();
    throw error;
  });
  await inEmptyContext(() => shards.connected());
  return shards;
}

function replicaPath(node: string | undefined, isExtra: boolean): string {
  const { path, parameters } = TOOL_PROTOCOL;
  const query = new URLSearchParams({ [parameters.lines]: 'true' });
  if (node !== undefined) query.set(parameters.node, node);
  if (isExtra) query.set(parameters.shard, 'true');
  return `${path}?${query}`;
}

/** The stand-in has only the WebSocket of Node.js, which would bypass a forward proxy. */
function standInTargetOf(connection: Connection, options: ServeOptions): StandInTarget {
  const urls = connection.urls.map((each) => connection.baseOf(each));
  const failed = 'this replica has no second thread, so a tool must not block it for 30 s';
  return {
    addresses: urls
      .filter((each) => !hasProxy(each))
      .map((each) => addressOf(each, TOOL_PROTOCOL.path)),
    headers: { authorization: `Bearer ${options.key}` },
    tickMs: STAND_IN_TICK_MS,
    onError: (cause) => report(options, new Error(failed, { cause })),
  };
}

function identityOf({ name, deployment, tools, concurrency = DEFAULT_CONCURRENCY }: ServeOptions) {
  const host = hostname()
    .replace(/[^\w.-]/g, '-')
    .slice(0, 63);
  return {
    instance: `${host}-${process.pid}-${crypto.randomUUID().slice(-12)}`,
    name,
    ...(deployment && { deployment }),
    startedAtMs: Date.now(),
    concurrency,
    tools: Object.fromEntries([...tools].map(([each, tool]) => [each, declarationOf(each, tool)])),
  };
}

/** Returns what the `hello` of a replica says about a tool. */
export function declarationOf(name: string, tool: Tool): ServedTool {
  const terms = { ...(tool.effects && { effects: tool.effects }), ...limitsIn(tool) };
  if (!tool.isPublic) return terms;
  const { description, input, output } = describeFunction(name, tool);
  return { ...terms, public: { description, input, output } };
}

function execute(options: ServeOptions, request: ToolRequest, controls: CallControls) {
  const { tool: name } = request;
  const onThrow = (cause: unknown): void => report(options, toolError(name, request, cause));
  return inTraceOf(request, () =>
    executeTool(options.tools.get(name) as Tool, request, controls, onThrow),
  );
}

/** A handler that throws must not lose the result of a call. */
export function report(
  { onError = printError }: Pick<ServeOptions, 'onError'>,
  error: Error,
): void {
  (async () => onError(error))().catch(() => printError(error));
}

/** The properties of a cause are left out, because those of HTTP clients hold credentials. */
function printError({ message, cause }: Error): void {
  process.stderr.write(`skein: ${message}${cause instanceof Error ? `\n${cause.stack}` : ''}\n`);
}

/** A WebSocket does not say why it has failed, but an ordinary request does. */
async function explain(
  connection: Connection,
  url: string,
  key: string,
  socketError: Error | undefined,
): Promise<SkeinHttpError> {
  const request = { path: '/v1/replicas', signal: AbortSignal.timeout(PROBE_MS) };
  const reason = await connection
    .sendTo(url, key, request)
    .then((response) => response.text())
    .then(
      () =>
        socketError instanceof ProxyError
          ? `accepts no WebSocket: ${socketError.message}`
          : 'answers requests but accepts no WebSocket; a proxy must pass on the Upgrade header',
      (thrown: unknown) => (thrown instanceof SkeinHttpError ? thrown : 'is unreachable'),
    );
  if (typeof reason !== 'string') return reason;
  const detail = `this replica cannot connect, because ${url} ${reason}`;
  return new SkeinHttpError({ code: 'API_UNREACHABLE', status: 503, detail, retryable: true });
}
