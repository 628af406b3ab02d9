/**
 * Opens 5,000 connections to 500 sandboxed actors with `skein/client`, spread over the nodes. It measures what they cost
 * the nodes while they are idle, and then how long an event takes from one client until the others of its room
 * have it. The three ways to send one alternate, one at a time, and each must arrive exactly once.
 *
 *     node dev/bench/actors/connections.ts [--on=node|cluster] [--rooms=500] [--events=1000]
 */
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { ActorConnection } from '../../../entry/actor.ts';
import type { SkeinClient } from '../../../entry/client.ts';
import { lineOf, median } from '../harness/statistics.ts';
import type room from './parts/room.ts';
import { type SkeinDeployment, startSkein } from './parts/skein.ts';

/** A durable event of a method, a transient one of a read-only method, and a transient one of a client. */
const WAYS = ['say', 'type', 'broadcast'] as const;
type Way = (typeof WAYS)[number];
const ROOM_SIZE = 10;
const IDLE_MS = 20_000;
/** The actors are passivated, and the sandbox hosts have come to rest. */
const SETTLE_MS = 12_000;
const SETUPS = [
  { id: 'node', name: 'one node', nodes: 1 },
  { id: 'cluster', name: 'three nodes', nodes: 3 },
] as const;

const { values: options } = parseArgs({
  options: {
    on: { type: 'string' },
    rooms: { type: 'string', default: '500' },
    events: { type: 'string', default: '1000' },
  },
});
const [roomCount, eventCount] = [Number(options.rooms), Number(options.events)];
const setups = SETUPS.filter(({ id }) => (options.on ?? id) === id);
const print = (text: string): boolean => process.stderr.write(`${text}\n`);
if (!(roomCount >= 1 && eventCount >= 1) || setups.length === 0) {
  print('--rooms and --events must be positive numbers, and --on must be node or cluster');
  process.exit(2);
}

/** The clients of one actor. */
class Room {
  readonly #members: readonly ActorConnection<typeof room>[];
  #awaited = { number: 0, missing: 0, resolve: (): void => undefined };

  constructor(clients: readonly SkeinClient[], key: string) {
    this.#members = Array.from({ length: ROOM_SIZE }, (_, id) => {
      const client = clients[id % clients.length] as SkeinClient;
      const identity = { id, name: `User ${id} of ${key}` };
      return client.actor<typeof room>('room', key).connect({ identity });
    });
    for (const member of this.#members) void this.#read(member);
  }

  async opened(): Promise<this> {
    while (this.#members.some(({ id }) => id === undefined)) await delay(5);
    return this;
  }

  /** Returns the time until every other member has the event. The sender gets only those that the actor sends. */
  async send(way: Way, number: number): Promise<number> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const sender = this.#members[number % ROOM_SIZE];
    this.#awaited = { number, missing: ROOM_SIZE - Number(way === 'broadcast'), resolve };
    const startMs = performance.now();
    const reply =
      way === 'broadcast' ? sender?.broadcast('typing', number) : sender?.call[way](number);
    await promise;
    const elapsedMs = performance.now() - startMs;
    await reply;
    return elapsedMs;
  }

  async close(): Promise<void> {
    await Promise.all(this.#members.map((member) => member.close()));
  }

  async #read(member: ActorConnection<typeof room>): Promise<void> {
    for await (const { payload } of member.events()) {
      const awaited = this.#awaited;
      if (payload !== awaited.number || --awaited.missing < 0)
        throw new Error(`the event ${payload} came twice or late`);
      if (awaited.missing === 0) awaited.resolve();
    }
  }
}

async function openRooms(
  clients: readonly SkeinClient[],
  prefix: string,
  count: number,
): Promise<readonly Room[]> {
  const rooms: Room[] = [];
  while (rooms.length < count) {
    rooms.push(await new Room(clients, `${prefix}-${rooms.length}`).opened());
    if (rooms.length % 100 === 0) print(`  ${rooms.length * ROOM_SIZE} connections are open`);
  }
  return rooms;
}

async function latencies(rooms: readonly Room[], count: number): Promise<Record<Way, number[]>> {
  const times: Record<Way, number[]> = { say: [], type: [], broadcast: [] };
  for (let number = 0; number < WAYS.length * count; number++) {
    const way = WAYS[number % WAYS.length] as Way;
    // Ten rooms take turns, so that their actors stay active as those of a conversation do.
    const next = rooms[Math.floor(number / WAYS.length) % Math.min(10, rooms.length)] as Room;
    times[way].push(await next.send(way, number));
  }
  return times;
}

async function measure(
  { clients, memory, cpuMs }: SkeinDeployment,
  setup: string,
): Promise<string> {
  print('  warming up');
  const warm = await openRooms(clients, 'warm', 50);
  await latencies(warm, eventCount);
  await Promise.all(warm.map((each) => each.close()));
  await delay(SETTLE_MS);
  const idleShare = async (): Promise<number> => {
    const startMs = await cpuMs();
    await delay(IDLE_MS);
    return (100 * ((await cpuMs()) - startMs)) / IDLE_MS;
  };
  const cpuBefore = await idleShare();
  const before = await memory();
  const rooms = await openRooms(clients, 'room', roomCount);
  await delay(SETTLE_MS);
  const cpu = await idleShare();
  const after = await memory();
  const each = (name: keyof typeof before): string =>
    ((after[name] - before[name]) / (1_000 * roomCount * ROOM_SIZE)).toFixed(1);
  const { say, type, broadcast } = await latencies(rooms, eventCount);
  await Promise.all(rooms.map((one) => one.close()));
  const perSecond = (times: readonly number[]) => [
    { value: 1_000 / median(times), n: times.length },
  ];
  const about = {
    suite: 'actors',
    metric: `transient events to a room of ${ROOM_SIZE}, ${setup}`,
    unit: 'events/s',
  };
  process.stdout.write(
    `${JSON.stringify(lineOf({ ...about, own: perSecond(broadcast), baseline: 'durable events', other: perSecond(say) }))}\n`,
  );
  const compared = (times: readonly number[]): string =>
    `${median(times).toFixed(2)} ms, ${(median(say) / median(times)).toFixed(2)} times as fast`;
  return [
    `${setup}:`,
    `  an idle connection: ${each('heapBytes')} kB of heap and buffers, ${each('residentBytes')} kB resident`,
    `  idle CPU time: ${cpu.toFixed(1)} % of a core, and ${cpuBefore.toFixed(1)} % without connections`,
    `  median time to the whole room: durable ${median(say).toFixed(2)} ms`,
    `    transient, from a method: ${compared(type)}`,
    `    transient, from a client: ${compared(broadcast)}`,
  ].join('\n');
}

const results: string[] = [];
for (const { name, nodes } of setups) {
  print(`Starting Skein on ${name}`);
  const deployment = await startSkein(nodes, 'room.ts');
  results.push(await measure(deployment, name).finally(deployment.end));
}
print(`\n${results.join('\n')}`);
