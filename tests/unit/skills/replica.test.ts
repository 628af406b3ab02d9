import { beforeEach, describe, expect, it } from 'vitest';
import { type SimulatedTime, simulatedTime } from '../../../chaos/environment/index.ts';
import { failure, type Json, type SharedState } from '../../../contracts/index.ts';
import {
  encodePackage,
  fileHashOf,
  memoryPackageStore,
  RegistryReplica,
  type SignedPackage,
  SkillRegistry,
} from '../../../skills/index.ts';
import { memoryObjects, memoryState, type Objects } from '../../../store/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { signersNamed, type TestTrust } from '../../conformance/published-suite.ts';
import { signedPackage, signerKey, signerLine } from '../../support/packages.ts';
import { recordingLog } from '../../support/systems.ts';

const [ann, eve] = [signerKey(1), signerKey(3)];
const trustingAnn = (): TestTrust => ({ signers: signersNamed(signerLine('ann', ann)), wallMs: 0 });

let time: SimulatedTime;
let state: SharedState;
let objects: Objects;
beforeEach(() => {
  time = simulatedTime();
  state = memoryState();
  objects = memoryObjects();
});

async function startNode(trust = trustingAnn()) {
  const store = memoryPackageStore();
  const registry = valueIn(
    await SkillRegistry.open(store, { signers: () => trust.signers, wallMs: () => trust.wallMs }),
  );
  const { log, lines } = recordingLog();
  const parts = { state, objects, registry, timers: time.timers, log };
  const replica = valueIn(RegistryReplica.start(parts));
  const settle = async () => {
    await time.settle();
    await replica.settled();
    await time.settle();
  };
  const held = () => registry.list().map(({ manifest: m }) => `${m.name}@${m.version}`);
  return { registry, replica, settle, held, store, lines };
}

/** Writes a package directly, as someone with access to NATS but no trusted key could. */
async function smuggle(signed: SignedPackage, bytes = encodePackage(signed)): Promise<string> {
  const { manifest, contentHash } = signed.skill;
  const file = fileHashOf(encodePackage(signed));
  valueIn(await objects.put(file, bytes));
  const entry = { versions: { [manifest.version]: { contentHash, file } } };
  valueIn(await state.put(`skill.${manifest.name}`, entry as unknown as Json));
  return file;
}

