/**
 * Charges a skill's HTTP requests and model calls to its run's budget. Each reserves its cost
 * before it incurs it.
 */
import type { AttemptUsage, Json, Result, SkeinError } from '../../contracts/index.ts';
import type { HttpClient, HttpReply } from '../../host/index.ts';
import type { ActorRef, Detached } from '../../kernel/index.ts';
import type {
  Completion,
  Embedding,
  HostEffects,
  Models,
  TokenPrice,
} from '../../sandbox/index.ts';
import type { ExecutionRequest } from '../execution.ts';
import type { Cost, Granted, RunRef } from '../run-protocol.ts';

/** A reservation may have to wait for other calls of the run to release budget. */
const ASK_MS = 60_000;
const TRAFFIC_STEP_BYTES = 512 * 1024;
/** The token overhead of each message in a model's prompt format. */
const TOKENS_PER_MESSAGE = 8;
/** The token overhead of the tool instructions that providers add. */
const TOKENS_OF_TOOLS = 600;

/** A call's handle on the budget of its run. */
class CallBudget {
  readonly #run: RunRef;
  readonly #call: string;
  readonly #send: Detached;

  constructor({ run, call }: { readonly run: ActorRef; readonly call: string }, send: Detached) {
    this.#run = run as RunRef;
    this.#call = call;
    this.#send = send;
  }

  /** Reserves budget. Fails with BUDGET_EXCEEDED, or if the run has finished. */
  async reserve(wanted: Cost): Promise<Result<Granted>> {
    const request = { call: this.#call, wanted };
    const answer = await this.#send.ask(this.#run, 'spend', request, { timeoutMs: ASK_MS });
    return answer.kind === 'answered' ? answer.value : { ok: false, error: answer.error };
  }

  release(taken: Cost, used: Cost): void {
    this.#send.tell(this.#run, 'giveBack', { call: this.#call, taken, used });
  }
}

/**
 * Wraps the effects so that their usage is counted and, if the run has a budget for them, limited.
 */
export function metered(
  { http, llm }: Required<Pick<HostEffects, 'http'>> & Pick<HostEffects, 'llm'>,
  purse: ExecutionRequest['purse'],
  send: Detached,
) {
  const budget = purse && new CallBudget(purse, send);
  const counted: Counted = { tokens: 0 };
  const models = llm && {
    price: llm.price,
    complete: (
      request: Completion,
      signal?: AbortSignal,
      onText?: (text: string, at: number) => void,
    ) =>
      complete(
        { ...llm, complete: (asked) => llm.complete(asked, signal, onText) },
        request,
        budget,
        counted,
      ),
    embed: (request: Embedding) => embed(llm, request, budget, counted),
  };
  return {
    counted,
    http: budget ? { ...http, send: sendWithin(http, budget) } : http,
    ...(models ? { llm: models } : {}),
  };
}

interface Counted {
  tokens: number;
  cost?: number;
  prices?: Prices;
}

/** The prices at which an attempt was charged. */
export type Prices = NonNullable<AttemptUsage['prices']>;

/** A model that has two different prices gets null. */
export function mergePrices(earlier: Prices = {}, later: Prices = {}): Prices {
  const merged = new Map(Object.entries(earlier));
  for (const [model, price] of Object.entries(later)) {
    const before = merged.has(model) ? merged.get(model) : price;
    const isSame = before?.input === price?.input && before?.output === price?.output;
    merged.set(model, isSame ? price : null);
  }
  return Object.fromEntries(merged);
}

/** The cost of a model call in tokens and money. */
export type ModelCost = Required<Pick<Cost, 'tokens' | 'cost'>>;
/** The price of a model that has none configured. */
export const FREE: TokenPrice = { input: 0, output: 0 };

const costOf = ({ input, output }: TokenPrice, inTokens: number, outTokens: number): number =>
  (inTokens * input + outTokens * output) / 1e6;

/** The traffic that one request has reserved. Reserving its whole limit would make concurrent requests wait. */
class Traffic {
  /** Why no more can be reserved. */
  short: SkeinError | undefined;
  readonly #budget: CallBudget;
  readonly #bytesMax: number;
  #spent = 0;
  #held = 0;

  constructor(budget: CallBudget, bytesMax: number) {
    this.#budget = budget;
    this.#bytesMax = bytesMax;
  }

