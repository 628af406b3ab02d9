/** Stores erasures in the key-value store. Every method rejects with a `SkeinException` if the store fails. */
import { type ErasureReport, type Json, type KeyValue, valueIn } from '../../contracts/index.ts';
import type { RunTarget } from '../../runs/index.ts';

export interface Erasure {
  readonly tenant: string;
  readonly by: string;
  /** A label is the tenant's data too, so this is dropped once the runs are deleted. */
  readonly target?: RunTarget | undefined;
  readonly report: ErasureReport;
}

export interface StoredErasure {
  readonly erasure: Erasure;
  readonly revision: number;
}

/** Namespaces below `skill/` move with a node that joins a cluster. */
const OPEN = 'skill/_erasures';
const REPORT_MS = 7 * 86_400_000;
const LIST_MAX = 1_000;

/** A namespace has room for 10,000 keys, so a tenant's reports are spread over several. */
const reportsOf = (tenant: string, id: string): string => `${OPEN}/${tenant}/${id.slice(-2)}`;
const plain = (value: object): Json => JSON.parse(JSON.stringify(value));

export class ErasureStore {
  readonly #values: KeyValue;

  constructor(values: KeyValue) {
    this.#values = values;
  }

  /** Lists the unfinished erasures of one tenant, or of all. */
  async unfinished(tenant?: string): Promise<readonly Erasure[]> {
    const prefix = tenant === undefined ? '' : `${tenant}/`;
    const entries = valueIn(await this.#values.list(OPEN, { prefix, limit: LIST_MAX }));
    return entries.map(({ value }) => value as unknown as Erasure);
  }

  /** Returns an erasure unless it has been archived. */
  async read(tenant: string, id: string): Promise<StoredErasure | undefined> {
    const entry = valueIn(await this.#values.get(OPEN, `${tenant}/${id}`));
    return entry && { erasure: entry.value as unknown as Erasure, revision: entry.revision };
  }

  async report(tenant: string, id: string): Promise<ErasureReport | undefined> {
    const open = await this.read(tenant, id);
    if (open) return open.erasure.report;
    return valueIn(await this.#values.get(reportsOf(tenant, id), id))?.value as
      | ErasureReport
      | undefined;
  }

  /** Rejects with JOURNAL_CONFLICT if another node has written the erasure since that revision. */
  async write(erasure: Erasure, expectedRevision: number): Promise<StoredErasure> {
    const key = `${erasure.tenant}/${erasure.report.id}`;
    const { revision } = valueIn(
      await this.#values.put(OPEN, key, plain(erasure), { expectedRevision }),
    );
    return { erasure, revision };
  }

  async archive({ tenant, report }: Erasure): Promise<void> {
    const { id } = report;
    valueIn(
      await this.#values.put(reportsOf(tenant, id), id, plain(report), { expiresInMs: REPORT_MS }),
    );
    valueIn(await this.#values.delete(OPEN, `${tenant}/${id}`));
  }
}
