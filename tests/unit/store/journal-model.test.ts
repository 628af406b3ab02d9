/**
 * Model-based tests: any sequence of commands gives the same results on a journal as on plain
 * arrays.
 */

import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import * as fc from 'fast-check';
import { afterAll, describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import type { Journal, Json, Result } from '../../../contracts/index.ts';
import { memoryJournal, openSqliteJournal } from '../../../store/index.ts';

const STREAMS = ['a', 'b', 'runs/1', 'runs/2'] as const;

type Command =
  | { readonly kind: 'append'; readonly stream: string; readonly bodies: readonly Json[] }
  | {
      readonly kind: 'compare';
      readonly stream: string;
      readonly expected: number;
      readonly body: Json;
    }
  | {
      readonly kind: 'read';
      readonly stream: string;
      readonly after: number;
      readonly limit: number;
    }
  | { readonly kind: 'forget'; readonly streams: readonly string[] }
  | {
      readonly kind: 'follow';
      readonly prefix: string;
      readonly after: number;
      readonly limit: number;
    }
  | { readonly kind: 'verify' }
  | { readonly kind: 'reopen' };

const stream = fc.constantFrom(...STREAMS);
const small = fc.nat(6);
const body = fc
  .jsonValue({ maxDepth: 2 })
  .map((value) => JSON.parse(JSON.stringify(value)) as Json);
const commands = fc.array(
  fc.oneof(
    {
      weight: 4,
      arbitrary: fc.record({
        kind: fc.constant('append' as const),
        stream,
        bodies: fc.array(body, { minLength: 1, maxLength: 3 }),
      }),
    },
    {
      weight: 3,
      arbitrary: fc.record({
        kind: fc.constant('compare' as const),
        stream,
        expected: small,
        body,
      }),
    },
    {
      weight: 2,
      arbitrary: fc.record({
        kind: fc.constant('read' as const),
        stream,
        after: small,
        limit: small,
      }),
    },
    {
      weight: 1,
      arbitrary: fc.record({
        kind: fc.constant('forget' as const),
        streams: fc.subarray([...STREAMS]),
      }),
    },
    {
      weight: 1,
      arbitrary: fc.record({
        kind: fc.constant('follow' as const),
        prefix: fc.constantFrom('', 'runs/', 'x'),
        after: small,
        limit: small,
      }),
    },
    { weight: 1, arbitrary: fc.constant({ kind: 'verify' as const }) },
    { weight: 1, arbitrary: fc.constant({ kind: 'reopen' as const }) },
  ),
  { maxLength: 30 },
);

/**
 * Returns a function that gives the model's result for a command, in the shape that `answerOf`
 * produces.
 */
function modelJournal() {
  let count = 0;
  let log: { sequence: number; stream: string; streamSequence: number; body: Json }[] = [];
  const ofStream = (name: string) => log.filter((entry) => entry.stream === name);
  const append = (name: string, bodies: readonly Json[]) => {
    const firstSequence = count + 1;
    for (const one of bodies) {
      const streamSequence = ofStream(name).length + 1;
      log.push({ sequence: ++count, stream: name, streamSequence, body: one });
    }
    return [firstSequence, ofStream(name).length];
  };
  return (command: Exclude<Command, { kind: 'reopen' }>): unknown => {
    switch (command.kind) {
      case 'append':
        return append(command.stream, command.bodies);
      case 'compare': {
        const current = ofStream(command.stream).length;
        return current === command.expected
          ? append(command.stream, [command.body])
          : ['conflict', current];
      }
      case 'read':
        return ofStream(command.stream)
          .slice(command.after, command.after + command.limit)
          .map((entry) => [entry.sequence, entry.streamSequence, entry.body]);
      case 'forget':
        log = log.filter((entry) => !command.streams.includes(entry.stream));
        return 'forgotten';
      case 'follow':
        return log
          .filter(({ sequence, stream: name }) => {
            return sequence > command.after && name.startsWith(command.prefix);
          })
          .map((entry) => [entry.sequence, entry.stream, entry.body]);
      case 'verify':
        return count;
    }
  };
}

async function answerOf(
  journal: Journal,
  command: Exclude<Command, { kind: 'reopen' }>,
): Promise<unknown> {
  const receipt = (result: Awaited<ReturnType<Journal['append']>>) => {
    if (result.ok) return [result.value.firstSequence, result.value.lastStreamSequence];
    return ['conflict', (result.error.details as { current?: number }).current];
  };
  const value = <T>(result: Result<T>): T => {
    if (!result.ok) throw new Error(result.error.message);
    return result.value;
  };
  switch (command.kind) {
    case 'append':
      return receipt(
        await journal.append(
          command.stream,
          command.bodies.map((one) => ({ type: 't', body: one })),
        ),
      );
    case 'compare':
      return receipt(
        await journal.append(command.stream, [{ type: 't', body: command.body }], {
          expectedStreamSequence: command.expected,
        }),
      );
    case 'read': {
      const range = { afterStreamSequence: command.after, limit: command.limit };
      const events = value(await journal.read(command.stream, range));
      return events.map((event) => [event.sequence, event.streamSequence, event.body]);
    }
    case 'forget':
      value(await journal.forget(command.streams));
      return 'forgotten';
    case 'follow': {
      const found: unknown[] = [];
      for (let at = command.after; ;) {
        const page = value(await journal.follow(command.prefix, at, command.limit + 1));
        for (const event of page.events) found.push([event.sequence, event.stream, event.body]);
        if (page.sequence === at) return found;
        at = page.sequence;
      }
    }
    case 'verify':
      return value(await journal.verify());
  }
}

/**
 * Runs the commands in batches, each submitted without awaiting in between. A read sees only
 * earlier commits, so a batch has either only writes or one other command.
 */
async function compare(
  steps: readonly Command[],
  body: { open: () => Promise<Journal>; settle: () => Promise<void>; keeps: boolean },
): Promise<void> {
  const model = modelJournal();
  let journal = await body.open();
  let writes: { expected: unknown; found: Promise<unknown> }[] = [];
  const settleWrites = async (): Promise<void> => {
    await body.settle();
    for (const { expected, found } of writes) expect(await found).toEqual(expected);
    writes = [];
  };
  for (const command of steps) {
    const isWrite = ['append', 'compare', 'forget'].includes(command.kind);
    if (!isWrite || command.kind === 'forget') await settleWrites();
    if (command.kind === 'reopen') {
      if (!body.keeps) continue;
      await journal.close();
      journal = await body.open();
    } else {
      const found = answerOf(journal, command);
      if (isWrite) writes.push({ expected: model(command), found });
      if (command.kind === 'forget') await settleWrites();
      else if (!isWrite) expect(await found).toEqual(model(command));
    }
  }
  await settleWrites();
  await journal.close();
}

describe('journal against a model of plain arrays', () => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'skein-journal-model-'));
  afterAll(() => fs.rmSync(folder, { recursive: true, force: true }));
  let files = 0;

  test('the in-memory journal matches the model', async () => {
    await fc.assert(
      fc.property(commands, async (steps) => {
        const journal = memoryJournal({ clock: simulatedTime().clock });
        await compare(steps, {
          open: async () => journal,
          settle: async () => undefined,
          keeps: false,
        });
      }),
      { numRuns: 300 },
    );
  });

  test('the SQLite journal matches the model, including after it is reopened', async () => {
    await fc.assert(
      fc.property(commands, fc.integer({ min: 1, max: 20 }), async (steps, recentEvents) => {
        const { clock, timers, settle } = simulatedTime();
        const file = path.join(folder, `${++files}.db`);
        const open = async () => {
          const opened = await openSqliteJournal({ file, clock, timers, recentEvents });
          if (!opened.ok) throw new Error(opened.error.message);
          return opened.value;
        };
        await compare(steps, { open, settle, keeps: true });
      }),
      { numRuns: 40 },
    );
  });
});
