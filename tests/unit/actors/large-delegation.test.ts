/** Delegated calls whose input, output or effect log is larger than a message between nodes. */
import { describe, expect, it } from 'vitest';
import { type Invocation, verifierActor } from '../../../actors/index.ts';
import type { SimulatedSkill } from '../../../chaos/environment/index.ts';
import { receiveText, sendText, type Transfer } from '../../../cluster/index.ts';
import type { NodeId } from '../../../contracts/index.ts';
import { DEFAULT_RESOURCES } from '../../../contracts/schemas.ts';
import { settled, testCluster } from '../../../entry/testing.ts';
import { delegationHarness, only } from '../../support/delegation-harness.ts';
import { FULL } from '../../support/tiers.ts';

type Harness = Awaited<ReturnType<typeof delegationHarness>>;

/** Characters of three bytes, so that chunks end inside one. */
const LARGE = '€'.repeat(400_000);
const manifest = { resources: { inputBytes: 4_000_000, outputBytes: 4_000_000 } };
const resources = { ...DEFAULT_RESOURCES, ...manifest.resources };
const echo: SimulatedSkill = async (input) => input;
const page: SimulatedSkill = async () => LARGE;

async function executed(harness: Harness, skill: string, more: Partial<Invocation>) {
  const asked = harness.call('n-1', skill, { resources, place: only('n-2'), ...more });
  const answer = await settled(harness.cluster, asked, { withinMs: 60_000 });
  if (answer.kind !== 'answered') throw new Error(answer.error.message);
  return answer.value;
}

const gatesOn = ({ cluster }: Harness, node: string): number =>
  [...cluster.node(node).system.cells.list()].filter(
    (cell) => cell.definition?.kind === 'transfer-gate',
  ).length;

async function untilGateOn(harness: Harness, node: string): Promise<void> {
  for (let ms = 0; ms < 5_000 && gatesOn(harness, node) === 0; ms++)
    await harness.cluster.advance(1);
  expect(gatesOn(harness, node)).toBe(1);
}

describe('a large delegated call', () => {
  it('carries eight inputs and outputs at once, and keeps none of them', FULL, async () => {
    const harness = await delegationHarness({ echo: { body: echo, manifest } });
    const inputs = Array.from({ length: 8 }, (_, at) => `${at}${LARGE}`);
    const asked = inputs.map((input, at) =>
      harness.call('n-1', 'echo', { input, resources, place: only('n-2'), task: `r/s/${at}` }),
    );
    const answers = await settled(harness.cluster, Promise.all(asked), { withinMs: 60_000 });
    const isEcho = answers.map(
      (answer, at) =>
        answer.kind === 'answered' &&
        answer.value.result.ok &&
        answer.value.result.value === inputs[at],
    );
    expect(isEcho).toEqual(inputs.map(() => true));
    await harness.cluster.advance(100);
    expect([gatesOn(harness, 'n-1'), gatesOn(harness, 'n-2')]).toEqual([0, 0]);
  });

  it('is verified on other nodes from a large effect log', async () => {
    const fill: SimulatedSkill = async (_input, { call }) => {
      for (let at = 0; at < 20; at++) await call('kv.set', 'key', 'x'.repeat(60_000));
      return 'full';
    };
    const harness = await delegationHarness({ fill: { body: fill } });
    const execution = await executed(harness, 'fill', {});
    expect(JSON.stringify(execution.tape).length).toBeGreaterThan(1_200_000);
    const { system } = harness.cluster.node('n-1');
    const verifier = system.spawn(verifierActor, { pool: harness.node('n-1').delegator });
    const invocation = harness.invocation('fill', { resources, place: { elsewhere: true } });
    const verify = { replicas: 3, quorum: 3 };
    const request = { step: 'fill', verify, invocation, execution, cpuMs: 10_000 };
    const verdict = system.ask(verifier, 'verify', request);
    expect(await settled(harness.cluster, verdict, { withinMs: 5_000 })).toMatchObject({
      value: { agreeing: 3, result: { value: 'full' } },
    });
  });

  it('stores and reads a ctx.kv value of any shape', async () => {
    const keep: SimulatedSkill = async (input, { call }) => {
      await call('kv.set', 'key', input);
      return call('kv.get', 'key');
    };
    const harness = await delegationHarness({ keep: { body: keep } });
    const keys = Array.from({ length: 2_000 }, (_, at) => [`k${at}`, at]);
    const input = { ...Object.fromEntries(keys), $actor: 'text' };
    expect((await executed(harness, 'keep', { input })).result).toEqual({ ok: true, value: input });
  });

  it('is spot-checked by a node of another operator', async () => {
    const terms = { audit: { low: 0.9 }, verifiers: 'others' as const, probationCalls: 0 };
    const harness = await delegationHarness(
      { echo: { body: echo, manifest } },
      { terms, operators: {} },
    );
    const {
      result,
      thread,
      verifiedBy = [],
    } = await executed(harness, 'echo', { input: LARGE, place: { elsewhere: true } });
    expect(result.ok && result.value === LARGE).toBe(true);
    expect([thread.slice(0, 3), ...verifiedBy].sort()).toEqual(['n-2', 'n-3']);
  });

  it('keeps its node active until the result is read, and has an unknown outcome if that node dies', async () => {
    const harness = await delegationHarness({
      page: { body: page, manifest: { ...manifest, effects: 'once' } },
    });
    const asked = harness.call('n-1', 'page', { resources, place: only('n-2') });
    await untilGateOn(harness, 'n-2');
    const { system } = harness.cluster.node('n-2');
    const counts = system.ask(harness.node('n-2').delegate, 'counts', undefined);
    expect(await settled(harness.cluster, counts, { withinMs: 1 })).toMatchObject({
      value: { active: 1 },
    });
    harness.cluster.crash('n-2');
    expect(await settled(harness.cluster, asked, { withinMs: 60_000 })).toMatchObject({
      value: { result: { error: { code: 'DELEGATION_UNKNOWN' } } },
    });
  });

  it('is discarded by its node if the caller dies', async () => {
    const harness = await delegationHarness({ page: { body: page, manifest } });
    void harness.call('n-1', 'page', { resources, place: only('n-2') });
    await untilGateOn(harness, 'n-2');
    harness.cluster.crash('n-1');
    await harness.cluster.advance(61_000);
    expect(gatesOn(harness, 'n-2')).toBe(0);
  });
});

describe('a transfer', () => {
  it.each([
    ['by a third node', 'n-3', {}],
    ['with another size', 'n-2', { bytes: 2_000_000 }],
    ['with another hash', 'n-2', { hash: '0'.repeat(64) }],
  ])('cannot be read %s', async (_how, reader, change) => {
    const cluster = testCluster({ nodes: 3 });
    const sent = sendText(cluster.node('n-1').system, 'n-2' as NodeId, LARGE).carried as Transfer;
    const reading = receiveText(cluster.node(reader).system, { ...sent, ...change });
    expect(await settled(cluster, reading, { withinMs: 5_000 })).toMatchObject({
      error: { code: 'FRAME_INVALID' },
    });
  });
});
