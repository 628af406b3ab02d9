/**
 * Failure rules let an operator override the error table and the plan for failed calls: retry them,
 * substitute a value, or pause the run for a human decision.
 */

import Type, { type Static } from 'typebox';
import {
  closed,
  ERROR_TABLE,
  type Mismatch,
  nearest,
  type SkeinError,
} from '../../../contracts/index.ts';
import { RetrySchema } from '../../../contracts/schemas.ts';

const oneOrMore = <T extends Parameters<typeof Type.Array>[0]>(one: T, description: string) =>
  Type.Union([one, Type.Array(one, { minItems: 1, maxItems: 100 })], { description });

/** These codes end a run rather than fail a call, so no rule can match them. */
const RUN_FAILURE_CODES: ReadonlySet<string> = new Set([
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
/** Returns whether a call can fail with this code, and so whether a rule can match it. */
export const isCallFailureCode = (code: string): boolean =>
  Object.hasOwn(ERROR_TABLE, code) && !RUN_FAILURE_CODES.has(code);
/** The codes whose details can include an HTTP status. */
const WITH_STATUS: ReadonlySet<string> = new Set(['HTTP_STATUS', 'SKILL_THREW']);

const RuleSchema = Type.Object(
  {
    id: Type.String({
      pattern: '^[a-z0-9][a-z0-9._-]{0,63}$',
      description: 'The name of the rule in traces and logs.',
    }),
    when: Type.Object(
      {
        code: oneOrMore(
          Type.String({ maxLength: 100 }),
          'The error code, as `skein failures` prints it.',
        ),
        status: Type.Optional(
          oneOrMore(
            Type.Integer({ minimum: 100, maximum: 599 }),
            'The HTTP status that the called service returned.',
          ),
        ),
        skill: Type.Optional(
          Type.String({ maxLength: 200, description: 'The name of the skill; `*` is a wildcard.' }),
        ),
      },
      closed,
    ),
    retry: Type.Optional(RetrySchema),
    value: Type.Optional(
      Type.Unsafe<unknown>({ description: 'The output to use when no retry is left.' }),
    ),
    ask: Type.Optional(
      Type.Boolean({
        description: 'When no retry is left, pause the run until `skein runs resume`.',
      }),
    ),
  },
  closed,
);

/** The schema of the rules file. The first matching rule applies. */
export const FailureRulesSchema = Type.Object(
  { rules: Type.Array(RuleSchema, { maxItems: 1_000 }) },
  { ...closed, $id: 'https://skein.dev/schemas/failure-rules.json', title: 'Failure rules' },
);
/** An operator's rule for handling failed calls. */
export type FailureRule = Static<typeof RuleSchema>;

/** Returns the first semantic problem in rules that already match the schema. */
export function problemInRules(rules: readonly FailureRule[]): Mismatch | undefined {
  for (const [at, { id, when, retry, value, ask }] of rules.entries()) {
    const wrong = (pointer: string, found: string, expected: string): Mismatch => ({
      pointer: `/rules/${at}${pointer}`,
      found,
      expected,
    });
    const codes = [when.code].flat();
    const ofRun = codes.find((code) => RUN_FAILURE_CODES.has(code));
    if (ofRun !== undefined)
      return wrong(
        '/when/code',
        `${ofRun}, which is a failure of a run`,
        'a code that a skill call can fail with',
      );
    if (when.status !== undefined && !codes.some((code) => WITH_STATUS.has(code)))
      return wrong(
        '/when/status',
        codes.join(),
        'HTTP_STATUS or SKILL_THREW, the only codes that have a status',
      );
    if (ask && value !== undefined) return wrong('', `both ask and value in ${id}`, 'one of them');
    const unknown = codes.find((code) => !Object.hasOwn(ERROR_TABLE, code));
    if (unknown !== undefined) {
      const near = nearest(unknown, Object.keys(ERROR_TABLE));
      return wrong('/when/code', unknown, near ?? 'an error code (see `skein failures`)');
    }
    if (rules.findIndex((rule) => rule.id === id) < at)
      return wrong('/id', id, 'an ID that no earlier rule has');
    if (retry === undefined && value === undefined && !ask)
      return wrong('', `rule ${id} without an action`, 'retry, value or ask');
    const first = rules.slice(0, at).find((before) => isCovered(when, before.when));
    if (first)
      return wrong(
        '',
        `rule ${id}, which is unreachable`,
        `a position before ${first.id}, which matches all the same failures`,
      );
  }
  return undefined;
}

/** Returns whether an earlier rule matches every failure that this one matches. */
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

/** Returns the first rule that matches a failure. */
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
