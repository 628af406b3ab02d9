import { expect, it, vi } from 'vitest';
import { HeartbeatWatch } from '../../../actors/index.ts';
import { ToolOutput } from '../../../actors/workflow/tool-output.ts';

it('a tool that emits faster than its run records is slowed down, and refused if it does not wait', async () => {
  const output = new ToolOutput({ onItems: vi.fn(), onHeartbeat: vi.fn() });
  const resumed = vi.fn();
  void output.emit('x'.repeat(300_000)).then(resumed);
  await Promise.resolve();
  expect(resumed).not.toHaveBeenCalled();
  output.confirm(1);
  await Promise.resolve();
  expect(resumed).toHaveBeenCalled();
  output.pending.push('a backlog', 2 ** 25);
  expect(() => output.emit(1)).toThrow('await ctx.emit');
});

it('items count as heartbeats although the tool never yields', () => {
  const onHeartbeat = vi.fn();
  const output = new ToolOutput({ onItems: vi.fn(), onHeartbeat });
  for (const item of [1, 2, 3]) void output.emit(item);
  expect(onHeartbeat).toHaveBeenCalledTimes(2);
});

it('a heartbeat is not missed while the tool waits for its items to be recorded', () => {
  const due = [];
  const tick = (times) => Array.from({ length: times }, () => due.shift()());
  const tool = { isHeldUp: vi.fn(() => true), onMissed: vi.fn() };
  new HeartbeatWatch({ after: (_, fire) => due.push(fire) }, 1_000, tool);
  tick(100);
  tool.isHeldUp.mockReturnValue(false);
  tick(4);
  expect(tool.onMissed).not.toHaveBeenCalled();
  tick(1);
  expect(tool.onMissed).toHaveBeenCalled();
});
