/** What a node reports about a rolling upgrade. */

/** The data format that a node writes, and the newest that its release can write. */
export interface DataFormats {
  readonly active: number;
  readonly newest: number;
}

/** Reminds the operator of an upgrade that is not finalised. */
export const upgradeWarnings = ({ active, newest }: DataFormats): readonly string[] =>
  active < newest
    ? [
        `upgraded, but writes data format ${active}; once all nodes show this, run \`skein upgrade finalize\``,
      ]
    : [];
