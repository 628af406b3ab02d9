/** How a replay compares a failure with the one that was recorded. */
import { expect, it } from 'vitest';
import { type SkeinError, skeinError, success } from '../../../contracts/index.ts';
import { type RecordedCall, Replay, type RunRecording } from '../../../runs/index.ts';
import type { Sandbox } from '../../../sandbox/index.ts';

const threw = (message: string, name = 'Error'): SkeinError =>
  skeinError('SKILL_THREW', { skill: 'hello', name, message });

async function verdictOf(recorded: SkeinError, now: SkeinError): Promise<string> {
  const recording = {
    runId: 'run-0123456789abcdef',
    terms: { grants: {}, ceilings: [] },
    skills: [{ manifest: { name: 'hello' } }],
  } as unknown as RunRecording;
  const run = async () => ({ result: { ok: false, error: now } });
  const sandbox = { queue: () => ({ run }) } as unknown as Sandbox;
  const call: RecordedCall = {
    step: 'a',
    call: 0,
    attempt: 1,
    skill: 0,
    startWallMs: 0,
    input: success(null),
    effects: [],
    result: { ok: false, error: recorded },
  };
  return (await new Replay(recording, sandbox).repeat(call)).verdict;
}

it('a failure is the same if only the wording of its message has changed', async () => {
  const recorded = { ...threw('no'), message: 'an earlier wording' };
  expect(await verdictOf(recorded, threw('no'))).toBe('same');
  const missing = (hint: string) => threw(`process is not defined: ${hint}`, 'ReferenceError');
  expect(await verdictOf(missing('one hint'), missing('another hint'))).toBe('same');
});

it('a failure is different if its code or its details are', async () => {
  expect(await verdictOf(threw('no'), threw('never'))).toBe('different');
  const other = skeinError('SKILL_NEVER_SETTLED', { skill: 'hello' });
  expect(await verdictOf(other, threw('no'))).toBe('different');
  const malformed = { ...threw('never'), details: null } as unknown as SkeinError;
  expect(await verdictOf(malformed, threw('no'))).toBe('different');
});
