/** The names of the workloads. The default is `actors`. */
export const WORKLOADS = ['actors', 'cluster', 'all'] as const;

/**
 * `actors` exercises actors, supervisors and runs. `cluster` exercises membership and key
 * ownership, and is several times faster. `all` runs both.
 */
export type Workload = (typeof WORKLOADS)[number];

export const hasActors = (workload: Workload): boolean => workload !== 'cluster';
export const hasCluster = (workload: Workload): boolean => workload !== 'actors';
