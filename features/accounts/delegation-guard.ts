import type { DelegationGuard, GuardedJob } from '../../actors/index.ts';
import { success } from '../../contracts/index.ts';
import { type Job, type SignedAnswer, termsOf } from './jobs.ts';
import type { SpotChecks } from './spot-checks.ts';

/** Presents payments and spot checks to the delegation actors as one guard. */
export function delegationGuard(spotChecks: SpotChecks): DelegationGuard {
  const { jobs } = spotChecks;
  const guarded = (job: Job): GuardedJob<SignedAnswer> => ({
    id: job.id,
    invocation: job.invocation,
    termsFor: (role) => termsOf(job, role),
    verify: (node, task, execution, claim) => jobs.signed(node, task, execution, claim),
    judge: (work, verifiers) => spotChecks.judge(job, work, verifiers),
    release: (note) => jobs.release(job, note),
  });
  return {
    open: async (node, invocation) => {
      const job = await jobs.open(node, invocation);
      return job.ok ? success(job.value && guarded(job.value)) : job;
    },
    introduce: (worker) => jobs.introduce(worker),
    accountsOf: (workers) => {
      const disputes = Map.groupBy(jobs.barred, ({ node }) => node);
      return jobs.parts.ledger.read((state) =>
        workers.map((worker) => ({
          earned: `${state.balanceOf(`earned:${worker}`)}`,
          stake: `${state.balanceOf(`stake:${worker}`)}`,
          wrongIn: disputes.get(worker)?.map(({ skill }) => skill) ?? [],
        })),
      );
    },
    warned: (by, suspect) => spotChecks.warned(by, suspect),
    forget: (node) => spotChecks.forget(node),
    status: () => ({ checked: spotChecks.checked, wrong: jobs.barred }),
    refusalTo: (caller) => jobs.refusalTo(caller),
    cardFor: (caller, day) => jobs.cardFor(caller, day),
    sign: (caller, task, execution) => jobs.sign(caller, task, execution),
  };
}
