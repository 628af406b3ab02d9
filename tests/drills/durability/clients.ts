/** The clients of the drill. They use only the HTTP API, and record every answer. */
import { setTimeout as delay } from 'node:timers/promises';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { partitionOf } from '../../../cluster/partitions/partition-keys.ts';
import { LIMITS } from '../../../contracts/index.ts';
import { runIdForKey } from '../../../runs/index.ts';
import {
  type Answer,
  DETAILS,
  type Detail,
  type FinalRead,
  isFinished,
  nowMs,
  type Order,
  type Recorder,
  type RunView,
} from './history.ts';
import { type DrillNode, TENANT } from './nodes.ts';
import { planFor } from './payments.ts';

export interface ClientOptions {
  readonly nodes: readonly DrillNode[];
  readonly seed: string;
  readonly paymentHost: string;
  readonly record: Recorder;
}

const SUBMIT_TIMEOUT_MS = 3_000;
const READ_TIMEOUT_MS = 15_000;
const RETRY_MS = 250;
/** A read is tried this often even after the deadline, because a long history takes long to read. */
const LEAST_READS = 3;
const READERS = 4;
const LATE_DUPLICATE_MS = 15_000;
const SHARE = { multiStep: 0.4, concurrentDuplicates: 0.3, lateDuplicate: 0.4, large: 0.3 };
/** A value of the first size is an object in the data stream. One of the second stays in the log. */
const LARGE_BYTES = 70_000;
const INLINE_BYTES = 30_000;

interface DetailBody {
  readonly calls?: readonly unknown[];
  readonly plan?: { readonly steps?: readonly unknown[] };
  readonly signatures?: readonly unknown[];
  readonly spans?: readonly unknown[];
}
const ITEMS: Readonly<Record<Detail, (body: DetailBody) => readonly unknown[] | undefined>> = {
  calls: ({ calls }) => calls,
  plan: ({ plan }) => plan?.steps,
  receipt: ({ signatures }) => signatures,
  trace: ({ spans }) => spans,
};

const viewOf = ({ id, state, code, output }: RunView): RunView => ({ id, state, code, output });
const mayRetry = (answer: Answer<unknown>): boolean =>
  answer.kind === 'unanswered' || (answer.kind === 'refused' && answer.retryable);

export class Clients {
  readonly #options: ClientOptions;
  readonly #pending: Promise<void>[] = [];
  readonly #acknowledged = new Map<Order, string>();
  readonly #loadEnded = new AbortController();
  /** Retries end at this time. */
  #deadlineMs = Number.POSITIVE_INFINITY;

  constructor(options: ClientOptions) {
    this.#options = options;
  }

