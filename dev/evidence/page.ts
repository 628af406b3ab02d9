/** The evidence of a commit as one HTML file, which starts with what is missing or has failed. */
import { VERSION } from '../../host/index.ts';
import { type Content, code, element, render, table } from './html.ts';
import { badgeOf, SECTIONS, skippedTests } from './sections.ts';
import { PARTS, type RecordedStep, stateOf } from './steps.ts';

const STYLE = `
body { font: 15px/1.5 system-ui, sans-serif; color: #24292f; background: #fff; max-width: 72rem; margin: 2rem auto; padding: 0 1rem }
table { border-collapse: collapse; margin: 1rem 0; font-size: 13px }
th, td { border-bottom: 1px solid #d8dee4; padding: 3px 16px 3px 0; text-align: left }
svg { display: block }
h3 span { font-size: 13px }
.passed { color: #1a7f37 }
.failed, .unstable { color: #cf222e; font-weight: bold }
.explained, .not-run { color: #9a6700; font-weight: bold }`;

function overview(steps: readonly RecordedStep[]): Content {
  const parts = PARTS.map((part) => {
    const own = steps.filter(({ step }) => step.part === part);
    const count = (state: string): number => own.filter((each) => stateOf(each) === state).length;
    const [passed, missing] = [count('passed'), count('not run')];
    const link = element(`a href="#${part}"`, SECTIONS[part][0]);
    return [
      link,
      passed,
      own.length - passed - missing,
      missing,
      skippedTests(own).length,
      code(`npm run evidence -- ${part}`),
    ];
  });
  const failures = steps
    .filter(({ attempts }) => attempts.some(({ isPassed }) => !isPassed))
    .map((each) => [each.step.id, badgeOf(each), each.explanation ?? 'none']);
  const attempts = steps.flatMap((each) => each.attempts);
  const machines = [...Map.groupBy(attempts, ({ machine }) => machine)].map(([machine, all]) => {
    const days = all.map(({ endedAt }) => endedAt.slice(0, 10)).sort();
    return [machine, all.length, [...new Set([days[0], days.at(-1)])].join(' to ')];
  });
  return [
    table(['Part', 'Steps passed', 'Failed', 'Not run', 'Tests skipped', 'Command'], parts),
    table(['Step that failed', 'State', 'Explanation'], failures),
    table(['Machine', 'Steps', 'Date'], machines),
  ];
}

export function pageOf(commit: string, steps: readonly RecordedStep[]): string {
  const title = `Evidence for Skein ${VERSION}`;
  const passed = steps.filter((each) => stateOf(each) === 'passed').length;
  const sections = PARTS.map((part) => {
    const [heading, present] = SECTIONS[part];
    return [
      element(`h2 id="${part}"`, heading),
      present(steps.filter(({ step }) => step.part === part)),
    ];
  });
  const body = [
    element('h1', title),
    element(
      'p',
      'Commit ',
      code(commit),
      `: ${passed} of ${steps.length} steps have passed. To repeat them in a clone, run `,
      code('npm ci && source .ci/install-programs && npm run evidence'),
      '.',
    ),
    overview(steps),
    sections,
  ];
  const head = `<meta charset="utf-8"><meta name="viewport" content="width=device-width"><style>${STYLE}</style>`;
  return `<!doctype html>\n<html lang="en">${head}${render([element('title', title), body])}</html>\n`;
}
