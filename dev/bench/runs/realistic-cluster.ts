/**
 * Measures the workloads of `realistic.ts` on three nodes, by HTTP with connected tools.
 *
 *     node dev/bench/runs/realistic-cluster.ts
 */
import { contest, type Session } from '../harness/contest.ts';
import { connectedToCluster } from './parts/application.ts';
import { overHttp, workloadSession } from './parts/workload-sessions.ts';
import type { Workload } from './parts/workloads.ts';

const onThreeNodes = (name: string, differences: Partial<Workload>): Session =>
  workloadSession(`three nodes, ${name}`, differences, overHttp(connectedToCluster), 3);

await contest(import.meta.filename, [
  onThreeNodes('one workflow type', {}),
  onThreeNodes('a value of 500 rows', { rows: 500 }),
  onThreeNodes('the workflow imports zod', { validates: true }),
  onThreeNodes('30 types in one deployment', { types: 30 }),
  onThreeNodes('with reuseContext', { reuseContext: true }),
]);
