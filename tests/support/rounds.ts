const IS_EXHAUSTIVE = process.env.SKEIN_ALL_ROUNDS !== undefined;

/** Scales the rounds of a randomized test: a fifth by default, and all in `npm run test:nightly -- rounds`. */
export const rounds = (all: number): number => (IS_EXHAUSTIVE ? all : Math.ceil(all / 5));
