/**
 * The form of a run's data in its partition. Each item holds the events of one append and the values
 * that they refer to, or the spans of the run's trace. Large values are separate objects.
 */
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import type { Partition } from '../../cluster/index.ts';
import {
  type JournalEvent,
  type Json,
  type Ports,
  type Result,
  sleep,
  success,
} from '../../contracts/index.ts';
import { timeOf } from './catalog-row.ts';

interface Item {
  /** The number of events before these, and the time at which they were written. */
  readonly after?: number;
  readonly atMs?: number;
  readonly events?: readonly (readonly [type: string, body: Json])[];
  /** The JSON texts of values, and the names of the objects that hold larger ones, by hash. */
  readonly values?: Readonly<Record<string, string>>;
  readonly objects?: Readonly<Record<string, string>>;
  /** Events of the run's trace stream. */
  readonly spans?: readonly JournalEvent[];
  /** The name of the object that holds an item which is too large for the log. */
  readonly spilled?: string;
}

/** An item, and the objects that must be deleted with its run. */
export interface EncodedItem {
  readonly item: string;
  readonly objects: readonly string[];
}

/** One append to a run's history. */
export interface Append {
  readonly after: number;
  readonly atMs: number;
  /** The type and the body of each event, as JSON. */
  readonly events: readonly { readonly typeText: string; readonly bodyText: string }[];
  /** The JSON texts of the values that the partition does not have yet, by hash. */
  readonly values: ReadonlyMap<string, string>;
}

/** A run as its partition has it. */
export interface StoredHistory {
  /** The events up to the first gap, if the cluster has lost some. Each has its time in its body. */
  readonly events: readonly JournalEvent[];
  /** Returns the JSON text of a value, or undefined if the run does not have it. */
  readonly value: (hash: string) => Promise<Result<string | undefined>>;
  readonly spans: readonly JournalEvent[];
}

/** A value with longer JSON is a separate object. */
const INLINE_LENGTH = 32 * 1024;
const RETRY_MS = 250;

/** Encodes the items of one run. */
export class HistoryItems {
  readonly #partition: Partition;
  readonly #run: string;
  readonly #ports: Ports;

  constructor(partition: Partition, run: string, ports: Ports) {
    this.#partition = partition;
    this.#run = run;
    this.#ports = ports;
  }

  /** Uploads the large values of an append, and returns its item. Fails with PARTITION_MOVED. */
  async ofAppend({ after, atMs, events, values }: Append): Promise<Result<EncodedItem>> {
    const inline: Record<string, string> = {};
    const objects: Record<string, string> = {};
    for (const [hash, text] of values) {
      const name = text.length > INLINE_LENGTH ? await this.#upload(text) : undefined;
      if (name?.ok === false) return name;
      if (name) objects[hash] = name.value;
      else inline[hash] = text;
    }
    const head = JSON.stringify(
      values.size > 0 ? { after, atMs, values: inline, objects } : { after, atMs },
    );
    const list = events.map(({ typeText, bodyText }) => `[${typeText},${bodyText}]`).join(',');
    return this.#fitted(`${head.slice(0, -1)},"events":[${list}]}`, Object.values(objects));
  }

  /** Returns the item for events of the run's trace. Fails with PARTITION_MOVED. */
  ofSpans(spans: readonly JournalEvent[]): Promise<Result<EncodedItem>> {
    return this.#fitted(JSON.stringify({ spans }), []);
  }

  /** Reads the run. Fails with PARTITION_MOVED or STATE_UNAVAILABLE. */
  async read(): Promise<Result<StoredHistory>> {
    const texts = await this.#partition.read(this.#run);
    if (!texts.ok) return texts;
    const events: JournalEvent[] = [];
    const spans: JournalEvent[] = [];
    const inline: Record<string, string> = {};
    const objects: Record<string, string> = {};
    for (const text of texts.value ?? []) {
      let item = JSON.parse(text) as Item;
      if (item.spilled !== undefined) {
        const whole = await this.#download(item.spilled);
        if (!whole.ok) return whole;
        item = JSON.parse(whole.value ?? '{}') as Item;
      }
      Object.assign(inline, item.values);
      Object.assign(objects, item.objects);
      spans.push(...(item.spans ?? []));
      if (item.after !== events.length) continue;
      for (const [type, body] of item.events ?? [])
        events.push({
          type,
          body: { ...(body as object), atMs: timeOf({ type, body }, item.atMs ?? 0) },
        });
    }
    const value = async (hash: string): Promise<Result<string | undefined>> => {
      const name = objects[hash];
      return name === undefined ? success(inline[hash]) : this.#download(name);
    };
    return success({ events, value, spans });
  }

  async #fitted(item: string, objects: readonly string[]): Promise<Result<EncodedItem>> {
    if (Buffer.byteLength(item) <= this.#partition.itemBytes) return success({ item, objects });
    const name = await this.#upload(item);
    return name.ok
      ? success({
          item: JSON.stringify({ spilled: name.value }),
          objects: [...objects, name.value],
        })
      : name;
  }

  /** Like a write to the log, an upload waits while the cluster is unavailable or full. */
  async #upload(text: string): Promise<Result<string>> {
    const { timers } = this.#ports;
    // Each run has its own copy, so that deleting a run needs no count of references.
    const name = this.#partition.newObjectName(this.#run);
    const bytes = zstdCompressSync(text);
    while (this.#partition.isOpen) {
      if ((await this.#partition.objects.put(name, bytes)).ok) return success(name);
      await sleep(timers, RETRY_MS);
    }
    return this.#partition.moved();
  }

  async #download(name: string): Promise<Result<string | undefined>> {
    const found = await this.#partition.objects.get(name);
    return found.ok ? success(found.value && zstdDecompressSync(found.value).toString()) : found;
  }
}
