const IS_EXHAUSTIVE = process.env.SKEIN_ALL_ROUNDS !== undefined;

/** Scales the rounds of a randomized test: a fifth by default, and all in `npm run test:nightly -- rounds`. */
export const rounds = (all: number): number => (IS_EXHAUSTIVE ? all : Math.ceil(all / 5));

/** Scales the inputs of a fast fuzz test: as given by default, and 50 times as many with all rounds. */
export const fuzzRounds = (inGate: number): number => (IS_EXHAUSTIVE ? 50 * inGate : inGate);
