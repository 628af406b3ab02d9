/** Builds two releases of the model's workflows. They differ in their output and in their limits. */
import fs from 'node:fs';
import type { WorkflowSandbox } from '../../../actors/index.ts';
import { type SkillPackage, valueIn } from '../../../contracts/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { workflowFiles } from '../../support/workflows.ts';
import { ReusedContexts } from '../workflows/reused-contexts.ts';

export const RELEASES = [1, 2];
export const WORKFLOWS = ['plain', 'limited', 'rated', 'debounced', 'combined'] as const;
export type WorkflowName = (typeof WORKFLOWS)[number];

export interface Limits {
  readonly concurrency?: { readonly limit: number };
  readonly rateLimit?: { readonly limit: number; readonly per: number };
  readonly debounce?: { readonly for: number; readonly maxWait: number };
}

export function limitsOf(workflow: string, release = 1): Limits {
  const concurrency = { limit: release };
  const rateLimit = { limit: release, per: 5_000 };
  const limits: Record<string, Limits> = {
    limited: { concurrency },
    rated: { rateLimit },
    debounced: { debounce: { for: 4_000, maxWait: 6_000 } },
    combined: { concurrency, rateLimit },
  };
  return limits[workflow] ?? {};
}

function sourceOf(name: WorkflowName, release: number): string {
  const limits = Object.entries(limitsOf(name, release)).map(
    ([kind, settings]) => `${kind}: { ...${JSON.stringify(settings)}, key: (job) => job.key },`,
  );
  return `
    import { workflow } from 'skein/workflow';
    import { interpret } from './interpreter.ts';
    export default workflow('${name}', (ctx, job) => interpret(ctx, job, ${release}), {
      version: '${release}.0.0',
      priority: (job) => job.priority ?? 0,
      ${limits.join('\n')}
    });`;
}

export interface Releases {
  readonly packagesOf: (release: number) => SkillPackage[];
  readonly sandbox: WorkflowSandbox;
  /** Frees the contexts that an earlier scenario has left open. */
  readonly reset: () => void;
}

export async function buildReleases(): Promise<Releases> {
  const files = workflowFiles();
  const built = new Map<string, ReusedContexts>();
  try {
    files.write(
      'interpreter.ts',
      fs.readFileSync(new URL('interpreter.ts', import.meta.url), 'utf8'),
    );
    for (const release of RELEASES) {
      for (const name of WORKFLOWS) {
        const file = files.write(`${name}-${release}.ts`, sourceOf(name, release));
        built.set(
          `${name}@${release}.0.0`,
          new ReusedContexts(valueIn(await loadSkillPackage(file))),
        );
      }
    }
  } finally {
    files.remove();
  }
  return {
    packagesOf: (release) => WORKFLOWS.map((name) => built.get(`${name}@${release}.0.0`).skill),
    sandbox: {
      open: (program) => {
        const { name, version } = program.skill.manifest;
        return built.get(`${name}@${version}`).open(program);
      },
    },
    reset: () => {
      for (const contexts of built.values()) contexts.reset();
    },
  };
}
