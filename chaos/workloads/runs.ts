/** A client that keeps starting runs on one simulated node, and reports what it is told as facts. */
import {
  canonicalJson,
  DEFAULT_TENANT,
  type Journal,
  type Json,
  type Plan,
  type Ports,
  type StructuredOutcome,
} from '../../contracts/index.ts';
import { type RunEvent, runIdForKey } from '../../runs/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import type { SimulatedLife } from '../environment/index.ts';
import type { Fact } from '../facts/fact.ts';
import { GRANTS, PLAN_FOLDER, type SimulatedSkillName } from './skills.ts';

export interface RunWorkloadOptions {
  /** The node's incarnation, such as `n-1#2`. */
  readonly name: string;
  readonly node: SkeinNode;
  readonly journal: Journal;
  readonly ports: Ports;
  readonly life: SimulatedLife;
  readonly emit: (fact: Fact) => void;
  readonly isQuiet: () => boolean;
  readonly maySleep: boolean;
  /** Whether runs with a key have a large output. Nodes do not restore one that the server has lost. */
  readonly hasLargeValues: boolean;
}

const EVERY_MS = 1_200;
const CONCURRENT_MAX = 6;
const RUN_WALL_MS = 20_000;
const NAP = '4s';
const NO_RETRY = { attempts: 1, minMs: 50, maxMs: 500 };
const BATCH_SHARE = 0.3;
/** A stream that is only appended to in batches, to check that appends are atomic. */
export const BATCH_STREAM = 'batches';
export const BATCH_EVENTS = 3;
/** The label that names the request of a run: its idempotency key, if it has one. */
export const CLIENT_LABEL = 'client';
const SIGNAL = 'go';
/** This output is too large for a partition's log, and is stored as an object. */
const LARGE_OUTPUT = '.'.repeat(33 * 1024);

/** Returns the client that a payment was made for. */
export const clientOfPayment = (payment: string): string => payment.split(' step ')[0] as string;

function describeOutcome(outcome: StructuredOutcome): string {
  if (!outcome.ok) return outcome.error.code;
  return outcome.value === LARGE_OUTPUT ? 'the large output' : canonicalJson(outcome.value);
}

export class RunWorkload {
  readonly #options: RunWorkloadOptions;
  #count = 0;
  #active = 0;

  constructor(options: RunWorkloadOptions) {
    this.#options = options;
    this.#next();
  }

  /** Executes a run that must succeed. Returns the error message if it fails. */
  async probe(): Promise<string | undefined> {
    const outcome = await this.#execute({ skill: 'sum', input: { left: 1, right: 2 }, wanted: 3 });
    return outcome.ok ? undefined : outcome.error.message;
  }

