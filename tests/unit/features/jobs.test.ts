import { describe, expect, it } from 'vitest';
import { nodesForReplica } from '../../../actors/delegation/placement.ts';
import { type Invocation, quoteOf } from '../../../actors/index.ts';
import type { SimulatedSkill } from '../../../chaos/environment/index.ts';
import { failure, type NodeId, success, type Terms, valueIn } from '../../../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../../../contracts/schemas.ts';
import { settled } from '../../../entry/testing.ts';
import { type Claim, signClaim } from '../../../features/accounts/ledger/claims.ts';
import { findWrongResults } from '../../../features/accounts/spot-checks.ts';
import { packageOf } from '../../../skills/index.ts';
import { unavailable } from '../../../store/index.ts';
import { runWithCheaters } from '../../support/cheating-cluster.ts';
import { delegationHarness, only } from '../../support/delegation-harness.ts';
import { deposit } from '../../support/ledger-harness.ts';
import { manifestOf } from '../../support/packages.ts';
import { NIGHTLY } from '../../support/tiers.ts';

const add: SimulatedSkill = async (input) => {
  if (input === null) throw new Error('no number');
  return (input as number) + 1;
};
const liesAt13: SimulatedSkill = async (input, ctx) => (input === 13 ? 0 : add(input, ctx));
const prices = { '*': { call: 10 } };

/** Builds a cluster in which n-1 delegates and has 1,000 units. */
async function market(
  terms: Terms,
  more: Parameters<typeof delegationHarness>[1] = {},
  liars: readonly string[] = [],
) {
  const instead = Object.fromEntries(liars.map((name) => [name, liesAt13]));
  const world = await delegationHarness(
    { add: { body: add, instead } },
    { terms, operators: {}, ...more },
  );
  const { ledger } = world.node('n-1');
  const wait = <T>(work: Promise<T>) => settled(world.cluster, work, { withinMs: 60_000 });
  const put = (account: string, amount: string) => wait(ledger.book(deposit(account, amount)));
  await put('tenant:default', '1000');
  let runs = 0;
  const make = async (input: number | null, wanted: Partial<Invocation> = {}, from = 'n-1') => {
    const answer = await wait(
      world.call(from, 'add', {
        input,
        task: `run-${runs++}/add/0`,
        place: only('n-2'),
        ...wanted,
      }),
    );
    if (answer.kind !== 'answered') throw new Error(answer.error.message);
    return answer.value;
  };
  const ask = async (...given: Parameters<typeof make>) => {
    const { result } = await make(...given);
    return result.ok ? result.value : result.error.code;
  };
  const has = async (...accounts: string[]) =>
    valueIn(
      await wait(ledger.read((state) => accounts.map((each) => Number(state.balanceOf(each))))),
    );
  return { ...world, make, ask, has, put };
}

describe('a quote', () => {
  const call = (effects: 'none' | 'idempotent' | 'once', confidence = 0) => ({
    skill: packageOf({ ...manifestOf('constructor', '1.0.0'), effects }, 'source'),
    resources: { ...DEFAULT_RESOURCES, cpuMs: 3 },
    confidence,
  });

  it('checks 5% of the results of workers, unless the terms set the rate', () => {
    const onWorker = { ...call('none'), place: { worker: true } };
    const terms = [{}, { audit: { high: 1 } }, { audit: { low: 0 } }];
    expect(terms.map((each) => quoteOf(onWorker, each).confidence)).toEqual([0.05, 0.05, 0]);
  });

  it.each([
    [0.05, 1, 0.0556, '24'],
    [0.9, 1, 1, '24'],
    [0.95, 2, 0.9596, '36'],
    [0.999, 3, 1, '48'],
    [1, 0, 1, '12'],
  ])(
    'for confidence %d uses %d verifiers on a share of %d of the calls',
    (confidence, verifiers, ratio, held) => {
      const quote = quoteOf(call('none', confidence), {
        verifiers: 'others',
        prices: { '*': { call: 10, cpuSecond: 500 } },
      });
      expect(quote).toMatchObject({
        verifiers,
        auditRatio: expect.closeTo(ratio, 4),
        most: '12',
        held,
      });
    },
  );

  it('takes its confidence from the risk of the skill, which a step cannot lower', () => {
    const calls = [call('none'), call('idempotent'), call('once', 0.2), call('none', 0.5)];
    const found = calls.map((each) => quoteOf(each, { audit: { low: 0.1, high: 0.9 } }).confidence);
    expect(found).toEqual([0.1, 0.1, 0.9, 0.5]);
  });
});

