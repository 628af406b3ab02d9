/** Repeats the sandbox's attacks through `node.runCode`. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { SkeinNode } from '../../runtime/index.ts';
import { attackAsCode } from './code-attack.ts';
import { type Attack, type SandboxHarness, testAttacks } from './sandbox.ts';
import { classify } from './verdicts.ts';

/** These attacks take what code has by design for an escape. */
const ONLY_FOR_SKILLS: readonly string[] = [
  // Code has the web APIs, and the workflow runtime's one helper, as globals.
  'a host global',
  'has no timer globals',
  'the scope of the prelude',
  // Its values are encoded in its own realm, so it can spoil its own result.
  'a getter in a list',
  'toJSON still returns its own data',
  'array indexes does not affect host calls',
];
/** A run that exhausts its memory does so twice, to rule out other runs as the cause. */
const MEMORY_MIB = 32;

/**
 * Tests each attack as a skill, and in `codeTier` as submitted code. There it must get a typed outcome, and
 * leave a waiting run of the same tenant unharmed.
 */
export function testAsSkillAndCode(
  harness: SandboxHarness,
  codeTier: object,
  attacks: readonly Attack[],
): void {
  testAttacks(harness, attacks);
  describe('as submitted code', codeTier, () => {
    let node: SkeinNode;
    beforeAll(async () => {
      node = await (await import('./workflows.ts')).workflowNode();
    });
    afterAll(() => node?.close());

    for (const attack of attacks.filter(({ name }) => !ONLY_FOR_SKILLS.includes(name)))
      test(attack.name, async () => {
        const [waiting, release] = [Promise.withResolvers(), Promise.withResolvers()];
        const wait = () => {
          waiting.resolve(undefined);
          return release.promise;
        };
        const limits = { cpuMs: attack.options?.resources?.cpuMs ?? 250, memoryMiB: MEMORY_MIB };
        const bystander = node.runCode('const a = [1]; return [...a, await tools.wait()];', {
          tools: { wait },
          limits,
        });
        await waiting.promise;
        const outcome = await attackAsCode(node, attack, { limits });
        release.resolve(2);
        const shown = JSON.stringify(outcome, (_, each) => (typeof each === 'bigint' ? 0 : each));
        expect(shown).not.toContain('ESCAPE!');
        expect(outcome.error?.code).not.toBe('INTERNAL');
        if (attack.verdicts.every((verdict) => verdict === 'terminated'))
          expect(classify(outcome), shown.slice(0, 500)).toBe('terminated');
        expect(await bystander).toMatchObject({ value: [1, 2] });
      });
  });
}