  /** Executes the run of an idempotency key, which pays twice. It may wait for a signal in between. */
  async submit(key: string, waits: boolean): Promise<void> {
    const pause = waits ? { pause: 'signal' as const } : {};
    const large = this.#options.hasLargeValues && { wanted: LARGE_OUTPUT, output: LARGE_OUTPUT };
    await this.#execute({
      skill: 'pay',
      input: null,
      wanted: 200,
      times: 2,
      key,
      ...pause,
      ...large,
    });
  }

  /** Signals the run of an idempotency key. Every signal for one run has the same key. */
  async signal(runKey: string): Promise<void> {
    const { node, life, emit } = this.#options;
    const [runId, key] = [runIdForKey(DEFAULT_TENANT, runKey), `signal-${runKey}`];
    const sent = await node.runs.signal(runId, SIGNAL, { by: 'client', idempotencyKey: key });
    if (sent.ok && life.isAlive) emit({ kind: 'signal acknowledged', runId, key });
  }

  /** Reads a run's events and outcome, and emits them. */
  async read(runId: string): Promise<void> {
    const { name, node, life, emit } = this.#options;
    const signals: string[] = [];
    const read = await node.runs.follow(runId, (event) => {
      if (event.type === 'run.signalled') signals.push(event.idempotency?.key ?? '');
    });
    if (!life.isAlive) return;
    if (!read.ok)
      return emit({ kind: 'run unreadable', node: name, runId, reason: read.error.message });
    const { correlationId } = read.value;
    emit({
      kind: 'run read',
      node: name,
      runId,
      correlationId,
      outcome: describeOutcome(read.value),
      signals,
    });
  }

  #next(): void {
    const { ports, isQuiet } = this.#options;
    ports.timers.after(-Math.log(1 - ports.random.next()) * EVERY_MS, () => {
      if (!isQuiet() && this.#active < CONCURRENT_MAX) void this.#execute(this.#draw());
      if (!isQuiet() && ports.random.next() < BATCH_SHARE) void this.#appendBatch();
      this.#next();
    });
  }

  /** Appends a batch, which must be stored entirely or not at all. */
  async #appendBatch(): Promise<void> {
    const events = Array.from({ length: BATCH_EVENTS }, (_, at) => ({ type: 'batched', body: at }));
    await this.#options.journal.append(BATCH_STREAM, events);
  }

  async #execute(spec: RunSpec): Promise<StructuredOutcome> {
    const { skill, input, wanted, times = 1, verify = false, pause, key } = spec;
    const { name, emit, life, node } = this.#options;
    const run = `${name} run ${++this.#count}`;
    const client = key ?? run.replace(/[# ]/g, '-');
    const steps: Plan['steps'] = Array.from({ length: times }, (_, at) => ({
      id: `s${at}`,
      skill,
      input: skill === 'pay' ? `${client} step ${at}` : input,
      ...(at > 0 ? { needs: [at === 1 && pause ? 'nap' : `s${at - 1}`] } : {}),
      ...(verify ? { verify: { replicas: 2, quorum: 2 } } : {}),
      retry: { attempts: 3, minMs: 50, maxMs: 500 },
    }));
    // A sleeping run is suspended, and may resume on another node.
    if (pause && times > 1)
      steps.push({
        id: 'nap',
        skill: pause,
        input: pause === 'sleep' ? { for: NAP } : { name: SIGNAL, within: NAP },
        needs: ['s0'],
        retry: NO_RETRY,
      });
    const output = spec.output ?? `\${steps.s${times - 1}}`;
    const plan = { plan: skill, steps, output, grants: GRANTS, budget: { wallMs: RUN_WALL_MS } };
    this.#active++;
    emit({ kind: 'run began', run });
    let isCompleted = false;
    const onEvent = (event: RunEvent): void => {
      isCompleted ||= event.type === 'run.completed';
      if (event.type !== 'run.started' || !life.isAlive) return;
      const { runId, correlationId } = event;
      const isForwarded = key === undefined && event.node !== node.id;
      emit({ kind: 'run acknowledged', client, node: name, runId, correlationId, isForwarded });
    };
    const request = {
      target: { kind: 'plan', plan, folder: PLAN_FOLDER },
      labels: { [CLIENT_LABEL]: client },
      ...(key === undefined ? {} : { idempotencyKey: key }),
    } as const;
    const outcome = await node.execute(request, onEvent);
    this.#active--;
    if (life.isAlive) {
      const isRight = outcome.ok && (wanted === undefined || outcome.value === wanted);
      const code = outcome.ok ? undefined : outcome.error.code;
      emit({ kind: 'run ended', run, runId: outcome.runId, code, isRight });
      // Without the last event, the outcome only says why the client is no longer attached.
      if (outcome.ok || (isCompleted && code !== 'RUN_INTERRUPTED'))
        emit({ kind: 'outcome received', runId: outcome.runId, outcome: describeOutcome(outcome) });
    }
    return outcome;
  }

  #draw(): RunSpec {
    const { random } = this.#options.ports;
    const roll = random.next();
    const verify = random.next() < 0.3;
    if (roll < 0.4) {
      const [left, right] = [random.next(), random.next()];
      const sum = { input: { left, right }, wanted: left + right, verify };
      if (roll < 0.1) return { skill: 'toil', times: 4 + Math.floor(random.next() * 12), ...sum };
      return { skill: 'sum', times: 1 + Math.floor(random.next() * 3), ...sum };
    }
    if (roll < 0.55) return { skill: 'draw', input: null, verify };
    if (roll < 0.65) return { skill: 'count', input: `counter-${Math.floor(roll * 1_000) % 3}` };
    const times = 1 + (Math.floor(roll * 100) % 8);
    const pause = random.next() < 0.4 && this.#options.maySleep ? 'sleep' : undefined;
    if (roll < 0.85) return { skill: 'pay', input: null, wanted: 200, verify, times, pause };
    const [skill] = (['tire', 'wait', 'fault'] as const).slice(Math.floor(random.next() * 3));
    return { skill: skill ?? 'wait', input: null };
  }
}

interface RunSpec {
  readonly skill: SimulatedSkillName;
  readonly input: Json;
  readonly wanted?: Json;
  /** Replaces the result of the last step as the run's output. */
  readonly output?: string;
  readonly times?: number;
  readonly verify?: boolean;
  /** The skill with which the run waits after its first step. */
  readonly pause?: 'sleep' | 'signal' | undefined;
  /** The idempotency key. */
  readonly key?: string;
}
