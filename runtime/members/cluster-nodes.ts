/** Lists the nodes of the cluster by name, and passes an operator's requests on to them. */
import { failure, type NodeId, type Result } from '../../contracts/index.ts';
import { type ActorSystem, defineActor, type RefOf } from '../../kernel/index.ts';
import { isResult } from '../../runs/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import { OWN_OPERATOR } from '../../transport/index.ts';
import type { NodeCluster } from '../cluster/node-cluster.ts';
import type { Cluster } from '../cluster/open-cluster.ts';
import { memberNamed, type NamedMember, withUniqueNames } from './member-names.ts';
import {
  answerRequest,
  type MemberOverview,
  type MemberRequest,
  type RequestTarget,
} from './member-requests.ts';

/** A member and its own report. */
export interface ClusterNode extends NamedMember {
  readonly labels: Readonly<Record<string, string>>;
  /** Null for a guest, which is not asked, and for a node that did not answer. */
  readonly overview: MemberOverview | null;
  /** Why a node did not answer. */
  readonly problem: string | null;
}

/** A member whose answer is missing. */
export interface MissingAnswer extends Pick<NamedMember, 'node' | 'name'> {
  readonly problem: 'silent' | 'earlier-release' | 'dead';
}

/** A member's answer, or the reason why it has given none. */
export interface MemberAnswer extends Pick<NamedMember, 'node' | 'name'> {
  readonly value?: unknown;
  readonly problem?: MissingAnswer['problem'];
}

export interface ClusterNodesParts {
  readonly system: ActorSystem;
  readonly target: RequestTarget;
  /** Both are undefined on a standalone node. */
  readonly cluster: Pick<Cluster, 'operatorOf' | 'nameOf'> | undefined;
  readonly membership: Pick<NodeCluster, 'members' | 'dead'> | undefined;
}

const NAME = 'management';
/** A list waits this long for a hung node. */
const OVERVIEW_MS = 3_000;
const ANSWER_MS = 10_000;
const DEAD = 'the node was declared dead';
const SILENT = 'the node is not responding';

type Serve = (from: NodeId | undefined, request: unknown) => Promise<Result<unknown>>;

const managementActor = defineActor({
  kind: NAME,
  initial: (args: { readonly serve: Serve }) => args,
  receive: {
    request: ({ serve }, request: unknown, ctx) => ctx.replyLater(serve(ctx.askedFrom, request)),
  },
});

/** The operator's view of all nodes. Nodes of different operators do not answer each other. */
export class ClusterNodes {
  readonly #parts: ClusterNodesParts;

  constructor(parts: ClusterNodesParts) {
    this.#parts = parts;
    if (parts.cluster)
      treeOf(parts.system).start('peers', NAME, managementActor, { serve: this.#serve });
  }

  /** Lists this node, the other running members and the dead ones, without asking them. */
  names(): readonly NamedMember[] {
    const { system, cluster, membership } = this.#parts;
    const statuses = new Map<NodeId, NamedMember['status']>();
    for (const node of membership?.dead() ?? []) statuses.set(node, 'dead');
    for (const { node, status } of membership?.members() ?? [])
      statuses.set(node, status === 'suspect' ? status : 'alive');
    statuses.set(system.node, 'alive');
    return withUniqueNames(
      [...statuses].map(([node, status]) => ({
        node,
        name: cluster?.nameOf?.(node) ?? node,
        status,
        isOwn: this.#isOwn(node),
      })),
    );
  }

  /** Asks every member for its overview, other than those in `except`, which are left out. */
  list(except: readonly string[] = []): Promise<readonly ClusterNode[]> {
    const gossiped = this.#parts.membership?.members() ?? [];
    const labels = new Map(gossiped.map(({ node, facts }) => [node, facts.labels]));
    const describe = async (member: NamedMember): Promise<ClusterNode> => {
      const known = { ...member, labels: labels.get(member.node) ?? {}, overview: null };
      if (member.status === 'dead') return { ...known, problem: DEAD };
      if (!member.isOwn) return { ...known, problem: null };
      const answer = await this.#send(member, { kind: 'overview' }, OVERVIEW_MS);
      return answer.ok
        ? { ...known, overview: answer.value as MemberOverview, problem: null }
        : { ...known, problem: SILENT };
    };
    const members = this.names().filter(({ node }) => !except.includes(node));
    return Promise.all(members.map(describe));
  }

  /**
   * Sends a request to the node with this name or ID, or to `self`. Fails with ARGUMENT_INVALID,
   * NODE_AWAY or the node's own error.
   */
  async ask(name: string, request: MemberRequest): Promise<Result<unknown>> {
    const found = memberNamed(name === 'self' ? this.#parts.system.node : name, this.names());
    if (!found.ok) return found;
    const member = found.value;
    if (!member.isOwn) return ofAnotherOperator(member.name);
    if (member.status === 'dead')
      return failure('NODE_AWAY', { reason: `${member.name} was declared dead` });
    const waitMs = ANSWER_MS + (request.kind === 'drain' ? request.timeoutMs : 0);
    return this.#send(member, request, waitMs);
  }

  /**
   * Sends a request to the running members of this operator, by default to all of them.
   * @internal
   */
  askEach(
    request: MemberRequest,
    timeoutMs: number,
    members: readonly NamedMember[] = this.names(),
  ): Promise<readonly MemberAnswer[]> {
    const ask = async (member: NamedMember): Promise<MemberAnswer> => {
      const { node, name } = member;
      const answer = await this.#send(member, request, timeoutMs);
      if (answer.ok) return { node, name, value: answer.value };
      const isUnknown = answer.error.code === 'ARGUMENT_INVALID';
      return { node, name, problem: isUnknown ? 'earlier-release' : 'silent' };
    };
    return Promise.all(members.filter(({ isOwn, status }) => isOwn && status !== 'dead').map(ask));
  }

  async #send(
    { node, name }: NamedMember,
    request: MemberRequest,
    timeoutMs: number,
  ): Promise<Result<unknown>> {
    const { system, target } = this.#parts;
    if (node === system.node) return answerRequest(target, request);
    const ref = system.refAt(`skein://${node}/main/root/${NAME}`);
    if (!ref.ok) return ref;
    const actor = ref.value as RefOf<typeof managementActor>;
    const answer = await system.ask(actor, 'request', request, { timeoutMs });
    if (answer.kind !== 'answered')
      return failure('NODE_AWAY', { reason: `${name} is not responding (${answer.error.code})` });
    if (isResult(answer.value)) return answer.value as Result<unknown>;
    return failure('NODE_AWAY', { reason: `${name} sent an invalid reply` });
  }

  readonly #serve: Serve = async (from, request) => {
    const { system, target } = this.#parts;
    if (from === undefined || !this.#isOwn(from)) return ofAnotherOperator(system.node);
    return answerRequest(target, request);
  };

  #isOwn(node: NodeId): boolean {
    const { system, cluster } = this.#parts;
    return node === system.node || cluster?.operatorOf(node) === OWN_OPERATOR;
  }
}

const ofAnotherOperator = (name: string): Result<never> =>
  failure('ARGUMENT_INVALID', {
    argument: 'node',
    found: `${name}, which belongs to another operator`,
    expected: 'a node of this data directory, or one that shares its join secret',
  });
