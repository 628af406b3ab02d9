/**
 * Measures the work that applications bring: large values, a library, many workflow types, and starts
 * by HTTP with connected tools.
 *
 *     node dev/bench/runs/realistic.ts
 */
import { contest } from '../harness/contest.ts';
import { connected } from './parts/application.ts';
import { overHttp, workloadSession } from './parts/workload-sessions.ts';

await contest(import.meta.filename, [
  workloadSession('one workflow type', {}),
  workloadSession('a value of 500 rows', { rows: 500 }),
  workloadSession('a value of 5,000 rows', { rows: 5_000 }),
  workloadSession('the workflow imports zod', { validates: true }),
  workloadSession('30 types in one deployment', { types: 30 }),
  workloadSession('by HTTP with connected tools', {}, overHttp(connected)),
  workloadSession('with reuseContext', { reuseContext: true }),
  workloadSession(
    'by HTTP with connected tools and reuseContext',
    { reuseContext: true },
    overHttp(connected),
  ),
]);
