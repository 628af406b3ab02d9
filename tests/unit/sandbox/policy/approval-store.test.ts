/** An approval covers one exact action, needs enough approvers, expires, and is consumed once. */
import * as fc from 'fast-check';
import { beforeEach, describe, expect, it } from 'vitest';
import {
  type CorrelationId,
  failure,
  type Journal,
  type Json,
  type Replication,
  type Result,
  success,
} from '../../../../contracts/index.ts';
import {
  type ActionFacts,
  type ApprovalEvent,
  type ApprovalTerms,
  actionHash,
  type Vote,
  voteBytes,
} from '../../../../sandbox/index.ts';
import { ApprovalStore, type ApprovalView } from '../../../../sandbox/policy/approval-store.ts';
import { memoryJournal } from '../../../../store/index.ts';
import { keyText, nodeKeyOf } from '../../../../transport/index.ts';

const keyOf = (byte: number) => nodeKeyOf(new Uint8Array(32).fill(byte));
const KEYS = { ada: keyOf(1), bob: keyOf(2), eve: keyOf(3), ada2: keyOf(4) } as const;
type Key = keyof typeof KEYS;
const approver = (name: string, key: Key) => {
  const { publicKey } = KEYS[key];
  return { name, publicKey, keyText: keyText(publicKey) };
};
const TERMS: ApprovalTerms = {
  approvers: [approver('ada', 'ada'), approver('ada', 'ada2'), approver('bob', 'bob')],
  allowsHigh: true,
  expiresAfterMs: 1_000,
};
const principal = { name: 's', version: '1.0.0', contentHash: '0'.repeat(64), tenant: 't' };

function action(args: readonly Json[], risk: 'medium' | 'high' = 'medium'): ActionFacts {
  const call = 'kv.set';
  const resource = { type: 'Key', id: String(args[0]) };
  return {
    call,
    args,
    hash: actionHash({ name: call, args }, principal),
    request: { principal, action: call, resource, attributes: { op: 'set' } },
    decision: {
      id: 'd',
      allowed: true,
      risk,
      determining: ['p'],
      reasons: [],
      policyHash: 'h',
      cached: false,
    },
    correlationId: 'c'.repeat(32) as CorrelationId,
  };
}

class Harness {
  nowMs = 0;
  terms: Result<ApprovalTerms> = success(TERMS);
  readonly events: ApprovalEvent[] = [];
  readonly journal: Journal;
  store: ApprovalStore;

  constructor(eventsMax = 1_000) {
    this.journal = memoryJournal({
      clock: { wallMs: () => this.nowMs, monotonicMs: () => this.nowMs },
      eventsMax,
    });
    this.store = this.open();
  }

  open(node = 'n-1', replication?: Replication): ApprovalStore {
    return new ApprovalStore({
      node,
      journal: this.journal,
      replication,
      terms: async () => this.terms,
      nowMs: () => this.nowMs,
      onEvent: (event) => void this.events.push(event),
    });
  }

  /** Requests an approval and returns its ID. */
  async ask(facts: ActionFacts): Promise<string> {
    const claimed = await this.store.claim(facts);
    if (claimed.ok || claimed.error.code !== 'APPROVAL_REQUIRED')
      throw new Error(JSON.stringify(claimed));
    return (claimed.error.details as { approval: string }).approval;
  }

  async vote(
    approval: string,
    by: string,
    key: Key = by as Key,
    more: Partial<Vote> & { readonly signed?: Partial<ApprovalView> } = {},
  ): Promise<Result<ApprovalView>> {
    const shown = await this.store.show(approval);
    if (!shown.ok) return shown;
    const { signed, ...changed } = more;
    const statement = { by, verdict: 'approve' as const, ...changed };
    const bytes = voteBytes({ ...shown.value, ...signed }, statement);
    const signature = Buffer.from(KEYS[key].sign(bytes)).toString('base64');
    return this.store.vote({ approval, signature, ...statement });
  }
}

let world: Harness;
beforeEach(() => {
  world = new Harness();
});
const refused = (reason: RegExp) => ({
  ok: false,
  error: { code: 'APPROVAL_REFUSED', message: expect.stringMatching(reason) },
});

