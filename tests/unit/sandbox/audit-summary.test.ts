import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { AUDIT_STREAM, valueIn } from '../../../contracts/index.ts';
import {
  type AuditSummary,
  addSummaries,
  summariseAudit,
} from '../../../sandbox/policy/audit-summary.ts';
import { memoryJournal } from '../../../store/index.ts';

const summary = (more: Partial<AuditSummary>): AuditSummary => ({
  fromMs: null,
  untilMs: null,
  records: 0,
  lastHash: null,
  policies: [],
  policiesRefused: 0,
  approvals: {},
  approvedBy: {},
  others: {},
  skills: [],
  uncounted: 0,
  ...more,
});
const skill = (name: string, denied: number): AuditSummary['skills'][number] => ({
  skill: name,
  tenant: 'default',
  permitted: 1,
  denied,
  actions: { 'http.request': denied + 1 },
  codes: denied > 0 ? { POLICY_DENIED: denied } : {},
});

it('combines the audit summaries of a node group', () => {
  const all = addSummaries([
    summary({ fromMs: 50, untilMs: 90, records: 3, skills: [skill('a', 0), skill('b', 1)] }),
    summary({
      fromMs: 10,
      untilMs: 20,
      records: 4,
      skills: [skill('a', 2)],
      approvals: { given: 1 },
    }),
    summary({}),
  ]);
  expect(all).toMatchObject({ fromMs: 10, untilMs: 90, records: 7, approvals: { given: 1 } });
  expect(all.skills).toMatchObject([
    {
      skill: 'a',
      permitted: 2,
      denied: 2,
      actions: { 'http.request': 4 },
      codes: { POLICY_DENIED: 2 },
    },
    { skill: 'b', permitted: 1, denied: 1 },
  ]);
});

it('counts refused work, including repeats that share one record', async () => {
  const journal = memoryJournal(simulatedTime());
  const refusals = [1, 40].map((count) => ({ type: 'work.refused', body: { count } }));
  valueIn(await journal.append(AUDIT_STREAM, [...refusals, { type: 'halt.ordered', body: null }]));
  const { others } = valueIn(await summariseAudit(journal));
  expect(others).toEqual({ 'work.refused': 41, 'halt.ordered': 1 });
});
