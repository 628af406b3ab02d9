/** An actor's view of its connections becomes true by itself, and their calls and events are neither lost nor doubled. */
import type { History } from '../history.ts';

export function* connectionsEndOnce({ visits, lobby }: History) {
  if (!lobby) return;
  const staying = visits.filter(({ ending }) => ending === 'stays').map(({ id }) => id);
  if (lobby.listed.toSorted().join() !== staying.toSorted().join())
    yield `the actor lists the connections [${lobby.listed}], but [${staying}] are open`;
  for (const [id, turns] of Map.groupBy(lobby.turns, ({ connection }) => connection)) {
    const handlers = turns.map(({ handler }) => handler).join(' ');
    const expected = staying.includes(id)
      ? /^onConnect( say)*$/
      : /^onConnect( say)* onDisconnect$/;
    if (!expected.test(handlers))
      yield `a connection of ${turns[0].name} had the turns ${handlers}`;
  }
}

export function* connectionsKeepOrder({ visits, lobby }: History) {
  const calls = lobby?.turns.filter(({ handler }) => handler === 'say') ?? [];
  for (const { name, ending, answered, heard } of lobby ? visits : []) {
    const processed = calls.filter((turn) => turn.name === name).map(({ number }) => number);
    const isOrdered = processed.every((number, at) => at === 0 || number > processed[at - 1]);
    if (!isOrdered || !answered.every((number) => processed.includes(number)))
      yield `${name} got answers to [${answered}], but the actor processed [${processed}]`;
    const hasGap = heard.some((sequence, at) => sequence !== heard[0] + at);
    if (hasGap || (ending === 'stays' && heard.at(-1) !== calls.length))
      yield `${name} received the events [${heard}] of ${calls.length}`;
  }
}