it('an approval covers a retry with the same idempotency key, even on another node', async () => {
  const world = new Harness();
  const paid = { ...action(['k', 1]), idempotencyKey: 'run/pay/0/1' };
  await world.vote(await world.ask(paid), 'ada');
  const claimed = await world.store.claim(paid);
  expect(claimed).toMatchObject({ ok: true });
  expect(await world.store.claim(paid)).toEqual(claimed);
  const other = new Harness();
  await other.store.take(world.events);
  expect(await other.store.claim(paid)).toEqual(claimed);
  expect(await other.store.claim({ ...paid, idempotencyKey: 'run/pay/1/1' })).toMatchObject({
    error: { code: 'APPROVAL_REQUIRED' },
  });
});

describe('an approval', () => {
  it('for one run does not cover the same action in another run', async () => {
    const call = (run: string) => ({
      ...action(['k', 1]),
      idempotencyKey: `run-${run.repeat(16)}/pay/0/1`,
    });
    const [first, second] = [await world.ask(call('a')), await world.ask(call('b'))];
    expect(first).not.toBe(second);
    await world.vote(second, 'ada');
    expect(await world.ask(call('a'))).toBe(first);
    expect(await world.store.claim(call('b'))).toEqual(success(second));
    expect(await world.ask(call('c'))).not.toBe(first);
  });

  it('is not spent again by a later run with the same ID', async () => {
    const first = { ...action(['k', 1]), idempotencyKey: `run-${'a'.repeat(16)}/pay/0/1` };
    const approval = await world.ask(first);
    await world.vote(approval, 'ada');
    expect(await world.store.claim(first)).toEqual(success(approval));
    expect(await world.ask({ ...first, correlationId: 'd'.repeat(32) })).not.toBe(approval);
  });

  it('on one node is not valid on another that requested the same action at the same time', async () => {
    const other = new Harness();
    other.store = other.open('n-2');
    const [here, there] = [await world.ask(action(['k', 1])), await other.ask(action(['k', 1]))];
    expect(here).not.toBe(there);
    expect(await world.vote(here, 'ada')).toMatchObject({ value: { state: 'approved' } });
    const [vote] = world.events.flatMap((event) =>
      event.type === 'approval.approved' ? [event.body] : [],
    );
    if (!vote) throw new Error('no vote was recorded');
    for (const approval of [here, there]) {
      const { by, verdict, signature } = vote;
      const replayed = await other.store.vote({ by, verdict, signature, approval });
      expect(replayed.ok).toBe(false);
    }
    expect(await other.store.show(there)).toMatchObject({ value: { state: 'waiting' } });
  });

  it('is requested once however often the action is tried, and consumed once', async () => {
    const id = await world.ask(action(['k', 1]));
    expect(await world.ask(action(['k', 1]))).toBe(id);
    expect(await world.vote(id, 'ada')).toMatchObject({ value: { state: 'approved' } });
    const claims = await Promise.all([1, 2, 3].map(() => world.store.claim(action(['k', 1]))));
    expect(claims[0]).toEqual(success(id));
    expect(claims.filter(({ ok }) => ok)).toHaveLength(1);
    expect(claims[1]).toMatchObject({ error: { code: 'APPROVAL_REQUIRED' } });
    expect(await world.vote(id, 'ada')).toMatchObject(refused(/already been used/));
  });

  it.each<[string, ActionFacts]>([
    ['another argument', action(['k', 2])],
    ['an extra argument', action(['k', 1, null])],
    ['another risk tier', action(['k', 1], 'high')],
  ])('does not cover %s', async (_what, other) => {
    const id = await world.ask(action(['k', 1]));
    await world.vote(id, 'ada');
    expect(await world.ask(other)).not.toBe(id);
  });

  it('does not cover different skill content or another tenant', () => {
    const call = { name: 'kv.set', args: ['k', 1] };
    const hashes = [
      principal,
      { ...principal, contentHash: '1'.repeat(64) },
      { ...principal, tenant: 'u' },
    ].map((each) => actionHash(call, each));
    expect(new Set(hashes).size).toBe(3);
  });

  it('survives a restart, both when approved and when used', async () => {
    const id = await world.ask(action(['k', 1]));
    await world.vote(id, 'ada');
    world.store = world.open();
    expect(await world.store.claim(action(['k', 1]))).toEqual(success(id));
    world.store = world.open();
    expect(await world.store.claim(action(['k', 1]))).toMatchObject({ ok: false });
  });

  it('moves with its run to another node and can no longer be decided here', async () => {
    const id = await world.ask(action(['k', 1]));
    await world.vote(id, 'ada');
    await world.store.moved({ correlationId: 'c'.repeat(32), runId: 'run-1' });
    expect(await world.store.show(id)).toMatchObject({ error: { code: 'APPROVAL_NOT_FOUND' } });
    expect(await world.store.claim(action(['k', 1]))).toMatchObject({ ok: false });
    world.store = world.open();
    expect(await world.store.show(id)).toMatchObject({ error: { code: 'APPROVAL_NOT_FOUND' } });
  });

  it('expires whether or not it was approved', async () => {
    const late = await world.ask(action(['k', 1]));
    const given = await world.ask(action(['k', 2]));
    await world.vote(given, 'ada');
    world.nowMs = 1_000;
    expect(await world.vote(late, 'ada')).toMatchObject({ error: { code: 'APPROVAL_EXPIRED' } });
    expect(await world.ask(action(['k', 2]))).not.toBe(given);
  });

  it('that was denied stays denied until it expires, and names the approver', async () => {
    const id = await world.ask(action(['k', 1]));
    await world.vote(id, 'bob', 'bob', { verdict: 'deny', reason: 'not today' });
    expect(await world.store.claim(action(['k', 1]))).toMatchObject({
      error: { code: 'APPROVAL_DENIED', details: { by: 'bob', reason: 'not today' } },
    });
    expect(await world.vote(id, 'ada')).toMatchObject({ error: { code: 'APPROVAL_DENIED' } });
    world.nowMs = 1_000;
    expect(await world.ask(action(['k', 1]))).not.toBe(id);
  });

  it('rejects a vote from a non-approver, with the wrong key, or over different content', async () => {
    const id = await world.ask(action(['k', 1]));
    const other = await world.ask(action(['k', 2]));
    expect(await world.vote(id, 'eve')).toMatchObject(refused(/eve is not an approver/));
    expect(await world.vote(id, 'ada', 'eve')).toMatchObject(
      refused(/not a valid signature by ada/),
    );
    for (const signed of [
      { actionHash: '0'.repeat(64) },
      { approval: other },
      { expiresAtMs: 9_000 },
    ])
      expect(await world.vote(id, 'ada', 'ada', { signed })).toMatchObject(
        refused(/not a valid signature by ada/),
      );
    const shown = await world.store.show(id);
    if (!shown.ok) throw new Error('the approval is missing');
    const denial = { by: 'ada', verdict: 'deny' as const };
    const signature = Buffer.from(KEYS.ada.sign(voteBytes(shown.value, denial))).toString('base64');
    const turned = { approval: id, ...denial, verdict: 'approve' as const, signature };
    expect(await world.store.vote(turned)).toMatchObject(refused(/not a valid signature by ada/));
    expect(await world.store.vote({ ...turned, signature: '' })).toMatchObject({ ok: false });
    expect(await world.store.vote({ ...turned, approval: 'a-none' })).toMatchObject({
      error: { code: 'APPROVAL_NOT_FOUND' },
    });
  });

  it('of high risk needs two approvers with different names and keys', async () => {
    const id = await world.ask(action(['k', 1], 'high'));
    expect(await world.vote(id, 'ada')).toMatchObject({ value: { state: 'waiting' } });
    expect(await world.vote(id, 'ada')).toMatchObject(refused(/two different approvers/));
    expect(await world.vote(id, 'ada', 'ada2')).toMatchObject(refused(/two different approvers/));
    expect(await world.store.claim(action(['k', 1], 'high'))).toMatchObject({
      error: { code: 'APPROVAL_REQUIRED', details: { approvers: 2 } },
    });
    expect(await world.vote(id, 'bob')).toMatchObject({ value: { state: 'approved' } });
    expect(await world.store.claim(action(['k', 1], 'high'))).toEqual(success(id));
  });

  it('of high risk is refused while high-risk actions are disabled, even if approved', async () => {
    const id = await world.ask(action(['k', 1], 'high'));
    await world.vote(id, 'ada');
    await world.vote(id, 'bob');
    world.terms = success({ ...TERMS, allowsHigh: false });
    expect(await world.store.claim(action(['k', 1], 'high'))).toMatchObject(
      refused(/high-risk actions are disabled/),
    );
    expect(await world.store.claim(action(['k', 2], 'high'))).toMatchObject(
      refused(/high-risk actions are disabled/),
    );
  });

  it('stops counting when its approver changes keys', async () => {
    const id = await world.ask(action(['k', 1]));
    await world.vote(id, 'ada');
    world.terms = success({ ...TERMS, approvers: [approver('ada', 'ada2')] });
    expect(await world.store.claim(action(['k', 1]))).toMatchObject({ ok: false });
    expect(await world.vote(id, 'ada', 'ada2')).toMatchObject({ value: { state: 'approved' } });
  });

  it('cannot be consumed if its use cannot be written to the journal', async () => {
    world = new Harness(2);
    const id = await world.ask(action(['k', 1]));
    expect(await world.vote(id, 'ada')).toMatchObject({ value: { state: 'approved' } });
    expect(await world.store.claim(action(['k', 1]))).toMatchObject({
      error: { code: 'JOURNAL_UNAVAILABLE' },
    });
  });

  it('stops counting when its approver is removed or the file is unreadable', async () => {
    const id = await world.ask(action(['k', 1]));
    await world.vote(id, 'ada');
    world.terms = success({ ...TERMS, approvers: [approver('bob', 'bob')] });
    expect(await world.store.claim(action(['k', 1]))).toMatchObject({ ok: false });
    world.terms = failure('FILE_UNREADABLE', { file: 'approvers.yaml', reason: 'gone' });
    expect(await world.store.claim(action(['k', 1]))).toMatchObject({ ok: false });
    world.terms = success({ ...TERMS, approvers: [] });
    expect(await world.store.claim(action(['k', 9]))).toMatchObject(refused(/no approvers/));
  });

  it('is limited to 20 pending per skill, with arguments small enough to review', async () => {
    for (let at = 0; at < 20; at++) await world.ask(action([at]));
    expect(await world.store.claim(action([20]))).toMatchObject(
      refused(/20 actions of s are already waiting/),
    );
    world.nowMs = 1_000;
    await world.ask(action([20]));
    const long = action(['k', 'x'.repeat(70_000)]);
    expect(await world.store.claim(long)).toMatchObject(refused(/too large for an approver/));
  });

  it('limits the pending actions of each run and tenant, and lists all of them', async () => {
    const world = new Harness(2_000);
    const inRun = (run: number, call: number, tenant = 't') => {
      const base = action([run, call]);
      const request = { ...base.request, principal: { ...principal, tenant } };
      const idempotencyKey = `run-${String(run).padStart(16, '0')}/pay-${call}/0/1`;
      return { ...base, request, idempotencyKey };
    };
    for (let at = 0; at < 100; at++) await world.ask(inRun(0, at));
    expect(await world.store.claim(inRun(0, 100))).toMatchObject(
      refused(/100 actions of this run/),
    );
    for (let run = 1; run <= 900; run++) await world.ask(inRun(run, 0));
    expect(await world.store.claim(inRun(901, 0))).toMatchObject(
      refused(/1000 actions of tenant t/),
    );
    await world.ask(inRun(901, 0, 'other'));
    expect((await world.store.list()).value).toHaveLength(1_001);
    expect((await world.store.list(5)).value).toHaveLength(5);
    world.nowMs = 1_000;
    expect((await world.store.list()).value).toHaveLength(100);
  });
});

