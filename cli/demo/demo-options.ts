/** The options of `skein demo`. */
import type { GlobalOptions } from '../shared/output.ts';

export interface DemoOptions extends GlobalOptions {
  readonly once: boolean;
  readonly nodes: number;
  readonly network?: boolean;
}
