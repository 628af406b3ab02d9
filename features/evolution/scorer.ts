/** Decides whether a version's results are correct, by the examples or by an oracle skill. */
import { hashOf } from '../../actors/index.ts';
import { type ErrorCode, failure, type Json, preview, valueIn } from '../../contracts/index.ts';
import type { Example } from './examples.ts';
import type { EvolutionHost, GrantedVersion } from './host.ts';
import { type CallResult, callEach, type Verifiers } from './verified-calls.ts';

export interface Verdict {
  readonly isCorrect: boolean;
  /** The oracle's reason. */
  readonly reason?: string;
  /** A failure that may not be the version's fault, such as a service that is down. */
  readonly doubt?: string;
}

/** One example, as one version handled it. */
export interface Mark extends Verdict {
  readonly example: Example;
  readonly result: CallResult;
}

export interface Score {
  /** In the order of the examples. */
  readonly marks: readonly Mark[];
  readonly receipts: Readonly<Record<string, string>>;
}

/** The ways in which a skill rejects an input. */
const REJECTIONS: ReadonlySet<ErrorCode> = new Set(['SKILL_THREW', 'INPUT_INVALID']);
/** The failures that follow from a skill's code and manifest alone. */
const OWN_FAILURES: ReadonlySet<ErrorCode> = new Set([
  ...REJECTIONS,
  'SKILL_OUTPUT_INVALID',
  'SKILL_OUTPUT_TOO_LARGE',
  'SKILL_INPUT_TOO_LARGE',
  'SKILL_NEVER_SETTLED',
  'SKILL_CPU_EXCEEDED',
  'SKILL_HEAP_EXCEEDED',
  'HOST_CALLS_EXCEEDED',
  'HOST_CALL_INVALID',
] as const);

export class Scorer {
  readonly #host: EvolutionHost;
  readonly #oracle: GrantedVersion | undefined;
  readonly #verifiers: Verifiers;
  /** Equal results get equal verdicts, even from an oracle that asks a model. */
  readonly #verdicts = new Map<string, Verdict>();

  constructor(host: EvolutionHost, oracle: GrantedVersion | undefined, verifiers: Verifiers) {
    this.#host = host;
    this.#oracle = oracle;
    this.#verifiers = verifiers;
  }

  /** @throws as `callEach` does, or EVALUATION_FAILED if the oracle returns no verdict */
  score(version: GrantedVersion, examples: readonly Example[]): Promise<Score> {
    return this.#score(version, examples, this.#verdicts);
  }

  /** Like `score`, but asks the oracle again for each entry of `examples`. */
  retest(version: GrantedVersion, examples: readonly Example[]): Promise<Score> {
    return this.#score(version, examples, undefined);
  }

  async #score(
    version: GrantedVersion,
    examples: readonly Example[],
    known: Map<string, Verdict> | undefined,
  ): Promise<Score> {
    const inputs = examples.map(({ input }) => input);
    const calls = await callEach(this.#host, version, inputs, this.#verifiers);
    const cases = examples.map((example, at) => {
      const result = calls.results[at] as CallResult;
      const question = this.#oracle && questionOf(example, result);
      const verdict = question ? known?.get(hashOf(question)) : compare(example, result);
      return { example, result, question, verdict };
    });
    const open = cases.filter(({ verdict }) => verdict === undefined);
    const questions = open.map(({ question }) => question as Json);
    const oracle = this.#oracle;
    // The oracle stays in the cluster, because it sees the expected outputs.
    const inCluster = { ...this.#verifiers, onWorkers: false };
    const answers = oracle && (await callEach(this.#host, oracle, questions, inCluster));
    for (const [at, each] of open.entries()) {
      each.verdict = verdictIn(answers?.results[at] as CallResult, oracle?.target ?? '');
      known?.set(hashOf(each.question), each.verdict);
    }
    return {
      marks: cases.map(({ example, result, verdict }) => ({
        example,
        result,
        ...(verdict as Verdict),
      })),
      receipts: { ...calls.receipts, ...answers?.receipts },
    };
  }
}

/** Returns the oracle's input. It judges only outputs, and only where one is wanted. */
function questionOf({ input, output, error }: Example, result: CallResult): Json | undefined {
  if (result.error || error !== undefined) return undefined;
  return { input, output: result.output, ...(output === undefined ? {} : { expected: output }) };
}

function compare({ output, error }: Example, result: CallResult): Verdict {
  if (!result.error) {
    const isEqual = output === undefined || hashOf(output) === hashOf(result.output);
    return { isCorrect: error === undefined && isEqual };
  }
  const { code, message } = result.error;
  if (!OWN_FAILURES.has(code)) return { isCorrect: false, doubt: `${code}: ${message}` };
  const isWanted = error === true || (error !== undefined && message.includes(error));
  return { isCorrect: isWanted && REJECTIONS.has(code) };
}

function verdictIn(answer: CallResult, oracle: string): Verdict {
  if (answer.error) {
    const doubt = `the oracle failed with ${answer.error.code}: ${answer.error.message}`;
    return { isCorrect: false, reason: doubt, doubt };
  }
  const { output } = answer;
  const { correct, reason: why } =
    typeof output === 'boolean' ? { correct: output } : Object(output);
  if (typeof correct === 'boolean')
    return { isCorrect: correct, ...(typeof why === 'string' && { reason: why }) };
  const reason = `it returned ${preview(output)} instead of true, false or { correct, reason }`;
  return valueIn(failure('EVALUATION_FAILED', { skill: oracle, reason }));
}