type Step =
  | { readonly kind: 'claim'; readonly arg: number; readonly risk: 'medium' | 'high' }
  | {
      readonly kind: 'vote';
      readonly at: number;
      readonly by: string;
      readonly key: Key;
      readonly deny: boolean;
    }
  | { readonly kind: 'wait'; readonly ms: number }
  | { readonly kind: 'restart' }
  | { readonly kind: 'release'; readonly high: boolean };

const steps = fc.array(
  fc.oneof(
    {
      weight: 4,
      arbitrary: fc.record({
        kind: fc.constant('claim' as const),
        arg: fc.nat(1),
        risk: fc.constantFrom('medium' as const, 'high' as const),
      }),
    },
    {
      weight: 6,
      arbitrary: fc.record({
        kind: fc.constant('vote' as const),
        at: fc.nat(5),
        by: fc.constantFrom('ada', 'bob', 'eve'),
        key: fc.constantFrom<Key>('ada', 'ada2', 'bob', 'eve'),
        deny: fc.constantFrom(false, false, false, true),
      }),
    },
    fc.record({ kind: fc.constant('wait' as const), ms: fc.integer({ min: 100, max: 700 }) }),
    fc.record({ kind: fc.constant('restart' as const) }),
    fc.record({ kind: fc.constant('release' as const), high: fc.boolean() }),
  ),
  { maxLength: 25 },
) as fc.Arbitrary<Step[]>;