describe('registry replicas', () => {
  it('receive every publish and yank, including replicas that start later', async () => {
    const [one, two] = [await startNode(), await startNode()];
    valueIn(await one.replica.publish(signedPackage(ann, 'a', '1.0.0')));
    valueIn(await two.replica.publish(signedPackage(ann, 'b', '1.0.0')));
    valueIn(await one.replica.publish(signedPackage(ann, 'b', '1.1.0')));
    valueIn(await two.replica.yank('b', '1.1.0', 'broken'));
    const three = await startNode();
    for (const { settle, registry } of [one, two, three]) {
      await settle();
      expect(registry.entries().map((each) => [each.name, each.version, each.yanked])).toEqual([
        ['a', '1.0.0', null],
        ['b', '1.0.0', null],
        ['b', '1.1.0', 'broken'],
      ]);
      expect(registry.digest()).toBe(one.registry.digest());
    }
    expect(three.replica.isCaughtUp).toBe(true);
  });

  it('agree on one content for a concurrently published version, and keep all distinct versions', async () => {
    const nodes = await Promise.all([startNode(), startNode(), startNode()]);
    const same = await Promise.all(
      nodes.map(({ replica }, at) =>
        replica.publish(signedPackage(ann, 'a', '1.0.0', `export default ${at};`)),
      ),
    );
    expect(same.map((each) => (each.ok ? 'taken' : each.error.code)).toSorted()).toEqual([
      'VERSION_REFUSED',
      'VERSION_REFUSED',
      'taken',
    ]);
    const others = await Promise.all(
      nodes.map(({ replica }, at) =>
        replica.publish(signedPackage(ann, 'b', `1.0.${at}`), { allowOlder: true }),
      ),
    );
    expect(others.every(({ ok }) => ok)).toBe(true);
    for (const { settle, held } of nodes) {
      await settle();
      expect(held()).toEqual(['a@1.0.0', 'b@1.0.0', 'b@1.0.1', 'b@1.0.2']);
    }
    expect(new Set(nodes.map(({ registry }) => registry.digest())).size).toBe(1);
  });

  it('reject an object that does not match the index, and accept it once it is repaired', async () => {
    const node = await startNode();
    const signed = signedPackage(ann, 'a', '1.0.0');
    const bytes = encodePackage(signed);
    const corrupted = bytes.map((byte, at) => (at === 100 ? byte ^ 1 : byte));
    const file = await smuggle(signed, corrupted);
    await node.settle();
    expect(node.held()).toEqual([]);
    expect(node.replica.refused()).toMatchObject([
      {
        name: 'a',
        version: '1.0.0',
        reason: expect.stringContaining('does not match the file hash'),
      },
    ]);
    valueIn(await objects.put(file, bytes));
    node.replica.reconcileAll();
    await node.settle();
    expect([node.held(), node.replica.refused()]).toEqual([['a@1.0.0'], []]);
  });

  it('reject a package without a trusted signature, even if it is in the index', async () => {
    const node = await startNode();
    valueIn(await node.replica.publish(signedPackage(ann, 'a', '1.0.0')));
    await smuggle(signedPackage(eve, 'a', '1.0.1', 'export default "evil";'));
    await smuggle(signedPackage(eve, 'b', '1.0.0'));
    await node.settle();
    expect(node.held()).toEqual(['a@1.0.0']);
    expect(node.replica.refused().map(({ reason }) => reason)).toEqual([
      expect.stringMatching(/^package a@1\.0\.1 is not trusted: .*not a trusted signer/),
      expect.stringMatching(/^package b@1\.0\.0 is not trusted: .*not a trusted signer/),
    ]);
    const logged = node.lines.filter(({ message }) => message === 'published skill rejected');
    expect(logged).toHaveLength(2);
  });

  it('reject a package indexed under a different name or version', async () => {
    const node = await startNode();
    const { skill, ...rest } = signedPackage(ann, 'a', '1.0.0');
    const file = fileHashOf(encodePackage({ skill, ...rest }));
    valueIn(await objects.put(file, encodePackage({ skill, ...rest })));
    const entry = { versions: { '9.0.0': { contentHash: skill.contentHash, file } } };
    valueIn(await state.put('skill.other', entry));
    await node.settle();
    expect(node.held()).toEqual([]);
    expect(node.replica.refused()[0]?.reason).toContain('the object contains a@1.0.0');
  });

  it('accept a rejected package once its key is trusted', async () => {
    const [one, trust] = [await startNode(), { ...trustingAnn(), signers: signersNamed() }];
    const two = await startNode(trust);
    valueIn(await one.replica.publish(signedPackage(ann, 'a', '1.0.0')));
    await two.settle();
    expect(two.held()).toEqual([]);
    trust.signers = trustingAnn().signers;
    two.replica.reconcileAll();
    await two.settle();
    expect([two.held(), two.replica.refused()]).toEqual([['a@1.0.0'], []]);
  });

  it('keep their packages when the index loses them or is unavailable', async () => {
    const [one, two] = [await startNode(), await startNode()];
    valueIn(await one.replica.publish(signedPackage(ann, 'a', '1.0.0')));
    await two.settle();
    valueIn(await state.put('skill.a', { versions: {} }));
    await two.settle();
    valueIn(await state.put('skill.a', { nonsense: true }));
    await two.settle();
    await state.close();
    expect(two.held()).toEqual(['a@1.0.0']);
    expect(two.registry.refusal(valueIn(two.registry.find('a')))).toBeUndefined();
    expect(codeIn(await two.replica.publish(signedPackage(ann, 'b', '1.0.0')))).toBe(
      'STATE_UNAVAILABLE',
    );
    const next = valueIn(await SkillRegistry.open(two.store));
    expect(next.list().map(({ manifest }) => manifest.name)).toEqual(['a']);
  });

  it('restore an entry, including its yank, that an outsider deleted or overwrote', async () => {
    const [one, two] = [await startNode(), await startNode()];
    valueIn(await one.replica.publish(signedPackage(ann, 'a', '1.0.0')));
    valueIn(await one.replica.yank('a', '1.0.0', 'it leaks'));
    await two.settle();
    const indexed = valueIn(await state.get('skill.a'))?.value;
    // A value that fails authentication reads as null.
    for (const harm of [() => state.put('skill.a', null), () => state.delete('skill.a')]) {
      valueIn(await harm());
      await one.settle();
      await two.settle();
      expect(valueIn(await state.get('skill.a'))?.value).toEqual(indexed);
      expect(two.registry.entries()).toMatchObject([{ name: 'a', yanked: 'it leaks' }]);
    }
  });

  it('retry an object that was unavailable', async () => {
    const real = objects;
    let isUnavailable = true;
    const reason = 'away';
    const away = { operation: 'get', key: 'x', reason, mayHaveHappened: false } as const;
    objects = {
      ...real,
      get: async (name) => (isUnavailable ? failure('STATE_UNAVAILABLE', away) : real.get(name)),
    };
    const node = await startNode();
    await smuggle(signedPackage(ann, 'a', '1.0.0'));
    await node.settle();
    expect([node.held(), node.replica.refused().length]).toEqual([[], 1]);
    isUnavailable = false;
    await time.advance(2_000);
    await node.settle();
    expect([node.held(), node.replica.refused()]).toEqual([['a@1.0.0'], []]);
    await node.replica.close();
  });
});
