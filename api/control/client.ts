/** The client of the control socket, through which commands talk to a running node or group. */

import { existsSync, readdirSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import {
  failure,
  onAbortDuring,
  type ProcessHandle,
  type Result,
  type RunId,
  reasonOf,
  type SkeinError,
  type StructuredOutcome,
  sleep,
  success,
  withDetails,
} from '../../contracts/index.ts';
import { currentWorkingDir, processOver, realPorts } from '../../host/index.ts';
import type { RedeployRequest } from '../../ops/index.ts';
import type { ExecuteRequest, RunEvent } from '../../runs/index.ts';
import type { RolloutReport, RolloutStep } from '../../supervisor/index.ts';
import { Channel } from './channel.ts';
import { ConnectionPool, upgradeConnection } from './connections.ts';
import {
  ACTOR_CALLS_PATH,
  ALIVE_PATH,
  CHANNEL_PATH,
  type ControlSocket,
  controlSocket,
  copyAsJson,
  type DirectLink,
  folderProblem,
  isDisconnection,
  isUnknownRoute,
  type RedeployLine,
  type RunLine,
  SUPERVISE_PATH,
  WORKER_STREAM_PATH,
  WORKING_DIR_HEADER,
} from './protocol.ts';
import type { RemoteApi, SendOptions } from './remote-api.ts';

/** The outcome of a run. */
export interface RunAnswer {
  readonly outcome: StructuredOutcome;
}

/**
 * A run request. The caller parses plan text itself, because the control socket accepts plans only
 * as data.
 */
export type ControlRun = Omit<ExecuteRequest, 'target'> & {
  readonly target: Exclude<ExecuteRequest['target'], { readonly kind: 'plan-text' }>;
};

interface LinesOptions extends SendOptions {
  /** The request shares the connection of `postFrequent`. */
  readonly isFrequent?: boolean | undefined;
}

/**
 * A process that misses this liveness timeout counts as hung. The probe keeps requests from being
 * queued on a process that will never read them.
 */
const PROBE_TIMEOUT_MS = 3_000;
/** How long a node may take to notice that its supervisor has exited. */
const TAKEOVER_TIMEOUT_MS = 5_000;
const RETRY_MS = 50;
/** How long a successful liveness probe stays valid. */
const PROBE_CACHE_MS = 1_000;
/**
 * How long a stand-in node is used before the supervisor is probed again. Each probe of a hung
 * supervisor costs PROBE_TIMEOUT_MS.
 */
const STAND_IN_MS = 10_000;

/**
 * Must not fail with NODE_UNREACHABLE once sent: the caller would retry, and the actor would get
 * the message twice.
 */
const ACTOR_MESSAGES: ReadonlySet<string> = new Set([
  'POST /v1/actors',
  `POST ${ACTOR_CALLS_PATH}`,
]);
const ABORTED = 'the request was aborted';
const CLOSED_EARLY = 'the node closed the connection before responding';

const STATES: ReadonlyMap<string, SupervisorState> = new Map([
  ['NODE_UNREACHABLE', 'gone'],
  ['NODE_UNRESPONSIVE', 'hung'],
]);

/** The reason why a node answers in place of its group's supervisor. */
export type SupervisorState = 'gone' | 'hung';

/** Lets a client keep working while its group's supervisor is unavailable. */
export interface SupervisorFallback {
  /** Receives the name of the node to which the client now sends its requests. */
  readonly onStandIn: (node: string, supervisor: SupervisorState) => void;
  /** Answers a request for the whole group. Returns undefined if that one node should get it. */
  readonly answer: (
    method: string,
    path: string,
    body: unknown,
  ) => Promise<Result<unknown> | undefined>;
}

/** Supervisors that recently failed a probe, by data directory. */
const hung = new Map<string, { readonly answer: Result<void>; readonly untilMs: number }>();

/** Sends requests to a running node or group, over its control socket or through its HTTP API. */
export class ControlClient {
  readonly #dataDir: string;
  readonly #fallback: SupervisorFallback | undefined;
  /** The socket of the process that answered last. */
  #socket: ControlSocket;
  /** If it is set, requests go to this HTTP API instead of the socket. */
  #remote: RemoteApi | undefined;
  #direct: DirectLink | undefined;
  #aliveMs = Number.NEGATIVE_INFINITY;
  /** The liveness probe in progress, which concurrent requests share. */
  #probe: Promise<Result<void>> | undefined;
  /** The node that answers in place of the supervisor. */
  #standIn: string | undefined;
  #workerStreams = 0;
  /** The channel for frequent requests, and the path of the socket that it leads to. */
  #channel: { readonly path: string; readonly opened: Promise<Channel | undefined> } | undefined;

  /** Without a `fallback`, a request to a group fails while its supervisor is unavailable. */
  constructor(dataDir: string, fallback?: SupervisorFallback) {
    this.#socket = controlSocket(dataDir);
    this.#dataDir = dataDir;
    this.#fallback = fallback;
  }

  /** Returns a client that fails with API_UNREACHABLE where a local one has NODE_UNREACHABLE. */
  static through(remote: RemoteApi): ControlClient {
    const client = new ControlClient(remote.url);
    client.#remote = remote;
    return client;
  }

  /** Returns a client for a node in this process. It uses no socket. */
  static beside(dataDir: string, direct: DirectLink): ControlClient {
    const client = new ControlClient(dataDir);
    client.#direct = direct;
    return client;
  }

  /** Returns a client for one node of the group that this client reaches. */
  nodeOfGroup(name: string): ControlClient {
    return new ControlClient(join(this.#dataDir, 'nodes', name));
  }

  /** Returns whether a process answers on the socket. `isFresh` bypasses the cached probe. */
  async isAnswering(isFresh = false): Promise<boolean> {
    if (isFresh) this.#aliveMs = Number.NEGATIVE_INFINITY;
    return (await this.#alive()).ok;
  }

  get<T>(path: string): Promise<Result<T>> {
    return this.#exchange('GET', path, undefined);
  }

  post<T>(path: string, body: object): Promise<Result<T>> {
    return this.#exchange('POST', path, JSON.stringify(body));
  }

  /**
   * Like `post`, but shares one connection with other requests, which costs far less. The route must
   * have no parameters and must not depend on the working directory. The body and the answer must be JSON and
   * must not be changed afterwards, because a node in this process uses them without a copy.
   */
  async postFrequent<T>(path: string, body: object): Promise<Result<T>> {
    if (this.#direct) return this.#direct.request(path, body) as Promise<Result<T>>;
    const alive = await this.#alive();
    if (!alive.ok) return alive;
    const channel = await this.#currentChannel();
    if (!channel?.isOpen) return this.post(path, body);
    const answer = await channel.post(path, body);
    if (answer) return answer as Result<T>;
    return ACTOR_MESSAGES.has(`POST ${path}`) ? this.#lost() : this.#unreachable(CLOSED_EARLY);
  }

  async #currentChannel(): Promise<Channel | undefined> {
    if (this.#remote || this.#standIn !== undefined) return undefined;
    if (this.#channel?.path !== this.#socket.path)
      this.#channel = { path: this.#socket.path, opened: this.#openChannel() };
    const current = this.#channel;
    const channel = await current.opened;
    // The process has restarted, or is of a release that has no channels.
    if (!channel?.isOpen && this.#channel === current) this.#channel = undefined;
    return channel;
  }

  async #openChannel(): Promise<Channel | undefined> {
    if (await folderProblem(this.#socket)) return undefined;
    const socket = await upgradeConnection(this.#socket.path, CHANNEL_PATH);
    return socket && new Channel(socket);
  }

  async #exchange<T>(method: string, path: string, body: string | undefined): Promise<Result<T>> {
    if (this.#direct) {
      const answer = await this.#direct.request(path, body && JSON.parse(body));
      return copyAsJson(answer.ok ? success(answer.value ?? null) : answer) as Result<T>;
    }
    const alive = await this.#alive();
    if (!alive.ok) return alive;
    if (this.#standIn !== undefined) {
      const answer = await this.#fallback?.answer(method, path, body && JSON.parse(body));
      if (answer) return answer as Result<T>;
    }
    let text = '';
    let isSent = false;
    const onText = (chunk: string): void => {
      text += chunk;
    };
    const onSent = (): void => {
      isSent = true;
    };
    const sent = await this.#send(method, path, body, onText, { onSent });
    if (sent.ok) return parsed<T>(text);
    if (!isSent || !isDisconnection(sent.error)) return sent;
    return ACTOR_MESSAGES.has(`${method} ${path}`)
      ? this.#lost()
      : withDetails(sent.error, { mayHaveHappened: true });
  }

  #lost() {
    return failure('PEER_LOST', { peer: `the node on ${this.#dataDir}`, reason: CLOSED_EARLY });
  }

  /**
   * Executes a run on the node and passes each event to `onEvent`.
   *
   * Fails with NODE_UNREACHABLE if the run has not started, so it is safe to submit it elsewhere.
   * Fails with RUN_INTERRUPTED if the connection ends or `signal` aborts after the start; the run
   * then continues, or resumes when its node restarts.
   */
  run(
    run: ControlRun,
    onEvent: (event: RunEvent) => void,
    signal?: AbortSignal,
    { isFrequent }: Pick<LinesOptions, 'isFrequent'> = {},
  ): Promise<Result<RunAnswer>> {
    return this.#runLines('/v1/runs', run, onEvent, { wanted: run.runId, signal, isFrequent });
  }

  /**
   * Streams a run's past and future events until it finishes. Fails with RUN_NOT_FOUND, or as `run`
   * does.
   */
  async follow(
    runId: string,
    onEvent: (event: RunEvent) => void,
    signal?: AbortSignal,
  ): Promise<Result<RunAnswer>> {
    const path = `/v1/runs/${encodeURIComponent(runId)}/follow`;
    let followed = await this.#runLines(path, {}, onEvent, { signal });
    // A stand-in node may know only its own runs.
    for (const name of this.#standIn === undefined ? [] : this.#nodes()) {
      if (followed.ok || followed.error.code !== 'RUN_NOT_FOUND') break;
      followed = await this.nodeOfGroup(name).follow(runId, onEvent, signal);
    }
    return followed;
  }

  #nodes(): readonly string[] {
    const folder = join(this.#dataDir, 'nodes');
    return existsSync(folder) ? readdirSync(folder).sort() : [];
  }

  async #runLines(
    path: string,
    body: object,
    onEvent: (event: RunEvent) => void,
    { wanted, ...options }: LinesOptions & { readonly wanted?: RunId | undefined },
  ): Promise<Result<RunAnswer>> {
    let answer: RunAnswer | undefined;
    let isSent = false;
    let runId: RunId | undefined;
    const take = (line: RunLine): void => {
      if ('outcome' in line && line.isProvisional) runId = line.outcome.runId;
      else if ('outcome' in line) answer = line;
      else {
        if (line.event.type === 'run.started') runId = line.event.runId;
        onEvent(line.event);
      }
    };
    const sent = await this.lines<RunLine>(path, body, take, {
      ...options,
      // If the node dies now, it may have started the run without reporting it.
      onSent: () => {
        runId ??= wanted;
        isSent = true;
      },
    });
    if (answer) return success(answer);
    if (!sent.ok && !isDisconnection(sent.error)) return sent;
    const reason = `the node on ${this.#dataDir} closed the connection`;
    if (runId !== undefined) return failure('RUN_INTERRUPTED', { runId, reason });
    // Only the owner of a business key knows which run such a request has reached.
    if (isSent && 'key' in body && body.key !== undefined) return this.#lost();
    return sent.ok
      ? this.#unreachable('the node closed the connection before the run started')
      : sent;
  }

  /**
   * Attaches a new supervisor to a node that outlived its previous one. Returns undefined if there
   * is no such node.
   */
  async takeOver(): Promise<ProcessHandle | undefined> {
    const status = await this.get<{ readonly pid: number }>('/v1/status');
    if (!status.ok) return undefined;
    const { clock, timers } = realPorts;
    // A busy node may not have noticed yet that its supervisor has exited.
    for (
      const untilMs = clock.monotonicMs() + TAKEOVER_TIMEOUT_MS;
      clock.monotonicMs() < untilMs;
    ) {
      const pipe = await upgradeConnection(this.#socket.path, SUPERVISE_PATH);
      if (pipe) return processOver(pipe, status.value.pid);
      await sleep(timers, RETRY_MS);
    }
    return undefined;
  }

  /**
   * Opens the connection of a worker to the node, or to the nodes of a group in turn. Returns
   * undefined if no node accepts it. A replica's connection has another `path`, and may prefer a node by its name.
   */
  async openWorkerStream(
    origin: URLSearchParams,
    path = WORKER_STREAM_PATH,
    preferred?: string,
  ): Promise<Duplex | undefined> {
    if (this.#direct) return this.#direct.openStream(path, origin);
    const names = this.#nodes();
    const nodes = names.map((name) => join(this.#dataDir, 'nodes', name));
    const wanted = names.indexOf(preferred ?? '');
    const first = wanted >= 0 ? wanted : this.#workerStreams++ % Math.max(1, nodes.length);
    for (const dataDir of [...nodes.slice(first), ...nodes.slice(0, first), this.#dataDir]) {
      if (!(await this.#isAlive(dataDir)).ok) continue;
      const stream = await upgradeConnection(controlSocket(dataDir).path, `${path}?${origin}`);
      if (stream) return stream;
    }
    return undefined;
  }

  /**
   * Replaces a group's nodes and passes each step to `onStep`. The rollout continues if the client
   * disconnects.
   */
  async redeploy(
    request: RedeployRequest,
    onStep: (step: RolloutStep) => void,
  ): Promise<Result<RolloutReport>> {
    let report: RolloutReport | undefined;
    const sent = await this.lines<RedeployLine>('/v1/redeploy', request, (line) => {
      if ('step' in line) onStep(line.step);
      else report = line.done;
    });
    if (!sent.ok) return sent;
    return report
      ? success(report)
      : this.#unreachable('the supervisor closed the connection before the rollout finished');
  }

  /** Reads a newline-delimited JSON response. A line with an error makes the call fail. */
  async lines<T extends object>(
    path: string,
    body: object,
    take: (line: T) => void,
    options: LinesOptions = {},
  ): Promise<Result<void>> {
    if (this.#direct) return this.#directLines(this.#direct, path, body, take, options);
    const streamed = options.isFrequent && (await this.#channelLines(path, body, take, options));
    if (streamed) return streamed;
    let rest = '';
    let refused: SkeinError | undefined;
    const read = (text: string): void => {
      if (text.trim() === '') return;
      const line = JSON.parse(text) as T | { readonly error: SkeinError };
      if ('error' in line) refused = line.error;
      else take(line);
    };
    const onChunk = (chunk: string): void => {
      const lines = (rest + chunk).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) read(line);
    };
    const sent = await this.#send('POST', path, JSON.stringify(body), onChunk, options);
    if (!sent.ok) return sent;
    read(rest);
    return refused ? { ok: false, error: refused } : success(undefined);
  }

  /** Returns undefined if the request has not been served, because no channel carries lines. */
  async #channelLines<T>(
    path: string,
    body: object,
    take: (line: T) => void,
    { signal, onSent }: SendOptions,
  ): Promise<Result<void> | undefined> {
    const alive = await this.#alive();
    if (!alive.ok) return alive;
    const channel = await this.#currentChannel();
    if (!channel?.isOpen || signal?.aborted) return undefined;
    onSent?.();
    const last = await channel.stream(path, body, (line) => take(line as T), signal);
    if (!last) return this.#unreachable(signal?.aborted ? ABORTED : CLOSED_EARLY);
    if (!last.ok) return isUnknownRoute(last.error) ? undefined : last;
    take(last.value as T);
    return success(undefined);
  }

  #directLines<T>(
    link: DirectLink,
    path: string,
    body: object,
    take: (line: T) => void,
    { signal, onSent }: SendOptions,
  ): Promise<Result<void>> {
    const { promise, resolve } = Promise.withResolvers<Result<void>>();
    const write = (line: unknown): void => void (signal?.aborted || take(line as T));
    onSent?.();
    void link.request(path, body, { write, signal }).then((last) => {
      if (last.ok) write(last.value);
      resolve(last.ok ? success(undefined) : last);
    });
    return onAbortDuring(promise, signal, () => resolve(this.#unreachable(ABORTED)));
  }

  async #send(
    method: string,
    path: string,
    body: string | undefined,
    onText: (chunk: string) => void,
    options: SendOptions = {},
  ): Promise<Result<void>> {
    if (this.#remote)
      return this.#remote.control({ method, path, body }, (line) => onText(`${line}\n`), options);
    const alive = await this.#alive();
    if (!alive.ok) return alive;
    const problem = await folderProblem(this.#socket);
    return problem ?? this.#request(method, path, body, onText, options);
  }

  async #alive(): Promise<Result<void>> {
    if (this.#remote || this.#direct) return success(undefined);
    const { clock } = realPorts;
    const forMs = this.#standIn === undefined ? PROBE_CACHE_MS : STAND_IN_MS;
    if (clock.monotonicMs() - this.#aliveMs <= forMs) return success(undefined);
    this.#probe ??= this.#findAlive().finally(() => {
      this.#probe = undefined;
    });
    const alive = await this.#probe;
    if (alive.ok) this.#aliveMs = clock.monotonicMs();
    return alive;
  }

  async #findAlive(): Promise<Result<void>> {
    this.#standIn = undefined;
    this.#socket = controlSocket(this.#dataDir);
    const own = await this.#isSupervisorAlive();
    const supervisorState = own.ok ? undefined : STATES.get(own.error.code);
    if (!supervisorState) return own;
    const alive = this.#nodes().map(async (name) => {
      const answer = await this.#isAlive(join(this.#dataDir, 'nodes', name));
      return answer.ok ? name : Promise.reject(answer.error);
    });
    const name = await Promise.any(alive).catch(() => undefined);
    if (name === undefined) return own;
    if (!this.#fallback)
      return supervisorState === 'hung'
        ? own
        : this.#unreachable(
            "this request needs the group's supervisor, which is not running; run `skein up` to start one that adopts the nodes",
          );
    this.#standIn = name;
    this.#socket = controlSocket(join(this.#dataDir, 'nodes', name));
    this.#fallback.onStandIn(name, supervisorState);
    return success(undefined);
  }

  /**
   * Caches a hung result, because one command sends several requests and each probe would time out.
   */
  async #isSupervisorAlive(): Promise<Result<void>> {
    const nowMs = realPorts.clock.monotonicMs();
    const found = hung.get(this.#dataDir);
    if (found && nowMs < found.untilMs) return found.answer;
    const answer = await this.#isAlive(this.#dataDir);
    const isHung = !answer.ok && answer.error.code === 'NODE_UNRESPONSIVE';
    if (isHung && this.#nodes().length > 0)
      hung.set(this.#dataDir, { answer, untilMs: nowMs + STAND_IN_MS });
    return answer;
  }

  async #isAlive(dataDir: string): Promise<Result<void>> {
    const socket = controlSocket(dataDir);
    const problem = await folderProblem(socket);
    if (problem) return problem;
    return this.#request('GET', ALIVE_PATH, undefined, () => undefined, {
      waitMs: PROBE_TIMEOUT_MS,
      socket,
    });
  }

  /** `waitMs` limits the wait for the response headers. */
  #request(
    method: string,
    path: string,
    body: string | undefined,
    onText: (chunk: string) => void,
    {
      waitMs,
      onSent = () => undefined,
      signal,
      socket = this.#socket,
    }: SendOptions & { readonly waitMs?: number; readonly socket?: ControlSocket },
  ): Promise<Result<void>> {
    return ConnectionPool.of(socket.path).use((connection) => {
      const { promise, resolve } = Promise.withResolvers<Result<void>>();
      const headers = { [WORKING_DIR_HEADER]: Buffer.from(currentWorkingDir()).toString('base64') };
      const options = { ...connection, method, path, headers, signal };
      const sent = request(options, (response) => {
        timeout?.cancel();
        response.setEncoding('utf8');
        response.on('data', onText);
        response.once('end', () => resolve(success(undefined)));
        response.once('error', (error) => resolve(this.#unreachable(reasonOf(error))));
      });
      const timeout =
        waitMs === undefined
          ? undefined
          : realPorts.timers.after(waitMs, () => {
              resolve(failure('NODE_UNRESPONSIVE', { endpoint: this.#dataDir, waitedMs: waitMs }));
              sent.destroy();
            });
      sent.once('error', (error: NodeJS.ErrnoException) => {
        timeout?.cancel();
        resolve(
          this.#unreachable(
            error.code === 'ENOENT' || error.code === 'ECONNREFUSED'
              ? `no node is running on ${this.#dataDir}`
              : reasonOf(error),
          ),
        );
      });
      sent.once('socket', (socket) => {
        // A reused socket is already connected.
        if (socket.connecting) socket.once('connect', onSent);
        else onSent();
      });
      sent.end(body);
      // A request that still waits for its connection reports nothing when it is aborted.
      const onAbort = (): void => resolve(this.#unreachable(ABORTED));
      return onAbortDuring(promise, signal, onAbort);
    });
  }

  #unreachable(reason: string) {
    if (this.#remote) return this.#remote.unreachable(reason);
    return failure('NODE_UNREACHABLE', { endpoint: this.#socket.path, reason });
  }
}

function parsed<T>(text: string): Result<T> {
  const answer = JSON.parse(text) as { readonly value: T } | { readonly error: SkeinError };
  return 'error' in answer ? { ok: false, error: answer.error } : success(answer.value);
}
