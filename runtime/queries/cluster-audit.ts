/**
 * Answers audit queries for a whole cluster: from this node's journal, and from the replicated logs
 * of all other nodes, whether they are running or gone.
 */
import {
  failure,
  type Journal,
  type NodeId,
  preview,
  type Result,
  resultOf,
  success,
} from '../../contracts/index.ts';
import {
  type AuditEntry,
  type AuditFilter,
  type AuditSummary,
  addSummaries,
  newestEntries,
  newestMatches,
  type Pause,
  readAudit,
  summariseAudit,
} from '../../sandbox/index.ts';
import type { NodeLog } from '../../store/index.ts';
import type { AuditScope } from './query.ts';

export interface ClusterAuditParts {
  readonly node: NodeId;
  readonly journal: Journal;
  /** Undefined for a node that is in no cluster. */
  readonly nodeLog: NodeLog | undefined;
  readonly pause: Pause;
}

/** Methods fail with ARGUMENT_INVALID, CLUSTER_UNAVAILABLE or a journal error, but never leave a node out. */
export class ClusterAudit {
  readonly #parts: ClusterAuditParts;

  constructor(parts: ClusterAuditParts) {
    this.#parts = parts;
  }

  /** Returns matching records, oldest first. */
  async entries(query: AuditFilter & AuditScope): Promise<Result<readonly AuditEntry[]>> {
    const { journal, pause } = this.#parts;
    const lists = await this.#ofEach(
      query,
      () => readAudit(journal, query, pause),
      async (nodeLog, node) => {
        const found = await this.#entriesOf(nodeLog, node, query);
        return found.ok ? success(found.value.map((entry) => ({ ...entry, node }))) : found;
      },
    );
    return lists.ok ? success(newestEntries(lists.value, query.limit)) : lists;
  }

  /** Finds a record of a decision. One that this node made is found without NATS. */
  async decision(decision: string, isHere = false): Promise<Result<AuditEntry | undefined>> {
    const filter = { decision, limit: 1 };
    let found = await this.entries({ ...filter, isHere: true });
    if (found.ok && found.value.length === 0 && !isHere)
      found = await this.entries({ ...filter, except: [this.#parts.node] });
    return found.ok ? success(found.value[0]) : found;
  }

  async summary(query: AuditFilter & AuditScope): Promise<Result<AuditSummary>> {
    const { journal, pause } = this.#parts;
    const all = await this.#ofEach(
      query,
      () => summariseAudit(journal, query, pause),
      async (nodeLog, node) => {
        const records = await nodeLog.recordsOf(node);
        return records.ok ? summariseAudit(records.value, query, pause) : records;
      },
    );
    return all.ok ? success(addSummaries(all.value)) : all;
  }

  async #entriesOf(
    nodeLog: NodeLog,
    node: string,
    filter: AuditFilter,
  ): Promise<Result<readonly AuditEntry[]>> {
    const newest = await resultOf(() => newestMatches(nodeLog.auditTailOf(node), filter));
    if (newest.ok && newest.value.isComplete) return success(newest.value.entries);
    const records = await nodeLog.recordsOf(node);
    return records.ok ? readAudit(records.value, filter, this.#parts.pause) : records;
  }

  async #ofEach<T>(
    { isHere = false, except = [] }: AuditScope,
    readOwn: () => Promise<Result<T>>,
    readOther: (nodeLog: NodeLog, node: string) => Promise<Result<T>>,
  ): Promise<Result<readonly T[]>> {
    const { node: self, nodeLog } = this.#parts;
    if (!Array.isArray(except)) {
      const expected = 'a list of node IDs';
      return failure('ARGUMENT_INVALID', { argument: 'except', found: preview(except), expected });
    }
    const own = except.includes(self) ? undefined : await readOwn();
    if (own?.ok === false) return own;
    const answers = own ? [own.value] : [];
    if (isHere || !nodeLog) return success(answers);
    const nodes = await nodeLog.nodes();
    if (!nodes.ok) return nodes;
    for (const node of nodes.value) {
      if (node === self || except.includes(node)) continue;
      const answer = await readOther(nodeLog, node);
      if (!answer.ok) return answer;
      answers.push(answer.value);
    }
    return success(answers);
  }
}
