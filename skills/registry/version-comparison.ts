/**
 * What two versions of a skill are worth, by what receipts say of their calls. Pure. Each input counts once, however often it was run, and only inputs
 * that both were given are compared. Hashes cannot tell which of two answers is right: where the versions differ, the one in use is believed.
 */
import { hash } from 'node:crypto';

/** One call, as a receipt has it. */
export interface Sample {
  /** Hashes. A call that failed has no output. */
  readonly input: string;
  readonly output?: string | undefined;
  readonly tape?: string | undefined;
  /** Of the grants and ceilings of its run: under tighter ones any version fails. */
  readonly policy?: string;
  readonly cpuMs: number;
  /** A replica came to something else. */
  readonly isContradicted: boolean;
}

/** Each from 0 to 1, as the mean over the inputs. */
export interface Fitness {
  readonly finished: number;
  readonly reproducible: number;
  readonly agreed: number;
  /** A half: as much processor time as the other version. */
  readonly lean: number;
  /** finished * reproducible * agreed * (0.8 + 0.2 * lean); a hundredth of it for hollow answers. */
  readonly score: number;
  readonly hollow?: 'echoed' | 'empty' | 'constant' | 'copied' | undefined;
}

/** Whether a candidate is better than the version in use, and why. */
export interface Comparison {
  readonly verdict: 'better' | 'worse' | 'not enough evidence';
  readonly why: string;
  readonly inputs: number;
  /** Inputs on which replicas of the candidate disagreed. */
  readonly contradictions: number;
  readonly inUse: Fitness;
  readonly candidate: Fitness;
}

type Calls = readonly Sample[];
type Pair = readonly [own: Calls, other: Calls];

const EMPTY = new Set(['null', '""', '[]', '{}'].map((text) => hash('sha256', text)));
/** Smaller differences in processor time are the noise of a machine. */
const LEANER = { ratio: 1.25, ms: 2 };
/**
 * Wald's sequential test of "wins three times in four" against "wins half the time". Between equals the odds ever reach this with a chance of 1 in 40 at
 * most, however often somebody looks (Ville's inequality). There are two such tests, so 5 %. Ten wins in a row reach it.
 */
const ODDS = 40;
const isShown = (wins: number, losses: number): boolean =>
  wins * Math.log(1.5) + losses * Math.log(0.5) >= Math.log(ODDS);

/** No candidate is better that loses on one input. Then answers count, and last processor time, where both gave the same. */
export function compareVersions(inUse: Calls, candidate: Calls): Comparison {
  const [before, after] = [byInput(inUse), byInput(candidate)];
  const pairs = [...after].flatMap(([input, own]): Pair[] => {
    const other = before.get(input);
    return other ? [[own, other]] : [];
  });
  const turned = pairs.map(([own, other]): Pair => [other, own]);
  const [old, fresh] = [rate(turned, () => false), rate(pairs, differs)];
  const gains = fresh.qualities.map((quality, at) => quality - (old.qualities[at] ?? 0));
  const [wins, losses] = [
    count(gains, (gain) => gain > 0.02),
    count(gains, (gain) => gain < -0.02),
  ];
  const [leaner, heavier] = [count(pairs, isLeaner), count(turned, isLeaner)];
  const different = count(pairs, differs);
  const contradictions = count([...after.values()], isContradicted);
  const facts = {
    inputs: pairs.length,
    contradictions,
    inUse: old.fitness,
    candidate: fresh.fitness,
  };
  const say = (verdict: Comparison['verdict'], why: string) => ({ verdict, why, ...facts });
  const of = `of ${pairs.length} inputs`;
  const answers = `its answers are better on ${wins} ${of}, and worse on ${losses}`;
  const time = `it is leaner on ${leaner} ${of}, and heavier on ${heavier}`;
  const otherwise = `it answers ${different} ${of} otherwise`;
  if (pairs.length === 0)
    return say(
      'not enough evidence',
      'no input was given to both under the same grants and ceilings',
    );
  if (isShown(losses, wins)) return say('worse', different > 0 ? otherwise : answers);
  if (different > 0) return say('not enough evidence', otherwise);
  if (contradictions > 0) return say('not enough evidence', 'its replicas contradict each other');
  const unmatched = count(
    [...after],
    ([input, own]) => !before.has(input) && answered(own).length === 0,
  );
  if (unmatched > 0)
    return say(
      'not enough evidence',
      `it fails on ${unmatched} inputs that the other was not given`,
    );
  if (losses > 0) return say('not enough evidence', answers);
  if (fresh.fitness.hollow)
    return say('not enough evidence', `its answers are ${fresh.fitness.hollow}`);
  if (old.fitness.finished === 0)
    return say('not enough evidence', 'the version in use gave no answer to compare with');
  if (isShown(wins, losses)) return say('better', answers);
  if (isShown(leaner, heavier)) return say('better', time);
  if (wins === 0 && isShown(heavier, leaner)) return say('worse', time);
  return say('not enough evidence', wins > 0 ? answers : time);
}

function rate(pairs: readonly Pair[], isWrong: (pair: Pair) => boolean) {
  const hollow = hollowOf(pairs, isWrong);
  // One wrong answer, and speed earns nothing.
  const leanWeight = pairs.some(isWrong) ? 0 : 0.2;
  const rows = pairs.map((pair) => {
    const [own, other] = pair;
    const finished = answered(own).length / own.length;
    const reproducible = isReproducible(own) ? 1 : 0.5;
    const agreed = isWrong(pair) || isContradicted(own) ? 0 : 1;
    const lean = (cpuMsOf(other) + 1) / (cpuMsOf(own) + cpuMsOf(other) + 2);
    // To answer nothing where the other fails is no gain.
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

/** What nearly all answers of a version are, if they say nothing. `copied`: the other version gave them to other inputs. */
function hollowOf(pairs: readonly Pair[], isWrong: (pair: Pair) => boolean): Fitness['hollow'] {
  const answers = pairs.flatMap(([own]) => answered(own).slice(0, 1));
  const isMost = (so: number): boolean => answers.length >= 3 && so >= answers.length * 0.9;
  if (isMost(count(answers, isEcho))) return 'echoed';
  if (isMost(count(answers, isEmpty))) return 'empty';
  if (answers.length >= 3 && outputsOf(answers).size === 1) return 'constant';
  const theirs = outputsOf(pairs.flatMap(([, other]) => other));
  const isCopy = (pair: Pair) => isWrong(pair) && pair[0].some(({ output }) => theirs.has(output));
  return isMost(count(pairs, isCopy)) ? 'copied' : undefined;
}

/** Whatever each was told from outside: else a version would excuse any answer by asking for something. */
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
/** The median. */
const cpuMsOf = (calls: Calls): number =>
  calls.map(({ cpuMs }) => cpuMs).sort((a, b) => a - b)[calls.length >> 1] ?? 0;
