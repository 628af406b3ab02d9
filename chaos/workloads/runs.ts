/**
 * A client that keeps starting runs on one simulated node, and helpers that report the node's
 * journal as facts.
 */
import { createHash } from 'node:crypto';
import {
  canonicalJson,
  type Journal,
  type JournalEvent,
  type Json,
  type Plan,
  type Ports,
  type RecordedEvent,
} from '../../contracts/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import type { SimulatedLife } from '../environment/index.ts';
import type { Fact } from '../facts/fact.ts';
import { GRANTS, type SimulatedSkillName } from './skills.ts';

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

  async #execute({ skill, input, wanted, times = 1, verify = false, naps = false }: RunSpec) {
    const { name, emit, life, node } = this.#options;
    const run = `${name} run ${++this.#count}`;
    const steps: Plan['steps'] = Array.from({ length: times }, (_, at) => ({
      id: `s${at}`,
      skill,
      input: skill === 'pay' ? `${run} step ${at}` : input,
      ...(at > 0 ? { needs: [at === 1 && naps ? 'nap' : `s${at - 1}`] } : {}),
      ...(verify ? { verify: { replicas: 2, quorum: 2 } } : {}),
      retry: { attempts: 3, minMs: 50, maxMs: 500 },
    }));
    // A sleeping run is suspended, and may resume on another node.
    if (naps && times > 1)
      steps.push({
        id: 'nap',
        skill: 'sleep',
        input: { for: NAP },
        needs: ['s0'],
        retry: NO_RETRY,
      });
    const output = `\${steps.s${times - 1}}`;
    const plan = { plan: skill, steps, output, grants: GRANTS, budget: { wallMs: RUN_WALL_MS } };
    this.#active++;
    emit({ kind: 'run began', run });
    const outcome = await node.execute({ target: { kind: 'plan', plan } });
    this.#active--;
    if (life.isAlive) {
      const isRight = outcome.ok && (wanted === undefined || outcome.value === wanted);
      const code = outcome.ok ? undefined : outcome.error.code;
      emit({ kind: 'run ended', run, runId: outcome.runId, code, isRight });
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
    const naps = random.next() < 0.4 && this.#options.maySleep;
    if (roll < 0.85) return { skill: 'pay', input: null, wanted: 200, verify, times, naps };
    const [skill] = (['tire', 'wait', 'fault'] as const).slice(Math.floor(random.next() * 3));
    return { skill: skill ?? 'wait', input: null };
  }
}

interface RunSpec {
  readonly skill: SimulatedSkillName;
  readonly input: Json;
  readonly wanted?: Json;
  readonly times?: number;
  readonly verify?: boolean;
  /** The run sleeps after its first step. */
  readonly naps?: boolean;
}

const digestOf = ({ type, body }: JournalEvent): string =>
  createHash('sha1')
    .update(canonicalJson([type, body]))
    .digest('hex')
    .slice(0, 12);

const foundFact = (node: string, event: RecordedEvent): Fact => {
  const { sequence, stream, streamSequence, type } = event;
  const digest = digestOf(event);
  return { kind: 'journal found', node, sequence, stream, streamSequence, type, digest };
};

/** Reads the whole journal and emits its events as facts. */
export async function readBack(
  node: string,
  journal: Journal,
  emit: (fact: Fact) => void,
): Promise<void> {
  const streams = new Set<string>();
  emit({ kind: 'journal reading', node });
  for (let at = 0, isMore = true; isMore; ) {
    const page = await journal.follow('', at);
    const { sequence } = page.ok
      ? page.value
      : (page.error.details as { readonly sequence?: number });
    if (sequence === undefined) return;
    if (page.ok) for (const { stream } of page.value.events) streams.add(stream);
    else emit({ kind: 'journal unreadable', node, sequence, reason: page.error.message });
    isMore = sequence > at;
    at = sequence;
  }
  for (const stream of streams) {
    const read = await journal.read(stream);
    if (read.ok) for (const event of read.value) emit(foundFact(node, event));
    else emit({ kind: 'journal unreadable', node, stream, reason: read.error.message });
  }
  emit({ kind: 'journal read', node });
}

/** Wraps a journal so that every confirmed event is emitted as a fact. */
export function observedJournal(
  journal: Journal,
  { name, emit, life }: Pick<RunWorkloadOptions, 'name' | 'emit' | 'life'>,
): Journal {
  return {
    ...journal,
    append: async (stream, events, options) => {
      const appended = await journal.append(stream, events, options);
      if (!appended.ok || !life.isAlive) return appended;
      const { firstSequence, lastStreamSequence } = appended.value;
      for (const [at, event] of events.entries()) {
        emit({
          kind: 'journaled',
          node: name,
          sequence: firstSequence + at,
          stream,
          type: event.type,
          code: (event.body as { readonly error?: { readonly code?: string } } | null)?.error?.code,
          streamSequence: lastStreamSequence - events.length + 1 + at,
          digest: digestOf(event),
        });
      }
      return appended;
    },
  };
}
