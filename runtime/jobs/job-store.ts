/**
 * Stores durable jobs of one kind, such as erasures, in the key-value store. Every method rejects with a
 * `SkeinException` if the store fails.
 */
import { type Json, type KeyValue, valueIn } from '../../contracts/index.ts';

/** Work that any node can continue. Only its report outlasts it. */
export interface Job {
  readonly tenant: string;
  readonly report: { readonly id: string };
}

export interface StoredJob<J extends Job> {
  readonly job: J;
  readonly revision: number;
}

/** Where the jobs of one kind are stored. Namespaces below `skill/` move with a node that joins a cluster. */
export interface JobSpaces {
  readonly open: string;
  readonly reportsOf: (tenant: string, id: string) => string;
  readonly reportMs: number;
}

export const LIST_MAX = 1_000;

/** Drops the fields that are undefined. */
export const plain = (value: object): Json => JSON.parse(JSON.stringify(value));

export class JobStore<J extends Job> {
  protected readonly values: KeyValue;
  readonly #spaces: JobSpaces;

  constructor(values: KeyValue, spaces: JobSpaces) {
    this.values = values;
    this.#spaces = spaces;
  }

  /** Lists the unfinished jobs of one tenant, or of all. */
  async unfinished(tenant?: string): Promise<readonly J[]> {
    const prefix = tenant === undefined ? '' : `${tenant}/`;
    const entries = valueIn(await this.values.list(this.#spaces.open, { prefix, limit: LIST_MAX }));
    return entries.map(({ value }) => value as unknown as J);
  }

  /** Returns a job unless it has been archived. */
  async read(tenant: string, id: string): Promise<StoredJob<J> | undefined> {
    const entry = valueIn(await this.values.get(this.#spaces.open, `${tenant}/${id}`));
    return entry && { job: entry.value as unknown as J, revision: entry.revision };
  }

  async report(tenant: string, id: string): Promise<J['report'] | undefined> {
    const open = await this.read(tenant, id);
    if (open) return open.job.report;
    const archived = valueIn(await this.values.get(this.#spaces.reportsOf(tenant, id), id));
    return archived?.value as J['report'] | undefined;
  }

  /** Rejects with JOURNAL_CONFLICT if another node has written the job since that revision. */
  async write(job: J, expectedRevision: number): Promise<StoredJob<J>> {
    const key = `${job.tenant}/${job.report.id}`;
    const { revision } = valueIn(
      await this.values.put(this.#spaces.open, key, plain(job), { expectedRevision }),
    );
    return { job, revision };
  }

  async archive({ tenant, report }: J): Promise<void> {
    const { open, reportsOf, reportMs: expiresInMs } = this.#spaces;
    const { id } = report;
    valueIn(await this.values.put(reportsOf(tenant, id), id, plain(report), { expiresInMs }));
    valueIn(await this.values.delete(open, `${tenant}/${id}`));
  }
}
