/**
 * The workflows of one version of a deployment that share hosts and batches. They have one author
 * and one tenant, and each run still has its own modules and globals.
 */
import type { SkillPackage } from '../../contracts/index.ts';
import { packageOf } from '../../skills/index.ts';
import type { WorkflowProgram } from './activation-call.ts';

/** A package in a group. Those that were bundled from one file have the same `module`. */
export interface Member {
  readonly skill: SkillPackage;
  readonly module: string;
}

/** A host keeps the modules of its group, which may take this share of its memory. */
const MODULES_SHARE = 1 / 8;

export class DeploymentGroup {
  /** Stands for the group in the skill pool. No skill can have its name, so no halt order covers it. */
  readonly program: WorkflowProgram;
  readonly #modules: Member[] = [];
  #freeLength: number;

  constructor({ skill: { deployment }, tenant, contract, reusesContext = false }: WorkflowProgram) {
    const manifest = {
      name: `deployment ${deployment?.name}`,
      version: deployment?.version ?? '',
      description: 'The workflows of a deployment.',
      input: true,
      output: true,
      workflow: {},
      // These select the memory class of its hosts.
      resources: contract.resources,
    };
    this.program = { skill: packageOf(manifest, ''), tenant, contract, reusesContext };
    this.#freeLength = contract.resources.memoryMiB * 1024 * 1024 * MODULES_SHARE;
  }

  /** The length of the longest module. */
  get sourceLength(): number {
    return Math.max(0, ...this.#modules.map(({ skill }) => skill.source.length));
  }

  /** Returns undefined if the group is full. */
  add(skill: SkillPackage): Member | undefined {
    const twin = this.#modules.find((each) => each.skill.source === skill.source);
    if (twin) return { skill, module: twin.module };
    if (skill.source.length > this.#freeLength) return undefined;
    this.#freeLength -= skill.source.length;
    const member = { skill, module: skill.contentHash };
    this.#modules.push(member);
    return member;
  }
}
