/** What runs on a data directory, as its control endpoint says: a node, or a group of nodes in directories below it. */
import { join } from 'node:path';
import { ControlClient } from '../../api/control/client.ts';
import type { SkeinError } from '../../contracts/index.ts';
import { notedIn, SUPERVISOR_FILE } from '../../host/leftover.ts';
import type { GroupStatus } from '../../ops/index.ts';
import type { NodeStatus } from '../../runtime/index.ts';
import type { GroupNode } from '../../supervisor/index.ts';
import { printNote } from './output.ts';

export interface Running {
  readonly pid: number;
  /** Undefined: it is a group. */
  readonly status: NodeStatus | undefined;
  /** Of a group: node `n1` has its data in `<data>/nodes/n1`. */
  readonly nodeNames: readonly string[] | undefined;
  readonly group: readonly GroupNode[] | undefined;
  readonly cluster: string | undefined;
  readonly nats: string | undefined;
  readonly natsCredsFile: string | undefined;
  readonly natsCaFile: string | undefined;
  /** Whom the nats-server cut off that runs with it; null: none does. */
  readonly slowConsumers: GroupStatus['slowConsumers'];
}

/** A group says which nodes it has, and names its cluster and its NATS without more. */
interface GroupAnswer {
  readonly pid: number;
  readonly nodes: readonly GroupNode[];
  readonly cluster: string;
  readonly nats: string;
  readonly slowConsumers?: GroupStatus['slowConsumers'];
}

/** Who answers for a data directory: its node, its group or, while the supervisor of a group is gone, one of its nodes. */
export function clientOf(dataDir: string): ControlClient {
  let said = '';
  return new ControlClient(dataDir, (node, supervisor) => {
    const pid = notedIn(join(dataDir, SUPERVISOR_FILE));
    const why =
      supervisor === 'hung'
        ? `the supervisor of this group (process ${pid}) does not answer: ${node} and the others do, and skein up --take-over puts another in its place`
        : pid === undefined
          ? `the supervisor of this group is gone: ${node} and the others answer, and skein up takes them over`
          : `this group begins or ends just now: ${node} answers meanwhile`;
    if (said !== why) printNote(why);
    said = why;
  });
}

/** Of a group, also while its supervisor is away; empty: it is none. */
export const nodesOf = async (dataDir: string): Promise<readonly GroupNode[]> =>
  (await whatRuns(dataDir, new ControlClient(dataDir, () => undefined)))?.group ?? [];

/** The same with the nodes of a group under the names that `skein status` has for them; IDs where the group does not run. */
export async function withNodeNames<T>(value: T, dataDir: string): Promise<T> {
  const group = await nodesOf(dataDir);
  const named = group.reduce(
    (text, { node, name }) => (node === null ? text : text.replaceAll(node, name)),
    JSON.stringify(value),
  );
  return JSON.parse(named) as T;
}

/** Why it cannot be asked, when something runs there that does not answer. */
export async function hungOn(dataDir: string): Promise<SkeinError | undefined> {
  const answer = await new ControlClient(dataDir).get('/v1/status');
  return !answer.ok && answer.error.code === 'NODE_UNRESPONSIVE' ? answer.error : undefined;
}

/** Undefined: nothing answers there. */
export async function whatRuns(
  dataDir: string,
  client = new ControlClient(dataDir),
): Promise<Running | undefined> {
  const answer = await client.get<NodeStatus | GroupAnswer>('/v1/status');
  if (!answer.ok) return undefined;
  const { value } = answer;
  if ('nodes' in value) {
    const { pid, cluster, nats, slowConsumers = null } = value;
    const nodeNames = value.nodes.map(({ name }) => name);
    return {
      pid,
      status: undefined,
      nodeNames,
      group: value.nodes,
      cluster,
      nats,
      natsCredsFile: undefined,
      natsCaFile: undefined,
      slowConsumers,
    };
  }
  const { pid, cluster } = value;
  return {
    pid,
    status: value,
    nodeNames: undefined,
    group: undefined,
    cluster: cluster?.name,
    nats: cluster?.nats,
    natsCredsFile: cluster?.natsCredsFile ?? undefined,
    natsCaFile: cluster?.natsCaFile ?? undefined,
    slowConsumers: cluster?.slowConsumers ?? null,
  };
}
