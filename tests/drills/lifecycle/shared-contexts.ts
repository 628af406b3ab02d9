/** Executes a release that has `reuseContext`. A run that began without the option still gets a context of its own. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { WorkflowSandbox, WorkflowSession } from '../../../actors/index.ts';
import { type SkillPackage, valueIn } from '../../../contracts/index.ts';
import { VM_SANDBOX } from '../../../entry/test-kit/workflows/vm-sandbox.ts';
import { decompress, packageOf, scanDeployment } from '../../../skills/index.ts';
import { workflowFiles } from '../../support/workflows.ts';
import { ReusedContexts } from '../workflows/reused-contexts.ts';

export class SharedContexts implements WorkflowSandbox {
  /** Stands for the release in the journal. */
  readonly skill: SkillPackage;
  readonly #built: SkillPackage;
  readonly #separate: ReusedContexts;
  readonly #sessions: WorkflowSession[] = [];

  /** Builds the file of a package again, as a deployment with the option. */
  static async of({ manifest }: SkillPackage, file: string): Promise<SharedContexts> {
    const files = workflowFiles();
    try {
      files.write('interpreter.ts', readFileSync(join(dirname(file), 'interpreter.ts'), 'utf8'));
      const folder = dirname(files.write('release.ts', readFileSync(file, 'utf8')));
      const scanned = valueIn(await scanDeployment(folder, { reuseContext: true }));
      const [{ source }] = (await decompress(valueIn(await scanned.build()).code)).files;
      const workflow = { ...manifest.workflow, reuseContext: true };
      return new SharedContexts(packageOf({ ...manifest, workflow }, source));
    } finally {
      files.remove();
    }
  }

  constructor(built: SkillPackage) {
    this.#built = built;
    this.#separate = new ReusedContexts(built);
    this.skill = this.#separate.skill;
  }

  /** Frees the instances that crashed nodes have not closed. */
  reset(): void {
    this.#separate.reset();
    for (const session of this.#sessions.splice(0)) session.close();
  }

  readonly open: WorkflowSandbox['open'] = (program) => {
    if (!program.reusesContext) return this.#separate.open(program);
    const session = VM_SANDBOX.open({ ...program, skill: this.#built });
    this.#sessions.push(session);
    return session;
  };
}
