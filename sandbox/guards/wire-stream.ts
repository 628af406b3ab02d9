/**
 * Takes the server-sent events of a model through its guards, and writes the events that the code may read. Text goes on
 * sentence by sentence. From the first tool call on, events wait for the end, because a guard needs all its arguments.
 */
import { createParser, type EventSourceMessage } from 'eventsource-parser';
import { type Failure, parseVerbatim, success } from '../../contracts/index.ts';
import type { Screening } from './screening.ts';
import type { Part, Subject } from './subjects.ts';
import { Pump, TextGate } from './text-gate.ts';
import { contentOfEvent, type Delta, type EventContent, type TextDelta } from './wire-deltas.ts';
import { type Fields, fieldsOf } from './wire-parts.ts';

interface Received {
  readonly name: string | undefined;
  /** The parsed event, or the text of one that is not JSON, such as `[DONE]`. */
  readonly data: Fields | string;
}

interface OpenText {
  readonly gate: TextGate;
  eventWith: (text: string) => Received;
}

interface OpenCall {
  readonly tool: string | undefined;
  readonly deltas: Delta[];
}

export class WireStream {
  /** All that has passed, including what is held. */
  body = '';
  readonly #screening: Screening;
  readonly #onText: (text: string) => void;
  readonly #onRefused: () => void;
  readonly #pump = new Pump(() => this.#advance());
  readonly #decoder = new TextDecoder();
  readonly #parser = createParser({ onEvent: (event) => this.#receive(event) });
  readonly #received: Received[] = [];
  readonly #texts = new Map<string, OpenText>();
  readonly #calls: OpenCall[] = [];
  readonly #callOfChannel = new Map<string, OpenCall>();
  /** What the guards have made of each complete text. */
  readonly #guarded = new Map<string, string>();
  /** The events that follow the start of a tool call, and the whole texts in them. */
  #delayed: { readonly events: Received[]; readonly wholes: Part[] } | undefined;

  constructor(screening: Screening, onText: (text: string) => void, onRefused: () => void) {
    this.#screening = screening;
    this.#onText = onText;
    this.#onRefused = onRefused;
  }

  take(chunk: Uint8Array): void {
    this.#parser.feed(this.#decoder.decode(chunk, { stream: true }));
    void this.#pump.request().then((refused) => refused && this.#onRefused());
  }

  /** Returns why the guards have stopped the stream, once they have seen what has arrived. */
  settle(): Promise<Failure | undefined> {
    return this.#pump.request();
  }

  /** Completes `body` after the last chunk. */
  async end(): Promise<Failure | undefined> {
    this.#parser.feed('\n\n');
    const refused =
      (await this.settle()) ??
      (await this.#endTexts()) ??
      (await this.#screenCalls()) ??
      (await this.#screenWholes(this.#delayed?.wholes ?? []));
    if (refused) return refused;
    const { events = [] } = this.#delayed ?? {};
    this.#delayed = undefined;
    for (const event of events) this.#write(event);
    return undefined;
  }

  #receive({ event: name, data }: EventSourceMessage): void {
    // Some servers omit the blank line between events.
    const lines = data.split('\n');
    const parsed = [parseEvent(data)];
    const all = typeof parsed[0] === 'string' ? lines.map(parseEvent) : parsed;
    for (const each of all) if (each !== '') this.#received.push({ name, data: each });
  }

  async #advance(): Promise<Failure | undefined> {
    for (const event of this.#received.splice(0)) {
      const refused = await this.#accept(event);
      if (refused) return refused;
    }
    for (const { gate } of this.#texts.values()) {
      const refused = await gate.release();
      if (refused) return refused;
    }
    return undefined;
  }

  async #accept(event: Received): Promise<Failure | undefined> {
    const content = contentOfEvent(fieldsOf(event.data));
    for (const delta of content.texts) {
      // A reader expects a model's reasoning to be complete when its answer begins.
      const isNext = content.texts.length === 1 && !this.#texts.has(delta.channel);
      const refused = isNext && delta.channel.startsWith('0 ') && (await this.#endTexts());
      if (refused) return refused;
      this.#addText(event, delta);
    }
    const hasCalls = content.calls.length + content.tools.length > 0;
    const refused = (content.endsTexts || hasCalls) && (await this.#endTexts());
    if (refused) return refused;
    if (hasCalls && this.#screening.inspects('call')) this.#addCalls(content);
    const { tool } = this.#callOfChannel.get(content.channel ?? '') ?? {};
    const wholes = content.wholes.map(({ subject, replace }) => ({
      subject: subject.on === 'call' && tool ? { tool, ...subject } : subject,
      replace,
    }));
    this.#delayed?.wholes.push(...wholes);
    const stopped = this.#delayed ? undefined : await this.#screenWholes(wholes);
    if (!stopped && content.hasMore) this.#write(event);
    return stopped;
  }

  /** Takes the text out of its event. The gate writes it into events of its own. */
  #addText({ name }: Received, { channel, holder, field, eventWith }: TextDelta): void {
    const eventOf = (text: string): Received => ({ name, data: eventWith(text) });
    const open: OpenText = this.#texts.getOrInsertComputed(channel, () => ({
      gate: new TextGate(this.#screening, (text) => text && this.#write(open.eventWith(text))),
      eventWith: eventOf,
    }));
    open.gate.add(String(holder[field]));
    holder[field] = '';
  }

