/** `npm run drill -- tier full`, which every release runs, repeats tests more often than CI has time for. */
export const IS_EXHAUSTIVE = process.env.SKEIN_ALL_ROUNDS !== undefined;

/** Scales the rounds of a randomized test: a fifth in CI, and all in an exhaustive run. */
export const rounds = (all: number): number => (IS_EXHAUSTIVE ? all : Math.ceil(all / 5));
