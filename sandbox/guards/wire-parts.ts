/**
 * Finds the texts in the JSON of the providers' APIs: OpenAI's chat completions and responses, and Anthropic's messages.
 * Their shapes do not collide, so one reader serves all three.
 */
import { parseVerbatim } from '../../contracts/index.ts';
import type { Part, Subject } from './subjects.ts';

export type Fields = Record<string, unknown>;
type About = Omit<Subject, 'text'>;

export const fieldsOf = (value: unknown): Fields =>
  typeof value === 'object' && value !== null ? (value as Fields) : {};
export const listOf = (value: unknown): readonly Fields[] =>
  Array.isArray(value) ? value.map(fieldsOf) : [];

/** The fields of a message, a content block or a delta that hold text, and those that hold further blocks. */
export const TEXT_FIELDS = [
  'content',
  'text',
  'refusal',
  'reasoning_content',
  'reasoning',
  'thinking',
  'summary',
];
const BLOCK_FIELDS = ['content', 'summary', 'source', 'reasoning_details'];
const CALL_TYPES: readonly unknown[] = ['tool_use', 'function_call'];
const RESULT_TYPES: readonly unknown[] = [
  'tool_result',
  'function_call_output',
  'custom_tool_call_output',
];

/** Returns the parts of a field that holds a text or blocks. */
function partsOfField(holder: Fields, name: string, about: About): readonly Part[] {
  const value = holder[name];
  if (typeof value !== 'string') return [];
  const replace = (text: string): void => {
    holder[name] = text;
  };
  return [{ subject: { ...about, text: value }, replace }];
}

/** Reads a request or an answer. It remembers the tool of each call, because a result names only the call. */
class Reader {
  readonly #tools = new Map<unknown, string>();

  /** `holder[name]` is a text, a block or a list of blocks. */
  content(holder: Fields, name: string, about: About): readonly Part[] {
    return [...partsOfField(holder, name, about), ...this.#nested(holder[name], about)];
  }

  #nested(value: unknown, about: About): readonly Part[] {
    if (typeof value !== 'object' || value === null) return [];
    const blocks = Array.isArray(value) ? listOf(value) : [value as Fields];
    return blocks.flatMap((block) => this.#block(block, about));
  }

  #block(block: Fields, outer: About): readonly Part[] {
    const { type, role } = block;
    if (CALL_TYPES.includes(type)) return this.#call(block, block.call_id ?? block.id, outer);
    if (RESULT_TYPES.includes(type) || role === 'tool' || role === 'function') {
      const tool = this.#tools.get(block.tool_call_id ?? block.tool_use_id ?? block.call_id);
      const about = { on: 'result', ...(tool && { tool }) } as const;
      return ['content', 'output'].flatMap((name) => this.content(block, name, about));
    }
    const about = outer.on === 'prompt' && role !== undefined ? promptOf(role) : outer;
    const calls = [...listOf(block.tool_calls), { function: block.function_call }];
    return [
      ...[...TEXT_FIELDS, ...(type === 'text' ? ['data'] : [])].flatMap((name) =>
        partsOfField(block, name, about),
      ),
      ...BLOCK_FIELDS.flatMap((name) => this.#nested(block[name], about)),
      ...calls.flatMap((call) => this.#call(fieldsOf(call.function), fieldsOf(call).id, about)),
    ];
  }

  #call(call: Fields, id: unknown, { on }: About): readonly Part[] {
    if (typeof call.name !== 'string') return [];
    const tool = call.name;
    const about: About =
      on === 'answer' ? { on: 'call', tool } : { ...promptOf('assistant'), tool };
    this.#tools.set(id, tool);
    const name = 'input' in call ? 'input' : 'arguments';
    if (typeof call[name] !== 'object') return partsOfField(call, name, about);
    const replace = (text: string): void => {
      call[name] = parseVerbatim(text);
    };
    return [{ subject: { ...about, text: JSON.stringify(call[name]) }, replace }];
  }
}

function promptOf(role: unknown): About {
  if (role === 'system' || role === 'developer') return { on: 'prompt', role: 'system' };
  return { on: 'prompt', role: role === 'assistant' ? role : 'user' };
}

export function partsOfWireRequest(body: Fields): readonly Part[] {
  const reader = new Reader();
  const described = listOf(body.tools).flatMap((each) => {
    const tool = 'function' in each ? fieldsOf(each.function) : each;
    return partsOfField(tool, 'description', {
      on: 'prompt',
      role: 'tool',
      tool: String(tool.name),
    });
  });
  return [
    ...described,
    ...['system', 'instructions'].flatMap((name) => reader.content(body, name, promptOf('system'))),
    ...['messages', 'input'].flatMap((name) => reader.content(body, name, promptOf('user'))),
  ];
}

/** Returns the parts of a whole answer, or of a field of a stream's event that has whole texts. */
export function partsOfWireAnswer(
  body: Fields,
  names = ['content', 'output', 'output_text'],
): readonly Part[] {
  const reader = new Reader();
  const about = { on: 'answer' } as const;
  return [
    ...listOf(body.choices).flatMap((choice) => reader.content(choice, 'message', about)),
    ...names.flatMap((name) => reader.content(body, name, about)),
  ];
}
