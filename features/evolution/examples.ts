/** The examples against which the versions of a skill are scored. */
import Type from 'typebox';
import {
  canonicalJson,
  checkedCanonicalJson,
  checker,
  closed,
  failure,
  type Json,
  LIMITS,
  parseJson,
  preview,
  type Result,
  type SkillManifest,
  success,
} from '../../contracts/index.ts';
import { readBounded } from '../../host/index.ts';

export interface Example {
  /** Locates the example for the user, as in `line 7`. */
  readonly place: string;
  readonly input: Json;
  readonly output?: Json;
  /** The skill must reject the input. A string must occur in the error's message. */
  readonly error?: true | string;
}

const check = checker(
  Type.Object(
    {
      input: Type.Unsafe<Json>({}),
      output: Type.Optional(Type.Unsafe<Json>({})),
      error: Type.Optional(Type.Union([Type.Literal(true), Type.String({ minLength: 1 })])),
    },
    closed,
  ),
);

/**
 * Reads a file with one example per line, or with a JSON array of examples. An example without an
 * expected result needs an oracle. Fails with FILE_UNREADABLE or CONFIG_INVALID.
 */
export async function readExamples(
  file: string,
  hasOracle: boolean,
  kind: 'calls' | 'goals' = 'calls',
): Promise<Result<readonly Example[]>> {
  const text = await readBounded(file, LIMITS.examplesBytes);
  const entries = text.ok ? entriesIn(text.value, file) : text;
  if (!entries.ok) return entries;
  const byInput = new Map<string, Example>();
  for (const { value, line, pointer, place } of entries.value) {
    const invalid = (found: string, expected: string, inside = '/') =>
      failure('CONFIG_INVALID', {
        file,
        ...(line === undefined ? {} : { line }),
        pointer: inside === '/' ? pointer || '/' : pointer + inside,
        found,
        expected,
      });
    const checked = check(value);
    if (!checked.ok)
      return invalid(checked.mismatch.found, checked.mismatch.expected, checked.mismatch.pointer);
    if (!checkedCanonicalJson(value, place).ok)
      return invalid('a value that cannot be stored', 'well-formed text and less nesting');
    const example = { ...checked.value, place };
    const stated = [example.output, example.error].filter((each) => each !== undefined).length;
    if (stated === 2) return invalid('both `output` and `error`', 'one of them');
    if (stated === 0 && !hasOracle)
      return invalid(
        'only an input',
        `\`output\` or \`error\` as well${kind === 'calls' ? ', or the option --oracle' : ''}`,
      );
    const key = canonicalJson(example.input);
    const earlier = byInput.get(key);
    if (earlier && expectationOf(earlier) !== expectationOf(example))
      return invalid(
        `another result for the input ${preview(example.input)}`,
        `the same as in ${earlier.place}`,
      );
    if (!earlier) byInput.set(key, example);
  }
  if (byInput.size > 0 && byInput.size <= LIMITS.examples) return success([...byInput.values()]);
  const expected = `1 to ${LIMITS.examples}`;
  return failure('CONFIG_INVALID', { file, found: `${byInput.size} examples`, expected });
}

const expectationOf = ({ output, error }: Example): string => canonicalJson({ output, error });

interface Entry {
  readonly value: Json;
  readonly place: string;
  readonly line?: number;
  readonly pointer: string;
}

function entriesIn(text: string, file: string): Result<readonly Entry[]> {
  const isArray = text.trimStart().startsWith('[');
  const entries: Entry[] = [];
  for (const [at, part] of (isArray ? [text] : text.split(/\r\n?|\n/)).entries()) {
    if (part.trim() === '') continue;
    const parsed = parseJson(part);
    if (!parsed.ok) {
      const { isSyntax: _, line, ...problem } = parsed.error;
      return failure('CONFIG_INVALID', { file, ...problem, line: at + line });
    }
    if (isArray)
      return success(
        (parsed.value as readonly Json[]).map((value, index) => ({
          value,
          place: `example ${index + 1}`,
          pointer: `/${index}`,
        })),
      );
    entries.push({ value: parsed.value, place: `line ${at + 1}`, line: at + 1, pointer: '' });
  }
  return success(entries);
}

/**
 * Returns the examples of a manifest. As in `skein skills test`, one without an output accepts any
 * valid output. Fails with ARGUMENT_INVALID if there are none.
 */
export function examplesIn({ name, examples = [] }: SkillManifest): Result<readonly Example[]> {
  if (examples.length > 0)
    return success(
      examples.map((each, at) => ({ ...each, place: `example ${at + 1}` }) as Example),
    );
  return failure('ARGUMENT_INVALID', {
    argument: '--examples',
    found: 'nothing',
    expected: `a file, because the manifest of ${name} has no examples`,
  });
}
