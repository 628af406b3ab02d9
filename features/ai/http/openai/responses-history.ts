/**
 * Converts the input of a response to messages. The IDs of a response and its items name their run,
 * so earlier turns are read from the journal and need no storage of their own.
 */
import { type Session, tenantRun } from '../../../../api/http/index.ts';
import type {
  CompletionResponse,
  ModelMessage,
  ToolCall,
} from '../../../../contracts/authoring/skill/index.ts';
import { type Result, success } from '../../../../contracts/index.ts';
import { callIn } from './chat-request.ts';
import { invalid } from './request-fields.ts';
import type { InputItem, ResponseRequest } from './responses-request.ts';

/**
 * For a tool call, `index` is its position. For a response, it counts the opening messages that
 * hold `instructions`, which a later response does not inherit.
 */
export const idOf = (kind: 'resp' | 'msg' | 'fc', runId: string, index: number): string =>
  `${kind}_${runId}_${index}`;

const ID = /^(?<kind>resp|msg|fc)_(?<runId>run-[0-9a-f]+)_(?<index>\d{1,3})$/;

interface Turn {
  readonly messages: readonly ModelMessage[];
  readonly answer: CompletionResponse;
}
type Found = Turn & { readonly kind: string; readonly index: number };

const EXPECTED_ID = 'an ID that this API has returned, of a run that is still stored';

/** Reads the runs that one request refers to, each once. */
class EarlierTurns {
  readonly #session: Session;
  readonly #turns = new Map<string, Result<Turn | undefined>>();

  constructor(session: Session) {
    this.#session = session;
  }

  /**
   * Returns undefined if the caller's tenant has no such response. Messages can be large, so they
   * are kept only if the first lookup of their run asks for them.
   */
  async find(
    id: string | null | undefined,
    withMessages = false,
  ): Promise<Result<Found | undefined>> {
    const { kind, runId, index } = ID.exec(id ?? '')?.groups ?? {};
    if (!kind || !runId) return success(undefined);
    const turn = this.#turns.get(runId) ?? (await this.#read(runId, withMessages));
    this.#turns.set(runId, turn);
    return turn.ok ? success(turn.value && { ...turn.value, kind, index: Number(index) }) : turn;
  }

  /** Returns a tool call with the provider's own ID, and with the data that its model needs back. */
  async findCall(id: string | null | undefined): Promise<Result<ToolCall | undefined>> {
    const found = await this.find(id);
    if (!found.ok) return found;
    return success(
      found.value?.kind === 'fc' ? found.value.answer.calls?.[found.value.index] : undefined,
    );
  }

  async #read(runId: string, withMessages: boolean): Promise<Result<Turn | undefined>> {
    const found = await tenantRun(this.#session, runId);
    if (!found.ok) return found.error.code === 'RUN_NOT_FOUND' ? success(undefined) : found;
    const [{ messages }, answer] = [Object(found.value.input), Object(found.value.output)];
    const isCompletion = Array.isArray(messages) && typeof answer.text === 'string';
    return success(isCompletion ? { messages: withMessages ? messages : [], answer } : undefined);
  }
}

const said = ({ text, refusal = '' }: CompletionResponse): ModelMessage => ({
  role: 'assistant',
  content: text || refusal,
});
const called = (...calls: ToolCall[]): ModelMessage => ({ role: 'assistant', content: '', calls });

/** Fails with ARGUMENT_INVALID, or if the journal cannot be read. */
export async function messagesOf(
  session: Session,
  { input, instructions, previous_response_id: previous, model }: ResponseRequest,
): Promise<Result<readonly ModelMessage[]>> {
  const turns = new EarlierTurns(session);
  const messages: ModelMessage[] = instructions ? [{ role: 'system', content: instructions }] : [];
  if (previous) {
    const found = await turns.find(previous, true);
    if (!found.ok) return found;
    if (found.value?.kind !== 'resp') return invalid('previous_response_id', previous, EXPECTED_ID);
    const { answer, index } = found.value;
    messages.push(...found.value.messages.slice(index), said(answer));
    if (answer.calls) append(messages, called(...answer.calls));
  }
  const items = typeof input === 'string' ? [{ role: 'user', content: input } as const] : input;
  for (const [at, item] of items.entries()) {
    const message = await messageOf(item, { path: `input/${at}`, model, turns });
    if (!message.ok) return message;
    append(messages, message.value);
  }
  return messages.length > 0 ? success(messages) : invalid('input', 'no items', 'a message');
}

/** Each tool call is an item of its own, but the calls of one turn share a message. */
function append(messages: ModelMessage[], message: ModelMessage): void {
  const last = messages.at(-1);
  if (message.calls && last?.role === 'assistant')
    messages[messages.length - 1] = { ...last, calls: [...(last.calls ?? []), ...message.calls] };
  else messages.push(message);
}

interface ItemContext {
  readonly path: string;
  readonly model: string;
  readonly turns: EarlierTurns;
}

async function messageOf(item: InputItem, context: ItemContext): Promise<Result<ModelMessage>> {
  const { path } = context;
  const { role, call_id: given } = item;
  const type = item.type ?? (role ? 'message' : 'item_reference');
  if (type === 'item_reference') return referencedIn(item, context);
  if (type === 'function_call') return callOf(item, context);
  const field = type === 'message' ? 'content' : 'output';
  const content = textOf(item[field], `${path}/${field}`);
  if (!content.ok) return content;
  if (type === 'function_call_output') {
    if (!given) return invalid(`${path}/call_id`, 'nothing', 'the ID of a tool call');
    const call = await context.turns.findCall(given);
    return call.ok
      ? success({ role: 'tool', call: call.value?.id ?? given, content: content.value })
      : call;
  }
  return role
    ? success({ role: role === 'developer' ? 'system' : role, content: content.value })
    : invalid(`${path}/role`, 'nothing', 'the role of the message');
}

function textOf(content: InputItem['content'], path: string): Result<string> {
  if (typeof content === 'string') return success(content);
  if (!content) return invalid(path, 'nothing', 'text');
  const other = content.find((part) => typeof (part.text ?? part.refusal) !== 'string');
  return other
    ? invalid(path, `a part of type ${other.type} without text`, 'only text')
    : success(content.map((part) => part.text ?? part.refusal).join(''));
}

async function referencedIn({ id }: InputItem, { path, turns }: ItemContext) {
  const found = await turns.find(id);
  if (!found.ok) return found;
  if (found.value?.kind === 'msg') return success(said(found.value.answer));
  const call = await turns.findCall(id);
  if (!call.ok) return call;
  return call.value
    ? success(called(call.value))
    : invalid(`${path}/id`, id ?? 'nothing', EXPECTED_ID);
}

async function callOf(item: InputItem, { path, model, turns }: ItemContext) {
  const { call_id: given, name, arguments: text } = item;
  if (!given || !name || typeof text !== 'string')
    return invalid(path, 'an incomplete function call', 'call_id, name and arguments');
  const found = await turns.findCall(given);
  if (!found.ok) return found;
  const { id = given, providerData: data } = found.value ?? {};
  const own = data?.model === model ? data : undefined;
  const wire = { ...own?.call, id, type: 'function', function: { name, arguments: text } } as const;
  return success(called(callIn(wire, model, own?.message)));
}
