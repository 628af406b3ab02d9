/** The steps that `skein runs show` lists for a workflow. */
import { expect, it } from 'vitest';
import { commandLines } from '../../../cli/runs/show-workflow.ts';

it.for([
  ["ctx.signal('back', { timeout: '1d' })", 'succeeded', /signal back +succeeded/],
  ["ctx.signal('back', { timeout: '1d' })", 'failed', /signal back +cut off/],
  ["ctx.sleep('1d')", 'succeeded', /timer +cut off/],
])('names the timer of %s in a run that has %s', ([line, state, expected]) => {
  const source = { at: 'loan.ts:1:1', line };
  const steps = [{ step: 'sleep-1', via: 'timer', state: 'cut off', elapsedMs: 1, source }];
  expect(commandLines({ steps, run: { state } }, String).join('\n')).toMatch(expected);
});
