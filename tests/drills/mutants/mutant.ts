/** A deliberately planted bug. */
export interface Mutant {
  readonly name: string;
  readonly file: string;
  /** The text to replace. It must occur exactly once in the file. */
  readonly from: string;
  readonly to: string;
  /** Reorders a step: `step` is inserted ahead of `before`, which must occur exactly once. */
  readonly early?: { readonly step: string; readonly before: string };
  /** The simulator's fault profile, if the bug needs a specific one. */
  readonly profile?: string;
}
