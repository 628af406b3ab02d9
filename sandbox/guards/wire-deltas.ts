/** Finds the increments of text and of tool arguments in the stream events of the providers' APIs. */
import type { Part } from './subjects.ts';
import { type Fields, fieldsOf, listOf, partsOfWireAnswer, TEXT_FIELDS } from './wire-parts.ts';

/** An increment of one text or of one call's arguments, which is in `holder[field]`. */
export interface Delta {
  /** Identifies the text or the call. */
  readonly channel: string;
  readonly holder: Fields;
  readonly field: string;
}

export interface TextDelta extends Delta {
  /** Returns an event that adds only this text to the same channel. */
  readonly eventWith: (text: string) => Fields;
}

export interface EventContent {
  readonly texts: readonly TextDelta[];
  readonly calls: readonly Delta[];
  /** The tools of the calls that begin here, by channel. */
  readonly tools: readonly (readonly [string, string])[];
  /** Whole texts. OpenAI's responses repeat each text once it is complete. */
  readonly wholes: readonly Part[];
  /** The call to which whole arguments belong, if they do not name their tool. */
  readonly channel?: string;
  /** No more is added to the texts so far. */
  readonly endsTexts: boolean;
  /** The event says more than its `texts`. */
  readonly hasMore: boolean;
}

const NOTHING: EventContent = {
  texts: [],
  calls: [],
  tools: [],
  wholes: [],
  endsTexts: false,
  hasMore: true,
};
const hasText = (holder: Fields, field: string): boolean =>
  typeof holder[field] === 'string' && holder[field] !== '';

export function contentOfEvent(event: Fields): EventContent {
  if ('choices' in event) return ofChatChunk(event);
  return String(event.type).startsWith('response.')
    ? ofResponseEvent(event)
    : ofMessageEvent(event);
}

function ofChatChunk(chunk: Fields): EventContent {
  const choices = listOf(chunk.choices);
  const texts = choices.flatMap(({ index = 0, delta }) => {
    const holder = fieldsOf(delta);
    return TEXT_FIELDS.filter((field) => hasText(holder, field)).map((field): TextDelta => {
      const role = holder.role !== undefined && { role: holder.role };
      const eventWith = (text: string): Fields => ({
        ...chunk,
        usage: undefined,
        choices: [{ index, delta: { ...role, [field]: text }, finish_reason: null }],
      });
      return { channel: `${index} ${field}`, holder, field, eventWith };
    });
  });
  const calls = choices.flatMap(({ index = 0, delta }) => {
    const { tool_calls: listed, function_call: single } = fieldsOf(delta);
    return [...listOf(listed), ...(single ? [{ function: single } as Fields] : [])].map((call) => ({
      // Some providers give all calls the index 0, or none, and tell them apart by ID.
      channel: `${index} ${call.index ?? call.id ?? 0}`,
      holder: fieldsOf(call.function),
      field: 'arguments',
    }));
  });
  const endsTexts = choices.some((choice) => choice.finish_reason);
  const deltas = choices.map(({ delta }) => fieldsOf(delta));
  // Some providers send blocks in place of a text, or beside it.
  const blocks = deltas.flatMap((delta) =>
    partsOfWireAnswer(delta, [
      'reasoning_details',
      ...(hasText(delta, 'content') ? [] : ['content']),
    ]),
  );
  const hasOthers = deltas.some((delta) =>
    Object.values(delta).some((value) => typeof value === 'object' && value !== null),
  );
  return {
    texts,
    calls,
    tools: calls.flatMap(({ channel, holder }) =>
      hasText(holder, 'name') ? [[channel, String(holder.name)] as const] : [],
    ),
    wholes: [
      ...partsOfWireAnswer(chunk, []),
      ...blocks.filter(({ subject }) => subject.text !== ''),
    ],
    endsTexts,
    hasMore: endsTexts || hasOthers || texts.length === 0 || Boolean(chunk.usage),
  };
}

function ofMessageEvent(event: Fields): EventContent {
  const { type, index, delta, content_block: block } = event;
  const channel = String(index);
  const holder = fieldsOf(delta);
  if (type === 'content_block_start') {
    const { name } = fieldsOf(block);
    const wholes = partsOfWireAnswer(event, ['content_block']).filter(
      ({ subject }) => subject.text !== '' && subject.text !== '{}',
    );
    return { ...NOTHING, wholes, tools: typeof name === 'string' ? [[channel, name]] : [] };
  }
  if (type !== 'content_block_delta') return { ...NOTHING, endsTexts: type !== 'ping' };
  if ('partial_json' in holder)
    return { ...NOTHING, calls: [{ channel, holder, field: 'partial_json' }] };
  const field = TEXT_FIELDS.find((each) => hasText(holder, each));
  if (!field) return { ...NOTHING, endsTexts: holder.type === 'signature_delta' };
  const eventWith = (text: string): Fields => ({ ...event, delta: { ...holder, [field]: text } });
  return { ...NOTHING, texts: [{ channel, holder, field, eventWith }], hasMore: false };
}

function ofResponseEvent(event: Fields): EventContent {
  const type = String(event.type);
  const { name, id } = fieldsOf(event.item);
  const item = String(event.item_id ?? id);
  if (type === 'response.function_call_arguments.delta')
    return { ...NOTHING, calls: [{ channel: item, holder: event, field: 'delta' }] };
  if (/(text|refusal)\.delta$/.test(type) && hasText(event, 'delta')) {
    const channel = `${item} ${type} ${event.content_index ?? event.summary_index}`;
    const eventWith = (text: string): Fields => ({
      ...event,
      delta: text,
      logprobs: event.logprobs && [],
    });
    return {
      ...NOTHING,
      texts: [{ channel, holder: event, field: 'delta', eventWith }],
      hasMore: false,
    };
  }
  const wholes = [
    ...partsOfWireAnswer(event, ['item', 'part', 'text', 'refusal']),
    ...partsOfWireAnswer(fieldsOf(event.response)),
    ...partsOfWireAnswer(event, ['arguments']).map(({ subject: { text }, replace }) => ({
      subject: { on: 'call', text } as const,
      replace,
    })),
  ];
  return {
    ...NOTHING,
    tools: typeof name === 'string' && type.endsWith('.added') ? [[item, name]] : [],
    wholes: wholes.filter(({ subject }) => subject.text !== ''),
    channel: item,
    endsTexts: /\.(done|completed|incomplete|failed)$/.test(type),
  };
}
