/**
 * Asks for confirmation before the first run of a plan from outside the working directory. A plan
 * can come from anywhere and declares its own grants, so the prompt lists the files and hosts that
 * it uses.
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

/** `isAgreed` means that `--yes` was passed. Fails like `confirmOnce`. */
export async function confirmPlan(
  { plan, file, input }: PlanFile,
  isAgreed: boolean,
): Promise<Result<void>> {
  const access = accessOf(plan, input);
  if (access.length === 0 || (await isInWorkingFolder(file))) return success(undefined);
  return confirmOnce(JSON.stringify(plan), {
    question: 'Run it? [y/N] ',
    isAgreed,
    lines: [
      `${bold(file)} is outside the current directory. It`,
      ...access.map((want) => `  ${want}`),
    ],
    what: `a plan from outside the current directory that ${access.join('; ')}`,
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

/** Describes the plan's access, as predicates of a sentence about it. */
function accessOf({ steps, input, grants = {} }: Plan, given: Json | undefined): readonly string[] {
  const { http, secret, notify, llm, memory } = grants;
  const own = new Set(textsIn(given));
  // References are resolved as in the run. One that cannot be resolved fails there and reads
  // nothing.
  const scope = { input: mergeInput(input, given), steps: {} };
  const files = steps.flatMap((step) => {
    const named = readsFiles(step) ? resolveReferences(step.forEach?.items, scope) : undefined;
    return named?.ok ? textsIn(named.value).filter((name) => !own.has(name)) : [];
  });
  const all: readonly (readonly [string, readonly string[] | undefined])[] = [
    ['reads', files],
    ['reaches', http?.hosts],
    ['uses the secrets', secret?.names],
    ['writes to the channels', notify?.channels],
    ['calls the models', llm?.models],
    ['accesses the memory of', memory?.agents],
  ];
  return all.flatMap(([what, names = []]) =>
    names.length === 0 ? [] : [`${what} ${names.join(', ')}`],
  );
}
