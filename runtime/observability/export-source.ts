/** An append-only source of items, read with a cursor. */
export interface Source<P, T> {
  readonly name: string;
  /** The cursor of the first start. Older items are not exported. */
  readonly start: P;
  /** Its items do not survive a restart, so they are sent before the node stops. */
  readonly isInMemory?: true;
  /** Reads the items after a cursor. Returns undefined if there are none yet. */
  readonly next: (
    place: P,
  ) => Promise<{ readonly items: readonly T[]; readonly place: P } | undefined>;
}
