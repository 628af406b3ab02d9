/**
 * Converts the input of a response to messages. The IDs of a response and its items name their run,
 * so earlier turns are read from the journal and need no storage of their own.
 */
import { type Session, tenantRun } from '../../../../api/http/index.ts';
import { type Result, success } from '../../../../contracts/index.ts';
import type { CompletionResponse, ModelMessage, ToolCall } from '../../../../skill.ts';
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

  /** Returns undefined if the caller's tenant has no such response. */
  async find(id: string | null | undefined): Promise<Result<Found | undefined>> {
    const { kind, runId, index } = ID.exec(id ?? '')?.groups ?? {};
    if (!kind || !runId) return success(undefined);
    const turn = this.#turns.get(runId) ?? (await this.#read(runId));
    this.#turns.set(runId, turn);
    return turn.ok ? success(turn.value && { ...turn.value, kind, index: Number(index) }) : turn;
  }

  async #read(runId: string): Promise<Result<Turn | undefined>> {
    const found = await tenantRun(this.#session, runId);
    if (!found.ok) return found.error.code === 'RUN_NOT_FOUND' ? success(undefined) : found;
    const [{ messages }, answer] = [Object(found.value.input), Object(found.value.output)];
    const isCompletion = Array.isArray(messages) && typeof answer.text === 'string';
    return success(isCompletion ? { messages, answer } : undefined);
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
    const found = await turns.find(previous);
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
  const { role, call_id: call } = item;
  const type = item.type ?? (role ? 'message' : 'item_reference');
  if (type === 'item_reference') return referencedIn(item, context);
  if (type === 'function_call') return callOf(item, context);
  const field = type === 'message' ? 'content' : 'output';
  const content = textOf(item[field], `${path}/${field}`);
  if (!content.ok) return content;
  if (type === 'function_call_output')
    return call
      ? success({ role: 'tool', call, content: content.value })
      : invalid(`${path}/call_id`, 'nothing', 'the ID of a tool call');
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
  const { kind, answer, index = 0 } = found.value ?? {};
  if (answer && kind === 'msg') return success(said(answer));
  const call = kind === 'fc' ? answer?.calls?.[index] : undefined;
  return call ? success(called(call)) : invalid(`${path}/id`, id ?? 'nothing', EXPECTED_ID);
}

/** The run of a call has the reasoning and signatures that its model needs back. */
async function callOf(item: InputItem, { path, model, turns }: ItemContext) {
  const { call_id: id, name, arguments: text } = item;
  if (!id || !name || typeof text !== 'string')
    return invalid(path, 'an incomplete function call', 'call_id, name and arguments');
  const found = await turns.find(item.id);
  if (!found.ok) return found;
  const data = found.value?.answer.calls?.find((each) => each.id === id)?.providerData;
  const own = data?.model === model ? data : undefined;
  const wire = { ...own?.call, id, type: 'function', function: { name, arguments: text } } as const;
  return success(called(callIn(wire, model, own?.message)));
}
