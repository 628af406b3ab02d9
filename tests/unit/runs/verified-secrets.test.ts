/** What a crash does to the verification of a call that read a secret, whose effect log is not stored. */
import { expect, it } from 'vitest';
import { type Plan, valueIn } from '../../../contracts/index.ts';
import { runCrashing, SECRET_VALUE } from '../../support/crashed-runs.ts';

/** Crashes a run of one verified step after each of its writes in turn. */
async function crashEverywhere(skill: string) {
  const steps = [{ id: 'only', skill, input: 1, verify: { replicas: 2, quorum: 2 } }];
  const runs = [];
  do runs.push(await runCrashing({ plan: 'p', steps } as Plan, 'seed', [runs.length + 1]));
  while (runs.length < 6);
  for (const { journal } of runs)
    expect(JSON.stringify(valueIn(await journal.follow('', 0)))).not.toContain(SECRET_VALUE);
  return runs;
}

it('a repeatable call is made again and verified', async () => {
  for (const { outcome } of await crashEverywhere('paysSecretly'))
    expect(outcome).toMatchObject({ ok: true, value: 2 });
});

it('an at-most-once call is not made again, and its unverified output is not used', async () => {
  const runs = await crashEverywhere('mailsSecretly');
  for (const { outside } of runs) expect(Math.max(0, ...outside.once.values())).toBeLessThan(2);
  expect(runs.map(({ outcome }) => outcome.ok || outcome.error.code)).toContain(
    'VERIFICATION_UNAVAILABLE',
  );
});
