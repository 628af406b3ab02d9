/**
 * Finds the texts in the JSON of the providers' APIs: OpenAI's chat completions and responses, and Anthropic's messages.
 * Their shapes do not collide, so one reader serves all three.
 */
import { parseVerbatim } from '../../contracts/index.ts';
import { partsOfFormat, partsOfTools } from './definition-parts.ts';
import { type Fields, fieldsOf, listOf } from './fields.ts';
import { voidSignature } from './signed-reasoning.ts';
import { type About, type Part, partsOfField } from './subjects.ts';

/** The fields of a message, a content block or a delta that hold text, and those that hold further blocks. */
export const TEXT_FIELDS = [
  'reasoning_content',
  'reasoning',
  'thinking',
  'summary',
  'content',
  'text',
  'refusal',
];
export const BLOCK_FIELDS = [
  'reasoning_details',
  'thinking_blocks',
  'thinking',
  'summary',
  'content',
];
/** The same for documents and citations, whose texts never arrive in pieces. */
const SOURCE_TEXTS = ['title', 'context', 'source', 'cited_text', 'document_title'];
export const SOURCE_BLOCKS = ['source', 'citations', 'citation', 'annotations', 'url_citation'];
const CALL_TYPES: readonly unknown[] = ['tool_use', 'function_call'];
const RESULT_TYPES: readonly unknown[] = [
  'tool_result',
  'function_call_output',
  'custom_tool_call_output',
];

const partsOfBlockField = (block: Fields, name: string, about: About): readonly Part[] =>
  partsOfField(block, name, about).map(({ subject, replace }) => ({
    subject,
    replace: (text) => {
      replace(text);
      voidSignature(block);
    },
  }));

/** Reads a request or an answer. It remembers the tool of each call, because a result names only the call. */
class Reader {
  readonly #tools = new Map<unknown, string>();

  /** `holder[name]` is a text, a block or a list of blocks. */
  content(holder: Fields, name: string, about: About): readonly Part[] {
    return [...partsOfField(holder, name, about), ...this.nested(holder[name], about)];
  }

  nested(value: unknown, about: About): readonly Part[] {
    if (typeof value !== 'object' || value === null) return [];
    const blocks = Array.isArray(value) ? listOf(value) : [value as Fields];
    return blocks.flatMap((block) => this.#block(block, about));
  }

  #block(block: Fields, outer: About): readonly Part[] {
    const { type, role, name } = block;
    if (CALL_TYPES.includes(type)) return this.#call(block, block.call_id ?? block.id, outer);
    if (RESULT_TYPES.includes(type) || role === 'tool' || role === 'function') {
      const called = this.#tools.get(block.tool_call_id ?? block.tool_use_id ?? block.call_id);
      const tool = called ?? (typeof name === 'string' ? name : undefined);
      const about = { on: 'result', ...(tool && { tool }) } as const;
      return ['content', 'output'].flatMap((field) => this.content(block, field, about));
    }
    const isMessage = outer.on === 'prompt' && role !== undefined;
    const about = isMessage ? promptOf(role) : outer;
    const texts = [
      ...TEXT_FIELDS,
      ...SOURCE_TEXTS,
      ...(type === 'text' ? ['data'] : []),
      ...(isMessage ? ['name'] : []),
      // The URL of a citation. In a prompt, it would be that of an image or a file.
      ...(outer.on === 'answer' ? ['url'] : []),
    ];
    const calls = [...listOf(block.tool_calls), { function: block.function_call }];
    return [
      ...texts.flatMap((field) => partsOfBlockField(block, field, about)),
      ...[...BLOCK_FIELDS, ...SOURCE_BLOCKS].flatMap((field) => this.nested(block[field], about)),
      ...calls.flatMap((call) => this.#call(fieldsOf(call.function), fieldsOf(call).id, about)),
      ...(outer.on === 'prompt' ? partsOfTools(block.tools) : []),
    ];
  }

  #call(call: Fields, id: unknown, { on }: About): readonly Part[] {
    if (typeof call.name !== 'string') return [];
    const tool = call.name;
    const about: About =
      on === 'answer' ? { on: 'call', tool } : { ...promptOf('assistant'), tool };
    if (id !== undefined) this.#tools.set(id, tool);
    const name = 'input' in call ? 'input' : 'arguments';
    const value = call[name] ?? '';
    const isText = typeof value === 'string';
    const replace = (text: string): void => {
      call[name] = isText ? text : parseVerbatim(text);
    };
    return [{ subject: { ...about, text: isText ? value : JSON.stringify(value) }, replace }];
  }
}

function promptOf(role: unknown): About {
  if (role === 'system' || role === 'developer') return { on: 'prompt', role: 'system' };
  return { on: 'prompt', role: role === 'assistant' ? role : 'user' };
}

export function partsOfWireRequest(body: Fields): readonly Part[] {
  const reader = new Reader();
  const user = promptOf('user');
  const formats = [
    body.response_format,
    fieldsOf(body.response_format).json_schema,
    fieldsOf(body.text).format,
    body.output_format,
    fieldsOf(body.output_config).format,
  ];
  const variables = fieldsOf(fieldsOf(body.prompt).variables);
  return [
    ...[body.tools, body.functions].flatMap(partsOfTools),
    ...formats.flatMap(partsOfFormat),
    ...['system', 'instructions'].flatMap((name) => reader.content(body, name, promptOf('system'))),
    ...Object.keys(variables).flatMap((name) => reader.content(variables, name, user)),
    ...['prompt', 'messages', 'input', 'items', 'prediction'].flatMap((name) =>
      reader.content(body, name, user),
    ),
  ];
}

/** Returns the parts of the fields that a provider has added to a message, such as its reasoning. */
export const partsOfWireMessage = (message: unknown, about: About): readonly Part[] =>
  new Reader().nested(message, about);

/** Returns the parts of a whole answer, or of a field of a stream's event that has whole texts. */
export function partsOfWireAnswer(
  body: Fields,
  names: readonly string[] = ['content', 'output', 'output_text'],
): readonly Part[] {
  const reader = new Reader();
  const about = { on: 'answer' } as const;
  return [
    ...listOf(body.choices).flatMap((choice) => reader.content(choice, 'message', about)),
    ...names.flatMap((name) => reader.content(body, name, about)),
  ];
}
