/** The context that each network check receives. */
import type { Finding } from './finding.ts';
import type { Topology } from './topology.ts';

export interface CheckContext {
  readonly network: Topology;
  readonly cuts: number;
  /** The number of cold starts of three nodes per link type. */
  readonly rounds: number;
  readonly seed: string;
  readonly report: (finding: Finding) => void;
  readonly progress: (line: string) => void;
}
