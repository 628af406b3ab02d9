import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { SkillPackage } from '../../contracts/index.ts';
import {
  folderPackageStore,
  memoryPackageStore,
  type PackageStore,
  packageOf,
  SkillRegistry,
} from '../../skills/index.ts';
import { memoryObjects, memoryState, openJetStreamObjects } from '../../store/index.ts';
import type { Nats } from '../../transport/index.ts';
import { dialTest, openTestState } from '../support/jetstream.ts';
import { startTestNats, type TestNats } from '../support/nats.ts';
import { openReplica } from '../support/replicas.ts';
import { withNats } from '../support/with-nats.ts';
import { codeIn, valueIn } from './journal-suite.ts';
import { publishedSuite, type TestTrust } from './published-suite.ts';

const root = mkdtempSync(join(tmpdir(), 'skein-registry-'));
afterAll(() => rmSync(root, { recursive: true }));
let folders = 0;
const newFolder = () => join(root, `${++folders}`);

const skill = (name: string, version: string, source = 'export default () => 1'): SkillPackage =>
  packageOf({ name, version, description: 'x', input: true, output: true }, source);
const versionsOf = (registry: SkillRegistry) =>
  registry.list().map(({ manifest }) => `${manifest.name}@${manifest.version}`);

/** Each factory returns a function that reopens the same store, as a restarted node does. */
const stores: readonly (readonly [string, () => () => PackageStore])[] = [
  [
    'memory',
    () => {
      const store = memoryPackageStore();
      return () => store;
    },
  ],
  [
    'folder',
    () => {
      const folder = newFolder();
      return () => folderPackageStore(folder);
    },
  ],
];

it('a refresh that fails on a damaged file does not lose the other packages', async () => {
  const folder = newFolder();
  const open = async () => valueIn(await SkillRegistry.open(folderPackageStore(folder)));
  const [one, other] = [await open(), await open()];
  valueIn(await one.register(skill('a', '1.0.0')));
  const damaged = `${folder}/z@1.0.0.json`;
  writeFileSync(damaged, '{');
  expect((await other.refresh()).ok).toBe(false);
  rmSync(damaged);
  valueIn(await other.refresh());
  expect(versionsOf(other)).toEqual(['a@1.0.0']);
});

it("a refresh picks up another node's changes in the shared directory", async () => {
  const folder = newFolder();
  const [one, other] = [
    valueIn(await SkillRegistry.open(folderPackageStore(folder))),
    valueIn(await SkillRegistry.open(folderPackageStore(folder))),
  ];
  const changes: string[] = [];
  other.onChange((change, name) => changes.push(`${change} ${name}`));
  valueIn(await one.register(skill('a', '1.0.0')));
  valueIn(await one.register(skill('a', '1.1.0')));
  valueIn(await other.refresh());
  expect(versionsOf(other)).toEqual(['a@1.0.0', 'a@1.1.0']);
  valueIn(await one.remove('a', '1.1.0'));
  valueIn(await one.remove('a', '1.0.0'));
  valueIn(await one.register(skill('a', '1.0.0', 'export default () => 2')));
  valueIn(await other.refresh());
  valueIn(await other.refresh());
  expect(valueIn(other.find('a'))).toEqual(skill('a', '1.0.0', 'export default () => 2'));
  expect(versionsOf(other)).toEqual(['a@1.0.0']);
  expect(changes.sort()).toEqual([
    'added a@1.0.0',
    'added a@1.0.0',
    'added a@1.1.0',
    'removed a@1.0.0',
    'removed a@1.1.0',
  ]);
});

describe.each(stores)('registry: %s', (_name, createStore) => {
  it('keeps registered packages across a restart, but not those that were only held in memory', async () => {
    const store = createStore();
    const first = valueIn(await SkillRegistry.open(store()));
    valueIn(await first.register(skill('a', '1.0.0')));
    valueIn(await first.register(skill('a', '1.10.0')));
    valueIn(first.hold(skill('built-in', '1.0.0')));
    expect(versionsOf(first)).toEqual(['a@1.0.0', 'a@1.10.0', 'built-in@1.0.0']);
    const second = valueIn(await SkillRegistry.open(store()));
    expect(versionsOf(second)).toEqual(['a@1.0.0', 'a@1.10.0']);
    expect(valueIn(second.find('a@^1'))).toEqual(skill('a', '1.10.0'));
  });

  it('accepts the same content again and permanently rejects different content for a version', async () => {
    const store = createStore();
    const registry = valueIn(await SkillRegistry.open(store()));
    valueIn(await registry.register(skill('a', '1.0.0')));
    valueIn(await registry.register(skill('a', '1.0.0')));
    const other = skill('a', '1.0.0', 'export default () => 2');
    expect(codeIn(await registry.register(other))).toBe('VERSION_REFUSED');
    const next = valueIn(await SkillRegistry.open(store()));
    expect(codeIn(await next.register(other))).toBe('VERSION_REFUSED');
    expect(valueIn(next.find('a')).source).toBe('export default () => 1');
  });

  it('matches a model over any sequence of registrations and restarts', async () => {
    const step = fc.oneof(
      fc.record({
        name: fc.constantFrom('a', 'b'),
        patch: fc.nat(3),
        text: fc.constantFrom('1', '2'),
      }),
      fc.constant('restart' as const),
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 20 }), async (steps) => {
        const store = createStore();
        const model = new Map<string, string>();
        let registry = valueIn(await SkillRegistry.open(store()));
        for (const each of steps) {
          if (each === 'restart') {
            registry = valueIn(await SkillRegistry.open(store()));
            continue;
          }
          const { name, patch, text } = each;
          const id = `${name}@1.0.${patch}`;
          const added = await registry.register(skill(name, `1.0.${patch}`, text));
          expect(added.ok).toBe((model.get(id) ?? text) === text);
          if (added.ok) model.set(id, text);
        }
        expect(versionsOf(registry)).toEqual([...model.keys()].sort());
        for (const [id, text] of model) expect(valueIn(registry.find(id)).source).toBe(text);
      }),
      { numRuns: 30, seed: 7 },
    );
  });
});

