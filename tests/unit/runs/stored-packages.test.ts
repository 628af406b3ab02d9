import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { StoredPackages } from '../../../runs/history/stored-packages.ts';
import { Contents, memoryJournal } from '../../../store/index.ts';

it('reads the package of each of many tenants once, however many runs and reports need it', async () => {
  const time = simulatedTime();
  const disk = memoryJournal(time);
  const contents = new Contents(disk, time.clock);
  const skills = Array.from({ length: 300 }, (_, at) => ({
    manifest: { name: 'sync' },
    source: `${at}`.padEnd(5_000),
  }));
  const stored = skills.map((skill) => contents.store(skill).stored);
  await time.advance(1);
  let reads = 0;
  const journal = {
    read: (stream, options) => {
      if (options.afterStreamSequence === 0) reads++;
      return disk.read(stream, options);
    },
  };
  const all = async (method) =>
    (await Promise.all(stored.map((each) => StoredPackages.of(journal)[method](each)))).map(
      valueIn,
    );
  const [first, second] = await Promise.all([all('load'), all('load')]);
  expect(first).toEqual(skills);
  expect(second.every((skill, at) => skill === first[at])).toBe(true);
  expect(await all('loadOutline')).toEqual(skills.map((skill) => ({ ...skill, source: '' })));
  expect([(await all('load'))[0], reads]).toEqual([skills[0], 300]);
});
