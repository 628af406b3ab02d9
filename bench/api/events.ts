/**
 * How fast do fifty people hear what happened in a run? Beside `node:http`, that writes the same events to each and does nothing for it.
 *
 *     node bench/api/events.ts
 */
import { contest } from '../harness/contest.ts';
import type { Measured } from '../harness/statistics.ts';
import { type Place, read, withBare, withRun } from './parts/place.ts';

const READERS = 50;
const CALLS = 1_000;
const WARM = 2;
const ROUNDS = 5;

/** Each of the readers hears all from the first event on, again and again. */
async function perSecond(place: Place): Promise<Measured> {
  let heard = 0;
  const round = async (): Promise<void> => {
    const texts = await Promise.all(Array.from({ length: READERS }, () => read(place)));
    heard += texts.reduce((sum, text) => sum + text.split('\nid: ').length, 0);
  };
  for (let at = 0; at < WARM; at++) await round();
  heard = 0;
  const sinceMs = performance.now();
  for (let at = 0; at < ROUNDS; at++) await round();
  return { value: (1_000 * heard) / (performance.now() - sinceMs), n: heard };
}

const numbers = Array.from({ length: CALLS }, (_, at) => at);
const steps = [
  { id: 'all', skill: 'hello', forEach: { items: numbers }, input: { name: 'number ${item}' } },
];
const eventsOf = ({ path, ...place }: Place): Place => ({ ...place, path: `${path}/events` });

const bare = async (): Promise<Measured> =>
  withBare(await withRun(steps, (place) => read(eventsOf(place))), perSecond);

await contest(import.meta.filename, [
  {
    suite: 'api',
    metric: `events to ${READERS} readers`,
    unit: 'events/s',
    limitMs: 120_000,
    contestants: {
      Skein: () => withRun(steps, (place) => perSecond(eventsOf(place))),
      'node:http': bare,
    },
  },
]);
