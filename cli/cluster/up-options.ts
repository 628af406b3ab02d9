import type { Settings } from '../../contracts/index.ts';
import type { HttpFlags } from '../gateway/http-flags.ts';
import type { GlobalOptions } from '../shared/output.ts';

/** The options of `skein up`, for a single node and for a group. */
export interface UpOptions extends GlobalOptions, Settings, HttpFlags {
  /** The size of the group. */
  readonly nodes?: number;
  readonly file?: string;
  /** Adopts the nodes of a running supervisor. */
  readonly takeOver?: boolean;
  /** Drops the rules of the last start. */
  readonly resetRules?: boolean;
}