  async #endTexts(): Promise<Failure | undefined> {
    for (const [channel, { gate }] of this.#texts) {
      const refused = await gate.end();
      if (refused) return refused;
      this.#guarded.set(keyOf({ text: gate.original }), gate.guarded);
      this.#texts.delete(channel);
    }
    return undefined;
  }

  #addCalls({ tools, calls }: EventContent): void {
    this.#delayed ??= { events: [], wholes: [] };
    const begin = (channel: string, tool?: string): OpenCall => {
      const call = { tool, deltas: [] };
      this.#calls.push(call);
      this.#callOfChannel.set(channel, call);
      return call;
    };
    for (const [channel, tool] of tools) {
      const open = this.#callOfChannel.get(channel);
      // Some providers repeat the name in each delta of a call, and others reuse the index for the next call.
      if (!open || isComplete(open)) begin(channel, tool);
    }
    for (const delta of calls)
      (this.#callOfChannel.get(delta.channel) ?? begin(delta.channel)).deltas.push(delta);
  }

  async #screenCalls(): Promise<Failure | undefined> {
    for (const call of this.#calls) {
      const { tool, deltas } = call;
      const isWhole = this.#delayed?.wholes.some(({ subject }) => subject.tool === tool);
      if (deltas.length === 0 && isWhole) continue;
      const subject = {
        on: 'call',
        text: argumentsOf(call) || '{}',
        ...(tool && { tool }),
      } as const;
      const replace = (text: string): void => {
        for (const [at, { holder, field }] of deltas.entries())
          holder[field] = at === 0 ? text : '';
      };
      const refused = await this.#screenWholes([{ subject, replace }]);
      if (refused) return refused;
    }
    return undefined;
  }

  async #screenWholes(wholes: readonly Part[]): Promise<Failure | undefined> {
    for (const { subject, replace } of wholes) {
      const key = keyOf(subject);
      const known = this.#guarded.get(key);
      const text =
        known === undefined ? await this.#screening.screenAnswer(subject) : success(known);
      if (!text.ok) return text;
      this.#guarded.set(key, text.value);
      if (text.value !== subject.text) replace(text.value);
    }
    return undefined;
  }

  #write(event: Received): void {
    if (this.#delayed) return void this.#delayed.events.push(event);
    const { name, data } = event;
    const json = typeof data === 'string' ? data : JSON.stringify(data);
    const text = `${name ? `event: ${name}\n` : ''}data: ${json}\n\n`;
    this.body += text;
    if (!this.#screening.isHolding) this.#onText(text);
  }
}

const keyOf = ({ tool = '', text }: Pick<Subject, 'tool' | 'text'>): string => `${tool} ${text}`;

function parseEvent(data: string): Fields | string {
  try {
    return fieldsOf(parseVerbatim(data));
  } catch {
    return data.trim();
  }
}

const argumentsOf = ({ deltas }: OpenCall): string =>
  deltas
    .map(
      ({ holder, field }) =>
        (typeof holder[field] === 'object'
          ? JSON.stringify(holder[field] ?? undefined)
          : holder[field]) ?? '',
    )
    .join('');

const isComplete = (call: OpenCall): boolean => typeof parseEvent(argumentsOf(call)) !== 'string';