for (const [name, body] of stores) {
  publishedSuite({
    name,
    open: async (trust) => {
      const store = body();
      const next = async () => valueIn(await SkillRegistry.open(store(), trustOf(trust)));
      let registry = await next();
      return {
        registry: () => registry,
        publish: (signed, options) => registry.publish(signed, options),
        yank: (...named) => registry.yank(...named),
        restart: async () => {
          registry = await next();
        },
        close: async () => undefined,
      };
    },
  });
}

const trustOf = (trust: TestTrust) => ({
  signers: () => trust.signers,
  wallMs: () => trust.wallMs,
});

publishedSuite({
  name: 'cluster, in memory',
  open: async (trust) => {
    const [state, objects, store] = [memoryState(), memoryObjects(), memoryPackageStore()];
    return openReplica({ state, objects, store, trust: trustOf(trust) });
  },
});

withNats.describe('over a real server', () => {
  let server: TestNats;
  let nats: Nats;
  let buckets = 0;
  beforeAll(async () => {
    server = await startTestNats();
    nats = await dialTest(server.url);
  });
  afterAll(async () => {
    await nats.close();
    await server.close();
  });
  const openTestObjects = async (name: string) =>
    valueIn(await openJetStreamObjects({ nats, cluster: 'test', name }));

  publishedSuite({
    name: 'cluster, in JetStream',
    open: async (trust) => {
      const name = `registry-${++buckets}`;
      const state = await openTestState(nats, name);
      const objects = await openTestObjects(name);
      const store = folderPackageStore(newFolder());
      const opened = await openReplica({ state, objects, store, trust: trustOf(trust) });
      const close = async (): Promise<void> => {
        await opened.close();
        await state.close();
      };
      return { ...opened, close };
    },
  });

  describe('objects in JetStream', () => {
    it('round-trip in chunks, the later put wins, and a missing one is undefined', async () => {
      const objects = await openTestObjects('objects');
      const large = Uint8Array.from({ length: 5_000_000 }, (_, at) => (at * 7) % 251);
      valueIn(await objects.put('large', Uint8Array.of(1)));
      valueIn(await objects.put('large', large));
      expect(Buffer.from(valueIn(await objects.get('large')) ?? []).equals(large)).toBe(true);
      expect(valueIn(await objects.get('none'))).toBeUndefined();
      const again = await openTestObjects('objects');
      expect(valueIn(await again.get('large'))?.byteLength).toBe(large.byteLength);
    });
  });
});

describe('a package directory', () => {
  it('is rejected, naming the file, after an outside modification', async () => {
    for (const damage of [
      (text: string) => text.replace('=> 1', '=> 2'),
      () => '{"manifest":',
      () => 'null',
      () => '[]',
    ]) {
      const folder = newFolder();
      const registry = valueIn(await SkillRegistry.open(folderPackageStore(folder)));
      valueIn(await registry.register(skill('a', '1.0.0')));
      const [name = ''] = readdirSync(folder);
      const file = join(folder, name);
      writeFileSync(file, damage(readFileSync(file, 'utf8')));
      const opened = await SkillRegistry.open(folderPackageStore(folder));
      expect(opened).toMatchObject({
        ok: false,
        error: { code: 'REGISTRY_DAMAGED', details: { file } },
      });
    }
  });

  it('ignores a partial file left by a killed writer', async () => {
    const folder = newFolder();
    const registry = valueIn(await SkillRegistry.open(folderPackageStore(folder)));
    valueIn(await registry.register(skill('a', '1.0.0')));
    writeFileSync(join(folder, 'b@1.0.0.json.new'), '{"manif');
    expect(versionsOf(valueIn(await SkillRegistry.open(folderPackageStore(folder))))).toEqual([
      'a@1.0.0',
    ]);
  });
});
