/**
 * Spot-checks the results of other nodes by re-executing a sample of their calls from the effect
 * logs that they report. Sampling happens only after the signed result has arrived. Verifiers can
 * save this node the work but cannot convict a node: if one objects or does not reply, this node
 * re-executes the call itself.
 */

import type { Question, SpotCheckResult, skillPoolActor, Verifiers } from '../../actors/index.ts';
import {
  ATTEMPT_MS,
  CPU_ALLOWANCE_FACTOR,
  delegateOf,
  type Execution,
  failedExecution,
  hasLabels,
  outcomeOf,
} from '../../actors/index.ts';
import type { MemberReport } from '../../cluster/index.ts';
import {
  failure,
  keepNewest,
  type NodeId,
  type Result,
  type StepPlace,
  success,
  TokenBucket,
  type TraceContext,
} from '../../contracts/index.ts';
import type { ActorRef, RefOf } from '../../kernel/index.ts';
import { revealsSecret } from '../../sandbox/index.ts';
import { CONTESTED } from '../../transport/index.ts';
import type { Job, Jobs, SignedAnswer } from './jobs.ts';
import { TRACKED_MAX } from './rate-limits.ts';

/**
 * A result that was used without local re-execution. `answers` holds the worker's first, then the
 * verifiers'.
 */
interface AcceptedResult {
  readonly job: Job;
  readonly answers: readonly [SignedAnswer, ...SignedAnswer[]];
  readonly length: number;
}

/** After a node is caught, here or elsewhere, this many of its next results are all checked. */
const SUSPECT_CALLS = 100;
/** The rate limit for warnings per operator. A warning convicts no node, but it causes work. */
const WARNINGS = { burst: 10, perSecond: 10 / 3_600 };
/** Limits the results retained for later rechecks, by count and by characters of JSON. */
const RETAINED = { count: 10_000, length: 16 * 1024 * 1024 };

/** A recheck that is inconclusive, during a halt or under load, is retried with backoff. */
const RECHECK_RETRY = { times: 5, firstMs: 60_000 };

/** Decides which results of other nodes to check, and tracks which nodes are suspect. */
export class SpotChecks {
  readonly jobs: Jobs;
  /** The number of results checked, immediately or later. */
  checked = 0;
  readonly #pool: RefOf<typeof skillPoolActor>;
  readonly #members: () => readonly MemberReport[];
  /** Keyed by node and package. Only results that this node re-executed count. */
  readonly #correctStreak = new Map<string, number>();
  readonly #suspectFor = new Map<string, number>();
  readonly #warnings = new Map<string, TokenBucket>();
  readonly #accepted = new Set<AcceptedResult>();
  #acceptedLength = 0;
  #rechecks: Promise<void> = Promise.resolve();

  constructor(jobs: Jobs, pool: ActorRef, members: () => readonly MemberReport[]) {
    this.jobs = jobs;
    this.#pool = pool as RefOf<typeof skillPoolActor>;
    this.#members = members;
  }

