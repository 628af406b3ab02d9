/**
 * Turns filters and payloads into index keys. The *shape* of a filter is its event's name and its paths, and its *group*
 * adds the values. An event belongs to at most one group of each shape, so finding its waits takes one lookup a shape.
 */
import { hash } from 'node:crypto';
import { type EventFilter, type Json, VALUE_TAG } from '../../../contracts/index.ts';

/** The paths of a filter, sorted. */
export type Shape = readonly string[];

/** The most characters of a value in `match`. */
export const MATCH_TEXT_MAX = 1_024;
const OUTLINE_LENGTH_MAX = 64 * 1_024;
/** The quotes, colon and comma of a field, and room for a number. */
const FIELD_LENGTH = 28;

const digestOf = (value: unknown, length: number): string =>
  hash('sha256', JSON.stringify(value), 'base64url').slice(0, length);

const isContainer = (value: Json | undefined): value is Readonly<Record<string, Json>> =>
  typeof value === 'object' && value !== null;

export const shapeOf = ({ match }: EventFilter): Shape => Object.keys(match).sort();

/** Returns the text with which all groups of a shape start. */
export const shapeKeyOf = (name: string, shape: Shape): string => digestOf([name, shape], 12);

const groupOf = (name: string, shape: Shape, values: readonly unknown[]): string =>
  shapeKeyOf(name, shape) + digestOf(values, 22);

export function groupOfFilter(filter: EventFilter): string {
  const shape = shapeOf(filter);
  const values = shape.map((path) => filter.match[path]);
  return groupOf(filter.name, shape, values);
}

/** An object that has the key `$skein` or `__proto__` travels as a list of pairs. */
function fieldOf(value: Json | undefined, field: string): Json | undefined {
  if (!isContainer(value)) return undefined;
  if (value[VALUE_TAG] === 'Object' && Array.isArray(value.value))
    return value.value.find((pair) => Array.isArray(pair) && pair[0] === field)?.[1];
  return Object.hasOwn(value, field) ? value[field] : undefined;
}

function valueAt(payload: Json | undefined, path: string): Json | undefined {
  let value = payload;
  for (const field of path.split('.')) value = fieldOf(value, field);
  return value;
}

/** Returns undefined if a path of the shape leads to no primitive value. */
export function groupOfEvent(
  name: string,
  payload: Json | undefined,
  shape: Shape,
): string | undefined {
  const values = shape.map((path) => valueAt(payload, path));
  const isComplete = values.every((value) => value !== undefined && !isContainer(value));
  return isComplete ? groupOf(name, shape, values) : undefined;
}

/** Returns the outermost fields of a payload that is too large to keep, so that a wait can at least learn of its event. */
export function outlineOf(payload: Json): Json {
  const outline: Record<string, Json> = Object.create(null);
  const queue = isContainer(payload) ? [[payload, outline] as const] : [];
  let length = 0;
  for (const [source, target] of queue)
    for (const [field, value] of Object.entries(source)) {
      const textLength = typeof value === 'string' ? value.length : 0;
      if (textLength > MATCH_TEXT_MAX) continue;
      length += field.length + textLength + FIELD_LENGTH;
      if (length > OUTLINE_LENGTH_MAX) return JSON.parse(JSON.stringify(outline));
      if (isContainer(value)) {
        const copy: Record<string, Json> = Object.create(null);
        target[field] = copy;
        queue.push([value, copy]);
      } else target[field] = value;
    }
  return JSON.parse(JSON.stringify(outline));
}