  /** Returns whether the budget covers this many bytes in total. */
  async covers(bytes: number): Promise<boolean> {
    if (bytes <= this.#spent + this.#held) return true;
    // A reservation would wait for the release of the one before it.
    this.settle(this.#spent + this.#held);
    const wanted = Math.min(bytes - 1 + TRAFFIC_STEP_BYTES, this.#bytesMax) - this.#spent;
    const taken = await this.#budget.reserve({ egressBytes: wanted });
    this.#held = taken.ok ? (taken.value.egressBytes ?? wanted) : 0;
    this.short = taken.ok ? taken.value.short : taken.error;
    return bytes <= this.#spent + this.#held;
  }

  /** Reports the bytes that were used in total, and releases the rest. */
  settle(bytes: number): void {
    if (this.#held > 0)
      this.#budget.release({ egressBytes: this.#held }, { egressBytes: bytes - this.#spent });
    [this.#spent, this.#held] = [bytes, 0];
  }
}

const sendWithin =
  (http: HttpClient, budget: CallBudget): HttpClient['send'] =>
  async (request) => {
    const outBytes = Buffer.byteLength(request.body ?? '');
    const traffic = new Traffic(budget, outBytes + request.maxBytes);
    const mayReceive = (bytes: number) => traffic.covers(outBytes + bytes);
    // If the request body alone exceeds the budget, nothing is sent.
    const reply: HttpReply = (await mayReceive(1))
      ? await http.send({ ...request, mayReceive })
      : { kind: 'too-large', bytes: 0 };
    // A client that does not stream never asks.
    const isCut =
      reply.kind === 'answered' ? !(await traffic.covers(reply.bytes)) : reply.kind === 'too-large';
    traffic.settle(reply.bytes);
    const { short } = traffic;
    return isCut && short ? { kind: 'refused', error: short, bytes: reply.bytes } : reply;
  };

/** Returns an upper bound for the cost of a completion. */
export function maxCompletionCost(
  {
    messages,
    tools = [],
    responseFormat,
    maxTokens,
  }: Pick<Completion, 'messages' | 'tools' | 'responseFormat' | 'maxTokens'>,
  price: TokenPrice,
): ModelCost {
  const bytesOf = (parts: readonly unknown[]): number =>
    parts.length === 0 ? 0 : Buffer.byteLength(JSON.stringify(parts)) + TOKENS_OF_TOOLS;
  // A token is at least one byte long, and each message adds a few tokens.
  const inTokens = messages.reduce(
    (sum, { content, name = '', calls = [] }) =>
      sum + Buffer.byteLength(name + content) + TOKENS_PER_MESSAGE + bytesOf(calls),
    bytesOf(tools) + bytesOf(responseFormat ? [responseFormat] : []),
  );
  return { tokens: inTokens + maxTokens, cost: costOf(price, inTokens, maxTokens) };
}

async function complete(
  llm: Models,
  request: Completion,
  budget: CallBudget | undefined,
  counted: Counted,
): Promise<Result<Json>> {
  const price = (await llm.price(request.model)) ?? FREE;
  const wanted = maxCompletionCost(request, price);
  const inTokens = wanted.tokens - request.maxTokens;
  const taken = await budget?.reserve(wanted);
  if (taken?.ok === false) return taken;
  const { tokens = wanted.tokens, cost = wanted.cost, short } = taken?.value ?? {};
  const affordable = Math.floor((1e6 * (cost - costOf(price, inTokens, 0))) / price.output);
  const maxTokens = Math.min(
    tokens - inTokens,
    cost < wanted.cost ? affordable : request.maxTokens,
  );
  const answer: Result<Json> =
    short && maxTokens < 1
      ? { ok: false, error: short }
      : await llm.complete({ ...request, maxTokens });
  const used = count(request.model, answer, { price, most: { tokens, cost } }, counted);
  budget?.release({ tokens, cost }, used);
  return answer;
}

async function embed(
  llm: Models,
  request: Embedding,
  budget: CallBudget | undefined,
  counted: Counted,
): Promise<Result<Json>> {
  const price = (await llm.price(request.model)) ?? FREE;
  const wanted = maxEmbeddingCost(request, price);
  const taken = await budget?.reserve(wanted);
  if (taken?.ok === false) return taken;
  const { short, ...held } = { ...wanted, ...taken?.value };
  const answer: Result<Json> = short ? { ok: false, error: short } : await llm.embed(request);
  const used = count(request.model, answer, { price, most: wanted }, counted);
  budget?.release(held, used);
  return answer;
}

function count(model: string, answer: Result<Json>, terms: CostTerms, counted: Counted): ModelCost {
  const used = actualCostOf(answer, terms);
  counted.tokens += used.tokens;
  if (used.cost > 0) {
    counted.cost = (counted.cost ?? 0) + used.cost;
    counted.prices = mergePrices(counted.prices, { [model]: terms.price });
  }
  return used;
}

/** Returns an upper bound for the cost of embedding the texts. */
export const maxEmbeddingCost = ({ texts }: Embedding, price: TokenPrice): ModelCost =>
  maxCompletionCost(
    { messages: texts.map((content) => ({ role: 'user', content })), maxTokens: 0 },
    price,
  );

interface CostTerms {
  readonly price: TokenPrice;
  readonly most: ModelCost;
}

/**
 * Returns the cost that a response reports. An aborted request has an unknown cost, so it is
 * charged the maximum.
 */
export function actualCostOf(answer: Result<Json>, { price, most }: CostTerms): ModelCost {
  const { usage, mayCost } = (answer.ok ? answer.value : answer.error.details) as {
    readonly usage?: Readonly<Record<string, number>>;
    readonly mayCost?: true;
  };
  if (mayCost) return most;
  const { inputTokens = 0, outputTokens = 0 } = usage ?? {};
  return { tokens: inputTokens + outputTokens, cost: costOf(price, inputTokens, outputTokens) };
}