  /** Accepts or rejects a result and closes its job. Fails with ANSWER_DOUBTED. */
  async judge(
    job: Job,
    work: SignedAnswer,
    verifiers: Verifiers<SignedAnswer>,
  ): Promise<Result<SpotCheckResult>> {
    const { system, terms } = this.jobs.parts;
    const { auditRatio, confidence } = job.quote;
    const { claim } = work;
    const isDoubtful = (answer: SignedAnswer) =>
      confidence > 0 && (this.#mayBeUnprovable(answer) || this.#isOnProbation(answer));
    const isDue = isDoubtful(work) || system.random.next() < auditRatio;
    if (!isDue) return this.#accept(job, [work]);
    this.checked++;
    // Votes cannot save this node a check that is due anyway, so only a step can ask for them then.
    const needsVotes = job.invocation.operators !== undefined || !isDoubtful(work);
    const votes = needsVotes ? await this.#votesOn(job, work, verifiers) : [];
    const answers = [work, ...votes] as const;
    const isAgreed =
      votes.length === Math.max(1, job.quote.verifiers) &&
      answers.every((each) => each.claim.result === claim.result && !isDoubtful(each));
    const isKnownAnswer = system.random.next() < (terms.knownAnswerRatio ?? 0.2);
    if (isAgreed && !isKnownAnswer) return this.#accept(job, answers);

    const { known, wrong } = await this.#reexecute(job, answers, verifiers.trace);
    for (const each of answers) this.#count(each, each.claim.result === known);
    const isRight = known === claim.result;
    if (isRight || wrong.includes(work)) await this.jobs.close(job, answers, known);
    else await this.jobs.release(job, 'the result could not be verified', known);
    for (const each of wrong) await this.#convict(job, each, { known, isLate: false });
    if (isRight) return success({ isAudited: true, ...agreeing(answers) });
    this.#suspect(claim.node);
    const found = wrong.includes(work) ? 'wrong' : 'unproven';
    const skill = job.invocation.skill.manifest.name;
    return failure('ANSWER_DOUBTED', { node: claim.node, skill, found });
  }

  /** Handles a warning that node `by` has caught `node` returning a wrong result. */
  warned(by: NodeId, node: unknown): void {
    const { system, operatorOf } = this.jobs.parts;
    const [operator, nowMs] = [operatorOf(by), system.clock.monotonicMs()];
    if (!operator || typeof node !== 'string' || !operatorOf(node as NodeId)) return;
    const bucket = this.#warnings.get(operator) ?? new TokenBucket(WARNINGS, nowMs);
    keepNewest(this.#warnings, operator, bucket, TRACKED_MAX);
    const isSuspect = this.#suspectFor.get(this.jobs.partyOf(node));
    if (!isSuspect && bucket.take(nowMs)) this.#suspect(node);
  }

  /** Puts a restarted node back on probation. */
  forget(node: NodeId): void {
    this.jobs.forget(node);
    for (const key of this.#correctStreak.keys())
      if (key.startsWith(`${node} `)) this.#correctStreak.delete(key);
  }

  /**
   * A result for which no node could be convicted is never accepted unchecked. That holds if it has
   * hit a limit, and for a worker's effect log, which can be written so that a replay hits one.
   */
  #mayBeUnprovable({ claim, question }: SignedAnswer): boolean {
    const isOfWorker = this.jobs.partyOf(claim.node) !== claim.node;
    return claim.limitTouched === true || (isOfWorker && question.tape.effects.length > 0);
  }

  #isOnProbation(answer: SignedAnswer): boolean {
    const { probationCalls = 10 } = this.jobs.parts.terms;
    const isNew = (this.#correctStreak.get(keyOf(answer)) ?? 0) < probationCalls;
    return isNew || Boolean(this.#suspectFor.get(this.jobs.partyOf(answer.claim.node)));
  }

  #count(answer: SignedAnswer, isRight: boolean): void {
    const [key, party] = [keyOf(answer), this.jobs.partyOf(answer.claim.node)];
    keepNewest(
      this.#correctStreak,
      key,
      isRight ? (this.#correctStreak.get(key) ?? 0) + 1 : 0,
      TRACKED_MAX,
    );
    const left = this.#suspectFor.get(party);
    if (left && isRight) this.#suspectFor.set(party, left - 1);
  }

  async #accept(job: Job, answers: AcceptedResult['answers']): Promise<Result<SpotCheckResult>> {
    const closed = this.jobs.close(job, answers);
    if (job.quote.confidence > 0) {
      const length = JSON.stringify(answers).length;
      this.#accepted.add({ job, answers, length });
      this.#acceptedLength += length;
      for (const oldest of this.#accepted) {
        if (this.#accepted.size <= RETAINED.count && this.#acceptedLength <= RETAINED.length) break;
        this.#drop(oldest);
      }
    }
    await closed;
    return success(agreeing(answers));
  }

  #drop(accepted: AcceptedResult): void {
    if (this.#accepted.delete(accepted)) this.#acceptedLength -= accepted.length;
  }

  /**
   * Collects votes from random verifiers. Every operator is equally likely, however many nodes it
   * has. If there are too few operators, they are asked only for a step that wants their agreement.
   */
  async #votesOn(job: Job, { claim, question }: SignedAnswer, verifiers: Verifiers<SignedAnswer>) {
    const { system, operatorOf } = this.jobs.parts;
    const { quote, invocation } = job;
    if (quote.verifiers === 0 || question.tape.effects.some(revealsSecret)) return [];
    const eligible = verifiers.candidates?.() ?? this.#readyMembers(invocation.place);
    const byOperator = Map.groupBy(eligible, operatorOf);
    const ofWorker = operatorOf(claim.node as NodeId);
    if (ofWorker === CONTESTED) return [];
    for (const operator of [ofWorker, CONTESTED]) byOperator.delete(operator);
    const pick = <T>(all: T[]) => all.splice(Math.floor(system.random.next() * all.length), 1);
    const [left, drawn] = [[...byOperator.values()], [] as NodeId[]];
    while (drawn.length < quote.verifiers) {
      if (drawn.length + left.length < quote.verifiers && !invocation.operators) return [];
      if (left.length === 0) break;
      for (const node of pick(left).flatMap(pick)) {
        const isAble = await verifiers.holdsSkill(node);
        if (isAble && !(await this.jobs.refusalOf(node, invocation.skill))) drawn.push(node);
      }
    }
    const votes = await Promise.all(drawn.map((node) => verifiers.ask(node, question)));
    return votes.filter((vote) => vote !== undefined);
  }

  #readyMembers(place: StepPlace | undefined): readonly NodeId[] {
    return this.#members()
      .filter(({ status, facts }) => status === 'alive' && facts.state === 'ready')
      .filter((member) => member.node !== this.jobs.parts.system.node && hasLabels(member, place))
      .map(({ node }) => node);
  }

  async #reexecute({ invocation }: Job, answers: AcceptedResult['answers'], trace?: TraceContext) {
    const { system } = this.jobs.parts;
    const { skill, tenant, seed, startWallMs, attempt, task = seed } = invocation;
    // The task is not named after its run, because the end of the run would cancel it.
    const call = { skill, tenant, seed, startWallMs, attempt, task: `audit-${task}` };
    const options = { timeoutMs: ATTEMPT_MS, ...(trace ? { trace } : {}) };
    const results = answers.map(({ claim }) => claim.result);
    const { known, wrong } = await findWrongResults(
      answers[0].question,
      results,
      async (question) => {
        const reply = await system.ask(this.#pool, 'invoke', { ...call, ...question }, options);
        if (reply.kind === 'answered') return reply.value;
        return failedExecution({ ok: false, error: reply.error }, call, '');
      },
    );
    const isWrong = ({ claim }: SignedAnswer) =>
      wrong.includes(claim.result) && !claim.limitTouched;
    return { known, wrong: answers.filter(isWrong) };
  }

  async #convict(
    job: Job,
    answer: SignedAnswer,
    { known = '', isLate }: { readonly known: string | undefined; readonly isLate: boolean },
  ): Promise<void> {
    const { system } = this.jobs.parts;
    const { node: caught } = answer.claim;
    const isFirstConviction = !this.jobs.isBarred(caught, job.invocation.skill);
    this.#suspect(caught);
    for (const { node } of isFirstConviction ? this.#members() : [])
      if (node !== caught && node !== system.node)
        void system.ask(delegateOf(system, node), 'warn', caught);
    await this.jobs.convict(job, answer, { known, isLate });
  }

  /**
   * Marks a node as suspect and rechecks its unchecked results, newest first and one at a time. For
   * a worker, both apply to all workers of its operator.
   */
  #suspect(node: string): void {
    const party = this.jobs.partyOf(node);
    keepNewest(this.#suspectFor, party, SUSPECT_CALLS, TRACKED_MAX);
    const involvesNode = ({ answers }: AcceptedResult) =>
      answers.some(({ claim }) => this.jobs.partyOf(claim.node) === party);
    for (const accepted of [...this.#accepted].filter(involvesNode).reverse()) {
      this.#drop(accepted);
      this.#recheck(accepted, 0);
    }
  }

  #recheck(accepted: AcceptedResult, tries: number): void {
    const { timers, log } = this.jobs.parts.system;
    const { job, answers } = accepted;
    this.#rechecks = this.#rechecks.then(async () => {
      if (tries === 0) this.checked++;
      const { known, wrong } = await this.#reexecute(job, answers);
      for (const each of wrong) await this.#convict(job, each, { known, isLate: true });
      if (known !== undefined) return;
      if (tries < RECHECK_RETRY.times)
        timers.after(RECHECK_RETRY.firstMs * 2 ** tries, () => this.#recheck(accepted, tries + 1));
      else
        log.error('result of a suspect node was used and cannot be rechecked', {
          task: job.invocation.task,
        });
    });
  }
}

