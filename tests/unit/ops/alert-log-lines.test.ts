/** The log lines of alerts name a tenant's actors, so they belong to that tenant. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { linesVisibleTo } from '../../../api/http/cluster-logs.ts';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { Alerts } from '../../../ops/alerts/alerts.ts';
import { ErasureLog } from '../../../runtime/erasure/erasure-log.ts';
import { LocalCopies } from '../../../runtime/erasure/local-copies.ts';
import { memoryKeyValue } from '../../../store/index.ts';
import { createLog } from '../../../telemetry/log.ts';
import { readLogs } from '../../../telemetry/log-search.ts';

it("the lines of a tenant's alert are hidden from another tenant's operator, and are erased with the tenant", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-alert-lines-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const { clock, timers } = simulatedTime();
  const log = createLog({
    level: 'silent',
    format: 'json',
    folder,
    clock,
    bindings: { node: 'n-a', thread: 'main' },
  });
  const hotKeys = ['acme', 'globex'].map((tenant) => ({
    tenant,
    kind: 'cart',
    key: 'ada',
    isRefusing: true,
  }));
  const facts = { node: 'n-a', troubles: [], busy: [], quarantined: [], wrong: [], hotKeys };
  const alerts = new Alerts({ node: 'n-a', clock, timers, log, observe: async () => facts });
  for (const keys of [hotKeys, hotKeys, [], []]) {
    facts.hotKeys = keys;
    await alerts.evaluate();
  }
  const seenBy = async (role: string) =>
    linesVisibleTo({ role, tenant: 'globex' }, await readLogs(folder, { limit: 10 })).map(
      ({ message, tenant }) => `${message} ${tenant}`,
    );
  const own = ['alert firing globex', 'alert resolved globex'];
  expect(await seenBy('admin')).toEqual([
    'alert firing acme',
    own[0],
    'alert resolved acme',
    own[1],
  ]);
  expect(await seenBy('operator')).toEqual(own);

  const values = memoryKeyValue(clock);
  const erasures = new ErasureLog(values, clock, 1e9);
  await erasures.append({ kind: 'purged', tenant: 'acme', isDeleted: true });
  await new LocalCopies({
    node: 'n-a',
    log: erasures,
    timers: { immediate: setImmediate },
    own: values,
    logFolders: [folder],
    dropRun: async () => undefined,
    scrub: async () => undefined,
  }).catchUp();
  expect(await seenBy('admin')).toEqual(own);
});
