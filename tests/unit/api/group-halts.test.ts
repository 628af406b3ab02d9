import { expect, it } from 'vitest';
import { withUnacknowledged } from '../../../api/control/group-halts.ts';
import type { NodeId } from '../../../contracts/index.ts';
import type { HaltAnswer } from '../../../runtime/index.ts';
import type { GroupNode } from '../../../supervisor/index.ts';

const node = (name: string, state: GroupNode['state']) =>
  ({ name, state, node: `n-${name}`, pid: 1 }) as GroupNode;

it('reports a hung node as unacknowledged even if the collecting node does not know it', () => {
  const confirmed = { node: 'n-two' as NodeId, receipt: 'signed', elapsedMs: 5, reason: null };
  const answer = { record: {}, confirmations: [confirmed] } as unknown as HaltAnswer;
  const group = [node('one', 'unresponsive'), node('two', 'ready'), node('three', 'starting')];
  expect(withUnacknowledged(answer, group).confirmations).toEqual([
    confirmed,
    {
      node: 'n-one',
      receipt: null,
      elapsedMs: null,
      reason: expect.stringContaining('unresponsive'),
    },
  ]);
});
