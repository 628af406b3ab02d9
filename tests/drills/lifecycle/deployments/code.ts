/**
 * Turns the description of a version into an upload, and executes its code. A bundle's source is only that
 * description, because the bundler would take far longer than a scenario.
 */
import type { WorkflowSandbox } from '../../../../actors/index.ts';
import type { SimulatedSkill } from '../../../../chaos/environment/index.ts';
import {
  type BuiltDeployment,
  type Clock,
  type Json,
  success,
  type TurnInput,
  valueIn,
} from '../../../../contracts/index.ts';
import { compileActorTurn } from '../../../../sandbox/index.ts';
import { KIND_PLACEHOLDER } from '../../../../skills/deployments/bundles.ts';
import {
  compress,
  loadSkillPackage,
  packageOf,
  readUpload,
  versionOf,
} from '../../../../skills/index.ts';
import { workflowFiles } from '../../../support/workflows.ts';
import { ReusedContexts } from '../../workflows/reused-contexts.ts';
import { actorOf } from './actor-code.ts';
import { EVENT, KINDS, VERSIONS_MAX, type Version, workflowsOf } from './scenario.ts';

export const DEPLOYMENT = 'main';
const CAPABILITIES = { actor: { kinds: ['cart'] } };
const VERSION_PLACEHOLDER = '__version__';

/** One bundle has the workflows of all versions. Only those in a version's manifests can be started. */
const WORKFLOWS = `
  import { workflow } from 'skein/workflow';
  const [by, method] = '${VERSION_PLACEHOLDER}'.split(' ');
  const define = (name) => workflow(name, async (ctx, { id, key, ms, asks = null }) => {
    await ctx.call('record', { id, runId: ctx.runId, by: Number(by), atMs: Date.now() });
    if (key === undefined) return;
    await ctx.sleep(ms);
    await ctx.actor('cart', key)[method]({ id: id + '-due', asks });
  }, { capabilities: ${JSON.stringify(CAPABILITIES)} });
  for (let number = 1; number <= ${VERSIONS_MAX}; number++) ['thank', 'report'].forEach((name) => define(name + number));
  export default define('order');`;

export interface WorkflowCode extends WorkflowSandbox {
  /** Frees the contexts that an earlier scenario has left open. */
  readonly reset: () => void;
}

export async function buildWorkflows(): Promise<WorkflowCode> {
  const files = workflowFiles();
  const { manifest, source } = valueIn(
    await loadSkillPackage(files.write('order.ts', WORKFLOWS)).finally(() => files.remove()),
  );
  const built = new Map<string, ReusedContexts>();
  return {
    open: (program) => {
      const version = program.skill.source;
      if (!built.has(version))
        built.set(
          version,
          new ReusedContexts(packageOf(manifest, source.replace(VERSION_PLACEHOLDER, version))),
        );
      return built.get(version).open(program);
    },
    reset: () => {
      for (const contexts of built.values()) contexts.reset();
    },
  };
}

const turnOf = compileActorTurn();

/** The actor code of one scenario. */
export class ActorCode {
  /** What the simulated hosts execute: the real guest text around each definition. */
  readonly hosted = new Map<string, SimulatedSkill>();
  readonly #clock: Clock;
  readonly #alter: (input: TurnInput) => TurnInput;

  /** `alter` lets a planted bug change what a turn receives. */
  constructor(clock: Clock, alter = (input: TurnInput): TurnInput => input) {
    this.#clock = clock;
    this.#alter = alter;
  }

  async uploadOf(version: Version): Promise<BuiltDeployment> {
    const reporter = JSON.stringify(version);
    const definitions = version.kinds.map((kind) => actorOf(version, kind, this.#clock));
    for (const definition of definitions) {
      const turn = turnOf(definition);
      this.hosted.set(`${definition.kind} ${reporter}`, async (input, { call }) => {
        const actor = { ask: (...args: Json[]) => call('actor.ask', ...args) };
        const output = await turn(
          this.#alter(input as unknown as TurnInput),
          { actor },
          async () => [],
        );
        return output as Json;
      });
    }
    const files = [
      { file: 'actors.ts', kind: 'actor', source: `${KIND_PLACEHOLDER} ${reporter}` },
      { file: 'workflows.ts', kind: 'workflow', source: `${version.number} ${version.methods[0]}` },
    ];
    const upload = {
      name: DEPLOYMENT,
      version: versionOf(reporter),
      code: await compress({ reporter, files }),
    };
    const report = {
      actors: definitions.map(({ kind, version, resident, readOnly, methods }) => ({
        data: {
          kind,
          version,
          resident,
          readOnly,
          methods,
          capabilities: { actor: { kinds: KINDS } },
        },
        files: ['actors.ts'],
      })),
      workflows: workflowsOf(version).map((name) => ({
        data: {
          name,
          capabilities: CAPABILITIES,
          ...(name === version.subscriber && { on: [EVENT] }),
        },
        options: [],
        files: ['workflows.ts'],
      })),
    };
    // The process remembers this report, so a node starts no real sandbox to evaluate the upload.
    valueIn(
      await readUpload(upload, {
        evaluate: async () => success(success(report as unknown as Json)),
      }),
    );
    return upload;
  }
}
