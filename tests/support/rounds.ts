/** `npm run drill -- tier full`, which every release runs, runs every round of the randomized tests. */
export const IS_EXHAUSTIVE = process.env.SKEIN_ALL_ROUNDS !== undefined;

/** Scales the rounds of a randomized test: a fifth by default, and all in an exhaustive run. */
export const rounds = (all: number): number => (IS_EXHAUSTIVE ? all : Math.ceil(all / 5));
