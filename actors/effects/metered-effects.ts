/**
 * Charges a skill's HTTP requests and model calls to its run's budget. Each reserves its maximum
 * cost before it starts.
 */
import type { Json, Result } from '../../contracts/index.ts';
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
    complete: (request: Completion) => complete(llm, request, budget, counted),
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
}

/** The cost of a model call in tokens and money. */
export type ModelCost = Required<Pick<Cost, 'tokens' | 'cost'>>;
/** The price of a model that has none configured. */
export const FREE: TokenPrice = { input: 0, output: 0 };

const costOf = ({ input, output }: TokenPrice, inTokens: number, outTokens: number): number =>
  (inTokens * input + outTokens * output) / 1e6;

const sendWithin =
  (http: HttpClient, budget: CallBudget): HttpClient['send'] =>
  async (request) => {
    const outBytes = Buffer.byteLength(request.body ?? '');
    const wanted = outBytes + request.maxBytes;
    const taken = await budget.reserve({ egressBytes: wanted });
    if (!taken.ok) return { kind: 'refused', error: taken.error, bytes: 0 };
    const { egressBytes = wanted, short } = taken.value;
    const maxBytes = egressBytes - outBytes;
    // The request body alone exceeds the budget, so nothing is sent.
    const reply: HttpReply =
      short && maxBytes < 1
        ? { kind: 'refused', error: short, bytes: 0 }
        : await http.send({ ...request, maxBytes });
    budget.release({ egressBytes }, { egressBytes: reply.bytes });
    const isCut = reply.kind === 'too-large' && short;
    return isCut ? { kind: 'refused', error: short, bytes: reply.bytes } : reply;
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
  const used = count(answer, { price, most: { tokens, cost } }, counted);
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
  const used = count(answer, { price, most: wanted }, counted);
  budget?.release(held, used);
  return answer;
}

function count(answer: Result<Json>, terms: CostTerms, counted: Counted): ModelCost {
  const used = actualCostOf(answer, terms);
  counted.tokens += used.tokens;
  if (used.cost > 0) counted.cost = (counted.cost ?? 0) + used.cost;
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
