/** Finds the increments of text and of tool arguments in the stream events of the providers' APIs. */
import { type Fields, fieldsOf, hasText, listOf } from './fields.ts';
import type { Part } from './subjects.ts';
import { BLOCK_FIELDS, partsOfWireAnswer, SOURCE_BLOCKS, TEXT_FIELDS } from './wire-parts.ts';

/** An increment of one text or of one call's arguments, which is in `holder[field]`. */
export interface Delta {
  /** Identifies the text or the call. The channel of a text begins with that of its choice, item or block. */
  readonly channel: string;
  readonly holder: Fields;
  readonly field: string;
}

export interface TextDelta extends Delta {
  /** Returns an event that adds only this text to the same channel. */
  readonly eventWith: (text: string) => Fields;
}

export interface CallDelta extends Delta {
  /** It is set in the first increment of a call, and by some providers in each. */
  readonly tool?: string;
}

export interface EventContent {
  readonly texts: readonly TextDelta[];
  readonly calls: readonly CallDelta[];
  /** Whole texts. OpenAI's responses repeat each text once it is complete. */
  readonly wholes: readonly Part[];
  /** The call to which whole arguments belong, if they do not name their tool. */
  readonly channel?: string;
  /**
   * No more is added to the texts whose channels begin with one of these. Any other text stays open, because a guard would
   * otherwise get half of a sentence.
   */
  readonly ends: readonly string[];
  /** The blocks that carry a signature of the texts whose channels begin with `channel`. */
  readonly signatures: readonly Pick<Delta, 'channel' | 'holder'>[];
  /** The event says more than its `texts`. */
  readonly hasMore: boolean;
}

/** The start of every channel. */
export const ALL_CHANNELS = '';
const NOTHING: EventContent = {
  texts: [],
  calls: [],
  wholes: [],
  ends: [],
  signatures: [],
  hasMore: true,
};
const REASONING = /reasoning|thinking|summary/;

const hasContent = ({ subject }: Part): boolean => subject.text !== '';
const toolOf = ({ name }: Fields): Pick<CallDelta, 'tool'> =>
  typeof name === 'string' && name !== '' ? { tool: name } : {};

/** `event` is a text if it is not JSON. */
export function contentOfEvent(event: Fields | string): EventContent {
  if (typeof event === 'string')
    return { ...NOTHING, ends: event === '[DONE]' ? [ALL_CHANNELS] : [] };
  if ('choices' in event) return ofChatChunk(event);
  return String(event.type).startsWith('response.')
    ? ofResponseEvent(event)
    : ofMessageEvent(event);
}

/** Some providers send blocks in place of a text, or beside it. `wrap` returns an event with these fields in the place of `holder`. */
function textsIn(
  holder: Fields,
  path: string,
  wrap: (fields: Fields) => Fields,
): readonly TextDelta[] {
  const own = TEXT_FIELDS.filter((field) => hasText(holder, field)).map(
    (field): TextDelta => ({
      channel: `${path}${field}`,
      holder,
      field,
      eventWith: (text) => wrap({ [field]: text }),
    }),
  );
  const nested = BLOCK_FIELDS.flatMap((name) =>
    listOf(holder[name]).flatMap((block) => {
      const { type, index, id, format } = block;
      return textsIn(block, `${path}${name} ${type} ${index} `, (fields) =>
        wrap({ [name]: [{ type, index, id, format, ...fields }] }),
      );
    }),
  );
  return [...own, ...nested];
}

function ofChatChunk(chunk: Fields): EventContent {
  const choices = listOf(chunk.choices).map((choice) => ofChoice(choice, chunk));
  return {
    texts: choices.flatMap(({ texts }) => texts),
    calls: choices.flatMap(({ calls }) => calls),
    wholes: [...partsOfWireAnswer(chunk, []), ...choices.flatMap(({ wholes }) => wholes)],
    ends: choices.flatMap(({ ends }) => ends),
    signatures: choices.flatMap(({ signatures }) => signatures),
    hasMore: choices.length === 0 || choices.some(({ hasMore }) => hasMore) || Boolean(chunk.usage),
  };
}

