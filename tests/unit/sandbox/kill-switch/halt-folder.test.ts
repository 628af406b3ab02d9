import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { HaltFolder, orderCovering } from '../../../../sandbox/index.ts';
import { idNumber, recordOf, releasedOf } from '../../../support/halt-records.ts';

let dataDir = '';
beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'skein-halts-'));
});
afterEach(() => rmSync(dataDir, { recursive: true, force: true }));

const fileOf = (number: number) => join(dataDir, 'halts', `${idNumber(number)}.json`);

describe('the halt order folder', () => {
  it('starts empty and returns what was stored', () => {
    expect(new HaltFolder(dataDir).read()).toEqual({ records: [], damage: [] });
    expect(new HaltFolder(dataDir).keep(recordOf())).toEqual({ ok: true, value: undefined });
    expect(new HaltFolder(dataDir).read()).toEqual({ records: [recordOf()], damage: [] });
    expect(readdirSync(join(dataDir, 'halts'))).toEqual([`${idNumber(1)}.json`]);
  });

  it('merges what two processes write under one ID', () => {
    new HaltFolder(dataDir).keep(releasedOf());
    new HaltFolder(dataDir).keep(recordOf());
    const { order } = recordOf();
    const { release } = releasedOf();
    expect(new HaltFolder(dataDir).read().records).toEqual([{ id: idNumber(1), order, release }]);
  });

  it('reports a change by another process, and then no change', () => {
    const ours = new HaltFolder(dataDir);
    ours.read();
    ours.changed();
    expect(ours.changed()).toBeUndefined();
    new HaltFolder(dataDir).keep(recordOf());
    expect(ours.changed()?.records).toEqual([recordOf()]);
    ours.changed();
    expect(ours.changed()).toBeUndefined();
  });

  it.each([
    ['truncated', () => truncateSync(fileOf(1), 40)],
    ['empty', () => truncateSync(fileOf(1), 0)],
    [
      'changed by one byte',
      () => writeFileSync(fileOf(1), readFileSync(fileOf(1), 'utf8').replace('alice', 'alicf')),
    ],
    ['not an order', () => writeFileSync(fileOf(1), '{}\n')],
    ['named after another order', () => writeFileSync(fileOf(2), readFileSync(fileOf(1)))],
    ['not named after an order', () => writeFileSync(join(dataDir, 'halts', 'x.json'), '')],
  ])('halts everything and names the file when a file is %s', (_what, damage) => {
    new HaltFolder(dataDir).keep(recordOf({ scope: { kind: 'skill', name: 'mail' } }));
    damage();
    const { damage: found } = new HaltFolder(dataDir).read();
    expect(found).toHaveLength(1);
    expect(orderCovering(found, { skill: 'other', tenant: 'acme' }, 'n-any')?.reason).toContain(
      join(dataDir, 'halts'),
    );
  });

  it('halts everything when it cannot be read at all', () => {
    writeFileSync(join(dataDir, 'halts'), 'a file where the folder should be');
    expect(new HaltFolder(dataDir).read().damage).toMatchObject([{ id: 'damaged-halts' }]);
    expect(new HaltFolder(dataDir).keep(recordOf())).toMatchObject({ ok: false });
  });

  it('ignores a quarantined file but keeps it on disk', () => {
    const folder = new HaltFolder(dataDir);
    folder.keep(recordOf());
    truncateSync(fileOf(1), 40);
    const [order] = folder.read().damage;
    expect(folder.quarantine(order?.id ?? '')).toBe(true);
    expect(folder.read()).toEqual({ records: [], damage: [] });
    expect(readdirSync(join(dataDir, 'halts'))).toEqual([`${idNumber(1)}.json.damaged`]);
    expect(folder.quarantine('damaged-../../etc/passwd')).toBe(false);
  });
});
