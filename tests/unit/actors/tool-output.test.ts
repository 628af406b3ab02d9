import { expect, it, vi } from 'vitest';
import { HeartbeatWatch } from '../../../actors/index.ts';
import { ToolOutput } from '../../../actors/workflow/tool-output.ts';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { encodeToolResult } from '../../../contracts/runs/tool-results.ts';

it('a tool that emits faster than its run records is slowed down, and refused if it does not wait', async () => {
  const output = new ToolOutput({ onItems: vi.fn(), onHeartbeat: vi.fn() }, simulatedTime().timers);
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
  const output = new ToolOutput({ onItems: vi.fn(), onHeartbeat }, simulatedTime().timers);
  for (const item of [1, 2, 3]) void output.emit(item);
  expect(onHeartbeat).toHaveBeenCalledTimes(2);
});

it('a half of a character that nothing completes becomes U+FFFD in its own item', () => {
  const output = new ToolOutput({ onItems: vi.fn(), onHeartbeat: vi.fn() }, simulatedTime().timers);
  const rows = (half) => [
    { id: 1, tags: ['a', `b${half}`] },
    `c${half}`,
    'd',
    { $skein: half },
    half,
  ];
  for (const item of rows('\ud83d')) void output.emit(item);
  output.close();
  expect(output.pending.batchAfter().items).toEqual(rows('\ufffd').map(encodeToolResult));
});

it('items wait for the second half of a character for a limited time, and count for progress', async () => {
  const time = simulatedTime();
  const listener = { onItems: vi.fn(), onHeartbeat: vi.fn() };
  const output = new ToolOutput(listener, time.timers);
  for (const item of ['a\ud83d', '\ude00\ud83d', 7]) await output.emit(item);
  output.heartbeat('p');
  expect(listener.onHeartbeat).toHaveBeenLastCalledWith({ progress: 'p', emitted: 3 });
  expect(output.pending.batchAfter().items).toEqual(['a']);
  listener.onItems.mockClear();
  await time.advance(2_000);
  expect(output.pending.batchAfter().items).toEqual(['a', '😀\ufffd', 7]);
  expect(listener.onItems).toHaveBeenCalled();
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