describe('for any sequence of operations', () => {
  it('an action passes once per approval, with enough approvers, before expiry and never after a denial', async () => {
    let passed = 0;
    await fc.assert(
      fc.property(steps, async (list) => {
        const own = new Harness();
        const known: string[] = [];
        const asked = new Map<string, { arg: number; risk: string; untilMs: number }>();
        const yes = new Map<string, Set<string>>();
        const over = new Set<string>();
        let released = true;
        for (const step of list) {
          if (step.kind === 'wait') own.nowMs += step.ms;
          if (step.kind === 'restart') own.store = own.open();
          if (step.kind === 'release') {
            released = step.high;
            own.terms = success({ ...TERMS, allowsHigh: released });
          }
          if (step.kind === 'vote') {
            const id = known[step.at % Math.max(1, known.length)];
            if (id === undefined) continue;
            const verdict = step.deny ? ('deny' as const) : ('approve' as const);
            const cast = await own.vote(id, step.by, step.key, { verdict });
            const isOwn = step.key.startsWith(step.by) && step.by !== 'eve';
            if (cast.ok) expect(isOwn && !over.has(id)).toBe(true);
            if (cast.ok && step.deny) over.add(id);
            else if (cast.ok) yes.set(id, (yes.get(id) ?? new Set()).add(step.by));
          }
          if (step.kind === 'claim') {
            const claimed = await own.store.claim(action([step.arg], step.risk));
            if (claimed.ok) {
              passed++;
              const id = claimed.value;
              const facts = asked.get(id);
              expect(facts).toMatchObject({ arg: step.arg, risk: step.risk });
              expect(own.nowMs).toBeLessThan(facts?.untilMs ?? 0);
              expect(yes.get(id)?.size ?? 0).toBeGreaterThanOrEqual(step.risk === 'high' ? 2 : 1);
              expect(over.has(id)).toBe(false);
              if (step.risk === 'high') expect(released).toBe(true);
              over.add(id);
            } else if (claimed.error.code === 'APPROVAL_REQUIRED') {
              const { approval, expiresAtMs } = claimed.error.details as {
                readonly approval: string;
                readonly expiresAtMs: number;
              };
              if (!asked.has(approval)) known.push(approval);
              asked.set(approval, { arg: step.arg, risk: step.risk, untilMs: expiresAtMs });
            }
          }
        }
        const before = await own.store.list();
        expect(await own.open().list()).toEqual(before);
      }),
      { numRuns: 150 },
    );
    expect(passed).toBeGreaterThan(0);
  });
});

