/** Connects the jobs on runs to the other parts of a node, which they use only once the node has started. */
import { DATA_FORMAT, failure, valueIn } from '../../contracts/index.ts';
import {
  type NodeRuns,
  type RunControl,
  type RunDeliveries,
  refuseBeforeUpgrade,
} from '../../runs/index.ts';
import { auditTo } from '../policy/audit-operator.ts';
import type { SkeinNode } from '../skein-node.ts';
import type { StorageSources } from '../storage/open-storage.ts';
import { RunActions } from './run-actions.ts';
import { RunJobStore } from './run-job-store.ts';
import { RunJobs } from './run-jobs.ts';

interface Sources extends StorageSources {
  readonly runs: NodeRuns;
  readonly control: RunControl;
  readonly workflows: { readonly deliveries: () => RunDeliveries };
  readonly stopping: AbortController;
}

/** Returns whether a node executes the cluster's jobs. A temporary node executes none. */
export const leadsJobs = ({ base, partitioned }: StorageSources): boolean =>
  base.options.resumesRuns !== false && (partitioned?.stored.isLeader ?? true);

export function openRunJobs(node: Sources, query: SkeinNode['query']): RunJobs {
  const { options, ports, opened, main } = node.base;
  const { log } = main.system;
  const { act } = new RunActions({
    control: () => node.control,
    deliver: (delivery) => node.workflows.deliveries().deliver(delivery),
    permit: (call) => query({ kind: 'permit', ...call }),
    admit: (tenant, start) => node.runs.quotas.admit({ tenant }, start),
    skillsOf: (tenant) => node.services.effects.tenants.ceilingOf(tenant).skills,
    report: (run) => query({ kind: 'run', run }),
  });
  const temporary = { argument: 'job', found: 'a temporary node', expected: 'a running node' };
  return new RunJobs({
    store: new RunJobStore(opened.values),
    search: async (filter) => valueIn(await query({ kind: 'runs', ...filter })),
    act,
    ports,
    log,
    audit: auditTo(opened.stores.journal, log),
    stopping: node.stopping.signal,
    isLeader: () => leadsJobs(node),
    wakeLeader: async () => node.partitioned?.stored.wakeLeader(),
    refusal: () =>
      options.resumesRuns === false
        ? failure('ARGUMENT_INVALID', temporary)
        : opened.cluster &&
          refuseBeforeUpgrade('job', opened.stores.activeFormat?.() ?? DATA_FORMAT),
  });
}
