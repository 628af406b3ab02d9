/** The programs of `tests/types` that are compiled as a user's code. */
import { formsOf, MISTAKES } from '../types/mistakes/cases.ts';
import { type Programs, typeTestFile } from './compile-programs.ts';

/** These files must compile as they are. */
export const CORRECT_PROGRAMS: Programs = {
  'shop.ts': typeTestFile('mistakes/shop.ts'),
  'declared-workflows.ts': typeTestFile('declared-workflows.ts'),
  'released-actors.ts': typeTestFile('released-actors.ts'),
  'released-programs.ts': typeTestFile('released-programs.ts'),
};

export const CASES = MISTAKES.map((mistake, at) => ({
  ...mistake,
  ...formsOf(mistake),
  rightFile: `right-${at}.ts`,
  wrongFile: `wrong-${at}.ts`,
}));

export const ALL_PROGRAMS: Programs = {
  ...CORRECT_PROGRAMS,
  ...Object.fromEntries(CASES.map(({ rightFile, right }) => [rightFile, right])),
  ...Object.fromEntries(CASES.map(({ wrongFile, wrong }) => [wrongFile, wrong])),
};
