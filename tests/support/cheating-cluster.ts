/**
 * A cluster on virtual time in which nodes delegate jobs and some cheat. Links, pools, spot checks,
 * signatures and ledgers are real.
 */
import type { SimulatedSkill } from '../../chaos/environment/index.ts';
import { type Terms, valueIn } from '../../contracts/index.ts';
import { settled } from '../../entry/testing.ts';
import { delegationHarness } from './delegation-harness.ts';
import { deposit } from './ledger-harness.ts';

/**
 * A `liar` returns wrong results for a fraction of its work and confirms other liars. A `lazy` node
 * works honestly but repeats its last result as a verifier. A `copier` verifies by copying the
 * worker's result, which it learns out of band.
 */
export type Cheat = 'liar' | 'lazy' | 'copier';

export interface CheatOptions {
  readonly nodes: number;
  readonly jobs: number;
  /** The behaviours of the first nodes. */
  readonly cheats: readonly Cheat[];
  readonly lieRatio: number;
  /** Cheaters know the length of probation, and give each node this many honest results first. */
  readonly honestFor?: number;
  readonly seed?: number;
  readonly terms?: Terms;
  readonly onProgress?: (done: number) => void;
}

export async function runWithCheaters(options: CheatOptions) {
  const { nodes, jobs, cheats, lieRatio, honestFor = 10, seed = 1, onProgress } = options;
  const names = Array.from({ length: nodes }, (_, at) => `n-${at + 1}`);
  const requesters = names.slice(cheats.length);
  const requesterOf = (job: number) => requesters[job % requesters.length] as string;
  const [workerResults, wrong, cheated] = [
    new Map<number, number>(),
    new Set<string>(),
    new Set<string>(),
  ];
  const counts = { executions: 0, lies: 0, failed: 0 };
  const bodyOf = (name: string, cheat?: Cheat): SimulatedSkill => {
    const answered = new Map<string, number>();
    let last = 0;
    return async (input) => {
      const job = input as number;
      const [before, ofWorker] = [answered.get(requesterOf(job)) ?? 0, workerResults.get(job)];
      answered.set(requesterOf(job), before + 1);
      counts.executions++;
      let answer = job + 1;
      if (cheat && before >= honestFor) {
        if (ofWorker !== undefined) answer = cheat === 'lazy' ? last : ofWorker;
        else if (cheat === 'liar' && harness.cluster.random.next() < lieRatio) answer = -1;
      }
      if (answer !== job + 1) {
        counts.lies++;
        cheated.add(name);
      }
      workerResults.set(job, ofWorker ?? answer);
      last = answer;
      return answer;
    };
  };
  const terms: Terms = {
    audit: { low: 0.05 },
    verifiers: 'others',
    prices: { '*': { call: 10 } },
    stake: 1_000,
    fines: { '*': 200 },
    ...options.terms,
  };
  const instead = Object.fromEntries(names.map((name, at) => [name, bodyOf(name, cheats[at])]));
  const harness = await delegationHarness(
    { add: { body: bodyOf(''), instead } },
    { nodes, seed, terms, operators: {} },
  );
  const wait = <T>(work: Promise<T>) => settled(harness.cluster, work, { withinMs: 600_000 });
  const orders = [
    deposit('tenant:default', `${jobs * 100}`),
    ...names.map((name) => deposit(`stake:${name}`, '1000')),
  ];
  await wait(
    Promise.all(
      requesters.flatMap((name) => orders.map((order) => harness.node(name).ledger.book(order))),
    ),
  );

  const run = async (job: number): Promise<void> => {
    const task = `run-${job}/add/0`;
    const answer = await harness.call(requesterOf(job), 'add', {
      input: job,
      task,
      place: { elsewhere: true },
    });
    if (answer.kind !== 'answered' || !answer.value.result.ok) counts.failed++;
    else if (answer.value.result.value !== job + 1) wrong.add(task);
  };
  for (let done = 0; done < jobs;) {
    await wait(
      Promise.all(Array.from({ length: Math.min(nodes, jobs - done) }, () => run(done++))),
    );
    onProgress?.(done);
  }
  await harness.cluster.advance(10_000);

  const reversed = harness.disputes.filter(
    ({ isLate, task, claim }) => isLate && claim.role === 'work' && wrong.has(task),
  );
  const accused = new Set(harness.disputes.map(({ claim }) => claim.node));
  let stillHeld = 0;
  for (const name of requesters)
    stillHeld += Number(
      valueIn(await wait(harness.node(name).ledger.read((books) => books.balanceOf('held')))),
    );
  return {
    ...counts,
    stillHeld,
    accepted: wrong.size,
    standing: wrong.size - reversed.length,
    overheadRatio: counts.executions / jobs - 1,
    cheated: [...cheated].sort(),
    caught: [...accused].filter((name) => cheated.has(name)).sort(),
    honestAccused: [...accused].filter((name) => !cheated.has(name)),
  };
}
