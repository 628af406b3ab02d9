/**
 * Takes the server-sent events of a model through its guards, and writes the events that the code may read. Text goes on
 * sentence by sentence. From the first tool call on, events wait for the end, because a guard needs all its arguments.
 */
import { createParser, type EventSourceMessage } from 'eventsource-parser';
import { type Failure, parseVerbatim, success } from '../../contracts/index.ts';
import { type Fields, fieldsOf } from './fields.ts';
import type { Screening } from './screening.ts';
import { voidSignature } from './signed-reasoning.ts';
import type { Part, Subject } from './subjects.ts';
import { Pump, TextGate } from './text-gate.ts';
import { WireCalls } from './wire-calls.ts';
import { ALL_CHANNELS, contentOfEvent, type TextDelta } from './wire-deltas.ts';

interface Received {
  readonly name: string | undefined;
  /** The parsed event, or the text of one that is not JSON, such as `[DONE]`. */
  readonly data: Fields | string;
}

interface OpenText {
  readonly gate: TextGate;
  eventWith: (text: string) => Received;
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
  /** The channels of the complete texts that the guards have changed. */
  readonly #rewritten = new Set<string>();
  readonly #calls = new WireCalls();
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
    const stopped = (await this.settle()) ?? (await this.#endTexts([ALL_CHANNELS]));
    const { events = [], wholes = [] } = this.#delayed ?? {};
    const refused =
      stopped ?? (await this.#screenWholes([...this.#calls.parts(wholes), ...wholes]));
    if (refused) return refused;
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
    const content = contentOfEvent(event.data);
    for (const delta of content.texts) this.#addText(event, delta);
    const refused = await this.#endTexts(content.ends);
    if (refused) return refused;
    for (const { channel, holder } of content.signatures)
      if (this.#rewritten.values().some((each) => each.startsWith(channel))) voidSignature(holder);
    for (const delta of this.#screening.inspects('call') ? content.calls : []) {
      this.#delayed ??= { events: [], wholes: [] };
      this.#calls.add(delta);
    }
    const tool = this.#calls.toolOf(content.channel);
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

  async #endTexts(starts: readonly string[]): Promise<Failure | undefined> {
    for (const start of starts)
      for (const [channel, { gate }] of this.#texts) {
        if (!channel.startsWith(start)) continue;
        const refused = await gate.end();
        if (refused) return refused;
        this.#guarded.set(keyOf({ text: gate.original }), gate.guarded);
        if (gate.guarded !== gate.original) this.#rewritten.add(channel);
        this.#texts.delete(channel);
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
