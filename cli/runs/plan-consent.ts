/**
 * Asks for confirmation before the first use of a plan or an agent profile from outside the working
 * directory. Either can come from anywhere and declares its own grants, so the prompt lists the files
 * and hosts that it uses.
 */

import { realpath } from 'node:fs/promises';
import { isAbsolute, relative } from 'node:path';
import { type Json, type Plan, type Result, success } from '../../contracts/index.ts';
import { mergeInput, readsFiles, resolveReferences } from '../../runs/index.ts';
import { confirmOnce } from '../shared/confirm.ts';
import { bold } from '../shared/output.ts';

export interface PlanFile {
  readonly plan: Plan;
  readonly file: string;
  /** The input from the command line. Files named in it need no confirmation. */
  readonly input: Json | undefined;
}

export interface ProfileFile {
  readonly file: string;
  readonly grants: Plan['grants'];
  /** The model of its planner. */
  readonly model: string | undefined;
}

/** `isAgreed` means that `--yes` was passed. Fails like `confirmOnce`. */
export function confirmPlan(
  { plan, file, input }: PlanFile,
  isAgreed: boolean,
): Promise<Result<void>> {
  const access = [...listed('reads', filesOf(plan, input)), ...accessOf(plan.grants)];
  return confirmAccess({ kind: 'a plan', file, content: plan, access }, isAgreed);
}

/** Like `confirmPlan`, for an agent profile. */
export function confirmProfile(
  { file, grants, model }: ProfileFile,
  isAgreed: boolean,
): Promise<Result<void>> {
  const access = [...accessOf(grants), ...(model === undefined ? [] : [`plans with ${model}`])];
  const content = { grants, model };
  return confirmAccess({ kind: 'an agent profile', file, content, access }, isAgreed);
}

interface Subject {
  readonly kind: string;
  readonly file: string;
  /** The user is asked again when this changes. */
  readonly content: object;
  readonly access: readonly string[];
}

async function confirmAccess(
  { kind, file, content, access }: Subject,
  isAgreed: boolean,
): Promise<Result<void>> {
  if (access.length === 0 || (await isInWorkingFolder(file))) return success(undefined);
  return confirmOnce(JSON.stringify(content), {
    question: 'Run it? [y/N] ',
    isAgreed,
    lines: [
      `${bold(file)} is outside the current directory. It`,
      ...access.map((want) => `  ${want}`),
    ],
    what: `${kind} from outside the current directory that ${access.join('; ')}`,
  });
}

async function isInWorkingFolder(file: string): Promise<boolean> {
  const way = relative(await realpath('.'), await realpath(file));
  return !way.startsWith('..') && !isAbsolute(way);
}

const textsIn = (value: unknown): readonly string[] => {
  if (typeof value === 'string') return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(textsIn) : [];
};

/** Returns the files that the plan reads, other than those that the user has named. */
function filesOf({ steps, input }: Plan, given: Json | undefined): readonly string[] {
  const own = new Set(textsIn(given));
  // References are resolved as in the run. One that cannot be resolved fails there and reads
  // nothing.
  const scope = { input: mergeInput(input, given), steps: {} };
  return steps.flatMap((step) => {
    const named = readsFiles(step) ? resolveReferences(step.forEach?.items, scope) : undefined;
    return named?.ok ? textsIn(named.value).filter((name) => !own.has(name)) : [];
  });
}

/** Describes what grants allow, as predicates of a sentence about their file. */
const accessOf = ({
  http,
  secret,
  notify,
  llm,
  memory,
}: Plan['grants'] = {}): readonly string[] => [
  ...listed('reaches', http?.hosts),
  ...listed('uses the secrets', secret?.names),
  ...listed('writes to the channels', notify?.channels),
  ...listed('calls the models', llm?.models),
  ...listed('accesses the memory of', memory?.agents),
];

const listed = (verb: string, names: readonly string[] = []): readonly string[] =>
  names.length === 0 ? [] : [`${verb} ${names.join(', ')}`];
