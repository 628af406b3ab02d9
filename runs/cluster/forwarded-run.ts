/**
 * A prepared run on its way to the owner of its partition. Its skill packages travel through the
 * cluster's storage, so each is sent once and the owner needs no copy in its registry.
 */

import type { SkillPackage } from '../../contracts/index.ts';
import { type Json, keepNewest, type Result, success } from '../../contracts/index.ts';
import { loadValue, type StoredValue } from '../../store/index.ts';
import { type PrepareParts, underOwnRules } from '../engine/prepare-run.ts';
import type { RunDefinition } from '../engine/run-args.ts';
import type { NewRun } from '../engine/run-placement.ts';
import type { PartitionedJournal } from './partitioned-journal.ts';

/** A `NewRun` as JSON. */
export interface ForwardedRun extends Omit<NewRun, 'definition'> {
  readonly definition: Omit<RunDefinition, 'skills'>;
  readonly skills: Readonly<Record<string, StoredValue>>;
}

const PACKAGES_MAX = 100;

export class ForwardedRuns {
  readonly #history: PartitionedJournal;
  readonly #prepare: PrepareParts;
  readonly #packages = new Map<string, SkillPackage>();

  constructor(history: PartitionedJournal, prepare: PrepareParts) {
    this.#prepare = prepare;
    this.#history = history;
  }

  /** Uploads the run's packages. Fails with STATE_UNAVAILABLE or as the journal does. */
  async pack({
    definition: { skills: packages, ...definition },
    ...rest
  }: NewRun): Promise<Result<ForwardedRun>> {
    const { contents, values } = this.#history;
    const skills = new Map<string, StoredValue>();
    for (const [wanted, skill] of packages) {
      const { stored } = contents.storeImmutable(skill);
      const shared = 'hash' in stored ? await values.sharePackage(stored.hash) : undefined;
      if (shared?.ok === false) return shared;
      skills.set(wanted, stored);
    }
    return success({ ...rest, definition, skills: Object.fromEntries(skills) });
  }

  /** Fetches the run's packages. Fails with STATE_UNAVAILABLE or as the journal does. */
  async unpack({
    definition,
    skills: stored,
    context,
    hasChosenId,
  }: ForwardedRun): Promise<Result<NewRun>> {
    const skills = new Map<string, SkillPackage>();
    for (const [wanted, where] of Object.entries(stored)) {
      const skill = await this.#load(where);
      if (!skill.ok) return skill;
      skills.set(wanted, skill.value as SkillPackage);
    }
    return success({
      definition: await underOwnRules({ ...definition, skills }, this.#prepare),
      context,
      hasChosenId,
    });
  }

  async #load(where: StoredValue): Promise<Result<Json | SkillPackage>> {
    if ('value' in where) return success(where.value);
    const known = this.#packages.get(where.hash);
    if (known) return success(known);
    const fetched = await this.#history.values.fetchPackage(where.hash);
    const loaded = fetched.ok ? await loadValue(where, this.#history.journal) : fetched;
    if (loaded.ok)
      keepNewest(this.#packages, where.hash, loaded.value as unknown as SkillPackage, PACKAGES_MAX);
    return loaded;
  }
}
