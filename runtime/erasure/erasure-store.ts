/** Stores erasures in the key-value store. */
import type { ErasureReport, KeyValue } from '../../contracts/index.ts';
import type { RunTarget } from '../../runs/index.ts';
import { type JobSpaces, JobStore } from '../jobs/job-store.ts';

export interface Erasure {
  readonly tenant: string;
  readonly by: string;
  /** A label is the tenant's data too, so this is dropped once the runs are deleted. */
  readonly target?: RunTarget | undefined;
  readonly report: ErasureReport;
}

const SPACES: JobSpaces = {
  open: 'skill/_erasures',
  // A namespace has room for 10,000 keys, so a tenant's reports are spread over several.
  reportsOf: (tenant, id) => `skill/_erasures/${tenant}/${id.slice(-2)}`,
  reportMs: 7 * 86_400_000,
};

export class ErasureStore extends JobStore<Erasure> {
  constructor(values: KeyValue) {
    super(values, SPACES);
  }
}
