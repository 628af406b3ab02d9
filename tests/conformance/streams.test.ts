import { describe, expect, test } from 'vitest';
import {
  SimulatedLife,
  seededRandom,
  simulatedStreams,
  simulatedTime,
} from '../../chaos/environment/index.ts';
import type { ByteStream } from '../../contracts/index.ts';
import { realStreams } from '../../host/index.ts';
import { codeIn, valueIn } from './journal-suite.ts';
import { streamsSuite } from './streams-suite.ts';
import { realTimeDriver, settled, simulatedTimeDriver } from './time-driver.ts';

const simulation = () => {
  const time = simulatedTime();
  const streams = simulatedStreams(time, seededRandom('streams'));
  return { streams, driver: simulatedTimeDriver(time) };
};

for (const kind of ['unix', 'tls'] as const) {
  streamsSuite({
    name: `real, ${kind}`,
    kind,
    open: () => ({ streams: realStreams, driver: realTimeDriver }),
  });

  streamsSuite({
    name: `simulated, ${kind}`,
    kind,
    open: () => {
      const { streams, driver } = simulation();
      return { streams: streams.join('n-one', new SimulatedLife()), driver };
    },
  });
}

describe('faults of simulated streams', () => {
  const KEY = Buffer.alloc(32, 7);
  const dialled = async () => {
    const { streams, driver } = simulation();
    const incarnations = [new SimulatedLife(), new SimulatedLife()] as const;
    const [one, two] = [
      streams.join('n-one', incarnations[0]),
      streams.join('n-two', incarnations[1]),
    ];
    const log: string[] = [];
    const record = (side: string, stream: ByteStream) => {
      stream.onData((bytes) => log.push(`${side}: ${Buffer.from(bytes)}`));
      stream.onClose(() => log.push(`${side} closed`));
      return stream;
    };
    let far: ByteStream | undefined;
    const { address } = valueIn(
      await two.listen(
        { kind: 'tls', host: '192.0.2.2', port: 0 },
        () => KEY,
        (stream) => {
          far = record('two', stream);
        },
      ),
    );
    const dial = () => settled(driver, 'dialled', one.dial(address, { name: 'x', key: KEY }));
    const near = record('one', valueIn(await dial()));
    await driver.until('the connection is accepted', () => far !== undefined);
    return { streams, driver, lives: incarnations, log, near, far: far as ByteStream, dial };
  };
  const text = (log: readonly string[], side: string) =>
    log.flatMap((line) => (line.startsWith(`${side}: `) ? [line.slice(5)] : [])).join('');

  test('a partition holds back bytes in one direction, and healing delivers them in order', async () => {
    const { streams, driver, log, near, far } = await dialled();
    streams.cut('n-one', 'n-two');
    near.write(Buffer.from('held '));
    near.write(Buffer.from('back'));
    far.write(Buffer.from('free'));
    await driver.pass(10_000);
    expect([text(log, 'one'), text(log, 'two')]).toEqual(['free', '']);
    streams.heal();
    near.write(Buffer.from(', healed'));
    await driver.pass(10);
    expect(text(log, 'two')).toBe('held back, healed');
  });

  test('a close during a partition reaches the other side after healing', async () => {
    const { streams, driver, log, near } = await dialled();
    streams.cut('n-one', 'n-two');
    near.close();
    await driver.pass(10_000);
    expect(log).toEqual(['one closed']);
    streams.heal();
    await driver.pass(10);
    expect(log).toEqual(['one closed', 'two closed']);
  });

  test.each([
    ['n-one', 'n-two'],
    ['n-two', 'n-one'],
  ])('dialling fails while the link from %s to %s is cut', async (from, to) => {
    const { streams, dial } = await dialled();
    streams.cut(from, to);
    expect(codeIn(await dial())).toBe('NODE_UNREACHABLE');
    streams.heal();
    expect(codeIn(await dial())).toBe('ok');
  });

  test.each([0, 1] as const)(
    'a crash of side %i breaks its streams, and only the other side is notified',
    async (dead) => {
      const { driver, lives: incarnations, log, dial } = await dialled();
      incarnations[dead].die();
      await driver.pass(10);
      expect(log).toEqual([dead === 0 ? 'two closed' : 'one closed']);
      if (dead === 1) expect(codeIn(await dial())).toBe('NODE_UNREACHABLE');
    },
  );

  test('a frozen node receives everything in order when it resumes', async () => {
    const { driver, lives: incarnations, log, near } = await dialled();
    incarnations[1].hang();
    near.write(Buffer.from('first '));
    near.write(Buffer.from('second'));
    await driver.pass(100);
    expect(text(log, 'two')).toBe('');
    near.close();
    await driver.pass(100);
    incarnations[1].wake();
    await driver.pass(10);
    expect(log.at(-1)).toBe('two closed');
    expect(text(log, 'two')).toBe('first second');
  });

  test('a Unix socket is not reachable from another host', async () => {
    const { streams, driver } = simulation();
    const [one, two] = ['n-one', 'n-two'].map((name) => streams.join(name, new SimulatedLife()));
    if (!one || !two) throw new Error('no members');
    const folder = await one.socketFolder();
    const address = { kind: 'unix', path: `${folder.path}/link` } as const;
    valueIn(
      await one.listen(
        address,
        () => undefined,
        () => undefined,
      ),
    );
    expect(one.hostId()).not.toBe(two.hostId());
    const remoteDial = two.dial(address, { name: 'x', key: KEY });
    expect(codeIn(await settled(driver, 'dialled', remoteDial))).toBe('NODE_UNREACHABLE');
  });
});
