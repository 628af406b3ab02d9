/** A replacer for `JSON.stringify`. Truncated text may end in a lone surrogate, which the node would treat as a protocol violation. */
export const wellFormed = (_key: string, value: unknown): unknown =>
  typeof value === 'string' ? value.toWellFormed() : value;
