/** The other side of the control endpoint: what a command asks of a running node. */

import { existsSync, readdirSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import {
  failure,
  type ProcessHandle,
  type Result,
  type RunId,
  reasonOf,
  type SkeinError,
  type StructuredOutcome,
  sleep,
  success,
} from '../../contracts/index.ts';
import { currentWorkingDir, processOver, realPorts } from '../../host/index.ts';
import type { RedeployRequest } from '../../ops/index.ts';
import type { ExecuteRequest, RunEvent } from '../../runs/index.ts';
import type { RolloutReport, RolloutStep } from '../../supervisor/index.ts';
import {
  ALIVE_PATH,
  type ControlSocket,
  controlSocket,
  folderProblem,
  type RedeployLine,
  type RunLine,
  SUPERVISE_PATH,
  WORKING_DIR_HEADER,
} from './protocol.ts';

/** How a run ended. */
export interface RunAnswer {
  readonly outcome: StructuredOutcome;
}

/** Text is read by whoever asks: a node takes plans as data. */
export type ControlRun = Omit<ExecuteRequest, 'target'> & {
  readonly target: Exclude<ExecuteRequest['target'], { readonly kind: 'plan-text' }>;
};

/** Who is asked for a sign of life gives it within this, or counts as hung: no request is left with somebody who never reads it. */
const ALIVE_MS = 3_000;
/** For a node to see that its supervisor is gone. */
const LEFT_MS = 5_000;
const AGAIN_MS = 50;
/** Whoever gave one so recently is not asked again. */
const ALIVE_FOR_MS = 1_000;
/** Each time that a supervisor is asked that hangs costs ALIVE_MS. */
const STANDS_IN_FOR_MS = 10_000;

/** Whoever is told that no node was reached sends again, and an actor would take this twice. */
const ACTOR_MESSAGE = 'POST /v1/actors';

/** Without a name Node looks for one, with an expression that takes longer than the answer. */
const TLS = { servername: '' };

interface SendOptions {
  /** The node may have the request. */
  readonly onSent?: () => void;
  /** Whoever asks waits no longer. */
  readonly left?: AbortSignal | undefined;
}

const STATES: ReadonlyMap<string, SupervisorState> = new Map([
  ['NODE_UNREACHABLE', 'gone'],
  ['NODE_UNRESPONSIVE', 'hung'],
]);

/** Why a node answers for its group. */
export type SupervisorState = 'gone' | 'hung';

/** Supervisors, by their data directory. */
const hung = new Map<string, { readonly answer: Result<void>; readonly untilMs: number }>();

/** Asks a running node or group over its control socket. */
export class ControlClient {
  readonly #dataDir: string;
  readonly #onStandIn: ((node: string, supervisor: SupervisorState) => void) | undefined;
  /** Of who answered last. */
  #socket: ControlSocket;
  #aliveMs = Number.NEGATIVE_INFINITY;
  /** The node that answers for its group. */
  #standIn: string | undefined;

  /** `onStandIn`: while nobody answers for a group, one of its nodes may, whose name it is told. */
  constructor(dataDir: string, onStandIn?: (node: string, supervisor: SupervisorState) => void) {
    this.#socket = controlSocket(dataDir);
    this.#dataDir = dataDir;
    this.#onStandIn = onStandIn;
  }

  /** Whether anybody answers there at all. `isNew`: whoever did so a moment ago is asked all the same. */
  async isAnswering(isNew = false): Promise<boolean> {
    if (isNew) this.#aliveMs = Number.NEGATIVE_INFINITY;
    return (await this.#alive()).ok;
  }

  get<T>(path: string): Promise<Result<T>> {
    return this.#exchange('GET', path, undefined);
  }

  post<T>(path: string, body: object): Promise<Result<T>> {
    return this.#exchange('POST', path, JSON.stringify(body));
  }

  async #exchange<T>(method: string, path: string, body: string | undefined): Promise<Result<T>> {
    const alive = await this.#alive();
    if (!alive.ok) return alive;
    if (this.#standIn !== undefined) {
      const { answerTogether } = await import('./unsupervised-group.ts');
      const answer = await answerTogether(this.#dataDir, method, path, body && JSON.parse(body));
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
    if (!isSent || `${method} ${path}` !== ACTOR_MESSAGE) return sent;
    const reason = 'it closed the connection before it answered';
    return failure('PEER_LOST', { peer: `the node on ${this.#dataDir}`, reason });
  }

  /**
   * Runs on the node; `onEvent` sees each event as it happens. Failures of its own: NODE_UNREACHABLE before the run has begun, so
   * that it may be asked for elsewhere, RUN_INTERRUPTED after it has: then it goes on when its node does, and also when whoever listens has `left`.
   */
  run(
    run: ControlRun,
    onEvent: (event: RunEvent) => void,
    left?: AbortSignal,
  ): Promise<Result<RunAnswer>> {
    return this.#runLines('/v1/runs', run, onEvent, { wanted: run.runId, left });
  }

  /** Tells all that happened in a run, and what comes, to its end. Failures: RUN_NOT_FOUND, and those of `run`. */
  async follow(
    runId: string,
    onEvent: (event: RunEvent) => void,
    left?: AbortSignal,
  ): Promise<Result<RunAnswer>> {
    const path = `/v1/runs/${encodeURIComponent(runId)}/follow`;
    let followed = await this.#runLines(path, {}, onEvent, { left });
    // Its stand-in may know its own runs alone.
    for (const name of this.#standIn === undefined ? [] : this.#nodes()) {
      if (followed.ok || followed.error.code !== 'RUN_NOT_FOUND') break;
      const node = new ControlClient(join(this.#dataDir, 'nodes', name));
      followed = await node.follow(runId, onEvent, left);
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
    {
      wanted,
      left,
    }: { readonly wanted?: RunId | undefined; readonly left?: AbortSignal | undefined },
  ): Promise<Result<RunAnswer>> {
    let answer: RunAnswer | undefined;
    let runId: RunId | undefined;
    const take = (line: RunLine): void => {
      if ('outcome' in line) answer = line;
      else {
        if (line.event.type === 'run.started') runId = line.event.runId;
        onEvent(line.event);
      }
    };
    const sent = await this.#lines<RunLine>(path, body, take, {
      left,
      // A node that ends now may have begun the run, though nobody has heard of it.
      onSent: () => {
        runId = wanted;
      },
    });
    if (answer) return success(answer);
    if (!sent.ok && sent.error.code !== 'NODE_UNREACHABLE') return sent;
    const reason = `the node on ${this.#dataDir} closed the connection`;
    if (runId !== undefined) return failure('RUN_INTERRUPTED', { runId, reason });
    return sent.ok ? this.#unreachable('it closed the connection before the run began') : sent;
  }

  /** The process of a node that works on since its supervisor is gone, for the next one. Undefined: there is none. */
  async takeOver(): Promise<ProcessHandle | undefined> {
    const status = await this.get<{ readonly pid: number }>('/v1/status');
    if (!status.ok) return undefined;
    const { clock, timers } = realPorts;
    // A busy node learns a little later that its supervisor is gone.
    for (const untilMs = clock.monotonicMs() + LEFT_MS; clock.monotonicMs() < untilMs; ) {
      const pipe = await this.#upgrade(SUPERVISE_PATH);
      if (pipe) return processOver(pipe, status.value.pid);
      await sleep(timers, AGAIN_MS);
    }
    return undefined;
  }

  /** Undefined: it is refused. */
  #upgrade(path: string): Promise<Duplex | undefined> {
    const { promise, resolve } = Promise.withResolvers<Duplex | undefined>();
    const headers = { connection: 'Upgrade', upgrade: 'skein' };
    const asked = request({ socketPath: this.#socket.path, path, headers, ...TLS });
    asked.once('upgrade', (_answer, socket, head) => {
      if (head.length > 0) socket.unshift(head);
      resolve(socket);
    });
    for (const end of ['error', 'response']) asked.once(end, () => resolve(undefined));
    asked.end();
    return promise;
  }

  /** Replaces the nodes of a group; `onStep` sees each step as it happens. It goes on when nobody listens any more. */
  async redeploy(
    request: RedeployRequest,
    onStep: (step: RolloutStep) => void,
  ): Promise<Result<RolloutReport>> {
    let report: RolloutReport | undefined;
    const sent = await this.#lines<RedeployLine>('/v1/redeploy', request, (line) => {
      if ('step' in line) onStep(line.step);
      else report = line.done;
    });
    if (!sent.ok) return sent;
    return report ? success(report) : this.#unreachable('it closed the connection before the end');
  }

  /** For an answer of one JSON document a line. A line with an error ends it. */
  async #lines<T extends object>(
    path: string,
    body: object,
    take: (line: T) => void,
    options: SendOptions = {},
  ): Promise<Result<void>> {
    let rest = '';
    let refused: SkeinError | undefined;
    const read = (text: string): void => {
      if (text.trim() === '') return;
      const line = JSON.parse(text) as T | { readonly error: SkeinError };
      if ('error' in line) refused = line.error;
      else take(line);
    };
    const hear = (chunk: string): void => {
      const lines = (rest + chunk).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) read(line);
    };
    const sent = await this.#send('POST', path, JSON.stringify(body), hear, options);
    if (!sent.ok) return sent;
    read(rest);
    return refused ? { ok: false, error: refused } : success(undefined);
  }

  async #send(
    method: string,
    path: string,
    body: string | undefined,
    onText: (chunk: string) => void,
    options: SendOptions = {},
  ): Promise<Result<void>> {
    const alive = await this.#alive();
    if (!alive.ok) return alive;
    const problem = await folderProblem(this.#socket);
    return problem ?? this.#request(method, path, body, onText, options);
  }

  async #alive(): Promise<Result<void>> {
    const { clock } = realPorts;
    const forMs = this.#standIn === undefined ? ALIVE_FOR_MS : STANDS_IN_FOR_MS;
    if (clock.monotonicMs() - this.#aliveMs <= forMs) return success(undefined);
    const alive = await this.#findAlive();
    if (alive.ok) this.#aliveMs = clock.monotonicMs();
    return alive;
  }

  async #findAlive(): Promise<Result<void>> {
    this.#standIn = undefined;
    this.#socket = controlSocket(this.#dataDir);
    const own = await this.#isSupervisorAlive();
    const away = own.ok ? undefined : STATES.get(own.error.code);
    if (!away) return own;
    const alive = this.#nodes().map(async (name) => {
      const answer = await this.#isAlive(join(this.#dataDir, 'nodes', name));
      return answer.ok ? name : Promise.reject(answer.error);
    });
    const name = await Promise.any(alive).catch(() => undefined);
    if (name === undefined) return own;
    if (!this.#onStandIn)
      return away === 'hung'
        ? own
        : this.#unreachable(
            'the supervisor of this group is gone, and this takes one: skein up starts one that takes its nodes over',
          );
    this.#standIn = name;
    this.#socket = controlSocket(join(this.#dataDir, 'nodes', name));
    this.#onStandIn(name, away);
    return success(undefined);
  }

  /** For a while one that hangs is not asked again: a command asks several things. */
  async #isSupervisorAlive(): Promise<Result<void>> {
    const nowMs = realPorts.clock.monotonicMs();
    const found = hung.get(this.#dataDir);
    if (found && nowMs < found.untilMs) return found.answer;
    const answer = await this.#isAlive(this.#dataDir);
    const isHung = !answer.ok && answer.error.code === 'NODE_UNRESPONSIVE';
    if (isHung && this.#nodes().length > 0)
      hung.set(this.#dataDir, { answer, untilMs: nowMs + STANDS_IN_FOR_MS });
    return answer;
  }

  async #isAlive(dataDir: string): Promise<Result<void>> {
    const socket = controlSocket(dataDir);
    const problem = await folderProblem(socket);
    if (problem) return problem;
    return this.#request('GET', ALIVE_PATH, undefined, () => undefined, {
      waitMs: ALIVE_MS,
      socket,
    });
  }

  /** `waitMs`: for the answer to begin. */
  #request(
    method: string,
    path: string,
    body: string | undefined,
    onText: (chunk: string) => void,
    {
      waitMs,
      onSent = () => undefined,
      left,
      socket = this.#socket,
    }: SendOptions & { readonly waitMs?: number; readonly socket?: ControlSocket },
  ): Promise<Result<void>> {
    return new Promise((resolve) => {
      const headers = { [WORKING_DIR_HEADER]: Buffer.from(currentWorkingDir()).toString('base64') };
      const options = { socketPath: socket.path, method, path, headers, signal: left, ...TLS };
      const sent = request(options, (response) => {
        patience?.cancel();
        response.setEncoding('utf8');
        response.on('data', onText);
        response.once('end', () => resolve(success(undefined)));
        response.once('error', (error) => resolve(this.#unreachable(reasonOf(error))));
      });
      const patience =
        waitMs === undefined
          ? undefined
          : realPorts.timers.after(waitMs, () => {
              resolve(failure('NODE_UNRESPONSIVE', { endpoint: this.#dataDir, waitedMs: waitMs }));
              sent.destroy();
            });
      sent.once('error', (error: NodeJS.ErrnoException) => {
        patience?.cancel();
        resolve(
          this.#unreachable(
            error.code === 'ENOENT' || error.code === 'ECONNREFUSED'
              ? `none runs on ${this.#dataDir}`
              : reasonOf(error),
          ),
        );
      });
      sent.once('socket', (socket) => {
        // One that served an earlier request is connected already.
        if (socket.connecting) socket.once('connect', onSent);
        else onSent();
      });
      sent.end(body);
    });
  }

  #unreachable(reason: string) {
    return failure('NODE_UNREACHABLE', { endpoint: this.#socket.path, reason });
  }
}

function parsed<T>(text: string): Result<T> {
  const answer = JSON.parse(text) as { readonly value: T } | { readonly error: SkeinError };
  return 'error' in answer ? { ok: false, error: answer.error } : success(answer.value);
}
