/** Connects the usage of tenants to the other parts of a node. */
import type { PartitionedRuns, RunTable } from '../../runs/index.ts';
import type { NodeVirtual } from '../cluster/node-virtual.ts';
import type { NodeBase } from '../services/node-services.ts';
import { JournalMeter } from './journal-meter.ts';
import { NodeUsage, type NodeUsageParts } from './node-usage.ts';
import { UsageLedger } from './usage-ledger.ts';

interface OtherParts {
  readonly base: NodeBase;
  readonly index: RunTable;
  readonly partitioned: PartitionedRuns | undefined;
  readonly virtual: NodeVirtual | undefined;
  readonly storage: { readonly of: NodeUsageParts['storedBytes'] };
}

export function openUsage(parts: OtherParts): NodeUsage {
  const { index, partitioned } = parts;
  const { ports, opened, main } = parts.base;
  const { journal, keyValue } = opened.stores;
  const own = new JournalMeter({
    node: main.system.node,
    journal,
    index,
    values: keyValue,
    timers: ports.timers,
  });
  return new NodeUsage({
    index,
    ports,
    ledger: new UsageLedger(opened.values),
    storedBytes: (tenant) => parts.storage.of(tenant),
    batches: async () => [
      ...(partitioned ? partitioned.meterBatches() : [await own.batch()]),
      ...(await Promise.all(parts.virtual?.actors.meterBatches() ?? [])),
    ],
  });
}
