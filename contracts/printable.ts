/** The one way in which text of others reaches a terminal or a log. */

/**
 * Text made safe to show: a log line cannot forge another, and a terminal obeys nothing in it. Control characters, line and paragraph
 * separators, invisible format characters (direction marks among them) and lone surrogates become `\uXXXX`. The two joiners that emoji
 * and scripts need are left alone.
 */
export const printable = (text: string): string => text.replace(UNPRINTABLE, escapeUnits);

/** Text that can be stored as UTF-8: a lone surrogate, such as half of an emoji that was cut, becomes `\uXXXX`. */
export const escapeLoneSurrogates = (text: string): string =>
  text.isWellFormed() ? text : text.replace(/\p{Cs}/gu, escapeUnits);

const UNPRINTABLE = /(?![\u200c\u200d])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]/gu;

const escapeUnits = (text: string): string =>
  Array.from({ length: text.length }, (_, at) => {
    return `\\u${text.charCodeAt(at).toString(16).padStart(4, '0')}`;
  }).join('');
