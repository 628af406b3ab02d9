/**
 * A prepared run on its way to the owner of its partition. Its skill packages travel through the
 * cluster's storage, so each is sent once and the owner needs no copy in its registry.
 */

import type { SkillPackage } from '../../contracts/index.ts';
import { failure, type Result, success } from '../../contracts/index.ts';
import type { StoredValue } from '../../store/index.ts';
import { skillsOf } from '../engine/plans/plan-agent-loop.ts';
import type { RunDefinition } from '../engine/run/run-args.ts';
import { type PrepareParts, readsNodeFiles, underOwnRules } from '../engine/start/prepare-run.ts';
import type { NewRun } from '../engine/start/run-placement.ts';
import { StoredPackages } from '../history/stored-packages.ts';
import type { PartitionedJournal } from './partitioned-journal.ts';
import type { ValueLookup } from './run-values.ts';

/** A `NewRun` as JSON. */
export interface ForwardedRun extends Omit<NewRun, 'definition'> {
  readonly definition: Omit<RunDefinition, 'skills'>;
  readonly skills: Readonly<Record<string, StoredValue>>;
}

export class ForwardedRuns {
  readonly #history: PartitionedJournal;
  readonly #prepare: PrepareParts;

  constructor(history: PartitionedJournal, prepare: PrepareParts) {
    this.#prepare = prepare;
    this.#history = history;
  }

  /** Uploads the run's packages. They bypass the journal, where no run would ever expire them. Fails with STATE_UNAVAILABLE. */
  async pack({
    definition: { skills: packages, ...definition },
    ...rest
  }: NewRun): Promise<Result<ForwardedRun>> {
    const { contents, values } = this.#history;
    const skills = new Map<string, StoredValue>();
    for (const [wanted, skill] of packages) {
      const stored = contents.formOf(skill);
      const text: ValueLookup = async () => success(JSON.stringify(skill));
      const shared = 'hash' in stored ? await values.sharePackage(stored.hash, text) : undefined;
      if (shared?.ok === false) return shared;
      skills.set(wanted, stored);
    }
    return success({ ...rest, definition, skills: Object.fromEntries(skills) });
  }

  /**
   * Fetches the run's packages. Fails with STATE_UNAVAILABLE, as the journal does, or with
   * ARGUMENT_INVALID if a skill is missing or the run would read this node's files without `mayReadFiles`.
   */
  async unpack(
    { definition, skills: stored, context, hasChosenId }: ForwardedRun,
    mayReadFiles: boolean,
  ): Promise<Result<NewRun>> {
    const skills = new Map<string, SkillPackage>();
    for (const [wanted, where] of Object.entries(stored)) {
      const skill = await this.#load(where);
      if (!skill.ok) return skill;
      skills.set(wanted, skill.value);
    }
    const whole: RunDefinition = { ...definition, skills };
    const missing = whole.plan.steps
      .flatMap((step) => [...skillsOf(step), ...(step.undo ? [step.undo.skill] : [])])
      .find((wanted) => !skills.has(wanted));
    if (missing !== undefined)
      return failure('ARGUMENT_INVALID', {
        argument: 'forwarded run',
        found: `no package for ${missing.slice(0, 200)}`,
        expected: 'a package for each skill of the plan',
      });
    if (!mayReadFiles && readsNodeFiles(whole))
      return failure('ARGUMENT_INVALID', {
        argument: 'run',
        found: `a plan that reads files or unsandboxed skill folders, and an ID (${whole.runId}) that a node of another group owns`,
        expected: 'such a plan on a node that is ready, and so can execute it itself',
      });
    return success({
      definition: await underOwnRules(whole, this.#prepare),
      context,
      hasChosenId,
    });
  }

  async #load(where: StoredValue): Promise<Result<SkillPackage>> {
    const { journal, values } = this.#history;
    const packages = StoredPackages.of(journal);
    const isHere = 'value' in where || packages.cached(where.hash);
    const fetched = isHere ? undefined : await values.fetchPackage(where.hash);
    return fetched?.ok === false ? fetched : packages.load(where);
  }
}
