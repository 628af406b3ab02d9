/** What the nodes of the drill execute: stand-in code, and embedded tools and actors. */
import type { WorkflowSandbox } from '../../../actors/index.ts';
import { type SimulatedSkill, simulatedHost } from '../../../chaos/environment/index.ts';
import {
  failure,
  reasonOf,
  type SkillPackage,
  success,
  valueIn,
} from '../../../contracts/index.ts';
import type { Program } from '../../../entry/test-kit/scenarios/simulation/cluster.ts';
import { NODE_FEATURES } from '../../../features/index.ts';
import type { HttpClient } from '../../../host/index.ts';
import {
  type NodeOptions,
  type NodePorts,
  type SkeinNode,
  startNodeWith,
} from '../../../runtime/index.ts';

export type StartNode = (options: NodeOptions, ports: NodePorts) => Promise<SkeinNode>;
export const startNode: StartNode = async (options, ports) =>
  valueIn(await startNodeWith(NODE_FEATURES, options, ports));

export interface ProgramParts {
  readonly start: StartNode;
  readonly options: Partial<NodeOptions>;
  readonly actors: readonly Parameters<SkeinNode['actors']['register']>[0][];
  readonly packages: readonly SkillPackage[];
  readonly sandbox: WorkflowSandbox;
  /** The code that the sandbox hosts can execute, by its source text. */
  readonly hosted: ReadonlyMap<string, SimulatedSkill> | undefined;
  readonly http: HttpClient | undefined;
}

const LOAD_MS_MAX = 60;
/** The drill kills no threads or actors, so its nodes tolerate only as many restarts as real ones. */
const REAL_RESTART_LIMITS = { threadStrategy: undefined, restartLimit: undefined };
const unused = (): never => {
  throw new Error('this model makes no HTTP request');
};

export function drillProgram(parts: ProgramParts): Program {
  const { start, options, actors, packages, sandbox, hosted = new Map() } = parts;
  return {
    start: async (common, ports) => {
      try {
        const node = await start({ ...common, ...options }, { ...ports, ...REAL_RESTART_LIMITS });
        // Only an exposed actor takes connections.
        for (const actor of actors)
          valueIn(await node.actors.register(actor, { expose: 'onConnect' in actor }));
        return success(node);
      } catch (thrown) {
        return failure('INTERNAL', { reason: reasonOf(thrown) });
      }
    },
    packages,
    sandbox,
    loadMsMax: LOAD_MS_MAX,
    host: () => simulatedHost(hosted),
    http: () => parts.http ?? { resolve: unused, send: unused },
  };
}
