/** A skill without the sandbox under test: in the real world, with a `ctx` that the test gives. */
import { appendFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { testSkill } from '../../../../chaos/test-kit/index.ts';
import type { PlainContext, SkillContext } from '../../../../skill.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-plain-kit-'));
afterAll(() => rmSync(folder, { recursive: true }));
const file = join(folder, 'done.txt');
const manifest = {
  name: 'ledger',
  version: '1.0.0',
  description: 'x',
  input: true,
  output: true,
  sandbox: false,
  capabilities: { kv: true },
};
const skill = async (input: unknown, ctx: SkillContext & PlainContext) => {
  if (input === 'throw') throw new TypeError('no good');
  const done = await readFile(file, 'utf8').catch(() => '');
  if (!done.includes(ctx.callId)) appendFileSync(file, `${ctx.callId}\n`);
  await ctx.kv.set('last', input);
  return ctx.kv.get('last');
};
const run = (input: unknown, callId?: string) =>
  testSkill({
    skill: skill as never,
    manifest,
    input,
    grants: { kv: true },
    ...(callId ? { callId } : {}),
  });

it('reads and writes files, and does a call that comes again once', async () => {
  expect((await run('a', 'run-1/keep/0')).result).toEqual({ ok: true, value: 'a' });
  expect((await run('a', 'run-1/keep/0')).result).toEqual({ ok: true, value: 'a' });
  await run('b');
  await run('b');
  const lines = readFileSync(file, 'utf8').trim().split('\n');
  expect(lines).toHaveLength(3);
  expect(new Set(lines).size).toBe(3);
});

it('shows what it threw', async () => {
  const { result, thrown } = await run('throw');
  expect(result).toMatchObject({ error: { code: 'SKILL_THREW' } });
  expect(thrown).toBeInstanceOf(TypeError);
});
