/**
 * Extracts from an error message the part that tells its cause. The message of a thrown error also has
 * its properties as JSON, and an SDK puts the request there, whose words would suggest any cause.
 */

/** A failed turn's log line keeps no more, and the limit bounds the time that matching takes. */
const LENGTH_MAX = 1_000;
const PLACE = /^(?:step \S+: )?(?:(?:\S+ ){1,3}?(?:threw|failed while handling \S+) )?/;
const POSITION = / \((?:called at )?\S+:\d+:\d+\)/g;
const URL = /\bhttps?:\/\/[^\s"]+/g;
const HEADERS = /"\w*[hH]eaders":\{[^{}]*\}?/g;
/** Long JSON is cut off, so the end of a member cannot be found. The rest of the error's properties go with it. */
const REQUEST =
  /"(?:request\w*(?<!ID|Id|_id)|config|options|input|\w+Input|args|params|parameters|prompt|messages|query|sql|text|value|payload)":.*?(?=; caused by |$)/gs;
const JSON_OBJECT = /\{["…].*?(?=; caused by |$)/gs;
const JSON_MESSAGE = /"message":"((?:[^"\\]|\\.)*)/;
/** Skein's own words before a service's answer. */
const SERVICE = /^model \S+ (?:failed|rejected the call)/;

/** Returns the message without the code that threw, its URLs, and the request that has failed. */
export const quotedText = (message: string): string =>
  message
    .slice(0, LENGTH_MAX)
    .replace(PLACE, '')
    .replace(POSITION, '')
    .replace(URL, '…')
    .replace(HEADERS, '')
    .replace(REQUEST, '');

/** Returns only the sentences of a quoted text, because the keys and codes of JSON would count as terms. */
export const sentencesOf = (text: string): string =>
  text.replace(SERVICE, '').replace(JSON_OBJECT, (json) => JSON_MESSAGE.exec(json)?.[1] ?? '');