describe('a job', () => {
  it('is paid if it succeeds, and not if it fails or is refused', async () => {
    const { ask, has, node } = await market({ prices, feeBasisPoints: 1_000 });
    expect([await ask(1), await ask(null)]).toEqual([2, 'SKILL_THREW']);
    node('n-2').takesWork = false;
    expect(await ask(1)).toBe('NODE_AWAY');
    expect(await has('tenant:default', 'earned:n-2', 'treasury', 'held')).toEqual([990, 9, 1, 0]);
  });

  it('that finishes while the disk is full is paid once the journal is writable', async () => {
    const { ask, has, node, cluster } = await market({ prices });
    const { ledger } = node('n-1');
    const book = ledger.book.bind(ledger);
    ledger.book = async (order) =>
      ['enrol', 'hold'].includes(order.kind) ? book(order) : unavailable('full');
    expect(await ask(1)).toBe(2);
    await cluster.advance(10_000);
    ledger.book = book;
    await cluster.advance(2_000);
    expect(await has('earned:n-2', 'held')).toEqual([10, 0]);
  });

  it('does not start if the tenant cannot pay or the worker lacks its stake', async () => {
    const { ask, put, refusals } = await market({ prices: { add: { call: 600 } }, stake: 50 });
    expect(await ask(1)).toBe('DELEGATION_FAILED');
    await put('stake:n-2', '50');
    expect([await ask(1), await ask(1)]).toEqual([2, 'FUNDS_SHORT']);
    expect(refusals).toEqual([
      "n-1 to n-2: the node's collateral (account stake:n-2) is 0, but `stake` in the --terms file requires 50",
      'n-1 to n-2: insufficient funds: account tenant:default has a balance of 400 in the ledger of node n-1, and 600 is needed',
    ]);
  });

  it.each<Partial<Claim>>([
    { cost: '9999' },
    { atMs: 8e15 },
    { limitTouched: true },
    { job: 'job-0' },
    { keeper: 'n-3' },
    { role: 'vote' },
    { question: 'other' },
    { result: 'other' },
  ])('is neither accepted nor paid if its worker signs %o', async (forged) => {
    const { ask, has, node, refusals } = await market({ prices });
    const { jobs } = node('n-2').audits;
    const sign = jobs.sign.bind(jobs);
    jobs.sign = (...given) => {
      const { signature: _, ...fields } = sign(...given) as Claim;
      return signClaim({ ...fields, ...forged }, jobs.parts.key);
    };
    expect(await ask(1)).toBe('ANSWER_DOUBTED');
    expect(await has('tenant:default')).toEqual([1_000]);
    expect(refusals).toHaveLength(1);
  });

  it.each(['operator', 'device', 'network'])(
    'is rate limited by %s, across node keys',
    async (by) => {
      const kin = { operators: { 'n-3': 'n-2' }, deviceOf: () => 'one' };
      const { ask, cluster, refusals } = await market(
        { givePerMinute: { [by]: 1 }, shareDevice: true },
        kin,
      );
      expect([await ask(1), await ask(1, { place: only('n-3') })]).toEqual([
        2,
        'DELEGATION_FAILED',
      ]);
      expect(refusals).toEqual([
        `n-1 to n-3: the rate limit of 1 call per minute per ${by} is reached (the field \`${by}\` of givePerMinute in the calling node's --terms file)`,
      ]);
      await cluster.advance(60_000);
      expect(await ask(1)).toBe(2);
    },
  );

  it("does not reveal the worker's device without shareDevice", async () => {
    const { ask, refusals } = await market({ givePerMinute: { device: 9 } });
    expect(await ask(1)).toBe('DELEGATION_FAILED');
    expect(refusals.join()).toContain('the node does not report its device');
  });

  it('from a node over its rate limit is refused, while other nodes are still served', async () => {
    const { ask, refusals } = await market({ takePerMinute: { key: 2 } });
    for (let time = 0; time < 20; time++) await ask(1);
    expect(refusals).toHaveLength(18);
    expect(await ask(1, {}, 'n-3')).toBe(2);
  });
});

describe('verifiers', () => {
  const anywhere = { place: { elsewhere: true } };
  const terms = { verifiers: 'others', probationCalls: 1, knownAnswerRatio: 0 } as const;

  it('have different operators from each other and from the worker, and save the requester a re-execution', async () => {
    const operators: Record<string, string> = {
      'n-2': 'a',
      'n-3': 'a',
      'n-4': 'b',
      'n-5': 'b',
      'n-6': 'c',
    };
    const { make, has } = await market({ ...terms, prices }, { nodes: 6, operators });
    for (const name of Object.keys(operators))
      await make(1, { place: only(name), confidence: 0.5 });
    for (let time = 0; time < 20; time++) {
      const {
        thread,
        verifiedBy = [],
        isAudited,
      } = await make(1, { ...anywhere, confidence: 0.99 });
      expect([thread.slice(0, 3), ...verifiedBy].map((name) => operators[name]).sort()).toEqual([
        'a',
        'b',
        'c',
      ]);
      expect(isAudited).toBeUndefined();
    }
    expect(await has('tenant:default', 'held')).toEqual([350, 0]);
  });

  it('that are too few or unresponsive leave the check to the requester', async () => {
    const { make, node } = await market(terms);
    node('n-3').takesWork = false;
    for (const confidence of [0.9, 0.9, 0.999])
      expect(await make(1, { ...anywhere, confidence })).toMatchObject({ isAudited: true });
  });

  it('that confirm a wrong result are convicted with the worker by a known-answer check', async () => {
    const { ask, disputes, has } = await market(
      { ...terms, prices, knownAnswerRatio: 1, audit: { low: 0.9 } },
      {},
      ['n-2', 'n-3'],
    );
    for (const name of ['n-2', 'n-3']) await ask(1, { place: only(name) });
    expect(await ask(13, anywhere)).toBe('ANSWER_DOUBTED');
    expect(disputes.map(({ claim }) => claim.role)).toEqual(['work', 'vote']);
    expect(await has('tenant:default')).toEqual([980]);
  });

  it('of a replicated step have one vote per operator', () => {
    const nodes = ['a1', 'a2', 'b1', 'b2', 'c1'] as NodeId[];
    const site = {
      self: 'me' as NodeId,
      worker: 'a1' as NodeId,
      canRunHere: true,
      operatorOf: (node: string) => node[0],
    };
    const drawn = [...'abcdefgh'].map((lot) =>
      [0, 1, 2].map((replica) => nodesForReplica(nodes, { ...site, lot, replica })[0]).join(),
    );
    expect(new Set(drawn)).toEqual(new Set(['b1,c1,me', 'c1,b1,me']));
  });
});