const keyOf = ({ claim, question }: SignedAnswer): string => `${claim.node} ${question.package}`;

function agreeing([work, ...votes]: AcceptedResult['answers']): SpotCheckResult {
  const same = votes.filter(({ claim }) => claim.result === work.claim.result);
  return same.length > 0 ? { verifiedBy: same.map(({ claim }) => claim.node) } : {};
}

type ExecutionResult = Pick<Execution, 'result' | 'outputHash' | 'limitTouched'>;

/** An inconclusive execution is retried, up to this many attempts in total. */
const TRIES_MAX = 4;
/**
 * Failures that the skill itself causes. A halt, policy or limit on this node is no evidence about
 * another node.
 */
const SKILL_FAILURES = ['SKILL_THREW', 'TAPE_DIVERGED', 'INPUT_INVALID', 'SKILL_OUTPUT_INVALID'];

/**
 * Re-executes a call, and returns its outcome and the results that are certainly wrong. A
 * conviction needs two executions that agree and none that disagrees.
 */
export async function findWrongResults(
  { package: _, ...asked }: Question,
  results: readonly string[],
  execute: (
    question: Omit<Question, 'package'> & { readonly isAudit: true },
  ) => Promise<ExecutionResult>,
): Promise<{ readonly known?: string; readonly wrong: readonly string[] }> {
  const { resources, grants, tape } = asked;
  const relaxed = {
    ...asked,
    isAudit: true as const,
    resources: { ...resources, cpuMs: resources.cpuMs * CPU_ALLOWANCE_FACTOR },
  };
  const effectErrors = tape.effects.flatMap(({ answer }) =>
    answer?.ok === false ? answer.error.code : [],
  );
  const counts = ({ result, limitTouched }: ExecutionResult): boolean =>
    !limitTouched &&
    (result.ok || [...SKILL_FAILURES, ...effectErrors].includes(result.error.code));
  let before: string | undefined;
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const own = await execute(relaxed);
    if (!counts(own)) continue;
    const known = outcomeOf(own);
    if (results.every((result) => result === known)) return { known, wrong: [] };
    if (before === known) {
      // The effect log does not record whether the skill may log, and another operator may deny it.
      const withoutLog = outcomeOf(
        await execute({ ...relaxed, grants: { ...grants, log: false } }),
      );
      const wrong = results.filter((each) => each !== known && each !== withoutLog);
      return { known: results[0] === withoutLog ? withoutLog : known, wrong };
    }
    if (before !== undefined) break;
    before = known;
  }
  return { wrong: [] };
}
