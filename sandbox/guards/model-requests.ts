/** Recognises the HTTP requests that go to a language model, and whether guards can read them. */
import { parseVerbatim } from '../../contracts/index.ts';
import { bodyOf, type GuestRequest } from '../capabilities/http-request.ts';
import { type Fields, fieldsOf, listOf } from './wire-parts.ts';

/** A request to a model. */
export interface ModelRequest {
  readonly model: string;
  readonly body: Fields;
  /** Names what would get past the guards, if anything would. */
  readonly unreadable: string | undefined;
}

const READABLE_PATH = /\/(chat\/completions|responses|messages|messages\/count_tokens)$/;
/** The APIs that continue a plain text. */
const TEXT_PATH = /\/(completions?|complete|generate)$/;
/** The APIs of Gemini, Vertex AI and Bedrock, which name the model in the path. */
const NAMED_IN_PATH =
  /\/models?\/([^/]+?)(?::(?:stream)?(?:generateContent|rawPredict)|\/(?:converse|invoke)[\w-]*)$/i;
/** The tools of OpenAI that the client executes, but whose calls are not those of a function. */
const OTHER_TOOLS = /^(custom|(local_)?shell|computer|computer_use_preview|apply_patch)$/;
const OTHER_API = "this API; use OpenAI's chat completions or responses, or Anthropic's messages";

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
  if (request.body === undefined) return undefined;
  const path = (URL.parse(request.url)?.pathname ?? '').replace(/%3a/gi, ':').replace(/\/+$/, '');
  const body = jsonOf(bodyOf(request)) ?? {};
  const named = typeof body.model === 'string' ? body.model : undefined;
  // Azure names its model in the path.
  const model =
    named ?? NAMED_IN_PATH.exec(path)?.[1] ?? (path.endsWith('/chat/completions') ? '' : undefined);
  if (model === undefined) return undefined;
  const isKnown = READABLE_PATH.test(path);
  if (isKnown && ['messages', 'input', 'prompt'].some((name) => name in body))
    return { model, body, unreadable: unreadableOption(body) };
  const isOther = isKnown || named === undefined || 'messages' in body || TEXT_PATH.test(path);
  return isOther ? { model, body, unreadable: OTHER_API } : undefined;
}

function unreadableOption({
  background,
  logprobs,
  top_logprobs: top,
  tools,
}: Fields): string | undefined {
  // Its answer is fetched later, by a request that looks like any other.
  if (background === true) return 'a request with `background`';
  if (logprobs || top) return 'the tokens that `logprobs` adds to an answer';
  // Anthropic calls its functions `custom`.
  const other = listOf(tools).find(
    (tool) => OTHER_TOOLS.test(String(tool.type)) && !tool.input_schema,
  );
  return other && `the calls of a tool of the type ${other.type}; declare it as a function`;
}
