/** Takes the audit records that partitions carry into this node's audit log, including those that a lost node has left behind. */
import type { AuditSink, CarriedRecord } from '../../cluster/index.ts';
import { resultOf, sleep } from '../../contracts/index.ts';
import type { ActorSystem, RefOf } from '../../kernel/index.ts';
import { type auditActor, type DecisionRecord, decisionIn } from '../../sandbox/index.ts';
import type { NodeLog } from '../../store/index.ts';

export interface AuditSinkParts {
  readonly system: ActorSystem;
  readonly audit: RefOf<typeof auditActor>;
  readonly nodeLog: Pick<NodeLog, 'newestAuditOf'> | undefined;
}

/** A node that has only restarted ships its own records within this time, and the partitions of one takeover share a read. */
const GRACE_MS = 3_000;
const CONFIRM_MS = 1_000;

const decisionOf = ({ record }: CarriedRecord): DecisionRecord =>
  record as unknown as DecisionRecord;

const keyOf = ({ decision, correlationId }: DecisionRecord): string =>
  `${decision} ${correlationId}`;

export class NodeAuditSink implements AuditSink {
  readonly #parts: AuditSinkParts;
  #batch: { readonly records: CarriedRecord[]; readonly done: Promise<boolean> } | undefined;

  constructor(parts: AuditSinkParts) {
    this.#parts = parts;
  }

  write(records: readonly CarriedRecord[]): Promise<boolean> {
    return this.#write(records.map(decisionOf));
  }

  complete(records: readonly CarriedRecord[]): Promise<boolean> {
    if (!this.#batch) {
      const all: CarriedRecord[] = [];
      const done = sleep(this.#parts.system.timers, GRACE_MS).then(() => {
        this.#batch = undefined;
        return this.#complete(all);
      });
      this.#batch = { records: all, done };
    }
    for (const record of records) this.#batch.records.push(record);
    return this.#batch.done;
  }

  async confirm(): Promise<boolean> {
    const { system, audit } = this.#parts;
    const answer = await system.ask(audit, 'confirm', CONFIRM_MS);
    return answer.kind === 'answered' && answer.value.ok;
  }

  async #complete(records: readonly CarriedRecord[]): Promise<boolean> {
    // This node may be among the authors, and its own log is compared like any other.
    if (!(await this.confirm())) return false;
    const missing: CarriedRecord[][] = [];
    for (const [node, own] of Map.groupBy(records, (each) => each.node)) {
      const found = await resultOf(() => this.#missingIn(node, own));
      if (!found.ok) return false;
      missing.push(found.value);
    }
    const recovered = missing.flat().map((carried) => {
      const { node, atMs } = carried;
      return { ...decisionOf(carried), recovered: { node, atMs } };
    });
    if (recovered.length === 0) return true;
    this.#parts.system.log.warn('audit records of a lost node were recovered from its partitions', {
      records: recovered.length,
    });
    return this.#write(recovered);
  }

  /** A node logs a decision after it has made it, so an earlier entry with the same key is that of an earlier call. */
  async #missingIn(node: string, records: readonly CarriedRecord[]): Promise<CarriedRecord[]> {
    const sinceMs = records.reduce((earliest, { atMs }) => Math.min(earliest, atMs), Infinity);
    const loggedAtMs = new Map<string, number>();
    for await (const page of this.#parts.nodeLog?.newestAuditOf(node) ?? []) {
      for (const entry of page.toReversed()) {
        const decision = decisionIn(entry);
        if (decision) loggedAtMs.getOrInsert(keyOf(decision), entry.atMs);
      }
      if ((page[0]?.atMs ?? Infinity) < sinceMs) break;
    }
    return records.filter((each) => (loggedAtMs.get(keyOf(decisionOf(each))) ?? 0) < each.atMs);
  }

  async #write(records: readonly DecisionRecord[]): Promise<boolean> {
    const { system, audit } = this.#parts;
    const answer = await system.ask(audit, 'decisions', { records, more: 0 });
    return answer.kind === 'answered' && answer.value;
  }
}
