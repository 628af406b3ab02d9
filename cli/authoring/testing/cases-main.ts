/** Run by `node --test`: the examples of a manifest and the recorded tapes of a folder, each as a test. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { replayTape, type SkillRecording, testSkill } from '../../../chaos/test-kit/index.ts';
import type { Json } from '../../../contracts/index.ts';
import { makeFolder } from '../../../host/index.ts';
import { CASES_VARIABLE, type CasesJob, GAVE } from './case-lines.ts';
import { describeSandboxFailure, openWall } from './sandbox-runner.ts';

const { source, manifest, examples, tapes, recordTo } = JSON.parse(
  readFileSync(process.env[CASES_VARIABLE] ?? '', 'utf8'),
) as CasesJob;
/** What a test can play by itself; a host on the network has to be faked, in a test of the author's. */
const GRANTS = { fs: 'write', kv: true, random: true, clock: true, log: true } as const;

const isWalled = manifest.sandbox !== false && examples.length > 0;
const wall = isWalled ? await openWall(source, manifest, GRANTS) : undefined;
after(() => (wall?.ok ? wall.value.close() : undefined));

for (const [at, { input, ...rest }] of examples.entries()) {
  const name = `example ${at + 1}`;
  test(name, async (t) => {
    // It is real work, which a test of its author's can prepare and undo.
    if (manifest.sandbox === false)
      return t.skip('it runs without the sandbox: a test with testSkill plays it');
    const recording = await record(input as Json);
    const { result } = recording;
    if (!result.ok) {
      const { code, message, details } = result.error;
      const capability = (details as { readonly capability?: string } | undefined)?.capability;
      const isFaked = capability !== undefined && !Object.hasOwn(GRANTS, capability);
      // `skein dev` runs it with all that the manifest asks for.
      if (isFaked)
        return t.skip(`it needs ${capability}: a test with testSkill({ grants, fakes }) plays it`);
      assert.fail(`${JSON.stringify(input)} gave ${code}: ${message}`);
    }
    t.diagnostic(`${GAVE}${name}\n${JSON.stringify(result.value)}`);
    if ('output' in rest) assert.deepEqual(result.value, rest.output);
    // In the kit it has to come to the same, or the author's own tests would show something else.
    if (wall?.ok) await replayTape(source, recording);
    if (recordTo === null) return;
    makeFolder(recordTo, 0o777);
    const file = join(recordTo, `example-${at + 1}.json`);
    writeFileSync(file, `${JSON.stringify(recording, null, 2)}\n`);
  });
}

async function record(input: Json): Promise<SkillRecording> {
  if (wall?.ok === false) assert.fail(describeSandboxFailure(wall.error));
  if (!wall) return (await testSkill({ skill: source, manifest, input, grants: GRANTS })).recording;
  const recorded = await wall.value.run(input);
  return recorded.ok ? recorded.value : assert.fail(recorded.error.message);
}

for (const { file, recording } of tapes)
  test(`tape ${file}`, async () => {
    await replayTape(source, recording as SkillRecording);
  });