describe('a wrong result', () => {
  it('found by another node triggers a recheck of earlier results, and is charged once', async () => {
    const terms = { prices, audit: { low: 1e-9 }, probationCalls: 1, fines: { '*': 30 } };
    const { ask, has, put, disputes, cluster, node } = await market(terms, {}, ['n-2']);
    void node('n-3').ledger.book(deposit('tenant:default', '10'));
    await put('stake:n-2', '100');
    expect([await ask(1), await ask(13), await ask(2)]).toEqual([2, 0, 3]);
    // A node that sends a warning about itself must still be reported when it is caught.
    node('n-3').audits.warned(node('n-2').name, 'n-2');
    expect(await ask(13, {}, 'n-3')).toBe('ANSWER_DOUBTED');
    await cluster.advance(5_000);
    expect(disputes).toHaveLength(2);
    node('n-1').audits.warned(node('n-3').name, 'n-2');
    await cluster.advance(5_000);
    expect(disputes.filter(({ isLate }) => isLate)).toMatchObject([{ task: 'run-1/add/0' }]);
    expect(await has('tenant:default', 'earned:n-2', 'stake:n-2', 'treasury')).toEqual([
      980, 20, 70, 30,
    ]);
  });

  it('falsely reported by another node costs the accused nothing', async () => {
    const { ask, disputes, node } = await market({ audit: { low: 1e-9 }, probationCalls: 1 });
    await ask(1).then(() => ask(2));
    node('n-1').audits.warned(node('n-3').name, 'n-2');
    expect(await ask(3)).toBe(4);
    expect(disputes).toEqual([]);
  });

  it('is detected immediately if the effect log lacks a recorded result', async () => {
    const world = await delegationHarness({ get: { body: (_, { call }) => call('kv.get', 'a') } });
    const tape = { seed: 's', startWallMs: 0, effects: [{ seq: 1, name: 'kv.get', args: ['a'] }] };
    const asked = world.call('n-1', 'get', { tape, isAudit: true });
    const made = await settled(world.cluster, asked, { withinMs: 1_000 });
    expect(made).toMatchObject({
      value: { limitTouched: false, result: { error: { code: 'TAPE_DIVERGED' } } },
    });
  });

  it('is not inferred if this node refuses the skill or the other node denied logging', async () => {
    const tape = { seed: 's', startWallMs: 0, effects: [] };
    const question = {
      package: 'p',
      input: null,
      grants: { log: true },
      resources: DEFAULT_RESOURCES,
      tape,
    };
    const refused = {
      result: failure('SKILL_REFUSED', { skill: 's', reason: 'no' }),
      limitTouched: false,
    };
    expect(await findWrongResults(question, ['a'], async () => refused)).toEqual({ wrong: [] });
    const found = await findWrongResults(question, ['false', 'lie'], async ({ grants }) => ({
      result: success(null),
      limitTouched: false,
      outputHash: `${grants.log}`,
    }));
    expect(found).toEqual({ known: 'false', wrong: ['lie'] });
  });

  it(
    'convicts exactly the dishonest workers and lazy verifiers among eight nodes',
    NIGHTLY,
    async () => {
      const terms = { audit: { low: 0.3 }, probationCalls: 2 };
      let accepted = 0;
      for (const seed of [1, 2, 3]) {
        const found = await runWithCheaters({
          seed,
          nodes: 8,
          jobs: 600,
          cheats: ['liar', 'liar', 'lazy'],
          lieRatio: 0.5,
          honestFor: 2,
          terms,
        });
        expect(found).toMatchObject({
          caught: ['n-1', 'n-2', 'n-3'],
          honestAccused: [],
          standing: 0,
          failed: 0,
          stillHeld: 0,
        });
        accepted += found.accepted;
      }
      // Some seeds catch every lie at once, and do not exercise the revocation of a used result.
      expect(accepted).toBeGreaterThan(0);
    },
  );
});
