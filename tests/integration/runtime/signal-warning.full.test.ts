import { expect, it, onTestFinished, vi } from 'vitest';
import { workflowNode } from '../../support/workflows.ts';

it('warns of a signal whose value is given in place of the options', async () => {
  const node = await workflowNode();
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  onTestFinished(() => node.close().finally(() => warn.mockRestore()));
  const send = (sent: unknown) => node.runs.signal('run-0123456789abcdef', 'go', sent);
  for (const sent of [{ by: 'me' }, { by: 'me', value: 'now' }]) await send(sent);
  expect(warn).not.toHaveBeenCalled();
  for (const sent of ['now', false, [], { amount: 5 }]) await send(sent);
  expect(warn).toHaveBeenCalledTimes(4);
});
