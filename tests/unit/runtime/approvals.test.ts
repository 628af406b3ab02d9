/** Approvals that other nodes used while this node was down. */

import { expect, it } from 'vitest';
import type { Json, RunId } from '../../../contracts/index.ts';
import { RunOwnership } from '../../../runs/cluster/run-ownership.ts';
import { RunApprovals } from '../../../runs/engine/control/run-approvals.ts';
import { runStream } from '../../../runs/history/run-log.ts';
import { approvalsOf } from '../../../runtime/policy/node-approvals.ts';
import { approvalActor } from '../../../sandbox/index.ts';
import { Contents, memoryJournal } from '../../../store/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { testSystem } from '../../support/systems.ts';
import { runOn } from '../../support/virtual-run.ts';

it('approvals are reconciled from the histories of their runs, and leave with those runs', async () => {
  const { system, time } = testSystem();
  const journal = memoryJournal(time);
  const contents = new Contents(journal, time.clock);
  const runId = 'run-0123456789abcdef' as RunId;
  const principal = { name: 's', version: '1.0.0', contentHash: '0'.repeat(64), tenant: 't' };
  const requested = (approval: string): Json => ({
    approval,
    actionHash: 'h',
    call: 'kv.set',
    args: [],
    correlationId: 'c',
    askedBy: `${runId}/pay/0`,
    risk: 'medium',
    decision: 'd',
    policyHash: 'p',
    requestedAtMs: 0,
    expiresAtMs: time.clock.wallMs() + 60_000,
    request: { principal, action: 'kv.set', resource: { type: 'Key', id: 'k' }, attributes: {} },
  });
  for (const approval of ['a-used', 'a-waits'])
    await journal.append('approvals', [{ type: 'approval.requested', body: requested(approval) }]);
  const used = { type: 'approval.used', body: { approval: 'a-used', correlationId: 'c' } };
  const event = contents.store(used).stored as unknown as Json;
  await journal.append(runStream(runId), [
    { type: 'run.started', body: { runId } },
    { type: 'run.approval', body: { approval: 'a-used', event } },
  ]);
  const parts = {
    node: 'n-1',
    journal,
    terms: async () => ({
      ok: true as const,
      value: { approvers: [], allowsHigh: false, expiresAfterMs: 60_000 },
    }),
    nowMs: () => time.clock.wallMs(),
    onEvent: () => undefined,
  };
  const approvals = system.spawn(approvalActor, parts);
  const ids = { approvals, journal, contents, system };
  const runs = { approvals: new RunApprovals(ids as never) };
  const partitions = (held: boolean) => () => ({
    of: () => 0,
    held: () => held,
    ownerOf: () => (held ? system.node : 'n-2'),
  });
  const reconcile = (held: boolean) => {
    const parts = {
      system,
      runs,
      approvals: approvalsOf(system, approvals),
      approvalsRef: approvals,
      partitions: partitions(held),
    };
    return runOn(time, new RunOwnership(parts as never).reconcileApprovals());
  };
  await reconcile(true);
  const known = valueIn(await runOn(time, approvalsOf(system, approvals).list()));
  const states = known.map(({ approval, state }) => `${approval} ${state}`);
  expect(states.sort()).toEqual(['a-used used', 'a-waits waiting']);
  await reconcile(false);
  const left = valueIn(await runOn(time, approvalsOf(system, approvals).list()));
  expect(left.map(({ approval }) => approval)).toEqual(['a-used']);
});
