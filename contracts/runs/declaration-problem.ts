/** Checks the declarations of a workflow when it is defined. This module is bundled into the sandbox. */

type Fields = Readonly<Record<string, unknown>>;

const SCHEMA = 'a Standard Schema or typed()';
const REQUEST = '{ input, result }, each of which is optional';

const isFields = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** A schema of ArkType is a function. */
const isSchema = (value: unknown): boolean =>
  typeof (value as { '~standard'?: Fields } | null | undefined)?.['~standard']?.validate ===
  'function';

const schemaProblem = (path: string, value: unknown): string | undefined =>
  isSchema(value) ? undefined : `${path} must be ${SCHEMA}`;

function requestProblem(path: string, request: unknown): string | undefined {
  if (!isFields(request) || isSchema(request)) return `${path} must be ${REQUEST}`;
  for (const [field, schema] of Object.entries(request)) {
    if (field !== 'input' && field !== 'result')
      return `${path} has the unknown field ${field}; it must be ${REQUEST}`;
    if (schema !== undefined && !isSchema(schema)) return `${path}.${field} must be ${SCHEMA}`;
  }
  return undefined;
}

/** Returns what is wrong with the options `signals`, `updates`, `queries` and `events`, if anything is. */
export function declarationProblem(
  options: {
    readonly [Kind in 'signals' | 'updates' | 'queries' | 'events']?: unknown;
  },
): string | undefined {
  for (const kind of ['signals', 'updates', 'queries', 'events'] as const) {
    const section = options[kind];
    if (section === undefined) continue;
    if (!isFields(section) || isSchema(section))
      return `${kind} must be an object with one entry for each name`;
    const problemOf = kind === 'signals' || kind === 'events' ? schemaProblem : requestProblem;
    for (const [name, member] of Object.entries(section)) {
      const problem = problemOf(`${kind}.${name}`, member);
      if (problem !== undefined) return problem;
      if (kind === 'updates' && isFields(options.signals) && Object.hasOwn(options.signals, name))
        return `${name} is both a signal and an update, but a name has one handler; rename one of them`;
    }
  }
  return undefined;
}
