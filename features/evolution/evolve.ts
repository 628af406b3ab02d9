/**
 * Searches for a version of a skill that gets more examples right. It only runs code, and leaves the
 * promotion to its caller, which has an operator's rights.
 */
import { hashOf } from '../../actors/index.ts';
import { counted, errorOf, failure, type Usage, valueIn } from '../../contracts/index.ts';
import type { Evaluation, RegistryEntry } from '../../skills/index.ts';
import { confirmationsIn, fewestAgreeing, unconfirmedIn, withConfirmations } from './agreement.ts';
import { whyIneligible, whyNotScorable } from './candidates.ts';
import type { Example } from './examples.ts';
import type { EvolutionHost, GrantedVersion, Version } from './host.ts';
import { lineOf, type ModelOptions, ModelProposer } from './model-proposer.ts';
import { type Mark, type Score, Scorer } from './scorer.ts';
import {
  type Comparison,
  compareMarks,
  retestOf,
  trainingSet,
  whyUnconfirmed,
} from './selection.ts';

import type { Verifiers } from './verified-calls.ts';

export { whyNotOnWorkers } from './agreement.ts';
export { skillFoldersAt, whyNotScorable } from './candidates.ts';
export { examplesIn, readExamples } from './examples.ts';

export interface EvolutionOptions extends Verifiers {
  /** Candidates get the same grants. */
  readonly current: GrantedVersion;
  /** The registry's versions of the skill. */
  readonly registered: readonly RegistryEntry[];
  readonly examples: readonly Example[];
  readonly oracle: GrantedVersion | undefined;
  readonly candidates: readonly Version[];
  readonly model: (ModelOptions & { readonly rounds: number; readonly seed: number }) | undefined;
}

/** A version that took part. */
export interface Entrant extends Version {
  readonly verdict: Comparison['verdict'] | 'current' | 'refused' | 'unconfirmed';
  readonly why: string;
  /** Undefined if the version was refused. */
  readonly score?: Score;
  readonly comparison?: Comparison;
  /** For a model's proposal: the content hashes that it descends from, nearest first. */
  readonly ancestors?: readonly string[];
}

export interface Winner extends Version {
  readonly why: string;
  readonly evaluation: Evaluation;
  readonly receipts: Readonly<Record<string, string>>;
}

export interface OperatorRecord {
  readonly operator: string;
  /** The number of outputs, including those of the retest. */
  readonly confirmed: number;
  /** The versions of the skill for which its workers have returned wrong results. */
  readonly wrongIn: readonly string[];
}

export interface EvolutionResult {
  /** The current version, and then the candidates in the order of their scoring. */
  readonly entrants: readonly Entrant[];
  readonly winner: Winner | undefined;
  readonly modelUsage: Usage | undefined;
  /** With workers: what each operator has confirmed, over all versions. */
  readonly operators: readonly OperatorRecord[] | undefined;
}

type Scored = Entrant & { readonly score: Score };

/** These failures of a run are the candidate's. Any other one ends the evolution. */
const DISQUALIFYING: ReadonlySet<string> = new Set([
  'VERIFICATION_DISAGREED',
  'VERIFICATION_UNAVAILABLE',
  // All operators are barred from a version whose results differ between machines.
  'DELEGATION_FAILED',
]);
const NOTHING_SEEN: ReadonlySet<Example> = new Set();

const correctIn = (marks: readonly Mark[]): number =>
  marks.filter(({ isCorrect }) => isCorrect).length;

/** @throws SkeinException if the current version cannot be scored, or a run cannot be made */
export async function evolve(
  host: EvolutionHost,
  options: EvolutionOptions,
): Promise<EvolutionResult> {
  const { current, oracle, examples, replicas, onWorkers } = options;
  for (const { skill, target } of oracle ? [current, oracle] : [current]) {
    const reason = whyNotScorable(skill.manifest);
    if (reason !== undefined) valueIn(failure('EVALUATION_FAILED', { skill: target, reason }));
  }
  const scorer = new Scorer(host, oracle, { replicas, onWorkers });
  host.note(`Scoring ${current.target}`);
  const score = certain(await scorer.score(current, examples), current);
  return new Evolution(host, options, scorer, score).run();
}

