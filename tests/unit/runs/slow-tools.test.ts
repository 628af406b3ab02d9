import { expect, it } from 'vitest';
import { success } from '../../../contracts/index.ts';
import { LongTools } from '../../../runs/engine/calls/long-tools.ts';

it('keeps a run in place from when its ordinary tool call turns out slow until the call ends', async () => {
  const due = new Set<() => void>();
  const after = (_, fire) => due.add(fire) && { cancel: () => due.delete(fire) };
  const tools = new LongTools({ after });
  const isKept = (run) => tools.hasAny((runId) => runId === run);
  const result = Promise.withResolvers();
  const call = tools.watch({ runId: 'run-a' }, () => result.promise);
  expect(isKept('run-a')).toBe(false);
  for (const fire of due) fire();
  expect([isKept('run-a'), isKept('run-b')]).toEqual([true, false]);
  result.resolve(success(1));
  expect([await call, isKept('run-a'), due.size]).toEqual([success(1), false, 0]);
});
