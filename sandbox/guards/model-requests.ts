/** Recognises the HTTP requests that go to a language model, and whether guards can read them. */
import { parseVerbatim } from '../../contracts/index.ts';
import { bodyOf, type GuestRequest } from '../capabilities/http-request.ts';
import { toolsIn } from './definition-parts.ts';
import { type Fields, fieldsOf, listOf } from './fields.ts';

/** A request to a model. */
export interface ModelRequest {
  readonly model: string;
  readonly body: Fields;
  /** Names what would get past the guards, if anything would. */
  readonly unreadable: string | undefined;
}

const READABLE_PATH =
  /\/(chat\/completions|responses(\/(compact|input_tokens))?|messages(\/count_tokens)?)$/;
/** What OpenAI stores of an exchange is as the model wrote it, and what is added to it reaches the model later. */
const STORED_PATH =
  /\/(responses\/resp_[\w=-]+|chat\/completions\/chatcmpl-[\w-]+|conversations\/conv_\w+\/items)$/;
/** The APIs that continue a plain text, and Gemini's interactions. */
const TEXT_PATH = /\/(completions?|complete|generate|interactions)$/;
/** The APIs of Gemini, Vertex AI and Bedrock, which name the model in the path. */
const NAMED_IN_PATH =
  /\/models?\/([^/]+?)(?::(?:stream)?(?:generateContent|rawPredict)|\/(?:converse|invoke)[\w-]*)$/i;
/** The tools of OpenAI that the client executes, but whose calls are not those of a function. */
const OTHER_TOOLS = /^(custom|(local_)?shell|computer|computer_use_preview|apply_patch)$/;
const OTHER_API = "this API; use OpenAI's chat completions or responses, or Anthropic's messages";

const lists = (list: unknown, item: string): boolean => Array.isArray(list) && list.includes(item);

/** Returns undefined if the content is not JSON. */
export function jsonOf(content: string | Uint8Array | undefined): Fields | undefined {
  try {
    return fieldsOf(
      parseVerbatim(
        Buffer.from(content ?? '')
          .toString()
          .replace(/^\ufeff/, ''),
      ),
    );
  } catch {
    return undefined;
  }
}

/** Returns undefined for a request that does not go to a language model. */
export function modelRequestOf(request: GuestRequest): ModelRequest | undefined {
  const path = (URL.parse(request.url)?.pathname ?? '').replace(/%3a/gi, ':').replace(/\/+$/, '');
  const isStored = STORED_PATH.test(path) && request.method?.toUpperCase() !== 'DELETE';
  if (request.body === undefined && !isStored) return undefined;
  const body = jsonOf(request.body && bodyOf(request)) ?? {};
  if (isStored || beginsConversation(path, body)) return { model: '', body, unreadable: undefined };
  const named = typeof body.model === 'string' ? body.model : undefined;
  const model =
    named ?? NAMED_IN_PATH.exec(path)?.[1] ?? (impliesModel(path, body) ? '' : undefined);
  if (model === undefined) return undefined;
  const isKnown = READABLE_PATH.test(path);
  if (
    isKnown &&
    ['messages', 'input', 'prompt', 'previous_response_id', 'conversation'].some(
      (name) => name in body,
    )
  )
    return { model, body, unreadable: unreadableOption(body) };
  const isOther = isKnown || named === undefined || 'messages' in body || TEXT_PATH.test(path);
  return isOther ? { model, body, unreadable: OTHER_API } : undefined;
}

const beginsConversation = (path: string, { items }: Fields): boolean =>
  path.endsWith('/conversations') &&
  listOf(items).some((item) => 'role' in item || 'call_id' in item);

/** Azure names its model in the path, a stored prompt or an earlier response has one, and a batch has one in each request. */
function impliesModel(path: string, body: Fields): boolean {
  if (path.endsWith('/responses'))
    return 'id' in fieldsOf(body.prompt) || 'previous_response_id' in body;
  if (path.endsWith('/messages/batches'))
    return listOf(body.requests).some(({ params }) => 'model' in fieldsOf(params));
  return path.endsWith('/chat/completions');
}

function unreadableOption(body: Fields): string | undefined {
  const { background, logprobs, top_logprobs: top, include, modalities, tools } = body;
  // Its answer is fetched later, by a request that may come from other code.
  if (background === true) return 'a request with `background`';
  if (logprobs || top || lists(include, 'message.output_text.logprobs'))
    return 'the tokens that `logprobs` adds to an answer';
  if (lists(modalities, 'audio')) return 'a spoken answer';
  // Anthropic calls its functions `custom`.
  const other = toolsIn(tools).find(
    (tool) => OTHER_TOOLS.test(String(tool.type)) && !tool.input_schema,
  );
  return other && `the calls of a tool of the type ${other.type}; declare it as a function`;
}
