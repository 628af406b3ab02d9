/** A backup of the managed nats-server's files leaves out deleted messages, and a server reads the rest. */
import { hash, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';
import { jetstreamManager } from '@nats-io/jetstream';
import { afterAll, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { findProgram, realPorts, realProcesses } from '../../../host/index.ts';
import { filesIn } from '../../../ops/backup/data-directory.ts';
import { readMessages } from '../../../store/backup/stream-messages.ts';
import { StreamReader } from '../../../store/index.ts';
import { silentLog } from '../../../telemetry/index.ts';
import { startNatsServer } from '../../../transport/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { dialTest } from '../../support/jetstream.ts';
import { dataDir } from '../../support/skein-command.ts';
import { withNats } from '../../support/with-nats.ts';

const root = dataDir();
afterAll(root.remove);
const at = (...names: string[]): string => join(root.path, ...names);
const pick = (seed: number, below: number) =>
  hash('sha256', `${seed}`, 'buffer').readUInt16BE() % below;
/** The first size limit decides whether a stream has many small blocks or one large one. */
const STREAMS = { SMALL: 120_000, LARGE: 1e9 };

async function serve(name: string) {
  const program = valueIn(
    await findProgram({ program: 'nats-server', debianPackage: 'nats-server' }),
  );
  fs.rmSync(at(name, 'nats/nats-server.conf'), { force: true });
  const server = valueIn(
    await startNatsServer({
      ...realPorts,
      program,
      dataDir: at(name, 'nats'),
      processes: realProcesses,
      log: silentLog(realPorts.clock),
    }),
  );
  const nats = await dialTest(server.url);
  const jsm = await jetstreamManager(nats.connection);
  const reader = new StreamReader(nats.connection, realPorts.clock, () => undefined);
  return {
    jsm,
    version: nats.connection.info?.version ?? '',
    write: async (from: number, to: number) => {
      for (const stream of Object.keys(STREAMS))
        for (let n = from; n < to; n++) {
          const key = n % 10 < 3 ? `own${n}` : pick(n, 40);
          await jsm
            .jetstream()
            .publish(`${stream}.${key}`, `<${stream} ${n}>${'x'.repeat(pick(-n, 99))}`, {
              msgID: n % 2 ? `${n}` : undefined,
            });
          if (n % 97 === 0)
            await jsm.streams.purge(stream, { filter: `${stream}.${pick(n + 1, 40)}` });
        }
    },
    contents: async () => {
      const found: string[] = [];
      for (const stream of Object.keys(STREAMS))
        for await (const { sequence, data } of readMessages(reader, stream, 0, 1e6))
          found.push(`${sequence} ${Buffer.from(data)}`);
      return found;
    },
    [Symbol.asyncDispose]: () => nats.close().then(server.close),
  };
}

async function blocksIn(name: string): Promise<string[]> {
  const files = [...(await filesIn(at(name))).keys()].filter((file) => file.endsWith('.blk'));
  return files.map((file) => fs.readFileSync(at(name, file), 'latin1'));
}
const countIn = (blocks: string[]) => blocks.join().match(/<[A-Z]+ \d+>/g)?.length;

withNats.describe('a backup of the managed server', () => {
  it('has exactly its messages, and can be written to', { timeout: 240_000 }, async ({ skip }) => {
    const command = async (...args: string[]) =>
      expect(await skeinInProcess(args, at('data'))).toMatchObject({ code: 0 });
    {
      await using first = await serve('data');
      skip(first.version.startsWith('2.9.'), 'this server keeps no index');
      for (const [name, max_bytes] of Object.entries(STREAMS))
        await first.jsm.streams.add({
          name,
          max_bytes,
          subjects: [`${name}.*`],
          max_msgs_per_subject: 1,
        });
      await first.jsm.streams.update('SMALL', { max_bytes: 1e9 });
      await first.write(0, 2_300);
      await first.jsm.streams.purge('LARGE', { filter: 'LARGE.*', seq: 50 });
      await first.jsm.streams.purge('LARGE', { filter: 'LARGE.own100' });
    }
    fs.writeFileSync(at('key'), randomBytes(32).toString('base64'));
    const key = ['--encryption-key-file', at('key')];
    await command('backup', at('plain'));
    await command('backup', at('sealed'), ...key);
    await command('restore', at('sealed'), '--into', at('opened'), ...key);
    await using source = await serve('data');
    const before = await source.contents();
    const blocks = await blocksIn('plain');
    expect(countIn(await blocksIn('data'))).toBeGreaterThan(before.length + 1_000);
    expect(countIn(blocks)).toBeLessThanOrEqual(before.length + blocks.length);
    expect(countIn(await blocksIn('opened'))).toBe(countIn(blocks));

    // The index of a running server lags behind its blocks, or is missing after a purge.
    await source.write(2_300, 2_320);
    await command('backup', at('lagging'));
    const soon = await source.contents();
    await source.write(2_320, 2_400);
    await command('backup', at('running'));
    const hasPurged = async (name: string) => (await blocksIn(name)).join().includes('<LARGE 100>');
    expect([await hasPurged('data'), await hasPurged('running')]).toEqual([true, false]);
    // Without an index, 2.10 brings back the purged start of a block, so a plain copy is the reference.
    fs.cpSync(at('data/nats/jetstream'), at('raw/nats/jetstream'), { recursive: true });
    await using raw = await serve('raw');
    const later = await raw.contents();
    expect(later).toEqual(expect.arrayContaining(await source.contents()));
    await raw.write(2_400, 2_500);
    await source.write(2_400, 2_500);
    for (const [name, expected, next, reference] of [
      ['plain', before, 2_300, source],
      ['lagging', soon, 2_320, source],
      ['running', later, 2_400, raw],
    ] as const) {
      const last = await reference.contents();
      {
        await using restored = await serve(name);
        expect(await restored.contents()).toEqual(expected);
        await restored.write(next, 2_500);
        expect(await restored.contents()).toEqual(last);
      }
      await using restarted = await serve(name);
      expect(await restarted.contents()).toEqual(last);
    }
  });
});
