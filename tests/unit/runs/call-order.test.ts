/** The order in which calls that wait for a replica or a permit are served. */
import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { CallLine } from '../../../runs/limits/call-line.ts';
import { ToolQueue } from '../../../runs/tools/tool-queue.ts';

function serve(line: CallLine<string>): string | undefined {
  const { next } = line;
  line.delete(next);
  return next;
}

it('serves older runs first, and the calls of one run in order', () => {
  const line = new CallLine<string>();
  for (const [call, startMs] of Object.entries({ new: 9, a: 1, withdrawn: 1, b: 1, mid: 5 }))
    line.add(call, startMs);
  line.delete('withdrawn');
  expect([serve(line), serve(line), serve(line), serve(line)]).toEqual(['a', 'b', 'mid', 'new']);
  expect(line.size).toBe(0);
});

it('an old run that keeps calling does not starve a new one', () => {
  const line = new CallLine<string>();
  line.add('new', 9);
  const served = [1, 2, 3, 4].map((call) => {
    line.add(`old ${call}`, 1);
    return serve(line);
  });
  expect(served).toEqual(['old 1', 'old 2', 'old 3', 'new']);
});

it('runs of three calls keep finishing while a backlog waits for one slot', () => {
  let isFree = false;
  const ready = [];
  const queue = new ToolQueue({
    timers: simulatedTime().timers,
    take: () => {
      const slot = isFree ? {} : undefined;
      isFree = false;
      return slot;
    },
    isDenied: () => false,
    wake: async () => true,
  });
  const request = (run: number, step: number) => {
    const call = { tool: 'work', tenant: 't', runId: `${run}`, step: `${step}`, runStartMs: run };
    return queue.request(call, () => ready.push([run, step]));
  };
  for (let run = 0; run < 1_000; run++) request(run, 1);
  let finished = 0;
  for (let turn = 0; turn < 300; turn++) {
    isFree = true;
    queue.advance();
    const [run, step] = ready.pop();
    expect(request(run, step)).toBeDefined();
    if (step < 3) request(run, step + 1);
    else finished++;
  }
  expect(finished).toBeGreaterThanOrEqual(99);
});
