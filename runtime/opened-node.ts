import type { KeyValue, Log } from '../contracts/index.ts';
import type { ExportConfig, Logging, Metrics } from '../telemetry/index.ts';
import type { NodeKey } from '../transport/index.ts';
import type { Cluster } from './cluster/open-cluster.ts';
import type { NodeSecret } from './data-directory/node-key-file.ts';
import type { Stores } from './data-directory/stores.ts';
import type { FeatureEntry } from './features/feature.ts';
import type { NodeSkills } from './services/node-skills.ts';

/** What a node has before it begins to work. */
export interface OpenedNode {
  readonly features: readonly FeatureEntry[];
  readonly startedMs: number;
  readonly secret: NodeSecret & { readonly key: NodeKey };
  readonly log: Log;
  readonly logging: Logging;
  readonly stores: Stores;
  /** What skills remember. */
  readonly values: KeyValue;
  /** What the journal has lost. */
  readonly damage: string | undefined;
  readonly skills: NodeSkills;
  readonly metrics: Metrics | undefined;
  /** Where telemetry goes. */
  readonly otlp: ExportConfig | undefined;
  readonly cluster: Cluster | undefined;
}
