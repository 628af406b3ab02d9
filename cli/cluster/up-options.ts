import type { Settings } from '../../contracts/index.ts';
import type { GlobalOptions } from '../shared/output.ts';

/** The options of `skein up`, for a single node and for a group. */
export interface UpOptions extends GlobalOptions, Settings {
  /** The size of the group. */
  readonly nodes?: number;
  readonly file?: string;
  /** Adopts the nodes of a running supervisor. */
  readonly takeOver?: boolean;
  /** Drops the rules of the last start. */
  readonly resetRules?: boolean;
  readonly httpPort?: number;
}
