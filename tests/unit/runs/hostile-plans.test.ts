/** Plans are untrusted, so the time and memory that they can cost a node are limited. */

import { describe, expect, it } from 'vitest';
import { LIMITS, skeinError } from '../../../contracts/index.ts';
import { planChunks } from '../../../runs/engine/plans/file-chunks.ts';
import { checkPlan } from '../../../runs/plan/plan-file.ts';
import { resolveReferences } from '../../../runs/plan/references.ts';

describe('reading a plan', () => {
  // With quadratic running time, each of these would take minutes.
  const many = 200_000;
  it.each([
    ['unterminated references', '${'.repeat(many)],
    ['consecutive references', '${input.a}'.repeat(many / 10)],
    ['one long path', `\${input${'.a'.repeat(many)}}`],
    ['one malformed path', `\${input${'.a'.repeat(many)}!}`],
  ])('takes linear time with %s', (_what, input) => {
    expect(typeof checkPlan({ plan: 'p', steps: [{ id: 'a', skill: 's', input }] }).ok).toBe(
      'boolean',
    );
  });

  it('finds an order or a cycle among steps with the maximum number of dependencies', () => {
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

describe('the memory that a plan uses', () => {
  it('is limited in one template, however often and under whatever name a value is referenced', () => {
    const big = 'x'.repeat(LIMITS.skillInputBytesMax / 4);
    const scope = { input: { a: big }, steps: {} };
    expect(resolveReferences(['${input.a}', '${input["a"]}'], scope).ok).toBe(true);
    for (const template of [
      Array(5).fill('${input.a}'),
      '${input.a}'.repeat(5),
      ['${input.a}', '${input["a"]}', '${input}', '${input.a} ', '-${input.a}'],
    ])
      expect(resolveReferences(template, scope)).toMatchObject({
        ok: false,
        reason: expect.stringContaining('in total'),
      });
  });
});

describe('the files that a plan reads', () => {
  it('must be regular files, because others may never end', async () => {
    expect(await planChunks('/dev/zero', 1_000)).toMatchObject({
      error: { code: 'FILE_UNREADABLE', message: expect.stringContaining('not a regular file') },
    });
  });

  it('are not read further once the run has ended', async () => {
    let reads = 0;
    const error = skeinError('RUN_CANCELLED', { reason: 'halted' });
    const read = await planChunks('package.json', 100, () => (++reads > 3 ? error : undefined));
    expect({ read, reads }).toEqual({ read: { ok: false, error }, reads: 4 });
  });
});
