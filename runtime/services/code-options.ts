/** The options and the outcome of `node.runCode`. */
import Type from 'typebox';
import type { Tools } from '../../contracts/authoring/workflow/index.ts';
import {
  type CodeBudget,
  type CodeLimits,
  checker,
  failure,
  knownOptions,
  type OutcomeFacts,
  type ResourceLimits,
  type Result,
  success,
  unknownOption,
} from '../../contracts/index.ts';
import { CodeBudgetSchema, CodeLimitsSchema, GrantSchema } from '../../contracts/schemas.ts';
import type { CodeResult, TypeCheckMode } from '../../runs/code/index.ts';
import type { ExecuteRequest, RunEvent } from '../../runs/index.ts';

/** The tools of submitted code. It can call no others, not even those of `startNode`. */
export interface CodeTools {
  /** Functions of this program, by name. */
  readonly tools?: Tools;
  /** The names of registered skills, which the code calls as it calls functions. */
  readonly skills?: readonly string[];
}

/** The options of `runCode`. */
export interface RunCodeOptions
  extends CodeTools,
    Pick<ExecuteRequest, 'tenant' | 'labels' | 'profile'> {
  /** The value of the variable `input`. It may contain whatever workflows exchange, such as a `Date`. */
  readonly input?: unknown;
  /**
   * The capabilities of the code and of the skills that it calls, as in a plan. Without them the code
   * has none, and a policy file decides what its skills may do.
   */
  readonly grants?: ResourceLimits['grants'];
  /** What the run may spend in total. By default, it may take an hour, besides waiting for approval. */
  readonly budget?: CodeBudget;
  /** The resources of the code's sandbox. */
  readonly limits?: CodeLimits;
  /** Checks the code against the types of its tools before it runs. Default: false. */
  readonly typeCheck?: TypeCheckMode;
  /**
   * Starts at most one run for this key and tenant. A repeat gets the outcome of that run, and gives it
   * its `tools` again after a restart.
   */
  readonly idempotencyKey?: string;
  /** Aborting it cancels the run, which the code cannot prevent. */
  readonly signal?: AbortSignal | undefined;
  /** Receives the events of the run. */
  readonly onEvent?: (event: RunEvent) => void;
}

/**
 * The outcome of `runCode`: `value` or `error`, and `logs`. The run's ID and usage are absent if the
 * code was refused by a check.
 */
export type CodeOutcome = CodeResult &
  Partial<OutcomeFacts> & {
    /** Whether the code passed a type check. */
    readonly isTypeChecked: boolean;
  };

const RUN_CODE_OPTIONS = knownOptions<RunCodeOptions>({
  tools: true,
  skills: true,
  input: true,
  grants: true,
  budget: true,
  limits: true,
  typeCheck: true,
  tenant: true,
  labels: true,
  profile: true,
  idempotencyKey: true,
  signal: true,
  onEvent: true,
});

const checkBounds = checker(
  Type.Object({
    grants: Type.Optional(GrantSchema),
    budget: Type.Optional(CodeBudgetSchema),
    limits: Type.Optional(CodeLimitsSchema),
  }),
);

/** Fails with ARGUMENT_INVALID. */
export function checkArguments(source: unknown, options: RunCodeOptions): Result<void> {
  const refuse = (argument: string, found: string, expected: string) =>
    failure('ARGUMENT_INVALID', { argument, found, expected });
  if (Object(options) !== options) return refuse('options', String(options), 'an object');
  const unknown = unknownOption('runCode', RUN_CODE_OPTIONS, options);
  if (unknown) return unknown;
  const { typeCheck = false, grants, budget, limits, signal } = options;
  if (typeof source !== 'string') return refuse('source', typeof source, 'a string');
  if (typeof typeCheck !== 'boolean' && typeCheck !== 'if-available')
    return refuse('typeCheck', String(typeCheck), "true, false or 'if-available'");
  if (signal !== undefined && !(signal instanceof AbortSignal))
    return refuse('signal', 'something else', 'an AbortSignal');
  const bounds = checkBounds({ grants, budget, limits });
  if (bounds.ok) return success(undefined);
  const [, argument = ''] = bounds.mismatch.pointer.split('/');
  return failure('ARGUMENT_INVALID', { argument, ...bounds.mismatch });
}
