/** Builds two releases of the model's workflows. They differ in their output and in their limits, and the second has `reuseContext`. */
import fs from 'node:fs';
import type { WorkflowSandbox } from '../../../actors/index.ts';
import { type SkillPackage, valueIn } from '../../../contracts/index.ts';
import { loadSkillPackage, packageOf } from '../../../skills/index.ts';
import { workflowFiles } from '../../support/workflows.ts';
import { ReusedContexts } from '../workflows/reused-contexts.ts';
import { MODEL_HOST } from './model.ts';
import { SUBSCRIBER } from './scenario.ts';
import { SharedContexts } from './shared-contexts.ts';
import { buildSubscribers, SUBSCRIBER_SOURCE, type Subscribers } from './subscribers.ts';

export const GRANTS = {
  actor: { kinds: ['wallet', 'till'] },
  http: { hosts: [MODEL_HOST], methods: ['POST'] },
};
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

function definitionOf(name: WorkflowName, release: number): string {
  const limits = Object.entries(limitsOf(name, release)).map(
    ([kind, settings]) => `${kind}: { ...${JSON.stringify(settings)}, key: (job) => job.key },`,
  );
  return `export const ${name} = workflow('${name}', (ctx, job) => interpret(ctx, job, ${release}), {
      version: '${release}.0.0',
      capabilities: ${JSON.stringify(GRANTS)},
      effects: 'idempotent',
      priority: (job) => job.priority ?? 0,
      ${limits.join('\n')}
    });`;
}

/** Building is slow, so the workflows of a release share one bundle. */
const sourceOf = (release: number): string => `
  import { workflow } from 'skein/workflow';
  import { interpret } from './interpreter.ts';
  ${WORKFLOWS.map((name) => definitionOf(name, release)).join('\n')}
  export default plain;`;

/** Returns the package that a workflow would have in a file of its own, without the source. */
function packageFor(name: WorkflowName, skill: SkillPackage, isGuarded: boolean): SkillPackage {
  const manifest = { ...skill.manifest, ...(isGuarded && { guards: ['screen'] }) };
  const { flow: _, ...withoutFlow } = manifest.workflow;
  return packageOf(
    { ...manifest, name, workflow: name === 'plain' ? withoutFlow : manifest.workflow },
    '',
  );
}

export interface Releases {
  readonly packagesOf: (release: number, isGuarded?: boolean) => SkillPackage[];
  readonly sandbox: WorkflowSandbox;
  readonly subscribers: Subscribers;
  /** Frees the contexts that an earlier scenario has left open. */
  readonly reset: () => void;
}

export async function buildReleases(): Promise<Releases> {
  const files = workflowFiles();
  const built = new Map<string, ReusedContexts | SharedContexts>();
  try {
    files.write(
      'interpreter.ts',
      fs.readFileSync(new URL('interpreter.ts', import.meta.url), 'utf8'),
    );
    for (const release of RELEASES) {
      const file = files.write(`release-${release}.ts`, sourceOf(release));
      const skill = valueIn(await loadSkillPackage(file));
      built.set(
        `${release}.0.0`,
        release === 1 ? new ReusedContexts(skill) : await SharedContexts.of(skill, file),
      );
    }
    const subscriber = files.write('subscriber.ts', SUBSCRIBER_SOURCE);
    built.set(SUBSCRIBER, new ReusedContexts(valueIn(await loadSkillPackage(subscriber))));
  } finally {
    files.remove();
  }
  return {
    packagesOf: (release, isGuarded = false) =>
      WORKFLOWS.map((name) => packageFor(name, built.get(`${release}.0.0`).skill, isGuarded)),
    sandbox: {
      open: (program) => {
        const { name, version } = program.skill.manifest;
        return (built.get(name) ?? built.get(version)).open(program);
      },
    },
    subscribers: await buildSubscribers(),
    reset: () => {
      for (const contexts of built.values()) contexts.reset();
    },
  };
}
