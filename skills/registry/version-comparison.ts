/**
 * Compares two versions of a skill by the run receipts of their calls. Each input counts once,
 * however often it ran, and only inputs given to both versions are compared. Hashes cannot show
 * which of two outputs is right, so the version in use is assumed to be correct.
 */
import { hash } from 'node:crypto';
import { isSignificant } from './sequential-test.ts';

/** One call, as its run receipt records it. */
export interface Sample {
  /** `input`, `output` and `tape` (the effect log) are hashes. A failed call has no output. */
  readonly input: string;
  readonly output?: string | undefined;
  readonly tape?: string | undefined;
  /**
   * The hash of the run's grants and limits. Calls are comparable only if it is equal, since any
   * version fails under tight enough limits.
   */
  readonly policy?: string;
  readonly cpuMs: number;
  /** Whether a verifier got a different result. */
  readonly isContradicted: boolean;
}

/** Scores from 0 to 1, each averaged over the inputs. */
export interface Fitness {
  readonly finished: number;
  readonly reproducible: number;
  readonly agreed: number;
  /** CPU efficiency, where 0.5 means the same CPU time as the other version. */
  readonly lean: number;
  /**
   * `finished * reproducible * agreed * (0.8 + 0.2 * lean)`, divided by 100 for trivial (`hollow`)
   * outputs.
   */
  readonly score: number;
  readonly hollow?: 'echoed' | 'empty' | 'constant' | 'copied' | undefined;
}

/** Whether a candidate is better than the version in use, and why. */
export interface Comparison {
  readonly verdict: 'better' | 'worse' | 'not enough evidence';
  readonly why: string;
  readonly inputs: number;
  /** The number of inputs on which replicas of the candidate disagreed. */
  readonly contradictions: number;
  readonly inUse: Fitness;
  readonly candidate: Fitness;
}

type Calls = readonly Sample[];
type Pair = readonly [own: Calls, other: Calls];

const EMPTY = new Set(['null', '""', '[]', '{}'].map((text) => hash('sha256', text)));
/** Smaller differences in CPU time are measurement noise. */
const LEANER = { ratio: 1.25, ms: 2 };

/**
 * Compares a candidate with the version in use. A candidate that loses on any input is never
 * better. Output quality decides first, and then CPU time on inputs with equal outputs.
 */
export function compareVersions(inUse: Calls, candidate: Calls): Comparison {
  const [before, after] = [byInput(inUse), byInput(candidate)];
  const pairs = [...after].flatMap(([input, own]): Pair[] => {
    const other = before.get(input);
    return other ? [[own, other]] : [];
  });
  const swapped = pairs.map(([own, other]): Pair => [other, own]);
  const [old, fresh] = [rate(swapped, () => false), rate(pairs, differs)];
  const gains = fresh.qualities.map((quality, at) => quality - (old.qualities[at] ?? 0));
  const [wins, losses] = [
    count(gains, (gain) => gain > 0.02),
    count(gains, (gain) => gain < -0.02),
  ];
  const [leaner, heavier] = [count(pairs, isLeaner), count(swapped, isLeaner)];
  const different = count(pairs, differs);
  const contradictions = count([...after.values()], isContradicted);
  const facts = {
    inputs: pairs.length,
    contradictions,
    inUse: old.fitness,
    candidate: fresh.fitness,
  };
  const conclude = (verdict: Comparison['verdict'], why: string) => ({ verdict, why, ...facts });
  const of = `of ${pairs.length} inputs`;
  const answers = `the candidate's outputs are better on ${wins} ${of} and worse on ${losses}`;
  const time = `the candidate uses less CPU time on ${leaner} ${of} and more on ${heavier}`;
  const mismatch = `the candidate returns a different output on ${different} ${of}`;
  if (pairs.length === 0)
    return conclude(
      'not enough evidence',
      'no input was given to both versions under the same grants and limits',
    );
  if (isSignificant(losses, wins)) return conclude('worse', different > 0 ? mismatch : answers);
  if (different > 0) return conclude('not enough evidence', mismatch);
  if (contradictions > 0)
    return conclude(
      'not enough evidence',
      'replicas of the candidate returned conflicting outputs',
    );
  const unmatched = count(
    [...after],
    ([input, own]) => !before.has(input) && answered(own).length === 0,
  );
  if (unmatched > 0)
    return conclude(
      'not enough evidence',
      `the candidate fails on ${unmatched} inputs that the version in use was not given`,
    );
  if (losses > 0) return conclude('not enough evidence', answers);
  if (fresh.fitness.hollow)
    return conclude(
      'not enough evidence',
      `the candidate's outputs are trivial (${fresh.fitness.hollow})`,
    );
  if (old.fitness.finished === 0)
    return conclude('not enough evidence', 'the version in use returned no output to compare with');
  if (isSignificant(wins, losses)) return conclude('better', answers);
  if (isSignificant(leaner, heavier)) return conclude('better', time);
  if (wins === 0 && isSignificant(heavier, leaner)) return conclude('worse', time);
  return conclude('not enough evidence', wins > 0 ? answers : time);
}

