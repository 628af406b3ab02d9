/** The sandbox call that loads a workflow's bundle into a frozen context and starts no run, and its result. */
import Type from 'typebox';
import {
  CURRENT_BEHAVIOUR,
  checker,
  DEFAULT_TENANT,
  type Json,
  parseLeniently,
  type SkillPackage,
  type WorkflowInput,
} from '../../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../../contracts/schemas.ts';
import type { RunRequest } from '../../sandbox/index.ts';
import { packageOf } from './content-hash.ts';
import { WORKFLOW_RESOURCES } from './workflow-manifest.ts';

export type DefinitionRequest = Pick<RunRequest, 'skill' | 'resources'> &
  Partial<Pick<RunRequest, 'entry' | 'input'>>;

/** A bundle whose top level has thrown. */
export interface Unloadable {
  readonly skill: SkillPackage;
  readonly message: string;
  /** The file, line and column, if the source map has them. */
  readonly at: string | undefined;
}

export const LOAD_RESOURCES = { ...DEFAULT_RESOURCES, ...WORKFLOW_RESOURCES, cpuMs: 5_000 };

/** A host serves one package, so the bundles are members of this one. */
const GROUP = packageOf(
  {
    name: 'definitions',
    version: '1.0.0',
    description: 'Loads the workflows of a deployment.',
    input: true,
    output: true,
    workflow: {},
  },
  '',
);

/** The first input sets the clock of the top level. No workflow has this name, so none starts. */
const START = JSON.stringify({
  kind: 'start',
  workflow: '',
  runId: 'run-0000000000000000',
  input: null,
  runtime: CURRENT_BEHAVIOUR.runtime,
} satisfies WorkflowInput);

const checkReports = checker(Type.Tuple([Type.Object({ status: Type.String() })]));
const checkThrown = checker(
  Type.Object({
    ending: Type.Object({
      kind: Type.Literal('threw'),
      message: Type.String(),
      stack: Type.Optional(Type.String()),
    }),
  }),
);

export async function loadRequestOf(skill: SkillPackage): Promise<DefinitionRequest> {
  const { principalOf, withoutMap } = await import('../../sandbox/index.ts');
  const { contentHash, source, manifest } = skill;
  const member = {
    name: manifest.name,
    principal: principalOf(skill, DEFAULT_TENANT),
    module: contentHash,
    source: withoutMap(source),
  };
  const activation = {
    instance: contentHash,
    member: 0,
    from: 0,
    inputs: [[0, START]],
    seed: [1, 2, 3, 4],
    recorded: 0,
    isReplay: false,
  };
  return {
    skill: GROUP,
    resources: LOAD_RESOURCES,
    entry: { kind: 'workflow', members: [member] },
    input: { activations: [activation], released: [], instancesMax: 1, reusesContext: true },
  };
}

/** Returns undefined unless the result of that call reports an error. */
export async function unloadableIn(
  result: Json,
  skill: SkillPackage,
): Promise<Unloadable | undefined> {
  const reports = checkReports(result);
  const status = reports.ok ? checkThrown(parseLeniently(reports.value[0].status)) : undefined;
  if (!status?.ok) return undefined;
  const { sourceOf } = await import('../../sandbox/index.ts');
  const { message, stack = '' } = status.value.ending;
  const [, line, column] = /skill\.js:(\d+):(\d+)/.exec(stack) ?? [];
  return { skill, message, at: line && sourceOf(skill, Number(line), Number(column))?.at };
}
