/** A plan may come from anybody: what it may cost the node to read and to hold is bounded. */

import { describe, expect, it } from 'vitest';
import type { SimulatedSkill } from '../../../chaos/environment/index.ts';
import { LIMITS, type Plan, skeinError } from '../../../contracts/index.ts';
import { planChunks } from '../../../runs/engine/file-chunks.ts';
import { HeldOutputs } from '../../../runs/engine/output-memory.ts';
import { checkPlan } from '../../../runs/plan/plan-file.ts';
import { resolveReferences } from '../../../runs/plan/references.ts';
import { settled } from '../../../testing.ts';
import { delegationHarness } from '../../support/delegation-harness.ts';
import { runSimulatedPlan } from '../../support/run-simulated-plan.ts';

describe('reading a plan', () => {
  // With time that grows by the square each of these takes minutes.
  const many = 200_000;
  it.each([
    ['openings without an end', '${'.repeat(many)],
    ['references one after the other', '${input.a}'.repeat(many / 10)],
    ['one long path', `\${input${'.a'.repeat(many)}}`],
    ['one path that is none', `\${input${'.a'.repeat(many)}!}`],
  ])('takes no longer than its text does, with %s', (_what, input) => {
    expect(typeof checkPlan({ plan: 'p', steps: [{ id: 'a', skill: 's', input }] }).ok).toBe(
      'boolean',
    );
  });

  it('finds an order, or none, for steps that wait for as many others as they may', () => {
    const ids = Array.from({ length: LIMITS.planSteps }, (_, at) => `s${at}`);
    const each = LIMITS.planReferences / LIMITS.planSteps;
    const needing = (count: number) =>
      ids.map((id, at) => ({ id, skill: 's', needs: ids.slice(at + 1, at + 1 + count) }));
    const steps = needing(each);
    expect(checkPlan({ plan: 'p', steps })).toMatchObject({ ok: true });
    expect(checkPlan({ plan: 'p', steps: needing(each + 1) })).toMatchObject({
      error: { message: expect.stringContaining('at most 10000 references and needs') },
    });
    const last = { id: ids.at(-1), skill: 's', needs: [ids[0]] };
    const circle = checkPlan({ plan: 'p', steps: [...steps.slice(0, -1), last] });
    expect(circle).toMatchObject({
      error: { message: expect.stringContaining('a cycle: s0 > s1') },
    });
  });
});

describe('what a plan holds', () => {
  it('is bounded in one template, however often and by whatever name a value is taken', () => {
    const big = 'x'.repeat(LIMITS.skillIoBytesMax / 4);
    const scope = { input: { a: big }, steps: {} };
    expect(resolveReferences(['${input.a}', '${input["a"]}'], scope).ok).toBe(true);
    for (const template of [
      Array(5).fill('${input.a}'),
      '${input.a}'.repeat(5),
      ['${input.a}', '${input["a"]}', '${input}', '${input.a} ', '-${input.a}'],
    ])
      expect(resolveReferences(template, scope)).toMatchObject({
        ok: false,
        reason: expect.stringContaining('all together'),
      });
  });

  const gives: SimulatedSkill = async () => 'x'.repeat(1_000);
  const plan = (name: string, calls: number): Plan => ({
    plan: name,
    steps: [{ id: 'a', skill: 'gives', forEach: { items: Array(calls).fill(1) }, input: null }],
  });
  const world = async () => {
    const made = await delegationHarness({ gives: { body: gives } });
    const { system } = made.cluster.node('n-1');
    const held = new HeldOutputs(80_000);
    system.extension('held outputs', () => ({ value: held, close: async () => undefined }));
    const run = async (...plans: readonly Plan[]) => {
      const all = Promise.all(plans.map((each) => runSimulatedPlan(made, each, ['gives'])));
      const answers = await settled(made.cluster, all, { withinMs: 60_000 });
      return answers.map((outcome) => (outcome.ok ? 'ok' : outcome.error.code));
    };
    return { held, run };
  };

  it('is bounded for one run, and given back at its end', async () => {
    const { held, run } = await world();
    expect(await run(plan('few', 4))).toEqual(['ok']);
    expect(await run(plan('many', 8))).toEqual(['BUDGET_EXCEEDED']);
    expect(held.take(held.allBytes)).toBe(true);
  });

  it('is bounded for all runs of a node', async () => {
    const { held, run } = await world();
    held.take(held.allBytes - 5_000);
    expect(await run(plan('one', 4))).toEqual(['OVERLOADED']);
    expect(held.take(5_000)).toBe(true);
  });
});

describe('files of a plan', () => {
  it('are regular ones: others may never end', async () => {
    expect(await planChunks('/dev/zero', 1_000)).toMatchObject({
      error: { code: 'FILE_UNREADABLE', message: expect.stringContaining('no regular file') },
    });
  });

  it('are read no further once the run has ended', async () => {
    let reads = 0;
    const error = skeinError('RUN_CANCELLED', { reason: 'halted' });
    const read = await planChunks('package.json', 100, () => (++reads > 3 ? error : undefined));
    expect({ read, reads }).toEqual({ read: { ok: false, error }, reads: 4 });
  });
});
