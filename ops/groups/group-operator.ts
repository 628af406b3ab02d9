/** What an operator asks of a running group: how it is, to drain one of its nodes, to replace all. One rollout at a time. */

import { failure, type Mismatch, type Result, success } from '../../contracts/index.ts';
import { packageFile } from '../../host/index.ts';
import {
  NATS_UNREACHABLE,
  nodeOptionsOf,
  readLastStart,
  writeLastStart,
} from '../../runtime/index.ts';
import {
  type DrainReport,
  type GroupNode,
  type NodeSettings,
  partsOf,
  type RolloutReport,
  type RolloutStep,
  rollOut,
} from '../../supervisor/index.ts';
import type { SlowConsumerCount } from '../../transport/index.ts';
import { type ClusterPlan, readClusterFile } from './cluster-file.ts';
import type { WantedNode } from './group-options.ts';
import type { RunningGroup } from './start-group.ts';

/** A group of nodes as `skein status` shows it. */
export interface GroupStatus {
  readonly cluster: string;
  readonly nats: string;
  /** Null: the group does not run it. */
  readonly isNatsAnswering: boolean | null;
  /** Null: as above. */
  readonly slowConsumers: SlowConsumerCount | null;
  readonly dataDir: string;
  /** Of the supervisor. */
  readonly pid: number;
  /** Of the supervisor, and of each node that it starts. Undefined: the nodes answer without one. */
  readonly release?: { readonly version: string; readonly folder: string };
  readonly uptimeMs: number;
  readonly isRedeploying: boolean;
  readonly nodes: readonly GroupNode[];
  /** Who hears whom, by name; more than one: the network between them is parted. */
  readonly parts: readonly string[];
}

/** Which nodes are replaced, and with which settings. */
export interface RedeployRequest {
  /** Of this group alone. */
  readonly group?: string;
  /** This one alone. */
  readonly node?: string;
  /** New settings, for the nodes that there are; default: those that they have. */
  readonly file?: string;
  /** Only nodes that do not run: damaged data are set aside, and what came before is kept. */
  readonly recoverJournal?: boolean;
  readonly timeoutMs: number;
}

/** What a person can do with a group of nodes. */
export class GroupOperator {
  readonly #group: RunningGroup;
  readonly #version: string;
  readonly #bornMs: number;
  readonly #left = Promise.withResolvers<string | undefined>();
  #isRedeploying = false;

  /** `version`: of this build, for the version ranges in files of groups. */
  constructor(group: RunningGroup, version: string) {
    this.#group = group;
    this.#version = version;
    this.#bornMs = group.ports.clock.monotonicMs();
  }

  /** Settles when another supervisor wants to have the nodes; with the folder of a release, when this process is to become it. */
  get left(): Promise<string | undefined> {
    return this.#left.promise;
  }

  nodes(): readonly GroupNode[] {
    return this.#group.supervisor.nodes();
  }

