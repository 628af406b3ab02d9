/** The compiler refuses ordinary mistakes with a message that names them, and accepts correct programs, old and new. */
import { expect, it } from 'vitest';
import { compilePrograms } from '../../support/compile-programs.ts';
import { ALL_PROGRAMS, CASES, CORRECT_PROGRAMS } from '../../support/type-mistakes.ts';

const compiled = compilePrograms(ALL_PROGRAMS);
/** A longer message has begun to explain the types of Skein instead of the mistake. */
const MESSAGE_LENGTH_MAX = 600;

it.each(Object.keys(CORRECT_PROGRAMS))('%s compiles', (file) => {
  expect(compiled[file]).toEqual([]);
});

it.each(CASES.map((each) => [each.name, each]))(
  '%s does not compile, and its corrected twin does',
  (_, { rightFile, wrongFile, line, says }) => {
    expect(compiled[rightFile]).toEqual([]);
    expect(compiled[wrongFile]).toEqual([{ line, message: expect.stringContaining(says) }]);
    expect(compiled[wrongFile][0].message.length).toBeLessThan(MESSAGE_LENGTH_MAX);
  },
);
