/**
 * Turns any audit event into one that the journal accepts. Audit records quote untrusted input, and a failed audit write denies
 * every tenant, so no content may be refused. Each change is visible in place and listed in the record's `altered` field.
 */
import {
  escapeLoneSurrogates,
  type JournalEvent,
  type Json,
  LIMITS,
} from '../../contracts/index.ts';

interface Bounds {
  /** UTF-16 code units of one string or key. */
  readonly text: number;
  /** Items of one array or object. */
  readonly members: number;
  readonly depth: number;
}

/** Tried in order. Bounds apply to each value separately, so a huge field never pushes out the fields that say who did what. */
const BOUNDS: readonly Bounds[] = [
  { text: LIMITS.journalEventBytes, members: LIMITS.journalEventBytes, depth: 100 },
  { text: 4_000, members: 100, depth: 10 },
  { text: 200, members: 20, depth: 4 },
];
/** At most 17 × 17 values with short keys, which always fit. */
const LAST_BOUNDS: Bounds = { text: 50, members: 16, depth: 2 };

/** The journal takes 200 characters, and escaping makes one code unit six. */
const TYPE_LENGTH_MAX = 200;
const ESCAPED_TYPE_LENGTH_MAX = 30;
const CHANGES_LISTED_MAX = 20;
const POINTER_LENGTH_MAX = 200;
const ALTERED = 'altered';

/** An event that the journal accepts and that nests at most 100 levels keeps its content. Never throws. */
export function storableAuditEvent(event: {
  readonly type: string;
  readonly body: unknown;
}): JournalEvent {
  for (const bounds of BOUNDS) {
    const copied = new EventCopy(bounds).of(event);
    if (bytesOf(copied) <= LIMITS.journalEventBytes && !copied.isPartial) return copied.event;
  }
  return new EventCopy(LAST_BOUNDS).of(event).event;
}

interface Copied {
  readonly event: JournalEvent;
  /** The walk was abandoned because the result could not fit. */
  readonly isPartial: boolean;
}

const bytesOf = ({ event }: Copied): number =>
  Buffer.byteLength(JSON.stringify(event.type)) + Buffer.byteLength(JSON.stringify(event.body));

class EventCopy {
  readonly #bounds: Bounds;
  readonly #changes: string[] = [];
  readonly #ancestors = new Set<object>();
  #changeCount = 0;
  /** A lower bound of the size so far. It ends the walk of a value that is huge or shares its parts many times. */
  #size = 0;

  constructor(bounds: Bounds) {
    this.#bounds = bounds;
  }

  of({ type, body }: { readonly type: string; readonly body: unknown }): Copied {
    const event = { type: this.#type(type), body: this.#value(body, '') };
    const isPartial = this.#isFull;
    if (this.#changeCount === 0) return { event, isPartial };
    const unlisted = this.#changeCount - this.#changes.length;
    const changes = unlisted > 0 ? [...this.#changes, `… ${unlisted} more`] : this.#changes;
    const fields =
      isRecord(event.body) && !Object.hasOwn(event.body, ALTERED)
        ? event.body
        : { value: event.body };
    return { event: { type: event.type, body: { ...fields, [ALTERED]: changes } }, isPartial };
  }

  get #isFull(): boolean {
    return this.#size > LIMITS.journalEventBytes;
  }

  #type(type: string): string {
    if (type.length > 0 && type.length <= TYPE_LENGTH_MAX && type.isWellFormed()) return type;
    this.#note('type', 'empty, too long or ill-formed');
    return cut(type, ESCAPED_TYPE_LENGTH_MAX) || '[empty]';
  }

  #value(value: unknown, pointer: string): Json {
    this.#size++;
    if (typeof value === 'string') return this.#text(value, pointer);
    if (value === null || typeof value === 'boolean') return value;
    if (typeof value === 'number' && Number.isFinite(value)) return value;
    if (typeof value !== 'object') {
      const isNumeric = typeof value === 'number' || typeof value === 'bigint';
      return this.#replace(pointer, isNumeric ? `${typeof value} ${value}` : typeof value);
    }
    if (this.#ancestors.has(value)) return this.#replace(pointer, 'cycle');
    if (this.#ancestors.size >= this.#bounds.depth)
      return this.#replace(pointer, 'nested too deeply');
    this.#ancestors.add(value);
    try {
      return Array.isArray(value) ? this.#array(value, pointer) : this.#object(value, pointer);
    } catch {
      return this.#replace(pointer, 'unreadable');
    } finally {
      this.#ancestors.delete(value);
    }
  }

  #text(text: string, pointer: string): string {
    const { text: lengthMax } = this.#bounds;
    this.#size += Math.min(text.length, lengthMax);
    if (text.length > lengthMax) this.#note(pointer, `cut from ${text.length} characters`);
    else if (!text.isWellFormed()) this.#note(pointer, 'lone surrogate escaped');
    return cut(text, lengthMax);
  }

  #array(items: readonly unknown[], pointer: string): Json {
    const copy: Json[] = [];
    const count = Math.min(items.length, this.#bounds.members);
    for (let at = 0; at < count && !this.#isFull; at++)
      copy.push(this.#value(items[at], `${pointer}/${at}`));
    if (items.length > count)
      copy.push(this.#replace(pointer, `${items.length - count} more items`));
    return copy;
  }

  #object(object: object, pointer: string): Json {
    const prototype = Object.getPrototypeOf(object);
    if (prototype !== null && Object.getPrototypeOf(prototype) !== null)
      return this.#replace(pointer, `instance of ${object.constructor.name}`);
    const entries = Object.entries(object).filter(([, value]) => value !== undefined);
    const kept = entries.slice(0, this.#bounds.members);
    const taken = new Set(kept.map(([key]) => key));
    // An escaped or shortened key must not overwrite another one.
    const unused = (wanted: string): string => {
      const key = taken.has(wanted) ? unused(`${wanted} (${taken.size})`) : wanted;
      taken.add(key);
      return key;
    };
    const copy: [string, Json][] = [];
    for (const [key, value] of kept) {
      if (this.#isFull) break;
      const place = `${pointer}/${key.slice(0, POINTER_LENGTH_MAX)}`;
      const written = this.#text(key, `key ${place}`);
      copy.push([written === key ? key : unused(written), this.#value(value, place)]);
    }
    const omitted = entries.length - kept.length;
    if (omitted > 0) copy.push([unused('…'), this.#replace(pointer, `${omitted} more fields`)]);
    // Unlike assignment, this keeps `__proto__` as an ordinary key.
    return Object.fromEntries(copy);
  }

  #replace(pointer: string, what: string): string {
    const description = cut(what, this.#bounds.text);
    this.#note(pointer, description);
    return `[${description}]`;
  }

  #note(pointer: string, change: string): void {
    if (++this.#changeCount > CHANGES_LISTED_MAX) return;
    this.#changes.push(`${cut(pointer, POINTER_LENGTH_MAX) || '/'}: ${change}`);
  }
}

const cut = (text: string, lengthMax: number): string =>
  escapeLoneSurrogates(text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text);

const isRecord = (value: Json): value is { readonly [key: string]: Json } =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
