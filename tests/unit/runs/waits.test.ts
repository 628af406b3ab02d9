import { expect, it } from 'vitest';
import type { SkillPackage } from '../../../contracts/index.ts';
import { waitOf } from '../../../runs/engine/plans/plan-waits.ts';
import signal from '../../../skills/built-in/signal/skill.json' with { type: 'json' };
import sleep from '../../../skills/built-in/sleep/skill.json' with { type: 'json' };

it.each([
  [{ for: '1.5h' }, sleep],
  [{ for: '1h30m' }, sleep],
  [{ for: '0s' }, sleep],
  [{ name: 'go', within: '2 days' }, signal],
])('the duration in %j is refused with examples', (input, manifest) => {
  const message = expect.stringMatching(/expected a duration such as .*90m.*one unit$/);
  expect(waitOf({ manifest } as SkillPackage, input, 0)).toMatchObject({
    error: { code: 'INPUT_INVALID', message },
  });
});
