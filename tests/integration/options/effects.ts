/** Finds out whether an option has an effect, by observing one command or request with and without it. */

import { ControlClient } from '../../../api/control/client.ts';
import { failure } from '../../../contracts/index.ts';

/** These differ between two executions of one command. */
const GENERATED = [
  /[\w+=-]{40,}|[0-9a-f]{8,}/g,
  /\d{4}-?\d\d-?\d\d[T -]?\d\d[:-]?\d\d([:-]?\d\d)?([.-]\d+)?Z?/g,
  /\d\d:\d\d:\d\d(\.\d+)?/g,
];
export const withoutGenerated = (text: string): string =>
  GENERATED.reduce((rest, pattern) => rest.replace(pattern, '*'), text);
export const withoutNumbers = (text: string): string =>
  withoutGenerated(text)
    .replace(/[\d.]+(e-\d+)? ?(ms|µs|s|[kKMG]i?B)?/g, '0')
    .replace(/ +/g, ' ');

const ATTEMPTS = 5;

/**
 * Returns whether `withOption` is observed differently from `without`, which is observed before and after it.
 * @throws if those two never agree, because every option would then seem to have an effect
 */
export async function hasEffect(
  without: () => Promise<string>,
  withOption: () => Promise<string>,
): Promise<boolean> {
  let seen: string[] = [];
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    seen = [await without(), await withOption(), await without()];
    for (const simplify of [withoutGenerated, withoutNumbers]) {
      const [before, changed, after] = seen.map(simplify);
      if (before === after) return changed !== before;
    }
  }
  throw new Error(`Two equal executions differ:\n${seen[0]}\n${seen[2]}`);
}

const QUESTIONS =
  /^\/v1\/(queries|actor-queries|jobs\/(list|report|results)|tenant-access|tools|run-owners)/;
const isQuestion = (path: string, body): boolean =>
  QUESTIONS.test(path) || /^(list|get)/.test(body?.kind) || body?.dryRun === true;

/**
 * Records what this process asks a node to change. While `isBlocking` is set, the node does not get
 * those requests, so that a command which changes something can be repeated on the same state.
 */
export function watchChanges() {
  const watch = { changes: [], isBlocking: false };
  const { prototype } = ControlClient;
  const { post, postFrequent, lines } = prototype;
  const originals = { post, postFrequent, lines };
  for (const [method, original] of Object.entries(originals))
    prototype[method] = function (path, body, ...rest) {
      if (isQuestion(path, body)) return original.call(this, path, body, ...rest);
      watch.changes.push([path, body]);
      return watch.isBlocking
        ? Promise.resolve(failure('POLICY_DENIED', { reason: 'the test blocks changes' }))
        : original.call(this, path, body, ...rest);
    };
  const restore = (): void => void Object.assign(prototype, originals);
  return Object.assign(watch, { restore });
}
