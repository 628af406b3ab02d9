/** How the rules of nodes are summarised, compared and reported. */
import { expect, it } from 'vitest';
import { differenceLines } from '../../../cli/cluster/node-status.ts';
import { success, valueIn } from '../../../contracts/index.ts';
import { alertsIn } from '../../../ops/alerts/alert-rules.ts';
import { policyCheck } from '../../../ops/doctor/policy.ts';
import { describeDifference, differencesIn } from '../../../runs/cluster/access-rules.ts';
import { accessRulesOf } from '../../../runtime/policy/access-rules.ts';
import { policyIn, SecretStore } from '../../../sandbox/index.ts';

const PERMIT = 'permit (principal, action, resource);';
const FORBID = 'forbid (principal, action == Action::"run", resource);';
const RISKY = '@risk("high") permit (principal, action == Action::"kv.set", resource);';

function rulesOf({ policy = '', file = 'policy.cedar', approver = 'ada', env = {} }) {
  const inForce = policy
    ? { kind: 'file', set: valueIn(policyIn(policy, file)) }
    : { kind: 'grants' };
  const approvalTerms = async () => success({ approvers: [{ name: approver, keyText: approver }] });
  return accessRulesOf({ inForce, approvalTerms } as never, new SecretStore({ env }));
}

async function linesFor(nodes: Record<string, Parameters<typeof rulesOf>[0]>) {
  const rules = new Map();
  for (const [name, each] of Object.entries(nodes)) rules.set(name, await rulesOf(each));
  return differencesIn(rules).map((each) =>
    describeDifference(each).replace(/[0-9a-f]{16}/g, 'HASH'),
  );
}

it('compares policies by their statements, not by their order or file name', async () => {
  const a = { policy: `${PERMIT}\n${FORBID}` };
  const b = { policy: `\n${FORBID}\n${PERMIT}`, file: 'other.cedar' };
  expect(await linesFor({ c: { policy: PERMIT }, a, b, d: {} })).toEqual([
    'policy: HASH on a, b; HASH on c; none on d',
  ]);
});

it('compares approvers only if the policy needs them', async () => {
  const both = (policy: string) => linesFor({ a: { policy }, b: { policy, approver: 'bob' } });
  expect(await both(PERMIT)).toEqual([]);
  expect(await both(RISKY)).toEqual(['approvers: HASH on a; HASH on b']);
});

it('compares secrets by name and restrictions, and nothing depends on a value', async () => {
  const a = { env: { SKEIN_SECRET_BANK: 'the first value' } };
  const b = { env: { SKEIN_SECRET_BANK: 'the second value' } };
  const c = { env: { ...a.env, SKEIN_SECRET_BANK_HOSTS: 'bank.example' } };
  expect(await rulesOf(a)).toEqual(await rulesOf(b));
  expect(await linesFor({ a, b, c, d: {} })).toEqual([
    'secret bank: present on a, b; with other restrictions on c; none on d',
  ]);
});

it('names the nodes in the status, in a warning of the doctor and in an alert', async () => {
  const differences = differencesIn(new Map(Object.entries({ a: { 'secret bank': '1' }, b: {} })));
  const named = expect.stringContaining('secret bank: present on a; none on b');
  expect(differenceLines(differences, 2)).toContainEqual(named);
  const policy = { decidedBy: 'grants', problem: null };
  for (const context of [
    { status: { policy, differences } },
    { asked: [{ status: { policy } }, { status: { policy, differences } }] },
  ])
    expect(await policyCheck.run(context as never)).toMatchObject({
      verdict: 'warn',
      found: named,
    });
  const quiet = { troubles: [], busy: [], quarantined: [], down: [], wrong: [] };
  expect(alertsIn({ ...quiet, differences } as never)).toMatchObject([
    { name: 'nodes differ in policy or secrets', summary: named },
  ]);
});