describe('an approval imported from another node', () => {
  it('counts only validly signed votes and is consumed once', async () => {
    const approval = await world.ask(action(['k', 1], 'high'));
    await world.vote(approval, 'ada');
    await world.vote(approval, 'bob');
    const [asked, ada, bob] = world.events as [ApprovalEvent, ApprovalEvent, ApprovalEvent];
    const forged = { ...bob, body: { ...bob.body, signature: 'A'.repeat(88) } } as ApprovalEvent;
    const other = new Harness();
    expect(await other.store.take([asked, ada, forged])).toMatchObject({ ok: true });
    const approvedBy = ['ada'];
    expect(await other.store.show(approval)).toMatchObject({
      value: { state: 'waiting', approvedBy },
    });
    expect(await other.store.take([asked, ada, bob])).toMatchObject({ ok: true });
    expect(await other.store.show(approval)).toMatchObject({ value: { state: 'approved' } });
    expect(await other.store.claim(action(['k', 1], 'high'))).toMatchObject({ ok: true });
    expect(await other.store.take([asked, ada, bob])).toMatchObject({ ok: true });
    expect(await other.store.show(approval)).toMatchObject({ value: { state: 'used' } });
  });
});

it('a vote is acknowledged only when it is replicated, and a restored journal is read again', async () => {
  const away = failure('CLUSTER_UNAVAILABLE', { reason: 'away' });
  const replication = { confirm: async () => away, restores: 0 };
  const store = world.open('n-1', replication);
  expect(await store.list()).toEqual(success([]));
  const approval = await world.ask(action(['k', 1]));
  replication.restores++;
  world.store = store;
  expect(await world.vote(approval, 'ada')).toEqual(away);
  expect(await store.show(approval)).toMatchObject({ value: { approvedBy: ['ada'] } });
});
