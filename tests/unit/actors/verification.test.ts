import { describe, expect, it } from 'vitest';
import { type Execution, judge, type Verification, verifierActor } from '../../../actors/index.ts';
import { failure, NO_USAGE, type SkillPackage, type TenantId } from '../../../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../../../contracts/schemas.ts';
import { defineActor } from '../../../kernel/index.ts';
import { testSystem } from '../../support/systems.ts';

const tape = { seed: 's', startWallMs: 0, effects: [] };
const executed = (thread: string, outputHash: string, limitTouched = false): Execution => ({
  result: { ok: true, value: outputHash },
  usage: NO_USAGE,
  tape,
  outputHash,
  limitTouched,
  thread,
});
const verification = (first: Execution, replicas: number, quorum: number): Verification => ({
  step: 'price',
  verify: { replicas, quorum },
  execution: first,
  cpuMs: 10_000,
  invocation: {
    skill: {} as SkillPackage,
    tenant: 'default' as TenantId,
    input: null,
    grants: {},
    resources: DEFAULT_RESOURCES,
    seed: 's',
    startWallMs: 0,
    attempt: 1,
  },
});

describe('a verdict', () => {
  const first = executed('t1', 'aa');

  it("is the quorum's value, despite one wrong result", () => {
    const verdict = judge(verification(first, 3, 2), [
      first,
      executed('t2', 'aa'),
      executed('t3', 'bb'),
    ]);
    expect(verdict).toMatchObject({ result: { ok: true, value: 'aa' }, agreeing: 2 });
  });

  it('is a failure that names the diverging hashes when the executions disagree', () => {
    const verdict = judge(verification(first, 3, 2), [
      first,
      executed('t2', 'bb'),
      executed('t3', 'cc'),
    ]);
    expect(verdict.result).toMatchObject({ ok: false, error: { code: 'VERIFICATION_DISAGREED' } });
    if (!verdict.result.ok)
      expect(verdict.result.error.message).toContain('t1: aa, t2: bb, t3: cc');
  });

  it('does not count an output that a limit may have affected', () => {
    const verdict = judge(verification(first, 2, 2), [first, executed('t2', 'aa', true)]);
    expect(verdict.result.ok).toBe(false);
  });

  it('reports no disagreement when the missing vote only hit a limit', () => {
    const cut: Execution = {
      ...executed('t2', '', true),
      result: failure('SKILL_CPU_EXCEEDED', { limit: 250, unit: 'ms' }),
    };
    const verdict = judge(verification(first, 2, 2), [first, cut]);
    expect(verdict.result).toMatchObject({
      error: { code: 'VERIFICATION_UNAVAILABLE', retryable: true },
    });
  });

  it('counts a skill error as a vote against a value', () => {
    const threw: Execution = {
      ...executed('t2', ''),
      result: failure('SKILL_THREW', { skill: 's', name: 'Error', message: 'no' }),
    };
    const verdict = judge(verification(first, 2, 2), [first, threw]);
    expect(verdict.result).toMatchObject({ error: { code: 'VERIFICATION_DISAGREED' } });
  });

  it('outvotes a wrong first execution', () => {
    const verdict = judge(verification(first, 3, 2), [
      first,
      executed('t2', 'bb'),
      executed('t3', 'bb'),
    ]);
    expect(verdict.result).toEqual({ ok: true, value: 'bb' });
  });
});

it('re-executes the step from its effect log on a different thread', async () => {
  const { system, time } = testSystem();
  const asked: { avoid: readonly string[] | undefined; hasTape: boolean }[] = [];
  const pool = defineActor({
    kind: 'pool',
    initial: () => ({}),
    receive: {
      invoke: (_state, request: Verification['invocation']) => {
        asked.push({ avoid: request.avoidThreads, hasTape: request.tape !== undefined });
        return executed('t2', 'aa');
      },
    },
  });
  const verifier = system.spawn(verifierActor, { pool: system.spawn(pool, undefined) });
  const answer = system.ask(verifier, 'verify', verification(executed('t1', 'aa'), 3, 3));
  await time.settle();
  expect(await answer).toMatchObject({
    kind: 'answered',
    value: { result: { ok: true }, agreeing: 3 },
  });
  expect(asked).toEqual([
    { avoid: ['t1'], hasTape: true },
    { avoid: ['t1'], hasTape: true },
  ]);
});

it('retries a replica that hit a limit, allows more CPU time than the original, and sums the usage', async () => {
  const { system, time } = testSystem();
  const asked: { cpuMs: number; avoid: readonly string[] | undefined }[] = [];
  const usage = { ...NO_USAGE, cpuMs: 7 };
  const pool = defineActor({
    kind: 'pool',
    initial: () => ({}),
    receive: {
      invoke: (_state, { resources, avoidThreads: avoid }: Verification['invocation']) => {
        asked.push({ cpuMs: resources.cpuMs, avoid });
        const limit = { limit: 500, unit: 'ms' };
        if (asked.length > 1) return { ...executed('t3', 'aa'), usage };
        return {
          ...executed('t2', '', true),
          usage,
          result: failure('SKILL_CPU_EXCEEDED', limit),
        };
      },
    },
  });
  const verifier = system.spawn(verifierActor, { pool: system.spawn(pool, undefined) });
  const answer = system.ask(verifier, 'verify', verification(executed('t1', 'aa'), 2, 2));
  await time.settle();
  expect(await answer).toMatchObject({
    value: { result: { ok: true, value: 'aa' }, agreeing: 2, usage: { cpuMs: 14 } },
  });
  expect(asked).toEqual([
    { cpuMs: 500, avoid: ['t1'] },
    { cpuMs: 500, avoid: ['t1', 't2'] },
  ]);
});
