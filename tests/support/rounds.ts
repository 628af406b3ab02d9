/**
 * Scales the rounds of a randomized test. `npm test` runs a fifth; `npm run drill -- tier full`
 * runs all.
 */
export const rounds = (all: number): number =>
  process.env.SKEIN_ALL_ROUNDS === undefined ? Math.ceil(all / 5) : all;
