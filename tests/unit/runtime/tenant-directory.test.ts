import { expect, it, vi } from 'vitest';
import { failure } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { newRecord } from '../../../runtime/tenants/tenant-changes.ts';
import { TenantDirectory } from '../../../runtime/tenants/tenant-directory.ts';
import { memoryKeyValue } from '../../../store/index.ts';

const nodeOn = (values) => new TenantDirectory(values, realPorts.timers, () => undefined);
const count = (stored = newRecord(0)) => newRecord(stored.createdAtMs + 1);

it('merges the changes of nodes, catches up beyond the log, and then reads one value', async () => {
  const values = memoryKeyValue(realPorts.clock);
  const [a, b, away] = [values, values, values].map(nodeOn);
  await away.sync();
  const names = Array.from({ length: 501 }, (_, at) => `t${at}`);
  await Promise.all(names.flatMap((name) => [a.change(name, count), b.change(name, count)]));
  for (const node of [a, b, away, nodeOn(values)]) {
    await node.sync();
    expect(names.map((name) => node.records.get(name).createdAtMs)).toEqual(names.map(() => 2));
  }
  const [get, list] = [vi.spyOn(values, 'get'), vi.spyOn(values, 'list')];
  await away.sync();
  expect([get.mock.calls.length, list.mock.calls.length]).toEqual([1, 0]);
});

it('finds a change that its node could not log', async () => {
  const values = memoryKeyValue(realPorts.clock);
  const put = async (...write) =>
    write[1] === 'changes' ? failure('NODE_AWAY', { reason: 'killed' }) : values.put(...write);
  const other = nodeOn(values);
  await other.change('acme', count);
  await expect(nodeOn({ ...values, put }).change('acme', count)).rejects.toThrow('killed');
  for (let shards = 0; shards < 64; shards++) await other.verifyNextShard();
  expect(other.records.get('acme').createdAtMs).toBe(2);
});
