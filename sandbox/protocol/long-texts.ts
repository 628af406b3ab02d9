/**
 * The frames of workflows carry JSON inside strings, and escaping those again takes longer than
 * parsing them. Long strings therefore follow the frame's JSON as they are, after a NUL character,
 * which JSON never contains. In the JSON, `{ "$text": LENGTH }` stands for each.
 */

/** A shorter string stays in the JSON. */
const LENGTH_MIN = 1_024;
export const TEXTS_START = '\0';

/** The JSON of a value without its long strings, and those strings. They are not joined, which would copy them. */
export interface SplitJson {
  readonly json: string;
  readonly texts: readonly string[];
}

/** The value must have no key `$text`. */
export function splitJson(value: unknown): SplitJson {
  const texts: string[] = [];
  const json = JSON.stringify(value, (_key, member: unknown) => {
    if (typeof member !== 'string' || !travelsAsItIs(member)) return member;
    texts.push(member);
    return { $text: member.length };
  });
  return { json, texts };
}

/** UTF-8 cannot express a lone surrogate. */
const travelsAsItIs = (text: string): boolean => text.length >= LENGTH_MIN && text.isWellFormed();

/** Returns the strings that make up the body of a frame, in order. */
export const framePartsOf = ({ json, texts }: SplitJson): readonly string[] =>
  texts.length === 0 ? [json] : [json, TEXTS_START, ...texts];

export const splitBytesOf = (split: SplitJson): number =>
  framePartsOf(split).reduce((sum, part) => sum + Buffer.byteLength(part), 0);

/** Returns the size of a string in a frame, without its placeholder. */
export const textBytesOf = (text: string): number =>
  Buffer.byteLength(travelsAsItIs(text) ? text : JSON.stringify(text));

/**
 * Parses a frame, with or without long strings.
 * @throws SyntaxError if it is malformed
 */
export function parseSplitJson(frame: string): unknown {
  let at = frame.indexOf(TEXTS_START) + 1;
  if (at === 0) return JSON.parse(frame);
  // A reviver would let a hostile host hold the thread ten times as long.
  const restore = (part: unknown): unknown => {
    if (typeof part !== 'object' || part === null) return part;
    if (Array.isArray(part)) return part.map(restore);
    if (!('$text' in part))
      return Object.fromEntries(Object.entries(part).map(([key, each]) => [key, restore(each)]));
    const length = Number.isSafeInteger(part.$text) ? Number(part.$text) : 0;
    if (length < LENGTH_MIN) throw new SyntaxError('a text has an invalid length');
    at += length;
    return frame.slice(at - length, at);
  };
  const value = restore(JSON.parse(frame.slice(0, at - 1)));
  if (at !== frame.length) throw new SyntaxError('the texts do not have their stated lengths');
  return value;
}