function ofChoice(
  { index = 0, delta, finish_reason: finish }: Fields,
  chunk: Fields,
): EventContent {
  const holder = fieldsOf(delta);
  const [choice, reasoning] = [`${index} `, `${index} reasoning `];
  const role = holder.role !== undefined && { role: holder.role };
  const texts = textsIn(holder, '', (fields) => ({
    ...chunk,
    usage: undefined,
    choices: [{ index, delta: { ...role, ...fields }, finish_reason: null }],
  })).map((text) => ({
    ...text,
    channel: `${REASONING.test(text.channel) ? reasoning : choice}${text.channel}`,
  }));
  const single: readonly Fields[] = holder.function_call
    ? [{ function: holder.function_call }]
    : [];
  const calls = [...listOf(holder.tool_calls), ...single].map(
    (call): CallDelta => ({
      // Some providers give all calls the index 0, or none, and tell them apart by ID.
      channel: `${index} ${call.index ?? call.id ?? ''}`,
      holder: fieldsOf(call.function),
      field: 'arguments',
      ...toolOf(fieldsOf(call.function)),
    }),
  );
  const signatures = BLOCK_FIELDS.flatMap((name) => listOf(holder[name]))
    .filter((block) => hasText(block, 'signature'))
    .map((block) => ({ channel: reasoning, holder: block }));
  // A reader expects a model's reasoning to be complete when its answer begins.
  const endsReasoning =
    signatures.length > 0 || texts.some(({ channel }) => !channel.startsWith(reasoning));
  const hasOthers = Object.values(holder).some(
    (value) => typeof value === 'object' && value !== null,
  );
  return {
    texts,
    calls,
    wholes: partsOfWireAnswer(holder, SOURCE_BLOCKS).filter(hasContent),
    ends: [...(endsReasoning ? [reasoning] : []), ...(finish || calls.length > 0 ? [choice] : [])],
    signatures,
    hasMore: Boolean(finish) || hasOthers || texts.length === 0,
  };
}

function ofMessageEvent(event: Fields): EventContent {
  const { type, index, delta } = event;
  const channel = `${index} `;
  const holder = fieldsOf(delta);
  if (type === 'content_block_start') return ofBlockStart(event, channel);
  if (type === 'content_block_stop') return { ...NOTHING, ends: [channel] };
  if (type === 'message_delta' || type === 'message_stop')
    return { ...NOTHING, ends: [ALL_CHANNELS] };
  if (type !== 'content_block_delta') return NOTHING;
  if ('partial_json' in holder)
    return { ...NOTHING, calls: [{ channel, holder, field: 'partial_json' }] };
  if (holder.type === 'signature_delta')
    return { ...NOTHING, ends: [channel], signatures: [{ channel, holder }] };
  const field = TEXT_FIELDS.find((each) => hasText(holder, each));
  if (!field) return { ...NOTHING, wholes: partsOfWireAnswer(holder, SOURCE_BLOCKS) };
  const eventWith = (text: string): Fields => ({ ...event, delta: { ...holder, [field]: text } });
  return { ...NOTHING, texts: [{ channel, holder, field, eventWith }], hasMore: false };
}

function ofBlockStart(event: Fields, channel: string): EventContent {
  const block = fieldsOf(event.content_block);
  const { tool } = toolOf(block);
  if (tool !== undefined)
    return { ...NOTHING, calls: [{ channel, holder: block, field: 'input', tool }] };
  return { ...NOTHING, wholes: partsOfWireAnswer(event, ['content_block']).filter(hasContent) };
}

function ofResponseEvent(event: Fields): EventContent {
  const type = String(event.type);
  const item = fieldsOf(event.item);
  // Some proxies give an item a new ID in each event.
  const channel = `${event.output_index ?? event.item_id ?? item.id} `;
  if (type === 'response.function_call_arguments.delta')
    return { ...NOTHING, calls: [{ channel, holder: event, field: 'delta' }] };
  if (type === 'response.output_item.added' && hasText(item, 'name'))
    return { ...NOTHING, calls: [{ channel, holder: item, field: 'arguments', ...toolOf(item) }] };
  if (/(text|refusal|reasoning)\.delta$/.test(type) && hasText(event, 'delta')) {
    const eventWith = (text: string): Fields => ({
      ...event,
      delta: text,
      logprobs: event.logprobs && [],
    });
    const ofText = `${channel}${type} ${event.content_index ?? event.summary_index}`;
    return {
      ...NOTHING,
      texts: [{ channel: ofText, holder: event, field: 'delta', eventWith }],
      hasMore: false,
    };
  }
  const wholes = [
    ...partsOfWireAnswer(event, ['item', 'part', 'text', 'refusal', 'annotation']),
    ...partsOfWireAnswer(fieldsOf(event.response)),
    ...partsOfWireAnswer(event, ['arguments']).map(({ subject: { text }, replace }) => ({
      subject: { on: 'call', text } as const,
      replace,
    })),
  ];
  const endsAll = /^response\.(done|completed|incomplete|failed)$/.test(type);
  return {
    ...NOTHING,
    wholes: wholes.filter((part) => hasContent(part) || part.subject.on === 'call'),
    channel,
    ends: endsAll || type.endsWith('.done') ? [endsAll ? ALL_CHANNELS : channel] : [],
  };
}
