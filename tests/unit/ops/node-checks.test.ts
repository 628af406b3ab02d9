/** What `skein doctor` concludes from the probe scores of a group's nodes. */
import { expect, it } from 'vitest';
import type { DoctorContext, Finding } from '../../../ops/doctor/check.ts';
import { runningNodeCheck } from '../../../ops/doctor/node-checks.ts';

const members = ['n-1', 'n-2', 'n-3'];
const group = members.map((node) => ({
  name: node.replace('-', ''),
  node,
  state: 'ready',
  restarts: 0,
  facts: { members, troubles: [], warnings: [] },
}));

/** Checks a group in which n1 has a score for n2, and in which n2 answers n1 now or does not. */
function findingFor(score: number, isAnswered: boolean): Promise<Finding> {
  const status = { cluster: { health: [{ node: 'n-2', score }] } };
  const reaches = async (other: string): Promise<boolean> => other === 'n-2' && isAnswered;
  const asked = [{ name: 'n1', status, reaches }];
  return runningNodeCheck.run({ group, asked } as unknown as DoctorContext);
}

it('fails for a link that lost most probes and is still down', async () => {
  expect(await findingFor(0.1, false)).toMatchObject({
    verdict: 'fail',
    found: expect.stringContaining('n1 cannot reach n2'),
  });
});

it('only warns of a link that lost most probes but works again', async () => {
  expect(await findingFor(0.1, true)).toMatchObject({
    verdict: 'warn',
    found: expect.stringContaining('n1 to n2'),
  });
});

it('passes a link that lost few probes', async () => {
  expect(await findingFor(0.8, false)).toMatchObject({ verdict: 'ok' });
});
