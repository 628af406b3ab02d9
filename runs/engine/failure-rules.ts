/** What an operator says about failures of calls, over what the error table and the plan say: how often again, what instead, or that a person decides. */

import Type, { type Static } from 'typebox';
import {
  closed,
  ERROR_TABLE,
  type Mismatch,
  nearest,
  type SkeinError,
} from '../../contracts/index.ts';
import { RetrySchema } from '../../contracts/schemas.ts';

const oneOrMore = <T extends Parameters<typeof Type.Array>[0]>(one: T, description: string) =>
  Type.Union([one, Type.Array(one, { minItems: 1, maxItems: 100 })], { description });

/** No call fails of these: somebody wanted an end, or the run itself came to one. */
const OF_RUNS: ReadonlySet<string> = new Set([
  'HALTED',
  'RUN_CANCELLED',
  'BUDGET_EXCEEDED',
  'RUN_INTERRUPTED',
  'RUN_CONFLICT',
  'CONDITION_FAILED',
  'REFERENCE_UNRESOLVED',
  'STEP_SKIPPED',
  'UNDO_FAILED',
  'SIGNAL_MISSED',
  'PLAN_INVALID',
  'ARGUMENT_INVALID',
]);
/** Whether a rule can decide about it: no call fails of what a run itself fails of. */
export const isOfCalls = (code: string): boolean =>
  Object.hasOwn(ERROR_TABLE, code) && !OF_RUNS.has(code);
/** Those that say one. */
const WITH_STATUS: ReadonlySet<string> = new Set(['HTTP_STATUS', 'SKILL_THREW']);

const RuleSchema = Type.Object(
  {
    id: Type.String({
      pattern: '^[a-z0-9][a-z0-9._-]{0,63}$',
      description: 'Traces and logs name it.',
    }),
    when: Type.Object(
      {
        code: oneOrMore(Type.String({ maxLength: 100 }), 'As `skein failures` prints it.'),
        status: Type.Optional(
          oneOrMore(Type.Integer({ minimum: 100, maximum: 599 }), 'Of a service that was asked.'),
        ),
        skill: Type.Optional(
          Type.String({ maxLength: 200, description: 'Its name; `*` stands for anything.' }),
        ),
      },
      closed,
    ),
    retry: Type.Optional(RetrySchema),
    value: Type.Optional(
      Type.Unsafe<unknown>({ description: 'Counts as the output when no try is left.' }),
    ),
    ask: Type.Optional(
      Type.Boolean({
        description: 'When no try is left the run stands still until `skein runs resume`.',
      }),
    ),
  },
  closed,
);

/** The first that fits decides. */
export const FailureRulesSchema = Type.Object(
  { rules: Type.Array(RuleSchema, { maxItems: 1_000 }) },
  { ...closed, $id: 'https://skein.dev/schemas/failure-rules.json', title: 'Failure rules' },
);
/** One thing that an operator says about failures. */
export type FailureRule = Static<typeof RuleSchema>;

/** @returns what is wrong with rules that have the form of some */
export function mistakeInRules(rules: readonly FailureRule[]): Mismatch | undefined {
  for (const [at, { id, when, retry, value, ask }] of rules.entries()) {
    const wrong = (pointer: string, found: string, expected: string): Mismatch => ({
      pointer: `/rules/${at}${pointer}`,
      found,
      expected,
    });
    const codes = [when.code].flat();
    const ofRun = codes.find((code) => OF_RUNS.has(code));
    if (ofRun !== undefined)
      return wrong(
        '/when/code',
        `${ofRun}, of which a run fails`,
        'what a call of a skill fails of',
      );
    if (when.status !== undefined && !codes.some((code) => WITH_STATUS.has(code)))
      return wrong(
        '/when/status',
        codes.join(),
        'HTTP_STATUS or SKILL_THREW: others have no status',
      );
    if (ask && value !== undefined) return wrong('', `both ask and value in ${id}`, 'one of them');
    const unknown = codes.find((code) => !Object.hasOwn(ERROR_TABLE, code));
    if (unknown !== undefined) {
      const near = nearest(unknown, Object.keys(ERROR_TABLE));
      return wrong('/when/code', unknown, near ?? 'a code of docs/errors.md');
    }
    if (rules.findIndex((rule) => rule.id === id) < at)
      return wrong('/id', id, 'another name: a rule before has it');
    if (retry === undefined && value === undefined && !ask)
      return wrong('', `${id}, which does nothing`, 'retry, value or ask');
    const first = rules.slice(0, at).find((before) => isCovered(when, before.when));
    if (first)
      return wrong(
        '',
        `${id}, which never decides`,
        `it before ${first.id}, which fits all the same failures`,
      );
  }
  return undefined;
}

/** Whether a rule before it fits whatever this one fits. */
function isCovered(when: FailureRule['when'], before: FailureRule['when']): boolean {
  const within = (some: unknown, all: unknown): boolean =>
    [some].flat().every((each) => among(all, each));
  const isStatus = before.status === undefined || within(when.status, before.status);
  const { skill = '*' } = when;
  const isSkill = skill === before.skill || isNamed(skill, before.skill);
  return within(when.code, before.code) && isStatus && isSkill;
}

const among = (wanted: unknown, found: unknown): boolean =>
  Array.isArray(wanted) ? wanted.includes(found) : wanted === found;

/** The rule that decides about a failure. */
export const ruleFor = (
  rules: readonly FailureRule[],
  { code, details }: SkeinError,
  skill: string,
): FailureRule | undefined =>
  rules.find(({ when }) => {
    const { status } = details as { readonly status?: unknown };
    const isStatus = when.status === undefined || among(when.status, status);
    return among(when.code, code) && isStatus && isNamed(skill, when.skill);
  });

const isNamed = (skill: string, wanted = '*'): boolean =>
  new RegExp(`^${wanted.split('*').map(RegExp.escape).join('.*')}$`).test(skill);