  /** Submits a new key in the background. The seed and the key's number decide how. */
  order(): void {
    this.#order(`order-${this.#pending.length + 1}`, (roll) =>
      roll < SHARE.large ? LARGE_BYTES : 0,
    );
  }

  /** Submits a key of the first partition, with statements that are stored in its log. */
  orderInOnePartition(): void {
    for (let suffix = 0; ; suffix++) {
      const key = `bulky-${this.#pending.length + 1}-${suffix}`;
      if (partitionOf(runIdForKey(TENANT, key), LIMITS.partitions) > 0) continue;
      this.#order(key, () => INLINE_BYTES);
      return;
    }
  }

  #order(key: string, statementBytesOf: (roll: number) => number): void {
    const { next } = seededRandom(`durability/${this.#options.seed}/${key}`);
    const steps = next() < SHARE.multiStep ? ['deposit', 'balance', 'tip'] : ['total'];
    const sleepMs = 200 + Math.floor(next() * 1_300);
    const statementBytes = statementBytesOf(next());
    const order: Order = { type: 'order', atMs: nowMs(), key, steps, sleepMs, statementBytes };
    this.#options.record(order);

    const { length } = this.#options.nodes;
    const first = Math.floor(next() * length);
    const copies = next() < SHARE.concurrentDuplicates ? length : 1;
    const lateMs = next() < SHARE.lateDuplicate ? next() * LATE_DUPLICATE_MS : undefined;
    const lateNode = Math.floor(next() * length);
    const send = async (): Promise<void> => {
      await Promise.all(Array.from({ length: copies }, (_, at) => this.#submit(order, first + at)));
      if (lateMs === undefined) return;
      const { signal } = this.#loadEnded;
      if (await delay(lateMs, true, { signal }).catch(() => false))
        await this.#submit(order, lateNode);
    };
    this.#pending.push(send());
  }

  /** Drops the late duplicates that are not yet due, and limits all further retries. */
  async stop(withinMs: number): Promise<void> {
    this.#deadlineMs = nowMs() + withinMs;
    this.#loadEnded.abort();
    await Promise.all(this.#pending);
  }

  /** Reads every acknowledged run and its details at every node. */
  async readAll(): Promise<void> {
    await inParallel([...this.#acknowledged], async ([{ key }, id]) => {
      for (const node of this.#options.nodes) this.#options.record(await this.#read(node, key, id));
    });
  }

  /**
   * Sends every acknowledged key once more and waits for its run, so that a key which the cluster
   * has lost pays again. This must follow `readAll`, because it would recreate a lost run.
   */
  async repeatAll(): Promise<void> {
    await inParallel([...this.#acknowledged.keys()].entries(), ([at, order]) =>
      this.#submit(order, at, 2_000),
    );
  }

  /** Sends the key to one node, and to the following nodes for as long as a retry is allowed. */
  async #submit(order: Order, first: number, waitMs = 0): Promise<void> {
    const { nodes, paymentHost, record } = this.#options;
    const body = JSON.stringify({ plan: planFor(order, paymentHost) });
    for (let at = first; ; at++) {
      const node = nodes[at % nodes.length] as DrillNode;
      const answer = await request(node, `/v1/runs?waitMs=${waitMs}`, viewOf, {
        timeoutMs: SUBMIT_TIMEOUT_MS + waitMs,
        post: { key: order.key, body },
      });
      record({ type: 'submission', atMs: nowMs(), key: order.key, node: node.name, answer });
      if (answer.kind === 'ok') this.#acknowledged.set(order, answer.value.id);
      if (!mayRetry(answer) || nowMs() > this.#deadlineMs) return;
      await delay(RETRY_MS);
    }
  }

  async #read(node: DrillNode, key: string, id: string): Promise<FinalRead> {
    const run = await this.#get(node, `/v1/runs/${id}`, viewOf, isFinished);
    const details: FinalRead['details'] = {};
    if (run.kind === 'ok' && isFinished(run.value))
      for (const detail of DETAILS) {
        const count = (body: DetailBody): number => ITEMS[detail](body)?.length ?? 0;
        details[detail] = await this.#get(node, `/v1/runs/${id}/${detail}`, count, () => true);
      }
    return { type: 'read', key, node: node.name, run, details };
  }

  /** A 404 is final: a node that cannot know about a run yet must answer with a retryable error. */
  async #get<B, T>(
    node: DrillNode,
    path: string,
    pick: (body: B) => T,
    isFinal: (value: T) => boolean,
  ): Promise<Answer<T>> {
    for (let reads = 1; ; reads++) {
      const answer = await request(node, path, pick, { timeoutMs: READ_TIMEOUT_MS });
      if (answer.kind === 'ok' ? isFinal(answer.value) : !mayRetry(answer)) return answer;
      if (reads >= LEAST_READS && nowMs() > this.#deadlineMs) return answer;
      await delay(RETRY_MS);
    }
  }
}

interface RequestOptions {
  readonly timeoutMs: number;
  readonly post?: { readonly key: string; readonly body: string };
}

async function request<B, T>(
  node: DrillNode,
  path: string,
  pick: (body: B) => T,
  { timeoutMs, post }: RequestOptions,
): Promise<Answer<T>> {
  let status: number;
  let text: string;
  try {
    const response = await fetch(`${node.url}${path}`, {
      headers: {
        authorization: `Bearer ${node.apiKey}`,
        ...(post ? { 'idempotency-key': post.key } : {}),
      },
      ...(post ? { method: 'POST', body: post.body } : {}),
      signal: AbortSignal.timeout(timeoutMs),
    });
    status = response.status;
    text = await response.text();
  } catch (thrown) {
    const { name, cause } = thrown as Error;
    return { kind: 'unanswered', why: (cause as NodeJS.ErrnoException | undefined)?.code ?? name };
  }
  try {
    const body = JSON.parse(text);
    if (status < 300) return { kind: 'ok', value: pick(body) };
    return { kind: 'refused', status, code: String(body.code), retryable: body.retryable === true };
  } catch {
    return { kind: 'refused', status, code: '(not JSON)', retryable: false };
  }
}

async function inParallel<T>(items: Iterable<T>, visit: (item: T) => Promise<void>): Promise<void> {
  const queue = [...items].values();
  const work = async (): Promise<void> => {
    for (const item of queue) await visit(item);
  };
  await Promise.all(Array.from({ length: READERS }, work));
}