/** An outage that counted against the current version would make any candidate look like a fix. */
function certain(score: Score, { target }: Version): Score {
  const doubtful = score.marks.find(({ doubt }) => doubt !== undefined);
  if (!doubtful) return score;
  const reason = `${doubtful.example.place} has no verdict: ${doubtful.doubt}`;
  return valueIn(failure('EVALUATION_FAILED', { skill: target, reason }));
}

class Evolution {
  readonly #host: EvolutionHost;
  readonly #options: EvolutionOptions;
  readonly #scorer: Scorer;
  readonly #current: Scored;
  readonly #entrants: Entrant[];
  readonly #retests: Score[] = [];

  constructor(host: EvolutionHost, options: EvolutionOptions, scorer: Scorer, score: Score) {
    this.#host = host;
    this.#options = options;
    this.#scorer = scorer;
    const { skill, target } = options.current;
    this.#current = { skill, target, verdict: 'current', why: '', score };
    this.#entrants = [this.#current];
  }

  async run(): Promise<EvolutionResult> {
    const { candidates, model } = this.#options;
    for (const candidate of candidates) await this.#enter(candidate, NOTHING_SEEN);
    const modelUsage = model && (await this.#improve(model));
    // Only one candidate is retested, because each retest is another chance for luck.
    const [best] = this.#scored()
      .filter(({ verdict }) => verdict === 'better')
      .sort((a, b) => correctIn(b.score.marks) - correctIn(a.score.marks));
    const winner = best && (await this.#confirm(best));
    const operators = this.#options.onWorkers ? await this.#operators() : undefined;
    return { entrants: this.#entrants, winner, modelUsage, operators };
  }

  async #operators(): Promise<readonly OperatorRecord[]> {
    const scores = [...this.#scored().map(({ score }) => score), ...this.#retests];
    const confirmed = confirmationsIn(scores.flatMap(({ marks }) => marks));
    const workers = Map.groupBy(await this.#host.workers(), ({ operator }) => operator);
    const prefix = `${this.#current.skill.manifest.name}@`;
    return [...new Set([...Object.keys(confirmed), ...workers.keys()])].sort().map((operator) => {
      const disputed = new Set(workers.get(operator)?.flatMap(({ wrongIn = [] }) => wrongIn));
      const wrongIn = [...disputed].filter((skill) => skill.startsWith(prefix)).sort();
      return { operator, confirmed: confirmed[operator] ?? 0, wrongIn };
    });
  }

  #scored(): Scored[] {
    return this.#entrants.filter((each): each is Scored => each.score !== undefined);
  }

  async #enter(
    candidate: Version & Pick<Entrant, 'ancestors'>,
    seen: ReadonlySet<Example>,
  ): Promise<Entrant> {
    const { contentHash } = candidate.skill;
    const known = this.#entrants.slice(1).find(({ skill }) => skill.contentHash === contentHash);
    if (known) return known;
    const entrant = { ...candidate, ...(await this.#judge(candidate, seen)) };
    this.#entrants.push(entrant);
    this.#host.note(`  ${entrant.verdict}: ${entrant.why}`);
    return entrant;
  }

  async #judge(
    candidate: Version,
    seen: ReadonlySet<Example>,
  ): Promise<Omit<Entrant, keyof Version>> {
    const { current, registered, examples } = this.#options;
    this.#host.note(`Scoring ${candidate.target}`);
    const refusal = whyIneligible(candidate.skill, current.skill, registered);
    if (refusal !== undefined) return { verdict: 'refused', why: refusal };
    try {
      const score = await this.#scorer.score({ ...candidate, grants: current.grants }, examples);
      const comparison = compareMarks(this.#current.score.marks, score.marks, seen);
      return { verdict: comparison.verdict, why: comparison.why, score, comparison };
    } catch (thrown) {
      const { code, message } = errorOf(thrown);
      if (!DISQUALIFYING.has(code)) throw thrown;
      return { verdict: 'refused', why: message };
    }
  }

  /** Each round asks the model to improve the version that is best on the training set. */
  async #improve(model: NonNullable<EvolutionOptions['model']>): Promise<Usage> {
    const proposer = new ModelProposer(this.#host, model);
    const seen = trainingSet(this.#current.score.marks, model.seed);
    const visible = (marks: readonly Mark[]) => marks.filter(({ example }) => seen.has(example));
    const rank = ({ score }: Scored): number => correctIn(visible(score.marks));
    const isPerfect = ({ score }: Scored): boolean => score.marks.every((mark) => mark.isCorrect);
    let feedback: string | undefined;
    for (let round = 1; round <= model.rounds && !this.#scored().some(isPerfect); round++) {
      this.#host.note(`Round ${round} of ${model.rounds}: asking ${model.model}`);
      const parent = this.#scored().reduce((best, each) => (rank(each) > rank(best) ? each : best));
      const marks = visible(parent.score.marks);
      const proposal = await proposer.propose({ parent: parent.skill, marks, feedback });
      if (typeof proposal === 'string') {
        feedback = proposal;
        this.#host.note(`  no candidate: ${proposal}`);
        continue;
      }
      const ancestors = [parent.skill.contentHash, ...(parent.ancestors ?? [])];
      const { score, why } = await this.#enter({ ...proposal, ancestors }, seen);
      const wrong = score?.marks.filter(({ isCorrect }) => !isCorrect) ?? [];
      const [first] = visible(wrong);
      // Of the held-out examples, the model learns only that some are wrong.
      feedback = !score
        ? why
        : first
          ? `it had this wrong result: ${lineOf(first)}`
          : 'it had wrong results on examples that you cannot see';
    }
    return proposer.usage;
  }

  async #confirm(best: Scored): Promise<Winner | undefined> {
    const { current, onWorkers } = this.#options;
    const { skill, target, why } = best;
    this.#host.note(`Retesting ${target}`);
    const trials = retestOf(best.comparison?.fixed ?? []);
    const before = certain(await this.#scorer.retest(current, trials), current);
    const after = await this.#scorer.retest({ skill, target, grants: current.grants }, trials);
    this.#retests.push(before, after);
    const score = onWorkers ? await this.#confirmedByWorkers(best) : best.score;
    const alone = onWorkers ? unconfirmedIn(score.marks).length : 0;
    const doubt =
      alone > 0
        ? `no worker confirmed ${counted(alone, 'output')}`
        : whyUnconfirmed(before.marks, after.marks);
    if (doubt !== undefined) {
      const at = this.#entrants.indexOf(best);
      this.#entrants[at] = { ...best, verdict: 'unconfirmed', why: doubt };
      return undefined;
    }
    const evidence = [after, before, score, this.#current.score];
    const receipts = Object.assign({}, ...evidence.map((each) => each.receipts));
    return { skill, target, why, evaluation: this.#evaluationOf({ ...best, score }), receipts };
  }

  /** Repeats the calls that the node has had to execute alone, such as while the workers were reconnecting. */
  async #confirmedByWorkers({ skill, target, score }: Scored): Promise<Score> {
    const examples = unconfirmedIn(score.marks).map(({ example }) => example);
    if (examples.length === 0) return score;
    const { grants } = this.#options.current;
    const repeated = await this.#scorer.retest({ skill, target, grants }, examples);
    this.#retests.push(repeated);
    return {
      marks: withConfirmations(score.marks, repeated.marks),
      receipts: { ...score.receipts, ...repeated.receipts },
    };
  }

  #evaluationOf({ score, ancestors }: Scored): Evaluation {
    const { examples, oracle, model, replicas, onWorkers } = this.#options;
    const stated = examples.map(({ place: _, ...example }) => hashOf(example)).sort();
    return {
      evaluator: hashOf({ examples: stated, oracle: oracle?.skill.contentHash }),
      examples: examples.length,
      correct: correctIn(score.marks),
      correctBefore: correctIn(this.#current.score.marks),
      replicas: fewestAgreeing(score.marks, replicas),
      ...(onWorkers && { operators: confirmationsIn(score.marks) }),
      ...(model &&
        ancestors && {
          proposal: { model: model.model, seed: model.seed, ancestors: [...ancestors] },
        }),
    };
  }
}
