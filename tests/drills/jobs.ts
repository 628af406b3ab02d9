/**
 * `npm run drill -- jobs --runs 100000`: Three nodes hold the runs of 50 tenants. A job retries the tenth of them that
 * has failed in one tenant, and its node is killed halfway. Exits with 1 if a filter takes a second, if a run is not
 * retried exactly once, or if another tenant's run changes.
 */
import { isDeepStrictEqual, parseArgs } from 'node:util';
import { retryThroughFailover } from '../support/job-failover.ts';

const { values } = parseArgs({ options: { runs: { type: 'string', default: '100000' } } });
const TENANTS = 50;
const failures = Math.ceil(Number(values.runs) / 10);

const found = await retryThroughFailover({
  failures,
  tenants: TENANTS,
  others: Math.ceil((Number(values.runs) - failures) / (TENANTS - 1)),
  perSecond: Math.min(100, Math.ceil(failures / 20)),
  onProgress: (text) => void process.stderr.write(`${text}\n`),
});
process.stdout.write(`${JSON.stringify(found, null, 2)}\n`);
const isRight =
  Math.max(...Object.values(found.filterMs)) < 1_000 &&
  found.pendingAtKill > 0 &&
  found.report.runs.done === failures &&
  isDeepStrictEqual(found.runsByRetries, { 1: failures }) &&
  found.changedOfOthers === 0;
process.exit(isRight ? 0 : 1);
