/** The real triggers and virtual actors on virtual time, over an engine that only records its starts. */
import {
  portsOf,
  SimulatedLife,
  seededRandom,
  simulatedTime,
} from '../../chaos/environment/index.ts';
import { VirtualActors } from '../../cluster/index.ts';
import {
  type Failure,
  failure,
  type NodeId,
  sleep,
  success,
  valueIn,
} from '../../contracts/index.ts';
import { ActorSystem } from '../../kernel/index.ts';
import { duplicateRunId } from '../../runs/engine/start/run-request.ts';
import type { ExecuteRequest, RunEvents, RunSummary } from '../../runs/index.ts';
import { SecretCipher } from '../../runtime/cluster-config/secret-cipher.ts';
import { NodeTriggers, type TriggerRequest } from '../../runtime/triggers/node-triggers.ts';
import { memoryKeyValue, memoryState } from '../../store/index.ts';
import { recordingLog } from './systems.ts';

interface StartedRun extends ExecuteRequest {
  readonly at: string;
  state: string;
}

export class SimulatedTriggers {
  readonly time;
  readonly values;
  readonly runs = new Map<string, StartedRun>();
  subscribers = ['mail', 'sync'];
  event = 'paid';
  /** The runs that a search finds, oldest first. */
  readonly failed: RunSummary[] = [];
  /** What the events actor has sent to the runs that wait. */
  readonly notices: unknown[] = [];
  searches = 0;
  attempts = 0;
  startMs = 1;
  /** How long each request waits before the node looks at it. */
  queuedMs = 0;
  schedulesMax = 1_000;
  isHalted = false;
  format: number | undefined;
  tenantRefusal: Failure | undefined;
  storageRefusal: Failure | undefined;
  refuse: (request: ExecuteRequest) => Failure | undefined = () => undefined;
  readonly #triggers: NodeTriggers;

  constructor(start = '2026-01-01T00:00Z') {
    this.time = simulatedTime(Date.parse(start));
    const ports = portsOf(new SimulatedLife(), this.time, seededRandom('triggers'));
    const { log } = recordingLog();
    const node = 'n-1' as NodeId;
    const actors = valueIn(
      VirtualActors.open({
        system: new ActorSystem({ node, ports, log }),
        ports,
        log,
        openState: async () => success(memoryState()),
        isStandalone: true,
        sendToRuns: async (message) => success(void this.notices.push(message)),
        halted: () =>
          this.isHalted ? failure('NODE_AWAY', { reason: 'halted' }).error : undefined,
        candidates: () => [{ node, labels: {}, weight: 1 }],
      }),
    );
    this.values = memoryKeyValue(ports.clock);
    this.#triggers = new NodeTriggers({
      ports,
      timers: ports.timers,
      values: this.values,
      cipher: new SecretCipher({ directory: [ports.random.bytes(32)] }, ports.random),
      virtual: () => actors,
      publicUrl: () => undefined,
      refusal: () => this.tenantRefusal,
      admitBytes: () => this.storageRefusal ?? success(undefined),
      limitsOf: () => ({}),
      format: () => this.format,
      schedulesMax: () => this.schedulesMax,
      isConfigured: (_, id) => id === 'configured',
      find: async () => success(undefined),
      subscribersOf: async (_, name) =>
        success(
          name === this.event ? this.subscribers.toSorted().map((workflow) => ({ workflow })) : [],
        ),
      isSubscribed: async () => this.subscribers.length > 0,
      onDelayed: () => undefined,
      searchRuns: async ({ endedSinceMs, endedUntilMs, after, limit }) => {
        this.searches++;
        const found = this.failed
          .filter(({ changedAtMs }) => changedAtMs >= endedSinceMs && changedAtMs < endedUntilMs)
          .filter(({ runId }) => !after || runId > after.runId);
        return success(found.slice(0, limit));
      },
      node: {
        execute: (request, onEvent) =>
          this.#execute(request, () => onEvent({ type: 'run.started' } as never)),
        query: (async ({ run }: { run: string }) => {
          if (this.queuedMs > 0) await sleep(this.time.timers, this.queuedMs);
          return this.runs.has(run)
            ? success({ run: this.runs.get(run) })
            : failure('RUN_NOT_FOUND', { runId: run });
        }) as never,
      },
    });
  }

  /** Sends a request, by default for the tenant `acme`. Resolves to the answer or the error. */
  // biome-ignore lint/suspicious/noExplicitAny: tests match the answers
  async ask(kind: TriggerRequest['kind'], fields: object = {}): Promise<any> {
    const answer = await this.#settled(
      this.#triggers.answer({ kind, tenant: 'acme', ...fields } as TriggerRequest),
    );
    return answer.ok ? answer.value : answer.error;
  }

  erase(target: object): Promise<number> {
    return this.#settled(this.#triggers.events.erase('acme', target));
  }

  /** Stores a schedule without the checks of `set`, as an earlier release may have. */
  storeSchedule(id: string, definition: object): Promise<unknown> {
    const request = { id, definition, limit: this.schedulesMax } as never;
    return this.#settled(this.#triggers.schedules.actor.ask('acme', 'set', request));
  }

  /** Deploys a version that subscribes to `event`. */
  subscribe(): Promise<void> {
    const code = { definitions: [{ manifest: { workflow: { on: [this.event] } } }] } as never;
    return this.#settled(this.#triggers.failures.subscribe('acme', code));
  }

  /** Records a failed run. With `isReported` false, its node crashes before it can publish the event. */
  fail(runId: string, { isReported = true, elapsedMs = 1.5, labels = {} } = {}): void {
    const started = { runId, tenant: 'acme', plan: 'order', correlationId: runId };
    const ended = { code: 'SKILL_THREW', elapsedMs, changedAtMs: this.time.clock.wallMs() };
    const indexed = Object.entries(labels).map((label) => label.join('='));
    this.failed.push({ ...started, ...ended, labels: indexed } as never);
    const outcome = { ok: false, error: { code: ended.code }, elapsedMs };
    if (isReported) this.#triggers.failures.runFailed({ started, labels, outcome } as never);
  }

  /** Calls a method with which runs reach the events of `acme`. Resolves to the answer or the error. */
  // biome-ignore lint/suspicious/noExplicitAny: tests match the answers
  async forRun(method: keyof RunEvents, request: object): Promise<any> {
    const answer = await this.#settled(this.#triggers.forRuns[method]('acme', request));
    return answer.ok ? answer.value : answer.error;
  }

  storedBytes(): Promise<number> {
    return this.#settled(this.#triggers.bytesOf('acme'));
  }

  async #settled<T>(work: Promise<T>): Promise<T> {
    let isSettled = false;
    const watched = work.finally(() => {
      isSettled = true;
    });
    for (let stepMs = 1; !isSettled; stepMs *= 2) await this.time.advance(stepMs);
    return watched;
  }

  async #execute(request: ExecuteRequest, onStarted: () => void): Promise<never> {
    this.attempts++;
    if (this.queuedMs > 0) await sleep(this.time.timers, this.queuedMs);
    const { runId } = request;
    const refused =
      this.refuse(request) ?? (this.runs.has(runId) && { ok: false, error: duplicateRunId(runId) });
    if (refused) return refused as never;
    const at = new Date(this.time.clock.wallMs()).toISOString().slice(5, 16);
    this.runs.set(runId, { ...request, at, state: 'running' });
    this.time.timers.after(this.startMs, onStarted);
    return new Promise(() => undefined);
  }
}