function rate(pairs: readonly Pair[], isWrong: (pair: Pair) => boolean) {
  const hollow = hollowOf(pairs, isWrong);
  // After any wrong output, speed earns no credit.
  const leanWeight = pairs.some(isWrong) ? 0 : 0.2;
  const rows = pairs.map((pair) => {
    const [own, other] = pair;
    const finished = answered(own).length / own.length;
    const reproducible = isReproducible(own) ? 1 : 0.5;
    const agreed = isWrong(pair) || isContradicted(own) ? 0 : 1;
    const lean = (cpuMsOf(other) + 1) / (cpuMsOf(own) + cpuMsOf(other) + 2);
    // An empty or echoed output where the other version fails is not an improvement.
    const isEvasive =
      answered(other).length === 0 && own.some((call) => isEcho(call) || isEmpty(call));
    const quality = finished * reproducible * agreed * (hollow || isEvasive ? 0.01 : 1);
    return {
      finished,
      reproducible,
      agreed,
      lean,
      quality,
      score: quality * (0.8 + leanWeight * lean),
    };
  });
  const mean = (factor: keyof (typeof rows)[number]): number =>
    rows.reduce((sum, row) => sum + row[factor], 0) / Math.max(1, rows.length);
  const fitness: Fitness = {
    finished: mean('finished'),
    reproducible: mean('reproducible'),
    agreed: mean('agreed'),
    lean: mean('lean'),
    score: mean('score'),
    hollow,
  };
  return { fitness, qualities: rows.map(({ quality }) => quality) };
}

/**
 * Detects a version whose outputs are nearly all trivial. `copied` means that the other version
 * returned them for different inputs.
 */
function hollowOf(pairs: readonly Pair[], isWrong: (pair: Pair) => boolean): Fitness['hollow'] {
  const answers = pairs.flatMap(([own]) => answered(own).slice(0, 1));
  const isMost = (matching: number): boolean =>
    answers.length >= 3 && matching >= answers.length * 0.9;
  if (isMost(count(answers, isEcho))) return 'echoed';
  if (isMost(count(answers, isEmpty))) return 'empty';
  if (answers.length >= 3 && outputsOf(answers).size === 1) return 'constant';
  const theirs = outputsOf(pairs.flatMap(([, other]) => other));
  const isCopy = (pair: Pair) => isWrong(pair) && pair[0].some(({ output }) => theirs.has(output));
  return isMost(count(pairs, isCopy)) ? 'copied' : undefined;
}

/** Ignores the effect log. Otherwise a version could justify any output by making a host call. */
function differs([own, other]: Pair): boolean {
  const theirs = outputsOf(other);
  return theirs.size > 0 && answered(own).some(({ output }) => !theirs.has(output));
}

const isReproducible = (calls: Calls): boolean =>
  [...Map.groupBy(calls, ({ tape }) => tape).values()].every((same) => outputsOf(same).size <= 1);

function isLeaner([own, other]: Pair): boolean {
  const theirs = outputsOf(other);
  const isSame = own.every(({ output }) => theirs.has(output));
  return isSame && cpuMsOf(own) * LEANER.ratio + LEANER.ms < cpuMsOf(other);
}

const byInput = (calls: Calls) => Map.groupBy(calls, ({ input, policy }) => `${input} ${policy}`);
const answered = (calls: Calls): Calls => calls.filter(({ output }) => output !== undefined);
const outputsOf = (calls: Calls) => new Set(answered(calls).map(({ output }) => output));
const isContradicted = (calls: Calls): boolean => calls.some((call) => call.isContradicted);
const isEcho = ({ input, output }: Sample): boolean => input === output;
const isEmpty = ({ output = '' }: Sample): boolean => EMPTY.has(output);
const count = <T>(all: readonly T[], is: (each: T) => boolean): number => all.filter(is).length;
/** Returns the median CPU time. */
const cpuMsOf = (calls: Calls): number =>
  calls.map(({ cpuMs }) => cpuMs).sort((a, b) => a - b)[calls.length >> 1] ?? 0;
