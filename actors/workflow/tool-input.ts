/** Applies the input schema of a tool. `skein/app` loads this module, so it must stay light. */
import type { Tool } from '../../contracts/authoring/workflow/index.ts';
import { shownError } from './shown-error.ts';

type Validation =
  | { readonly value: unknown }
  | {
      readonly invalidInput: {
        readonly pointer: string;
        readonly found: string;
        readonly expected: string;
      };
    };

interface SchemaResult {
  readonly value?: unknown;
  readonly issues?: readonly {
    readonly message: string;
    readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[];
  }[];
}

/** Never rejects. */
export async function validateInput(tool: Tool, input: unknown): Promise<Validation> {
  if (!tool.input) return { value: input };
  try {
    const { value, issues = [] } = (await tool.input['~standard'].validate(input)) as SchemaResult;
    if (!issues[0]) return { value };
    // A schema whose fields are all optional needs no argument.
    if (input === undefined) return validateInput(tool, {});
    const { message, path = [] } = issues[0];
    const expected = `one that the schema accepts (${message})`;
    const pointer = path
      .map((part) => `/${String(typeof part === 'object' ? part.key : part)}`)
      .join('');
    return { invalidInput: { pointer, found: 'an invalid value', expected } };
  } catch (thrown) {
    const shown = shownError(tool, thrown);
    const found = `a value for which the schema threw ${shown instanceof Error ? shown.message : `a ${typeof shown}`}`;
    return { invalidInput: { pointer: '', found, expected: 'a valid value' } };
  }
}