  status(): GroupStatus {
    const { cluster, nats, dataDir, ports, supervisor } = this.#group;
    return {
      cluster,
      release: { version: this.#version, folder: packageFile('') },
      nats,
      isNatsAnswering: this.#group.isNatsAnswering(),
      slowConsumers: this.#group.slowConsumers(),
      dataDir,
      pid: process.pid,
      uptimeMs: ports.clock.monotonicMs() - this.#bornMs,
      isRedeploying: this.#isRedeploying,
      nodes: supervisor.nodes(),
      parts: partsOf(supervisor.nodes()),
    };
  }

  /** Tells of each change of a node. @returns a function that ends it. */
  onChange(changed: () => void): () => void {
    return this.#group.supervisor.onEvent(changed);
  }

  /** Failures: ARGUMENT_INVALID, DRAIN_TIMEOUT, NODE_UNREACHABLE, OVERLOADED while nodes are replaced. */
  async drain(name: string, timeoutMs: number): Promise<Result<DrainReport>> {
    return this.#isRedeploying ? busy() : this.#group.supervisor.drain(name, timeoutMs);
  }

  resume(name: string): Result<void> {
    return this.#isRedeploying ? busy() : this.#group.supervisor.resume(name);
  }

  /** For a fault that is injected. Failure: ARGUMENT_INVALID. */
  hold(name: string, forMs: number): Result<void> {
    return this.#group.supervisor.hold(name, forMs);
  }

  /** For the next supervisor: this one goes and lets the nodes work on. Failure: OVERLOADED while nodes are replaced. */
  leave(release?: string): Result<void> {
    if (this.#isRedeploying) return busy();
    this.#left.resolve(release);
    return success(undefined);
  }

  /** Failures: REDEPLOY_FAILED, CONFIG_INVALID, FILE_UNREADABLE, ARGUMENT_INVALID, OVERLOADED while another is under way. */
  async redeploy(
    request: RedeployRequest,
    onStep: (step: RolloutStep) => void,
  ): Promise<Result<RolloutReport>> {
    if (this.#isRedeploying) return busy();
    this.#isRedeploying = true;
    try {
      const settings = await this.#settingsFor(request);
      if (!settings.ok) return settings;
      // A file that was changed in its place is broken for the way back, too.
      for (const node of settings.value) {
        const readable = await nodeOptionsOf(node.settings);
        if (!readable.ok) return readable;
      }
      const { supervisor, ports } = this.#group;
      const cutOff = supervisor
        .nodes()
        .find(({ facts }) => facts?.troubles.includes(NATS_UNREACHABLE));
      if (cutOff) {
        const reason = `${NATS_UNREACHABLE}: a node that starts now could not join the others`;
        return failure('REDEPLOY_FAILED', { node: cutOff.name, reason, isBack: true });
      }
      const { timeoutMs } = request;
      const { clock } = ports;
      const done = await rollOut(supervisor, {
        settings: settings.value,
        timeoutMs,
        clock,
        onStep,
        // What does not run is no worse off for another that does not begin.
        isStubborn: request.recoverJournal === true,
      });
      if (done.ok && request.file !== undefined) this.#remember(request.file);
      return done;
    } finally {
      this.#isRedeploying = false;
    }
  }

  /** The next start is to have the same settings. */
  #remember(file: string): void {
    const { dataDir } = this.#group;
    const last = readLastStart(dataDir);
    if (last.ok) writeLastStart(dataDir, { ...last.value, file });
  }

  async #settingsFor({
    group,
    node: one,
    file,
    recoverJournal = false,
  }: RedeployRequest): Promise<Result<readonly NodeSettings[]>> {
    const { supervisor, settingsOf } = this.#group;
    const running = supervisor.nodes();
    const isDown = ({ pid }: GroupNode): boolean => pid === null;
    const inGroup = running
      .filter(({ group: of, name }) => (group ?? of) === of && (one ?? name) === name)
      // Those that work go on while others begin.
      .toSorted((a, b) => Number(isDown(b)) - Number(isDown(a)));
    if (one !== undefined && inGroup.length === 0) {
      const expected = `one of ${running.map(({ name }) => name).join(', ')}`;
      return failure('ARGUMENT_INVALID', { argument: 'node', found: one, expected });
    }
    const chosen = recoverJournal ? inGroup.filter(isDown) : inGroup;
    if (recoverJournal && chosen.length === 0) {
      const expected = 'a node that does not run: the others have sound data';
      return failure('ARGUMENT_INVALID', {
        argument: '--recover-journal',
        found: 'none',
        expected,
      });
    }
    if (chosen.length === 0) {
      const expected = `one of ${[...new Set(running.map((node) => node.group))].join(', ')}`;
      return failure('ARGUMENT_INVALID', { argument: '--group', found: group ?? '', expected });
    }
    const wanted = new Map<string, NodeSettings>();
    for (const { name } of chosen) {
      const current = supervisor.settingsOf(name);
      const settings = { ...current?.settings, ...(recoverJournal ? { recoverJournal } : {}) };
      if (current) wanted.set(name, { ...current, settings });
    }
    if (file === undefined) return success([...wanted.values()]);
    const plan = await readClusterFile(file, this.#version);
    if (!plan.ok) return plan;
    const fault =
      otherCluster(plan.value.settings, this.#group) ?? otherNodes(plan.value.nodes, running);
    if (fault) return failure('CONFIG_INVALID', { file, ...fault });
    for (const node of settingsOf(plan.value.nodes))
      if (wanted.has(node.name)) wanted.set(node.name, node);
    return success([...wanted.values()]);
  }
}

/** Nodes keep the cluster and the NATS that their group began with. */
function otherCluster(
  { cluster, nats }: ClusterPlan['settings'],
  running: { readonly cluster: string; readonly nats: string },
): Mismatch | undefined {
  const expected = (what: string) => `${what}, as it runs: another takes a new start of the group`;
  if (cluster !== undefined && cluster !== running.cluster)
    return { pointer: '/cluster', found: cluster, expected: expected(running.cluster) };
  if (nats !== undefined && nats !== running.nats)
    return { pointer: '/nats', found: nats, expected: expected(running.nats) };
  return undefined;
}

/** A redeploy replaces the nodes that there are: a file that names others belongs to another start. */
function otherNodes(
  nodes: readonly WantedNode[],
  running: readonly GroupNode[],
): Mismatch | undefined {
  const [found, expected] = [nodes, running].map((all) => all.map(({ name }) => name).join(', '));
  return found === expected
    ? undefined
    : { pointer: '/groups', found: `the nodes ${found}`, expected: `those that run: ${expected}` };
}

const busy = () => failure('OVERLOADED', { reason: 'the nodes of the group are being replaced' });
