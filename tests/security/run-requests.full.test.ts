/** A member sends malformed requests to another node's `runs` actor. They fail no actor and start no run. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { runIdInPartition } from '../../cluster/index.ts';
import { type Json, type RunId, type SkeinError, valueIn } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { REQUESTS } from '../../runs/cluster/peer-schemas.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import { loadBuiltIns } from '../../skills/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import { NatsNodes, ownedBy, startSuspended } from '../support/nats-nodes.ts';
import { withNats } from '../support/with-nats.ts';

withNats.describe('a request of another member', () => {
  let cluster: NatsNodes;
  let owner: SkeinNode;
  let member: SkeinNode;
  /** A suspended and a failed run of the owner, and an unused ID in one of its partitions. */
  let suspended: RunId;
  let failed: RunId;
  let unused: RunId;
  let helloPackage: unknown;
  let before: unknown;

  const correlationId = 'a'.repeat(32);
  const JUNK: readonly Json[] = [
    true,
    -1,
    [null],
    [{ run: 7 }],
    { run: {}, kind: 'x' },
    'x'.repeat(2_000),
  ];
  const newId = (): RunId => runIdInPartition(realPorts.random, ownedBy(owner)[0] as number, 64);
  const state = async () => ({
    runs: valueIn(await owner.query({ kind: 'runs', limit: 100 })),
    restarts: treeOf(owner.system)
      .report()
      .branches.flatMap(({ actors }) => actors)
      .filter(({ restarts }) => restarts > 0),
  });

  async function send(type: string, payload: unknown): Promise<unknown> {
    const ref = valueIn(member.system.refAt(`skein://${owner.id}/main/root/runs`));
    const answer = await member.system.ask(ref, type, payload, { timeoutMs: 60_000 });
    if (answer.kind !== 'answered') throw new Error(answer.error.message);
    return answer.value;
  }

  /** Returns the error of a call, if it has one. A subscription is polled until it ends. */
  async function errorOf(method: unknown, request: unknown): Promise<SkeinError | undefined> {
    const reply = JSON.parse(String(await send('call', { method, body: JSON.stringify(request) })));
    const { subscription, end } = Object(reply.value);
    if (subscription && !end) return errorOf('poll', subscription);
    return (end ?? reply).error;
  }
  const codeOf = async (method: unknown, request: unknown) =>
    (await errorOf(method, request))?.code ?? 'OK';

  const start = (definition: object = {}, step: object = {}, skills?: object) => ({
    isRepeat: false,
    run: {
      hasChosenId: true,
      skills: skills ?? { hello: { value: helloPackage } },
      definition: {
        runId: unused,
        correlationId,
        tenant: 'default',
        plan: { plan: 'p', steps: [{ id: 'a', skill: 'hello', input: { name: 'Eve' }, ...step }] },
        input: {},
        terms: { grants: {}, ceilings: [] },
        folder: '/',
        ...definition,
      },
    },
  });
  const started = (body: object = {}) => ({
    type: 'run.started',
    body: {
      runId: unused,
      correlationId,
      tenant: 'default',
      node: member.id,
      plan: 'p',
      skills: [],
      ...body,
    },
  });
  const copy = (...events: readonly object[]) => ({ run: unused, events, values: {}, spans: [] });

  /** For each method, requests that are almost valid. */
  const MALFORMED: Record<keyof typeof REQUESTS, () => readonly unknown[]> = {
    start: () => [
      start({ runId: 'run-../x' }),
      start({ tenant: '../x' }),
      start({ terms: { grants: {}, ceilings: [null] } }),
      start({ plan: { plan: 'p', steps: [] } }),
      start({}, { needs: 7 }),
      start({}, { tools: [null] }),
      start({}, { forEach: 'all' }),
      start({}, { undo: { skill: 'absent' } }),
      start({}, {}, {}),
      start({}, {}, { hello: { value: null } }),
      start({}, {}, { hello: { hash: '../x', bytes: 1 } }),
    ],
    code: () => [
      { plan: { plan: 'p', steps: [] }, folder: '', names: {} },
      { plan: { plan: 'p', steps: [{ id: 'a', skill: './a' }] }, folder: 7, names: {} },
      { plan: { plan: 'p', steps: [{ id: 'a', skill: './a' }] }, folder: '', names: { './a': 7 } },
    ],
    follow: () => [
      { run: suspended, delivered: -1 },
      { run: 'x', delivered: 0 },
    ],
    poll: () => [{}],
    detach: () => [{}],
    steer: () =>
      [
        ['constructor', suspended],
        ['revoke', suspended, { by: 'eve' }],
        ['cancel', suspended],
        ['pause', suspended, { by: 'eve' }],
        ['signal', suspended, 'go'],
        ['signal', suspended, { by: 'eve' }, { by: 'eve' }],
        ['retry', failed, 'eve'],
        ['retry', failed, { by: 'eve', budget: 'all' }],
        ['fork', failed, { by: 'eve', from: 7 }],
      ].map(([operation, run, ...args]) => ({ operation, run, args })),
    steerOnce: () => [
      ...MALFORMED.steer(),
      { operation: 'retry', run: failed, args: [{ by: 'eve', idempotencyKey: 7 }] },
    ],
    deliver: () =>
      [
        { action: 'erase' },
        { action: 'signal' },
        { action: 'start', start: {} },
        { action: 'cancel', tenant: '../tenant' },
      ].map((wrong) => ({
        tenant: 'default',
        run: suspended,
        by: 'eve',
        idempotencyKey: 'k',
        ...wrong,
      })),
    rules: () => [{}, '', '../tenant'],
    revoke: () => [
      { run: suspended, answer: { id: 'd', task: `${suspended}/call/0`, claim: null } },
    ],
    query: () => [
      { run: suspended, query: { kind: 'audit' } },
      { run: suspended, query: { kind: 'run' } },
    ],
    queryAll: () => [
      { kind: 'runs', limit: 'all' },
      { kind: 'runs', of: 7 },
    ],
    locate: () => [{}],
    logs: () => [{ kind: 'logs' }],
    approvals: () => [{}],
    vote: () => [{ vote: { approval: 'a', by: 'eve', signature: '', verdict: 'maybe' } }],
    stream: () => [
      { run: 'not-a-run', waitMs: 0 },
      { run: suspended, waitMs: 1e9 },
    ],
    packages: () => [{}, 'not-a-run'],
    erase: () => [
      { step: 'delete', run: suspended },
      { step: 'constructor', run: { runId: suspended, correlationId: 'a' } },
    ],
    purge: () => [{}, 'not-a-run'],
    leadJobs: () => [{}, 'not-a-run'],
    storedBytes: () => [{ key: suspended, tenant: {} }],
    replicas: () => [[{ id: 'a', connection: 1, state: 'ready', load: 0, offer: { tools: null } }]],
    toolCall: () => [
      { replica: 'a', id: 'b', timeoutMs: -1, isCancelled: false, withdraws: false },
    ],
    toolAcks: () => [{ replica: 'a', ids: 'all' }],
    dependencies: () => [{ owner: 7 }, { owner: 'a'.repeat(401) }],
    lacking: () => [[{ run: suspended, length: -1 }]],
    restore: () => [
      copy(),
      copy({ type: 'run.parked', body: { wakeAtMs: null } }),
      copy({ type: 'run.started', body: null }),
      copy(started({ runId: suspended })),
      copy(started({ tenant: null })),
      copy(started({ skills: 7 })),
      copy(started({ atMs: 'now' })),
      copy(started(), started()),
      copy(started(), { type: 'run.parked', body: { wakeAtMs: 'soon' } }),
      copy(started(), { type: 'run.completed', body: {} }),
      copy(started(), { type: 'step.started', body: { type: 'run.completed' } }),
    ],
  };

  beforeAll(async () => {
    cluster = await NatsNodes.open();
    owner = await cluster.start('owner');
    member = await cluster.start('member');
    const waiting = { target: { kind: 'skill', skill: 'signal' }, input: { name: 'go' } } as const;
    [suspended, failed] = [
      await startSuspended(owner, waiting),
      await startSuspended(owner, waiting),
    ];
    valueIn(await owner.runs.cancel(failed, 'ada'));
    valueIn(await owner.runs.follow(failed));
    helloPackage = (await loadBuiltIns())
      .map(valueIn)
      .find(({ manifest }) => manifest.name === 'hello');
    // The request from which the malformed ones are derived is valid.
    expect(await codeOf('start', start({ runId: newId() }))).toBe('OK');
    // So is every control operation as a node sends it.
    const steered = await startSuspended(owner, waiting);
    const { runs } = member;
    valueIn(await runs.pause(steered, 'ada'));
    valueIn(await runs.resume(steered));
    valueIn(await runs.cancel(steered, 'ada'));
    valueIn(await runs.follow(steered));
    valueIn(await runs.retry(steered, { by: 'ada', budget: { wallMs: 60_000 } }));
    const { runId: forked } = valueIn(
      await runs.fork(failed, { by: 'ada', from: 'call', mayRepeat: true }),
    );
    for (const run of [steered, forked]) {
      valueIn(await runs.signal(run, 'go', { by: 'ada', value: [1] }));
      expect(valueIn(await runs.follow(run))).toMatchObject({ value: [1] });
    }
    expect(valueIn(await runs.durability(steered))).toBe('replicated');
    unused = newId();
    before = await state();
  });
  afterEach(async () => expect(await state()).toEqual(before));
  afterAll(() => cluster[Symbol.asyncDispose]());

  it.each(Object.keys(REQUESTS) as (keyof typeof REQUESTS)[])(
    'is refused if it is a malformed %s',
    async (method) => {
      for (const request of [...JUNK, ...MALFORMED[method]()])
        expect(await codeOf(method, request), JSON.stringify(request).slice(-400)).toBe(
          'ARGUMENT_INVALID',
        );
    },
  );

  it('is refused if its method is unknown', async () => {
    for (const method of ['absent', 'constructor', '__proto__', 7, null])
      expect(await codeOf(method, null)).toBe('ARGUMENT_INVALID');
  });

  it('is refused if its body is not JSON, or refers to parts that its sender does not hold', async () => {
    const bodies = ['{', null, 7, { held: 1, parts: 1 }, { held: {}, parts: 1e9 }, { parts: -1 }];
    for (const payload of [
      undefined,
      ...JUNK,
      ...bodies.map((body) => ({ method: 'approvals', body })),
    ])
      expect(JSON.parse(String(await send('call', payload)))).toMatchObject({
        error: { code: 'ARGUMENT_INVALID' },
      });
  });

  it('gets nothing for a part that is not held', async () => {
    for (const payload of [undefined, null, ...JUNK, { held: 1, at: 0 }, { held: 1, at: 'length' }])
      expect(await send('part', payload)).toBeNull();
  });

  it("cannot make another operator's node read its files", async () => {
    const file = join(cluster.dataDir('owner'), 'private.txt');
    writeFileSync(file, 'private');
    const step = {
      id: 'a',
      skill: 'hello',
      forEach: { items: [file], chunkBytes: 4_096 },
      input: { name: '${item.text}' },
    };
    expect(await errorOf('start', start({}, step))).toMatchObject({
      code: 'ARGUMENT_INVALID',
      message: expect.stringContaining('another group'),
    });
  });
});
