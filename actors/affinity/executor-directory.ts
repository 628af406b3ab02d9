/** Tracks which nodes can execute this node's calls. Gossip cannot say that, because its facts are a closed set. */
import type { MemberReport } from '../../cluster/index.ts';
import type { NodeId } from '../../contracts/index.ts';
import { delegateOf } from '../delegation/delegate-ref.ts';
import type { ExecutorParts } from './call-executor.ts';
import { checkReport, type ExecutorRequest } from './protocol.ts';

export interface DirectoryParts extends ExecutorParts {
  /** Returns the live members, including this node. */
  readonly members: () => readonly MemberReport[];
}

/** A node that is silent for this long is frozen or unreachable. Gossip needs about as long to declare it dead. */
const PROBE_MS = 2_000;
/** A node of an earlier release counts each probe as a dead letter, so it gets few. */
const UNSUPPORTED_MS = 60_000;

interface Entry {
  isUsable: boolean;
  isSaturated: boolean;
  /** When the node may be probed again. */
  dueMs: number;
  /** The probe in flight, which resolves to whether the node has answered. */
  probe: Promise<boolean> | undefined;
}

export class ExecutorDirectory {
  /** The usable nodes, including this one while it takes work. The list is replaced whenever it changes. */
  nodes: readonly NodeId[] = [];
  readonly #parts: DirectoryParts;
  readonly #others = new Map<NodeId, Entry>();
  #isSaturatedHere = false;

  constructor(parts: DirectoryParts) {
    this.#parts = parts;
  }

  readonly isSaturated = (node: NodeId): boolean =>
    node === this.#parts.system.node
      ? this.#isSaturatedHere
      : this.#others.get(node)?.isSaturated === true;

  /** Follows the membership, and probes the nodes whose reports are old. */
  async refresh(isSaturatedHere: boolean): Promise<void> {
    const { system, members, isOwn } = this.#parts;
    this.#isSaturatedHere = isSaturatedHere;
    const ready = new Set(
      members()
        .filter(({ node, facts }) => node !== system.node && facts.state === 'ready' && isOwn(node))
        .map(({ node }) => node),
    );
    for (const node of this.#others.keys()) if (!ready.has(node)) this.#others.delete(node);
    const nowMs = system.clock.monotonicMs();
    const due = [...ready].filter((node) => (this.#others.get(node)?.dueMs ?? nowMs) <= nowMs);
    this.#list();
    await Promise.all(due.map((node) => this.probe(node)));
  }

  /** Asks a node for its report. Resolves to whether it has answered. */
  probe(node: NodeId): Promise<boolean> {
    const entry = this.#others.getOrInsert(node, {
      isUsable: false,
      isSaturated: false,
      dueMs: 0,
      probe: undefined,
    });
    entry.probe ??= this.#ask(node, entry).finally(() => {
      entry.probe = undefined;
    });
    return entry.probe;
  }

  /** Stops using a node until its next report. */
  suspend(node: NodeId): void {
    const entry = this.#others.get(node);
    if (entry) entry.isUsable = false;
    this.#list();
  }

  async #ask(node: NodeId, entry: Entry): Promise<boolean> {
    const { system, terms } = this.#parts;
    const request: ExecutorRequest = { kind: 'report' };
    const answer = await system.ask(delegateOf(system, node), 'execute', request, {
      timeoutMs: PROBE_MS,
    });
    const report = answer.kind === 'answered' ? checkReport(answer.value) : undefined;
    const isUnsupported = answer.kind !== 'answered' && answer.error.code === 'MESSAGE_UNHANDLED';
    entry.isUsable = report?.ok === true && report.value.terms === (await terms());
    entry.isSaturated = report?.ok === true && report.value.isSaturated;
    entry.dueMs = system.clock.monotonicMs() + (isUnsupported ? UNSUPPORTED_MS : PROBE_MS);
    this.#list();
    return answer.kind === 'answered';
  }

  #list(): void {
    const { system, takesWork } = this.#parts;
    const nodes = [...this.#others].flatMap(([node, { isUsable }]) => (isUsable ? node : []));
    if (takesWork()) nodes.push(system.node);
    if (nodes.join() !== this.nodes.join()) this.nodes = nodes;
  }
}
