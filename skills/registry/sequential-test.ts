/**
 * The threshold of Wald's sequential test of "wins 75% of the time" against "wins 50%". For equal
 * versions, the odds reach it with probability at most 1/40, however often they are checked
 * (Ville's inequality). Two such tests give a 5% error rate. Ten consecutive wins reach it.
 */
const ODDS = 40;

/** Returns whether a version has won too many paired trials for luck. Ties count for neither. */
export const isSignificant = (wins: number, losses: number): boolean =>
  wins * Math.log(1.5) + losses * Math.log(0.5) >= Math.log(ODDS);
